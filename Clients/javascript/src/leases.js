// A key that is attached to its own lease: the basis of locks and registrations.
//
// These writes have no idempotency key, so they work while the cluster's table of those keys is full. Each is harmless
// to repeat: a duplicate lease has no key and expires, a revoked lease stays revoked, and each put is conditional.
import { checkNotEmpty, checkRange } from './arguments.js';
import { now } from './clock.js';
import { RastError, hasCode, ignoring } from './errors.js';
import { readKey, writeKey } from './keys.js';
import { duration } from './retries.js';
import { Scope, within } from './waiting.js';

/** @typedef {import('./retries.js').Options} Options */

/** Enough time to fail over from a frozen node. */
export const FAILOVER_MS = 1500;
/** How long a call that has failed waits for the revocation of its lease, which then continues in the background. */
export const LEAVING_MS = 500;

export class LeasedKey {
  /** When the last successful grant or renewal was sent. The lease is certain to last for its TTL from then. */
  renewedAt = -Infinity;
  lease = '';
  /** @type {string | undefined} After a restore, the same lease id may be granted to another client. */
  #clusterId;

  /** @param {import('./cluster.js').Cluster} cluster @param {string} key @param {number} ttlMs */
  constructor(cluster, key, ttlMs) {
    checkNotEmpty('key', key);
    checkRange('the TTL in milliseconds', ttlMs, 1000, 86_400_000);
    this.cluster = cluster;
    this.key = key;
    this.ttlMs = ttlMs;
  }

  /** The options of a write that attaches a key to the lease. */
  get attachment() {
    return { query: { lease: this.lease }, clusterId: this.#clusterId, isHarmlessToRepeat: true };
  }

  /** @param {Options} options */
  read(options) {
    return readKey(this.cluster, this.key, options);
  }

  /** @param {Options} options */
  async grant(options) {
    const sent = now();
    const body = JSON.stringify({ ttl: duration(this.ttlMs) });
    this.lease = (await this.cluster.send('POST', '/leases', { ...options, body, isHarmlessToRepeat: true })).json().id;
    this.#clusterId = this.cluster.nodes.clusterId;
    this.renewedAt = sent;
  }

  /**
   * Returns the key's new revision, or 0 if another client has written the key since `ifRevision`.
   * @param {import('./keys.js').WriteOptions & { ifRevision: number }} write @param {Options} options
   * @returns {Promise<number>}
   */
  async store(write, options) {
    const request = { ...options, ...this.attachment, ...write };
    const written = await writeKey(this.cluster, 'put', this.key, request).catch(ignoring('condition_failed'));
    if (written) return written.revision;
    // The condition may have failed because an earlier attempt succeeded.
    const { entry } = await this.read({ ...options, clusterId: this.#clusterId }) ?? {};
    return entry?.lease === this.lease ? entry.revision : 0;
  }

  /**
   * Returns the keys of the lease, or null if the lease is gone.
   * @param {Options} options @returns {Promise<string[] | null>}
   */
  async keepAlive(options) {
    const sent = now();
    const request = { clusterId: this.#clusterId, ...options };
    const reply = await this.cluster.send('POST', `/leases/${this.lease}/keepalive`, request)
      .catch(ignoring('lease_not_found', 'cluster_changed'));
    if (!reply) return null;
    this.renewedAt = sent;
    return reply.json().keys;
  }

  /**
   * Returns whether the lease still has the key. A lease outlives a key that was deleted or overwritten.
   * @param {{ signal: import('./waiting.js').Signal, survivesRestore?: boolean, createdRevision?: number }} options
   */
  async renew({ signal, survivesRestore, createdRevision }) {
    /** @type {Options} */
    const options = {
      timeoutMs: Math.max(this.ttlMs / 3, FAILOVER_MS),
      patienceMs: Math.min(this.ttlMs / 5, 1000),
      lane: 'renewals',
      survivesClose: true,
      signal,
      ...(survivesRestore && { clusterId: undefined }),
    };
    if (!(await this.keepAlive(options))?.includes(this.key)) return false;
    if (createdRevision) return (await this.read(options))?.entry.createdRevision === createdRevision;
    this.#clusterId = this.cluster.nodes.clusterId;
    return true;
  }

  /** Deletes the key, unless another client has written it since. If that fails, the key expires. */
  async revoke() {
    if (!this.lease) return;
    const signal = new Scope();
    const revocation = this.cluster.send('DELETE', `/leases/${this.lease}`, {
      timeoutMs: Math.max(Math.min(this.ttlMs / 2, this.cluster.timeoutMs), FAILOVER_MS),
      clusterId: this.#clusterId,
      lane: 'background',
      isHarmlessToRepeat: true,
      survivesClose: true,
      signal,
    }).catch(error => {
      if (hasCode(error, 'lease_not_found', 'cluster_changed')) return;
      console.warn(`rast: cannot delete ${JSON.stringify(this.key)}, so it will expire with its lease: ${error}`);
    });
    // A closed client still tries, but does not wait through an outage.
    await within(Infinity, revocation, this.cluster.closing).catch(() => within(2 * FAILOVER_MS, revocation));
    signal.abort(new RastError('closed', 'the client was closed'));
  }
}
