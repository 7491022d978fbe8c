// A local copy of the text values with a prefix: the basis of `view` and `follow`.
import { events, persist } from './changes.js';
import { hasCode } from './errors.js';
import { readDocuments } from './keys.js';

/** @typedef {import('../types.cjs').ErrorHandler} ErrorHandler */
/** @typedef {import('./waiting.js').Signal} Signal */

/**
 * The mirror lists its prefix once, and then applies the events after that revision. It collects the events of a
 * revision and applies them in one synchronous step, so no reader sees half of a transaction.
 *
 * It lists the prefix again if the events are no longer available, as after a restore. It also does so after an outage
 * that it has reported, because a resumed watch does not say when it has caught up.
 */
export class Mirror {
  /** @type {Map<string, string>} New keys are at the end. */
  values = new Map();
  revision = 0;
  hasProblem = false;
  /** Called after a change, and when a reported problem is over. */
  onChange = () => {};
  #cluster;
  #prefix;
  #onError;
  #isLoaded = false;
  #isInOrder = true;
  /** @type {string | undefined} The cluster to which `revision` belongs. */
  #clusterId;

  /** @param {import('./cluster.js').Cluster} cluster @param {string} prefix @param {ErrorHandler} onError */
  constructor(cluster, prefix, onError) {
    this.#cluster = cluster;
    this.#prefix = prefix;
    this.#onError = (/** @type {unknown} */ error) => {
      this.hasProblem = true;
      onError(error);
    };
  }

  /** Returns a copy in key order. */
  snapshot() {
    if (!this.#isInOrder) this.values = new Map([...this.values].sort((some, other) => compareKeys(some[0], other[0])));
    this.#isInOrder = true;
    return new Map(this.values);
  }

  /** @param {import('./retries.js').Options} options */
  async load(options) {
    const { documents, revision } = await readDocuments(this.#cluster, { ...options, query: { prefix: this.#prefix } });
    const values = new Map();
    for (const { key, value, encoding } of documents) {
      if (encoding === 'utf-8') values.set(key, value);
    }
    const isNew = !this.#isLoaded || this.hasProblem || !areEqual(values, this.values);
    this.values = values;
    this.revision = revision;
    this.hasProblem = false;
    this.#isLoaded = true;
    this.#isInOrder = true;
    this.#clusterId = this.#cluster.nodes.clusterId;
    if (isNew) this.onChange();
    return this;
  }

  /**
   * Waits through any outage. After the first load, every error is retried, even a rejected token.
   * @param {Signal} signal @param {unknown} [problem]
   */
  reload(signal, problem) {
    const isTemporary = (/** @type {unknown} */ error) => this.#isLoaded || hasCode(error, 'unreachable');
    return persist(this.#cluster, terms => this.load(terms), { problem, isTemporary, onError: this.#onError, signal });
  }

  /**
   * Keeps the loaded values current until the signal is aborted.
   * @param {Signal} signal @returns {Promise<never>}
   */
  async maintain(signal) {
    for (;;) {
      const gap = await this.#applyEvents(signal).catch(error => {
        if (!isGap(error)) throw error;
        return error;
      });
      await this.reload(signal, gap);
    }
  }

  /**
   * Returns when the prefix must be listed again.
   * @param {Signal} signal
   */
  async #applyEvents(signal) {
    const start = { since: this.revision, clusterId: this.#clusterId };
    const handling = { isTemporary: (/** @type {unknown} */ error) => !isGap(error), onError: this.#onError, signal };
    let pending = [];
    for await (const document of events(this.#cluster, this.#prefix, { ...start, ...handling })) {
      // Keys that are not UTF-8 can have the same text, so an event does not determine the value for that text.
      if (this.hasProblem || document.keyBase64) return;
      if (document.event !== 'progress') pending.push(document);
      // Only the last event of a revision has an id without a suffix.
      if (document.id.includes('.')) continue;
      for (const change of pending) this.#apply(change);
      this.revision = Number(document.id);
      if (pending.length) this.onChange();
      pending = [];
    }
  }

  /** @param {{ event: string, key: string, value: string, encoding: string }} document */
  #apply({ event, key, value, encoding }) {
    if (event === 'put' && encoding === 'utf-8') {
      this.#isInOrder &&= this.values.has(key);
      this.values.set(key, value);
    } else {
      this.values.delete(key);
    }
  }
}

/** @param {unknown} error */
const isGap = error => hasCode(error, 'compacted', 'cluster_changed');

/** @param {Map<string, string>} some @param {Map<string, string>} others */
function areEqual(some, others) {
  return some.size === others.size && [...some].every(([key, value]) => others.get(key) === value);
}

/**
 * Nodes order keys by their UTF-8 bytes, which is the order of code points. The operator `<` compares UTF-16 units.
 * @param {string} some @param {string} other
 */
function compareKeys(some, other) {
  let index = 0;
  while (index < some.length && some.charCodeAt(index) === other.charCodeAt(index)) index += 1;
  return (some.codePointAt(index) ?? -1) - (other.codePointAt(index) ?? -1);
}
