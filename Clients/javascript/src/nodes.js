// Chooses the node for the next attempt, and keeps a client from using two clusters.
import { now } from './clock.js';
import { NodeFailure, RastError } from './errors.js';
import { ResponseTimes } from './response-times.js';
import { within } from './waiting.js';

/** @typedef {import('./http.js').Lane} Lane */

// An idle client does not notice that a node was restarted with other data, so checks expire.
const CHECK_LIFETIME_MS = 10_000;
// How long the other endpoints get to object to a cluster id.
const NEW_CLIENT_GRACE_MS = 200;
const KNOWN_CLUSTER_GRACE_MS = 2000;

/**
 * A node is asked for its cluster id before it is used, and again after a failover. An id that the client has not
 * adopted yet is compared with those of the other endpoints. If all that respond agree, the client adopts it, which
 * is how it follows a restore. Otherwise a new client refuses to guess, and a running client skips that node.
 */
export class Nodes {
  /** @type {string | undefined} */
  clusterId;
  responseTimes = new ResponseTimes();
  #settings;
  #preferred = 0;
  /** @type {Map<string, number>} */
  #checkedUntil = new Map();
  /** @type {Set<string>} */
  #disputedIds = new Set();
  /** @type {Promise<void> | undefined} */
  #comparison;

  /** @param {import('./settings.js').Settings} settings */
  constructor(settings) {
    this.#settings = settings;
  }

  get preferred() {
    return this.#settings.endpoints[this.#preferred % this.#settings.endpoints.length];
  }

  /**
   * The first endpoint, from the preferred one on, that is not in the list. If all are, it is the preferred one.
   * @param {string[]} skipped
   */
  preferredExcept(skipped) {
    const { endpoints } = this.#settings;
    for (let step = 0; step < endpoints.length; step += 1) {
      const endpoint = endpoints[(this.#preferred + step) % endpoints.length];
      if (!skipped.includes(endpoint)) return endpoint;
    }
    return this.preferred;
  }

  /** @param {string} endpoint */
  leave(endpoint) {
    this.#checkedUntil.delete(endpoint);
    // Concurrent calls report the same failure, and only the first one moves on.
    if (endpoint !== this.preferred) return;
    this.#checkedUntil.clear();
    this.#preferred += 1;
  }

  /** @param {Lane} lane @param {string} endpoint @param {Omit<import('./http.js').Attempt, 'credentials'>} attempt */
  async probe(lane, endpoint, attempt) {
    try {
      return await lane.exchange(endpoint, { ...attempt, credentials: this.#settings.reloadCredentials() });
    } catch (error) {
      if (error instanceof NodeFailure) error.mayBeApplied = false;
      throw error;
    }
  }

  /**
   * Throws unless the node may be used. A node whose status is hidden, as by a proxy, is trusted.
   * @param {Lane} lane @param {string} endpoint
   * @param {{ silenceMs: number, deadline: number, signal: import('./waiting.js').Signal }} limits
   */
  async check(lane, endpoint, limits) {
    const start = now();
    if (start < (this.#checkedUntil.get(endpoint) ?? 0)) return;
    const reply = await this.probe(lane, endpoint, { ...limits, target: '/status' });
    // Any time beyond the limit was spent in a blocked event loop.
    if (reply.isSuccess) this.responseTimes.note(endpoint, Math.min(now() - start, limits.silenceMs));
    const { cluster } = reply.fields();
    const isStarting = !cluster?.id && (cluster || reply.status === 429 || reply.status >= 500);
    if (isStarting && this.clusterId) {
      throw new NodeFailure(`it does not report a cluster id yet (status ${reply.status})`);
    }
    if (cluster?.id && cluster.id !== this.clusterId) {
      const marginMs = 2 * (now() - start);
      // A frozen node may delay a new client only briefly. Abandoning a known cluster needs better evidence.
      const graceMs = this.clusterId
        ? Math.max(limits.silenceMs, KNOWN_CLUSTER_GRACE_MS) + marginMs
        : Math.min(NEW_CLIENT_GRACE_MS + marginMs, (limits.deadline - now()) / 4);
      const adoption = this.#adoptInTurn(lane, cluster.id, endpoint, graceMs).then(() => true);
      if (!await within(limits.deadline - now(), adoption, limits.signal)) {
        throw new NodeFailure('its cluster id could not be compared with the other endpoints in time');
      }
    }
    if (!isStarting && reply.status !== 401) this.#checkedUntil.set(endpoint, start + CHECK_LIFETIME_MS);
  }

  /** @param {Lane} lane @param {string} found @param {string} endpoint @param {number} graceMs */
  async #adoptInTurn(lane, found, endpoint, graceMs) {
    // Otherwise each call of a new client's first batch would connect to every node.
    if (this.#comparison) await this.#comparison.catch(() => {});
    if (found === this.clusterId) return;
    this.#comparison = this.#adopt(lane, found, endpoint, graceMs);
    await this.#comparison;
  }

  /** @param {Lane} lane @param {string} found @param {string} endpoint @param {number} silenceMs */
  async #adopt(lane, found, endpoint, silenceMs) {
    const { endpoints } = this.#settings;
    const ids = new Map([[endpoint, found]]);
    await Promise.allSettled(endpoints.filter(other => other !== endpoint).map(async other => {
      const { cluster } = (await this.probe(lane, other, { target: '/status', silenceMs })).fields();
      if (cluster?.id) ids.set(other, cluster.id);
    }));
    const isDisputed = new Set(ids.values()).size > 1;
    if (isDisputed) ids.forEach(id => this.#disputedIds.add(id));
    // An outage of one cluster must not settle a known dispute in favor of the other.
    if (isDisputed || (this.#disputedIds.has(found) && ids.size < endpoints.length)) {
      const listed = [...ids].map(([url, id]) => `${url} is in ${id}`).join(', ');
      const reason = `the endpoints belong to different clusters (${listed}): correct them and restart the client`;
      throw this.clusterId ? new NodeFailure(reason) : new RastError('mixed_clusters', reason);
    }
    if (this.clusterId && this.clusterId !== found) {
      console.warn(`rast: the cluster was restored or replaced, and its id is now ${found}`);
      this.#checkedUntil.clear();
    }
    this.clusterId = found;
  }
}
