// A key that is attached to its own lease: the basis of locks and registrations.
import { checkRange } from './arguments.js';
import { hasCode, ignoring } from './errors.js';
import { readKey, writeKey } from './keys.js';
import { duration } from './retries.js';

/** @typedef {{ signal?: AbortSignal, timeoutMs?: number }} Limits */

export class LeasedKey {
  #cluster;
  /** After a restore, the same lease id may be granted to another client. */
  #clusterId;

  /** @param {import('./cluster.js').Cluster} cluster @param {string} key @param {number} ttlMs */
  constructor(cluster, key, ttlMs, lease = '') {
    checkRange('ttlMs', ttlMs, 1000, 86_400_000);
    this.#cluster = cluster;
    this.#clusterId = cluster.nodes.clusterId;
    this.key = key;
    this.ttlMs = ttlMs;
    this.lease = lease;
  }

  /** @param {Limits} limits */
  async exists(limits) {
    return Boolean(await readKey(this.#cluster, this.key, limits));
  }

  /** @param {Limits} limits */
  async grant(limits) {
    const body = JSON.stringify({ ttl: duration(this.ttlMs) });
    this.lease = (await this.#cluster.send('POST', '/leases', { ...limits, body })).json().id;
    this.#clusterId = this.#cluster.nodes.clusterId;
  }

  /**
   * Returns the key's revision.
   * @param {import('../types').Value} body @param {Limits & { ifRevision?: number }} options @returns {Promise<number>}
   */
  async store(body, options) {
    const request = { ...options, body, query: { lease: this.lease }, clusterId: this.#clusterId };
    return (await writeKey(this.#cluster, 'put', this.key, request)).revision;
  }

  /**
   * Returns whether the lease still has the key. A lease outlives a key that was deleted or overwritten.
   * @param {{ signal?: AbortSignal, survivesRestore?: boolean }} options
   */
  async renew({ signal, survivesRestore }) {
    const reply = await this.#cluster.send('POST', `/leases/${this.lease}/keepalive`, {
      timeoutMs: this.ttlMs / 3,
      patienceMs: Math.min(this.ttlMs / 5, 1000),
      clusterId: survivesRestore ? undefined : this.#clusterId,
      signal,
    }).catch(ignoring('lease_not_found', 'cluster_changed'));
    if (!reply?.json().keys.includes(this.key)) return false;
    this.#clusterId = this.#cluster.nodes.clusterId;
    return true;
  }

  /** Deletes the key, unless another client has written it since. If that fails, the key expires. */
  async revoke() {
    if (!this.lease) return;
    try {
      const terms = { timeoutMs: this.ttlMs / 2, clusterId: this.#clusterId };
      await this.#cluster.send('DELETE', `/leases/${this.lease}`, terms);
    } catch (error) {
      if (hasCode(error, 'lease_not_found', 'cluster_changed')) return;
      console.warn(`rast: cannot delete ${JSON.stringify(this.key)}, so it will expire with its lease: ${error}`);
    }
  }
}
