// Acquires a distributed lock, renews it, and notices its loss.
import { checkedValue } from './arguments.js';
import { CLUSTER } from './cluster.js';
import { RastError, hasCode, ignoring, warn } from './errors.js';
import { readKey } from './keys.js';
import { LeasedKey } from './leases.js';
import { onAbort, sleep } from './waiting.js';

/** @typedef {import('../types').Lock} DeclaredLock */
/** @typedef {import('./client.js').Rast} Rast */

// The holder is notified while this part of the TTL remains, which leaves it time to stop working.
const NOTICE_PART = 0.2;
const POLL_MS = 2000;

/**
 * Even a caller that does not wait for the lock needs enough time to fail over from a frozen node.
 * @param {number} deadline
 */
const requestTimeout = deadline => Math.max(deadline - performance.now(), 1500);

/** @param {Rast} rast @param {string} key @param {import('../types').LockOptions} options */
export async function waitForLock(rast, key, { value = '', ttlMs = 10_000, timeoutMs = Infinity, signal }) {
  const deadline = performance.now() + timeoutMs;
  do {
    const lock = new Lock(rast, key, '', ttlMs);
    let isAcquired = false;
    try {
      isAcquired = await waitUntilFree(rast, key, deadline, signal) && await lock.acquire(value, deadline, signal);
      if (isAcquired) return lock;
    } catch (error) {
      if (!hasCode(error, 'unreachable') || performance.now() >= deadline) throw error;
      warn(error);
      await sleep(200, signal);
    } finally {
      // A write with an unknown outcome may have created the key.
      if (!isAcquired) await lock.release();
    }
  } while (performance.now() < deadline);
  throw new RastError('lock_timeout', `the lock ${JSON.stringify(key)} was not acquired within ${timeoutMs} ms`);
}

/** @param {Rast} rast @param {string} key @param {number} deadline @param {AbortSignal} [signal] */
async function waitUntilFree(rast, key, deadline, signal) {
  let held = await readKey(rast[CLUSTER], key, { timeoutMs: requestTimeout(deadline), signal });
  while (held) {
    const waitMs = Math.min(POLL_MS, deadline - performance.now());
    if (waitMs <= 0) return false;
    const timeoutMs = requestTimeout(deadline - waitMs);
    held = await readKey(rast[CLUSTER], key, { query: { after: held.revision }, waitMs, timeoutMs, signal });
  }
  return true;
}

/**
 * A lock is held by whoever creates its key, which expires with the holder's lease.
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
  #validUntil = 0;
  #work = new AbortController();
  #renewals = new AbortController();
  #stopListening = () => {};

  /** @param {Rast} rast @param {string} key @param {string} lease @param {number} ttlMs */
  constructor(rast, key, lease, ttlMs) {
    this.#leased = new LeasedKey(rast[CLUSTER], key, ttlMs, lease);
    this.rast = rast;
    this.key = key;
    this.ttlMs = ttlMs;
    this.signal = this.#work.signal;
  }

  get lease() {
    return this.#leased.lease;
  }

  get isHeld() {
    return !this.#renewals.signal.aborted && performance.now() < this.#validUntil;
  }

  get guard() {
    return { key: this.key, revision: this.fence };
  }

  /** @param {import('../types').Value} value @param {AbortSignal} [signal] */
  async acquire(value, deadline = Infinity, signal = undefined) {
    value = checkedValue(value);
    let sent = this.lease ? -Infinity : performance.now();
    if (!this.lease) await this.#leased.grant({ timeoutMs: requestTimeout(deadline), signal });
    const fence = await this.#leased.store(value, { ifRevision: 0, timeoutMs: requestTimeout(deadline), signal })
      .catch(ignoring('condition_failed', 'lease_not_found', 'cluster_changed'));
    if (!fence) return false;
    // After slow writes, as during an election, too little of the TTL is certain.
    if (performance.now() > sent + this.ttlMs / 5) {
      sent = performance.now();
      if (!await this.#leased.renew({ signal })) return false;
    }
    this.fence = fence;
    this.#validUntil = sent + this.ttlMs;
    if (!this.isHeld) return false;
    this.#stopListening = onAbort(signal, () => this.#work.abort(signal?.reason));
    // Both reject when the lock is released.
    Promise.race([this.#keepRenewing(), this.#watchExpiry()]).then(reason => this.#notify(reason), () => {});
    return true;
  }

  async release() {
    this.#stopListening();
    this.#renewals.abort();
    await this.#leased.revoke();
  }

  async #keepRenewing() {
    const { signal } = this.#renewals;
    for (;;) {
      // A renewal also detects a deleted key, so even a lock with a long TTL is renewed every second.
      await sleep(Math.min(this.ttlMs / 10, 1000), signal);
      const sent = performance.now();
      try {
        if (!await this.#leased.renew({ signal })) break;
        this.#validUntil = sent + this.ttlMs;
      } catch {
        // A refused token may be about to be replaced, so every error is worth a retry.
      }
    }
    this.#validUntil = 0;
    return 'its key has expired, or was deleted or replaced';
  }

  /** Runs separately, so that a renewal that hangs cannot delay the notification. */
  async #watchExpiry() {
    for (;;) {
      const remainingMs = this.#validUntil - NOTICE_PART * this.ttlMs - performance.now();
      if (remainingMs <= 0) return 'it could not be renewed in time';
      await sleep(remainingMs, this.#renewals.signal);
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
