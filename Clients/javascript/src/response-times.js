// Detects that this client's host or network is slow, from the recent response times of the nodes.
import { now } from './clock.js';

const LIFETIME_MS = 10_000;

/**
 * The slowest recent response of each node to `/status`, which it serves without waiting for other nodes.
 *
 * On a busy host, every TLS handshake can take longer than the patience of a first attempt. If the calls then moved
 * from node to node, their handshakes would keep the host busy until they time out.
 */
export class ResponseTimes {
  /** @type {Map<string, { ms: number, expiresAt: number }>} */
  #slowest = new Map();

  /** @param {string} endpoint @param {number} ms */
  note(endpoint, ms) {
    const known = this.#slowest.get(endpoint);
    if (known && known.ms > ms && now() < known.expiresAt) return;
    this.#slowest.set(endpoint, { ms, expiresAt: now() + LIFETIME_MS });
  }

  /** How long a healthy node may be silent: twice the time of the second slowest node, as the slowest may be faulty. */
  get toleranceMs() {
    const moment = now();
    const recent = [...this.#slowest.values()].filter(each => moment < each.expiresAt).map(each => each.ms);
    return 2 * (recent.sort((a, b) => b - a)[1] ?? 0);
  }
}
