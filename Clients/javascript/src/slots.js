// Limits the number of concurrent attempts.

const LIMIT_MIN = 8;
const LIMIT_MAX = 64;
const ATTEMPTS_PER_SLOT = 8;

/**
 * `fetch` opens a connection for each concurrent request, and each TLS handshake blocks the event loop for several
 * milliseconds. A large batch would time out on its own handshakes, move to the next node, and repeat them there.
 * So the limit grows gradually with completed attempts, and drops when new connections may be needed: after a node's
 * failure, and when the client becomes idle.
 */
export class Slots {
  #limit = LIMIT_MIN;
  #used = 0;
  /** @type {((value?: unknown) => void)[]} */
  #waiting = [];

  /** @template Result @param {() => Promise<Result>} attempt */
  async run(attempt) {
    await new Promise(resolve => {
      this.#waiting.push(resolve);
      this.#admit();
    });
    try {
      return await attempt();
    } finally {
      this.#used -= 1;
      this.#limit = this.#used ? Math.min(this.#limit + 1 / ATTEMPTS_PER_SLOT, LIMIT_MAX) : LIMIT_MIN;
      this.#admit();
    }
  }

  noteFailure() {
    this.#limit = LIMIT_MIN;
  }

  #admit() {
    while (this.#waiting.length && this.#used < this.#limit) {
      this.#used += 1;
      this.#waiting.shift()?.();
    }
  }
}
