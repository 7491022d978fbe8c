// Keeps a key present through any outage, by the rules of `rast register`.
import { sleep } from './waiting.js';

/**
 * The first write replaces the value of an earlier process. Later writes only re-create an absent key, so two
 * processes that register the same key do not keep overwriting each other.
 */
export class Registration {
  #leased;
  #value;
  #stopping = new AbortController();
  #hasProblem = false;

  /** @param {import('./leases.js').LeasedKey} leased @param {import('../types').Value} value */
  constructor(leased, value) {
    this.#leased = leased;
    this.#value = value;
  }

  /** @param {AbortSignal} [signal] */
  async start(signal) {
    // This fails for a write-only token, which could never see that the key is missing.
    await this.#leased.exists({ signal });
    await this.#leased.grant({ signal });
    await this.#leased.store(this.#value, { signal });
    this.#maintain(this.#stopping.signal);
  }

  async stop() {
    this.#stopping.abort();
    await this.#leased.revoke();
  }

  /** @param {AbortSignal} signal */
  async #maintain(signal) {
    for (;;) {
      try {
        await sleep(this.#leased.ttlMs / 3, signal);
        await this.#refresh(signal);
      } catch (error) {
        if (signal.aborted) return;
        this.#report(`cannot be renewed, and the client keeps trying: ${error}`);
      }
    }
  }

  /** @param {AbortSignal} signal */
  async #refresh(signal) {
    if (!this.#leased.lease || !await this.#leased.renew({ signal, survivesRestore: true })) {
      this.#leased.lease = '';
      if (await this.#leased.exists({ signal })) {
        this.#report('was overwritten by another client, whose value is kept');
        return;
      }
      this.#report('has expired or was deleted');
      await this.#leased.grant({ signal });
      await this.#leased.store(this.#value, { signal, ifRevision: 0 });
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
