// Holds a distributed lock: renews it, and notices its loss.
import { checkedLeaseMs, checkedValue } from './arguments.js';
import { now } from './clock.js';
import { Contender } from './contender.js';
import { RastError } from './errors.js';
import { FAILOVER_MS, LEAVING_MS, LeasedKey } from './leases.js';
import { Standby } from './standby.js';
import { Scope, onAbort, sleep, within } from './waiting.js';

/** @typedef {import('../types.cjs').Lock} DeclaredLock */

// The holder is notified while this part of the TTL remains, which leaves it time to stop working.
const NOTICE_PART = 0.2;
// Timers stand still while the machine is suspended, so the clock is read at least this often.
const CHECK_INTERVAL_MS = 1000;
const KEY_IS_GONE = 'its key has expired, or was deleted or replaced';
const NOT_RENEWED = 'it could not be renewed in time';

/** The method that runs the application's work under a lock. */
export const RUN = Symbol('run');

/**
 * @param {import('./cluster.js').Cluster} cluster @param {string} key
 * @param {import('../types.cjs').LockOptions} options
 */
export async function waitForLock(cluster, key, options) {
  const { value = '', timeoutMs = Infinity, signal } = options;
  const leased = new LeasedKey(cluster, key, checkedLeaseMs(options));
  const scope = new Scope(signal, cluster.closing);
  try {
    const contender = new Contender(leased, checkedValue(value), timeoutMs, scope);
    const fence = await contender.acquire();
    if (fence) return new Lock(leased, fence, contender.hasStrayRequest, signal);
    throw new RastError('lock_timeout', `the lock ${JSON.stringify(key)} was not acquired within ${timeoutMs} ms`);
  } catch (error) {
    // The lease may have a place in the queue, or even the key.
    await within(LEAVING_MS, leased.revoke());
    throw error;
  } finally {
    scope.abort();
  }
}

/**
 * A lock's key expires with the holder's lease.
 *
 * The lease is certain to last for its TTL from the moment that a successful renewal was sent. With a TTL of 10 s,
 * the holder is told to stop 8 s after that moment, at least 2 s before another client can acquire it.
 *
 * Renewals continue after that notice. A lease can survive an outage of any length, and a holder that cannot
 * interrupt its work must not lose a lock that the cluster has kept for it.
 * @implements {DeclaredLock}
 */
class Lock {
  #leased;
  #hasStrayRequest;
  /** When the last renewal that found the key was sent. */
  #confirmedAt;
  /** @type {Standby | undefined} */
  #standby;
  #work = new AbortController();
  /** Aborted when the lock is released. */
  #tenure = new Scope();
  /** @type {Promise<void> | undefined} */
  #releasing;
  /** Why the lock has not lasted until its release. */
  #loss = '';

  /**
   * @param {LeasedKey} leased @param {number} fence @param {boolean} hasStrayRequest
   * @param {AbortSignal | undefined} signal
   */
  constructor(leased, fence, hasStrayRequest, signal) {
    this.#leased = leased;
    this.#hasStrayRequest = hasStrayRequest;
    this.#confirmedAt = leased.renewedAt;
    this.key = leased.key;
    this.ttlMs = leased.ttlMs;
    this.lease = leased.lease;
    this.fence = fence;
    this.signal = this.#work.signal;
    const interruption = new Scope(signal, leased.cluster.closing);
    onAbort(interruption, () => { if (!this.#tenure.aborted) this.#work.abort(interruption.reason); });
    onAbort(this.#tenure, () => interruption.abort());
    // A custom `fetch` is not available in a worker thread.
    if (!leased.cluster.settings.fetch) this.#standby = new Standby(leased);
    // Both reject when the lock is released.
    Promise.race([this.#keepRenewing(), this.#watchExpiry()]).then(reason => this.#notify(reason), () => {});
  }

  get isHeld() {
    return !this.#tenure.aborted && now() < this.#validUntil;
  }

  get #validUntil() {
    if (this.#loss) return -Infinity;
    return Math.max(this.#confirmedAt, this.#standby?.renewedAt ?? -Infinity) + this.ttlMs;
  }

  /** The holder may rewrite the key, which changes its revision. */
  get guard() {
    return { key: this.key, createdRevision: this.fence };
  }

  /**
   * An error of the work takes precedence over the loss of the lock.
   * @template Result
   * @param {(lock: DeclaredLock) => Result | Promise<Result>} work
   */
  async [RUN](work) {
    let result;
    try {
      result = await work(this);
    } finally {
      await this.release();
    }
    if (this.#loss) throw this.#lostError(this.#loss);
    return result;
  }

  release() {
    return this.#releasing ??= this.#checkAndRevoke();
  }

  /** The key may have been deleted since the last renewal, and the response to a revocation would not show that. */
  async #checkAndRevoke() {
    const wasHeld = this.isHeld;
    this.#tenure.abort();
    this.#standby?.stop();
    if (!this.#loss) {
      const signal = new Scope();
      const checking = this.#renew(signal).catch(() => undefined);
      // Without a response, the lease's remaining time decides.
      const hasKey = await within(wasHeld ? FAILOVER_MS : Infinity, checking);
      signal.abort();
      if (!(hasKey ?? wasHeld)) this.#loss = hasKey === false ? KEY_IS_GONE : NOT_RENEWED;
    }
    await this.#leased.revoke();
  }

  /**
   * Returns whether the lock is still held.
   * @param {Scope} signal
   */
  #renew(signal) {
    // A delayed request for the lock could create a deleted key again, with the same lease.
    return this.#leased.renew({ signal, createdRevision: this.#hasStrayRequest ? this.fence : undefined });
  }

  async #keepRenewing() {
    for (;;) {
      // A renewal also detects a deleted key, so even a lock with a long TTL is renewed every second.
      await sleep(Math.min(this.ttlMs / 10, 1000), this.#tenure);
      try {
        if (!await this.#renew(this.#tenure)) break;
        this.#confirmedAt = this.#leased.renewedAt;
        this.#standby?.noteRenewal();
      } catch {
        // A refused token may be about to be replaced, so every error is worth a retry.
      }
    }
    this.#standby?.stop();
    return this.#loss = KEY_IS_GONE;
  }

  /** Runs separately, so that a renewal that hangs cannot delay the notification. */
  async #watchExpiry() {
    for (;;) {
      const remainingMs = this.#validUntil - NOTICE_PART * this.ttlMs - now();
      if (remainingMs <= 0) return NOT_RENEWED;
      await sleep(Math.min(remainingMs, CHECK_INTERVAL_MS), this.#tenure);
    }
  }

  /** @param {string} reason */
  #notify(reason) {
    const error = this.#lostError(reason);
    this.#work.abort(error);
    console.warn(`rast: ${error.detail}`);
  }

  /** @param {string} reason */
  #lostError(reason) {
    const error = new RastError('lock_lost', `the lock ${JSON.stringify(this.key)} is lost: ${reason}`);
    // The work may already have sent writes.
    error.mayBeApplied = true;
    return error;
  }
}
