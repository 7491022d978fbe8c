// Waits that an AbortSignal or a Scope can interrupt.
import { setImmediate } from 'node:timers';

/** @typedef {AbortSignal | Scope} Signal */

// `setTimeout` fires immediately for a longer delay.
const TIMER_MS_MAX = 2 ** 31 - 1;

/** @type {WeakMap<AbortSignal, Set<() => void>>} */
const handlersBySignal = new WeakMap();

/**
 * A signal that is also aborted by any of its parents. Its owner must abort it at the end, which detaches it from them.
 * Node.js 18 has no `AbortSignal.any`, and an AbortController would add noticeably to the CPU time of each call.
 */
export class Scope {
  aborted = false;
  /** @type {unknown} */
  reason;
  /** @type {Set<() => void>} */
  handlers = new Set();
  /** @type {(() => void)[]} */
  #detachments = [];

  /** @param {(Signal | undefined)[]} parents */
  constructor(...parents) {
    const aborted = parents.find(parent => parent?.aborted);
    if (aborted) this.abort(aborted.reason);
    else this.#detachments = parents.map(parent => onAbort(parent, () => this.abort(parent?.reason)));
  }

  /** @param {unknown} [reason] */
  abort(reason) {
    if (this.aborted) return;
    this.aborted = true;
    this.reason = reason;
    for (const detach of this.#detachments) detach();
    for (const handler of this.handlers) handler();
  }
}

/**
 * All handlers of an AbortSignal share this listener, because Node.js warns about a signal with more than ten.
 * @this {AbortSignal}
 */
function callHandlers() {
  handlersBySignal.get(this)?.forEach(handler => handler());
}

/**
 * Calls `handler` when the signal is aborted, and returns a function that cancels this.
 * @param {Signal | undefined} signal @param {() => void} handler @returns {() => void}
 */
export function onAbort(signal, handler) {
  if (!signal) return () => {};
  if (signal.aborted) throw signal.reason;
  if (signal instanceof Scope) {
    signal.handlers.add(handler);
    return () => signal.handlers.delete(handler);
  }
  const handlers = handlersBySignal.get(signal) ?? new Set();
  handlersBySignal.set(signal, handlers);
  if (!handlers.size) signal.addEventListener('abort', callHandlers);
  handlers.add(handler);
  return () => {
    // Node.js never collects the result of `AbortSignal.any` while it has a listener.
    if (handlers.delete(handler) && !handlers.size) signal.removeEventListener('abort', callHandlers);
  };
}

/**
 * Returns the promise's result, or undefined if that takes more than `ms`.
 * @template Result
 * @param {number} ms @param {Promise<Result>} promise @param {Signal} [signal]
 * @returns {Promise<Result | undefined>}
 */
export async function within(ms, promise, signal) {
  let timer;
  let stopListening = () => {};
  try {
    return await new Promise((resolve, reject) => {
      promise.then(resolve, reject);
      stopListening = onAbort(signal, () => reject(signal?.reason));
      // After the event loop was blocked, timers run first. A response that has arrived meanwhile gets its turn.
      if (ms <= TIMER_MS_MAX) timer = setTimeout(() => setImmediate(resolve), Math.max(Math.ceil(ms), 1));
    });
  } finally {
    clearTimeout(timer);
    stopListening();
  }
}

/** @param {number} ms @param {Signal} [signal] */
export const sleep = (ms, signal) => within(ms, new Promise(() => {}), signal);
