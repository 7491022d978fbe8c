// Notices that the node behind a silent long poll is frozen, unreachable, or cut off from its cluster.
import { NodeFailure } from './errors.js';

const PROBE_INTERVAL_MS = 2000;
const PROBE_TIMEOUT_MS = 1500;

/**
 * All waits at one endpoint share one probe. It has its own connection, so it also fails when a load balancer has
 * forgotten the client's connections.
 */
export class Readiness {
  #nodes;
  #lane;
  /** @type {Map<string, Set<(failure: NodeFailure) => void>>} */
  #handlers = new Map();

  /** @param {import('./nodes.js').Nodes} nodes @param {import('./http.js').Lane} lane */
  constructor(nodes, lane) {
    this.#nodes = nodes;
    this.#lane = lane;
  }

  /**
   * Calls `handler` if the node fails, and returns a function that cancels this.
   * @param {string} endpoint @param {(failure: NodeFailure) => void} handler @returns {() => void}
   */
  monitor(endpoint, handler) {
    const handlers = this.#handlers.get(endpoint) ?? new Set();
    if (!this.#handlers.has(endpoint)) {
      this.#handlers.set(endpoint, handlers);
      this.#schedule(endpoint, handlers);
    }
    handlers.add(handler);
    return () => handlers.delete(handler);
  }

  /** @param {string} endpoint @param {Set<(failure: NodeFailure) => void>} handlers */
  #schedule(endpoint, handlers) {
    /** @type {any} */
    const timer = setTimeout(async () => {
      if (!handlers.size) {
        this.#handlers.delete(endpoint);
        return;
      }
      const failure = await this.#probe(endpoint);
      if (failure) handlers.forEach(handler => handler(failure));
      this.#schedule(endpoint, handlers);
    }, PROBE_INTERVAL_MS);
    // The timer outlives the last wait, and must not delay the exit of the process.
    timer.unref?.();
  }

  /** @param {string} endpoint @returns {Promise<NodeFailure | null>} */
  async #probe(endpoint) {
    try {
      const reply = await this.#nodes.probe(this.#lane, endpoint, { target: '/readyz', silenceMs: PROBE_TIMEOUT_MS });
      const { code, detail } = reply.fields();
      // Any other response, such as that of a proxy that hides this route, at least proves the connection.
      return code === 'not_ready' ? new NodeFailure(`${code}: ${detail}`) : null;
    } catch (/** @type {any} */ error) {
      return error;
    }
  }
}
