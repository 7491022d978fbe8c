// A read-only map that keeps itself current.
import { warn } from './errors.js';
import { Mirror } from './mirror.js';
import { Scope } from './waiting.js';

/** @typedef {import('../types.cjs').View} DeclaredView */

/**
 * @param {import('./cluster.js').Cluster} cluster @param {string} prefix
 * @param {import('../types.cjs').ViewOptions} options
 */
export async function openView(cluster, prefix, { onError = warn, timeoutMs, signal }) {
  // An exception of the handler is reported as unhandled, and does not stop the view.
  const mirror = new Mirror(cluster, prefix, error => Promise.resolve(error).then(onError));
  await mirror.load({ timeoutMs, signal });
  return new View(mirror, new Scope(signal, cluster.closing));
}

/**
 * Iterations use a copy, so one that has begun continues with the values of its revision. The first iteration after a
 * change makes that copy, which keeps the cost of a change independent of the number of keys.
 * @implements {DeclaredView}
 */
class View {
  #mirror;
  #scope;
  /** @type {Map<string, string> | undefined} */
  #copy;

  /** @param {Mirror} mirror @param {Scope} scope */
  constructor(mirror, scope) {
    this.#mirror = mirror;
    this.#scope = scope;
    mirror.onChange = () => { this.#copy = undefined; };
    mirror.maintain(scope).catch(error => { if (!scope.aborted) throw error; });
  }

  get #snapshot() {
    return this.#copy ??= this.#mirror.snapshot();
  }

  get revision() {
    return this.#mirror.revision;
  }

  get isStale() {
    return this.#mirror.hasProblem || this.#scope.aborted;
  }

  get size() {
    return this.#mirror.values.size;
  }

  /** @param {string} key */
  get(key) {
    return this.#mirror.values.get(key);
  }

  /** @param {string} key */
  has(key) {
    return this.#mirror.values.has(key);
  }

  keys() {
    return this.#snapshot.keys();
  }

  values() {
    return this.#snapshot.values();
  }

  entries() {
    return this.#snapshot.entries();
  }

  [Symbol.iterator]() {
    return this.#snapshot.entries();
  }

  /** @param {(value: string, key: string, view: View) => void} callback @param {unknown} [thisArgument] */
  forEach(callback, thisArgument) {
    this.#snapshot.forEach((value, key) => callback.call(thisArgument, value, key, this));
  }

  close() {
    this.#scope.abort();
  }
}
