// Keeps a key present through any outage, by the rules of `rast register`.
import { now } from './clock.js';
import { hasCode } from './errors.js';
import { FAILOVER_MS } from './leases.js';
import { Scope, sleep } from './waiting.js';

/**
 * The first write replaces the value of an earlier process. Later writes only re-create an absent key, so two
 * processes that register the same key do not keep overwriting each other.
 */
export class Registration {
  #leased;
  #value;
  #stopping = new Scope();
  #hasProblem = false;

  /** @param {import('./leases.js').LeasedKey} leased @param {import('../types.cjs').Value} value */
  constructor(leased, value) {
    this.#leased = leased;
    this.#value = value;
  }

  /** @param {import('../types.cjs').CallOptions} options */
  async start({ timeoutMs, signal }) {
    const limits = { ...this.#leased.cluster.limitsOf(timeoutMs), signal };
    // Even this write is conditional, so that a delayed copy of it cannot replace the value of a later process.
    for (let revision = 0; !revision;) {
      const ifRevision = (await this.#leased.read(limits))?.entry.revision ?? 0;
      if (!this.#leased.lease) await this.#leased.grant(limits);
      try {
        revision = await this.#leased.store({ body: this.#value, ifRevision }, { ...limits, lane: 'background' });
      } catch (error) {
        // The lease has expired while the write was being retried.
        if (!hasCode(error, 'lease_not_found')) throw error;
        this.#leased.lease = '';
      }
    }
    this.#maintain(this.#stopping);
  }

  async stop() {
    this.#stopping.abort();
    await this.#leased.revoke();
  }

  /** @param {Scope} signal */
  async #maintain(signal) {
    const intervalMs = this.#leased.ttlMs / 3;
    // A slow start has already used a part of the TTL.
    for (let pauseMs = this.#leased.renewedAt + intervalMs - now(); ; pauseMs = intervalMs) {
      try {
        await sleep(pauseMs, signal);
        await this.#refresh(signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#report(`cannot be renewed, and the client keeps trying: ${error}`);
      }
    }
  }

  /** @param {Scope} signal */
  async #refresh(signal) {
    if (!this.#leased.lease || !await this.#leased.renew({ signal, survivesRestore: true })) {
      this.#leased.lease = '';
      const timeoutMs = Math.max(this.#leased.cluster.timeoutMs, FAILOVER_MS);
      /** @type {import('./retries.js').Options} */
      const limits = { timeoutMs, lane: 'background', survivesClose: true, signal };
      if (await this.#leased.read(limits)) {
        this.#report('was overwritten by another client, whose value is kept');
        return;
      }
      this.#report('has expired or was deleted');
      await this.#leased.grant(limits);
      if (!await this.#leased.store({ body: this.#value, ifRevision: 0 }, limits)) return;
    }
    if (this.#hasProblem) console.warn(`rast: the key ${JSON.stringify(this.#leased.key)} is registered again`);
    this.#hasProblem = false;
  }

  /** @param {string} problem */
  #report(problem) {
    if (!this.#hasProblem) console.warn(`rast: the key ${JSON.stringify(this.#leased.key)} ${problem}`);
    this.#hasProblem = true;
  }
}
