// Holds a distributed lock: renews it, and notices its loss.
import { checkedLeaseMs, checkedValue } from './arguments.js';
import { now } from './clock.js';
import { CLUSTER } from './cluster.js';
import { Contender } from './contender.js';
import { RastError, ignoring } from './errors.js';
import { FAILOVER_MS, LEAVING_MS, LeasedKey } from './leases.js';
import { Standby } from './standby.js';
import { Scope, onAbort, sleep, within } from './waiting.js';

/** @typedef {import('../types.cjs').Lock} DeclaredLock */
/** @typedef {import('../types.cjs').Value} Value */
/** @typedef {import('./client.js').Rast} Rast */

// The holder is notified while this part of the TTL remains, which leaves it time to stop working.
const NOTICE_PART = 0.2;
// Timers stand still while the machine is suspended, so the clock is read at least this often.
const CHECK_INTERVAL_MS = 1000;

const WAIT = Symbol('wait');

/** @param {Rast} rast @param {string} key @param {import('../types.cjs').LockOptions} options */
export async function waitForLock(rast, key, options) {
  const { value = '', timeoutMs = Infinity, signal } = options;
  const lock = new Lock(rast, key, '', checkedLeaseMs(options));
  try {
    if (await lock[WAIT](checkedValue(value), timeoutMs, signal)) return lock;
    throw new RastError('lock_timeout', `the lock ${JSON.stringify(key)} was not acquired within ${timeoutMs} ms`);
  } catch (error) {
    // The lease may have a place in the queue, or even the key.
    await within(LEAVING_MS, lock.release());
    throw error;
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
export class Lock {
  fence = 0;
  #leased;
  #hasSharedLease;
  /** When the last renewal that found the key was sent. */
  #confirmedAt = -Infinity;
  /** @type {Standby | undefined} */
  #standby;
  #work = new AbortController();
  /** Aborted when the lock is released. */
  #tenure = new Scope();
  /** @type {Promise<void> | undefined} */
  #revocation;

  /** @param {Rast} rast @param {string} key @param {string} lease @param {number} ttlMs */
  constructor(rast, key, lease, ttlMs) {
    this.#leased = new LeasedKey(rast[CLUSTER], key, ttlMs, lease);
    this.#hasSharedLease = Boolean(lease);
    this.rast = rast;
    this.key = key;
    this.ttlMs = ttlMs;
    this.signal = this.#work.signal;
  }

  get lease() {
    return this.#leased.lease;
  }

  get isHeld() {
    return !this.#tenure.aborted && now() < this.#validUntil;
  }

  get #validUntil() {
    return Math.max(this.#confirmedAt, this.#standby?.renewedAt ?? -Infinity) + this.ttlMs;
  }

  get guard() {
    return { key: this.key, revision: this.fence };
  }

  /** @param {Value} value */
  async acquire(value) {
    if (this.#tenure.aborted) throw new TypeError('a released lock cannot be acquired again: create a new Lock');
    if (this.fence) return false;
    const { closing, timeoutMs } = this.#leased.cluster;
    const limits = { waitMs: 0, tryMs: Math.max(timeoutMs, FAILOVER_MS), signal: closing };
    const contender = new Contender(this.#leased, checkedValue(value), limits);
    const acquiring = this.#hasSharedLease ? contender.acquireWithSharedLease() : contender.acquire();
    const fence = await acquiring.catch(ignoring('lease_not_found', 'cluster_changed'));
    if (!this.#tenure.aborted) return this.#hold(fence ?? 0);
    // The lock was released in the meantime, perhaps before it had a lease.
    await this.#leased.revoke();
    return false;
  }

  /** @param {Value} value @param {number} waitMs @param {AbortSignal | undefined} signal */
  async [WAIT](value, waitMs, signal) {
    const scope = new Scope(signal, this.#leased.cluster.closing);
    try {
      return this.#hold(await new Contender(this.#leased, value, { waitMs, signal: scope }).acquire(), signal);
    } finally {
      scope.abort();
    }
  }

  async release() {
    this.#tenure.abort();
    this.#standby?.stop();
    await (this.#revocation ??= this.#leased.revoke());
  }

  /** @param {number} fence @param {AbortSignal} [signal] */
  #hold(fence, signal) {
    if (!fence) return false;
    for (const each of [signal, this.#leased.cluster.closing]) {
      onAbort(this.#tenure, onAbort(each, () => this.#work.abort(each?.reason)));
    }
    this.fence = fence;
    this.#confirmedAt = this.#leased.renewedAt;
    // A custom `fetch` is not available in a worker thread.
    if (!this.#leased.cluster.settings.fetch) this.#standby = new Standby(this.#leased);
    // Both reject when the lock is released.
    Promise.race([this.#keepRenewing(), this.#watchExpiry()]).then(reason => this.#notify(reason), () => {});
    return true;
  }

  async #keepRenewing() {
    for (;;) {
      // A renewal also detects a deleted key, so even a lock with a long TTL is renewed every second.
      await sleep(Math.min(this.ttlMs / 10, 1000), this.#tenure);
      try {
        if (!await this.#leased.renew({ signal: this.#tenure })) break;
        this.#confirmedAt = this.#leased.renewedAt;
        this.#standby?.noteRenewal();
      } catch {
        // A refused token may be about to be replaced, so every error is worth a retry.
      }
    }
    this.#confirmedAt = -Infinity;
    this.#standby?.stop();
    this.#standby = undefined;
    // The lease may still have its place in the queue, which would block the next waiter.
    if (!this.#hasSharedLease) this.#revocation ??= this.#leased.revoke();
    return 'its key has expired, or was deleted or replaced';
  }

  /** Runs separately, so that a renewal that hangs cannot delay the notification. */
  async #watchExpiry() {
    for (;;) {
      const remainingMs = this.#validUntil - NOTICE_PART * this.ttlMs - now();
      if (remainingMs <= 0) return 'it could not be renewed in time';
      await sleep(Math.min(remainingMs, CHECK_INTERVAL_MS), this.#tenure);
    }
  }

  /** @param {string} reason */
  #notify(reason) {
    // Writes that are aborted with this error may already have been sent.
    const error = new RastError('lock_lost', `the lock ${JSON.stringify(this.key)} is lost: ${reason}`);
    error.mayBeApplied = true;
    this.#work.abort(error);
    console.warn(`rast: ${error.detail}`);
  }
}
