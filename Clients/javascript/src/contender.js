// Waits for a lock through `POST /lock/NAME` or `POST /election/NAME`.
import { hostname } from 'node:os';
import { pid } from 'node:process';
import { now } from './clock.js';
import { RastError, hasCode, ignoring, warn } from './errors.js';
import { FAILOVER_MS } from './leases.js';
import { POLL_MS } from './retries.js';
import { sleep } from './waiting.js';

/** @typedef {import('./gates.js').Gate} Gate */

// Each waiter in the queue of the nodes costs a connection and renewals. Additional waiters join it later.
const QUEUED_PER_KEY_MAX = 32;
// The time for the response to a poll that ends at the deadline.
const RESPONSE_MS = 250;

/** The dashboard and `rast lock` show these parameters as the holder. */
function holderType() {
  try {
    return `text/plain; process=${pid}; host=${hostname().replace(/[^\w.-]/g, '-').slice(0, 200)}`;
  } catch {
    // Deno needs a permission for the host's name.
    return `text/plain; process=${pid}`;
  }
}

/**
 * The nodes grant a lock in arrival order. A place in their queue belongs to the contender's lease, so the contender
 * waits in short polls, renews its lease between them, and can repeat a poll on any node.
 *
 * A client's first contender for a key tries without waiting. Its other contenders follow once a node has responded.
 */
export class Contender {
  /** Whether a request has ended without a response, so that a delayed copy may still arrive at a node. */
  hasStrayRequest = false;
  #leased;
  #value;
  #deadline;
  #signal;
  #requestDeadline;
  /** When a node last reported that the lock is taken. */
  #refusedAt = -Infinity;

  /**
   * Even a contender that does not wait gets enough time for a failover.
   * @param {import('./leases.js').LeasedKey} leased @param {import('../types.cjs').Value} value
   * @param {number} waitMs @param {import('./waiting.js').Signal} signal
   */
  constructor(leased, value, waitMs, signal) {
    this.#leased = leased;
    this.#value = value;
    this.#deadline = now() + waitMs;
    this.#requestDeadline = Math.max(this.#deadline + RESPONSE_MS, now() + FAILOVER_MS);
    this.#signal = signal;
  }

  /** Returns the fencing token, or 0 if the lock is still taken at the deadline. The caller revokes the lease. */
  async acquire() {
    const { cluster, key } = this.#leased;
    const fence = await cluster.lockGates.run(key, this.#deadline - now(), this.#signal, gate => this.#compete(gate));
    // The contenders ahead may have been waiting through an outage, which this read reports.
    if (fence === undefined) await this.#leased.read(this.#limits()).catch(error => this.#throwIfOutage(error));
    return fence ?? 0;
  }

  /** @param {Gate} gate */
  async #compete(gate) {
    do {
      try {
        const fence = await (gate.limit > 1 ? this.#ask(true) : this.#tryInTurn());
        gate.limit = QUEUED_PER_KEY_MAX;
        if (fence) return fence;
        this.#refusedAt = now();
      } catch (error) {
        if (hasCode(error, 'lease_not_found', 'cluster_changed')) {
          this.#leased.lease = '';
        } else if (now() + RESPONSE_MS >= this.#deadline || !hasCode(error, 'unreachable')) {
          this.#throwIfOutage(error);
          return 0;
        } else {
          warn(error);
          await sleep(200, this.#signal);
        }
      }
    } while (now() < this.#deadline);
    return 0;
  }

  /**
   * A request that the deadline has cut short is no sign of an outage.
   * @param {unknown} error
   */
  #throwIfOutage(error) {
    const isRecent = now() - this.#refusedAt < POLL_MS + FAILOVER_MS;
    if (!isRecent || !hasCode(error, 'unreachable')) throw error;
  }

  /**
   * A try takes several requests. If a burst of tries ran all at once, their leases would expire between those
   * requests, and releases would queue behind them. The first try does not wait, so free locks share a few connections.
   */
  async #tryInTurn() {
    const { lockTries } = this.#leased.cluster;
    if (!await lockTries.enter(this.#requestDeadline - now(), this.#signal)) {
      throw new RastError('unreachable', 'the call timed out behind the other locks of this client');
    }
    try {
      return await this.#ask(false);
    } finally {
      lockTries.leave();
    }
  }

  /**
   * Tries or polls once, and returns the fencing token or 0.
   * @param {boolean} mayWait @returns {Promise<number>}
   */
  async #ask(mayWait) {
    const leased = this.#leased;
    const isDue = leased.lease && now() > leased.renewedAt + leased.ttlMs / 4;
    if (isDue && !await leased.keepAlive(this.#limits())) leased.lease = '';
    if (!leased.lease) await leased.grant(this.#limits());
    // Only the slash after `lock` or `election` is part of the route.
    const path = `/${encodeURIComponent(leased.key).replace('%2F', '/')}`;
    const reply = await leased.cluster.send('POST', path, {
      ...this.#limits(mayWait),
      ...leased.attachment,
      body: this.#value,
      headers: { 'content-type': holderType() },
      onFailure: () => { this.hasStrayRequest = true; },
    }).catch(ignoring('lock_held'));
    if (!reply) return 0;
    await this.#confirm();
    return reply.json().revision;
  }

  /** After a long poll or slow writes, too little of the TTL is certain. */
  async #confirm() {
    const leased = this.#leased;
    if (now() <= leased.renewedAt + leased.ttlMs / 5) return;
    const keys = await leased.keepAlive({ ...this.#limits(), lane: 'renewals' });
    if (!keys?.includes(leased.key)) throw new RastError('lease_not_found', 'the lock was lost during its acquisition');
  }

  /** @returns {import('./retries.js').Options} */
  #limits(mayWait = false) {
    const { cluster, ttlMs } = this.#leased;
    const waitMs = mayWait ? Math.max(Math.min(POLL_MS, ttlMs / 4, this.#deadline - now()), 0) : 0;
    const timeoutMs = Math.max(cluster.timeoutMs, FAILOVER_MS);
    const deadline = Math.min(this.#requestDeadline, waitMs + cluster.deadlineAfter(timeoutMs));
    return { waitMs, deadline, lane: 'background', signal: this.#signal };
  }
}
