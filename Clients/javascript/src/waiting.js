// Waits that an AbortSignal can interrupt.

/** @type {WeakMap<AbortSignal, Set<() => void>>} */
const handlersBySignal = new WeakMap();

/**
 * Calls `handler` when the signal is aborted, and returns a function that cancels this.
 * All handlers share one listener, because Node.js warns about a signal with more than ten.
 * @param {AbortSignal | undefined} signal @param {() => void} handler @returns {() => void}
 */
export function onAbort(signal, handler) {
  if (!signal) return () => {};
  if (signal.aborted) throw signal.reason;
  const handlers = handlersBySignal.get(signal) ?? new Set();
  if (!handlersBySignal.has(signal)) {
    handlersBySignal.set(signal, handlers);
    signal.addEventListener('abort', () => handlers.forEach(each => each()));
  }
  handlers.add(handler);
  return () => handlers.delete(handler);
}

/**
 * Returns the promise's result, or undefined if that takes more than `ms`.
 * @template Result
 * @param {number} ms @param {Promise<Result>} promise @param {AbortSignal} [signal]
 * @returns {Promise<Result | undefined>}
 */
export async function within(ms, promise, signal) {
  let timer;
  let stopListening = () => {};
  try {
    return await new Promise((resolve, reject) => {
      promise.then(resolve, reject);
      stopListening = onAbort(signal, () => reject(signal?.reason));
      if (ms < Infinity) timer = setTimeout(resolve, ms);
    });
  } finally {
    clearTimeout(timer);
    stopListening();
  }
}

/** @param {number} ms @param {AbortSignal} [signal] */
export const sleep = (ms, signal) => within(ms, new Promise(() => {}), signal);
