// The client's public methods, which check their arguments. types.d.ts documents them.
import {
  checkInteger, checkNotEmpty, checkOptions, checkRange, checkType, checkedHeaders, checkedQuery, checkedValue,
} from './arguments.js';
import { follow, watch } from './changes.js';
import { CLUSTER, Cluster } from './cluster.js';
import { parse, stringify } from './json.js';
import { readKey, readRange, writeKey } from './keys.js';
import { LeasedKey } from './leases.js';
import { waitForLock } from './locks.js';
import { Registration } from './registration.js';
import { Settings } from './settings.js';
import { checkTransaction, isReadOnly } from './transactions.js';

/** @typedef {import('../types').Rast} DeclaredRast */
/** @typedef {import('../types').Abortable} Abortable */
/** @typedef {import('../types').Value} Value */

const WAIT_MS_MAX = 600_000;

/** @implements {DeclaredRast} */
export class Rast extends Settings {
  /** @type {Cluster} */
  [CLUSTER] = new Cluster(this);
  #hasWarnedAboutBytes = false;

  /** @param {string} key @param {Abortable} options */
  async get(key, options = {}) {
    const entry = await this.entry(key, options);
    if (!entry) return null;
    if (entry.value === null && !this.#hasWarnedAboutBytes) {
      this.#hasWarnedAboutBytes = true;
      console.warn(`rast: the value of ${JSON.stringify(key)} is not UTF-8, so get() replaces some bytes: use entry()`);
    }
    return entry.value ?? new TextDecoder().decode(entry.data);
  }

  /** @param {string} key @param {Abortable} options */
  async entry(key, options = {}) {
    checkOptions(options, 'signal');
    return (await readKey(this[CLUSTER], key, options))?.entry ?? null;
  }

  /** @param {string} key @param {Value} value @param {import('../types').PutOptions} options */
  async put(key, value, options = {}) {
    checkOptions(options, 'ttl', 'lease', 'ifRevision', 'ifAbsent', 'headers', 'query', 'signal');
    const { ttl, lease, ifRevision, ifAbsent, signal } = options;
    if (ifAbsent && ifRevision !== undefined) throw new TypeError('ifRevision and ifAbsent cannot be combined');
    const query = checkedQuery(options.query);
    if (ttl !== undefined) query.ttl = ttl;
    if (lease !== undefined) query.lease = lease;
    const written = await writeKey(this[CLUSTER], 'put', key, {
      body: checkedValue(value),
      headers: checkedHeaders(options.headers),
      ifRevision: ifAbsent ? 0 : ifRevision,
      query,
      signal,
    });
    return written.revision;
  }

  /** @param {string} key @param {number | bigint} amount @param {import('../types').AddOptions} options */
  async add(key, amount = 1, options = {}) {
    checkInteger('amount', amount);
    checkOptions(options, 'ttl', 'signal');
    const { ttl, signal } = options;
    const query = { add: amount, ...(ttl !== undefined && { ttl }) };
    return (await writeKey(this[CLUSTER], 'add', key, { query, signal })).value;
  }

  /** @param {string} key @param {import('../types').DeleteOptions} options */
  async delete(key, options = {}) {
    checkOptions(options, 'ifRevision', 'signal');
    return (await writeKey(this[CLUSTER], 'delete', key, options)).deleted > 0;
  }

  /** @param {string} prefix @param {Abortable} options */
  async deletePrefix(prefix, options = {}) {
    checkNotEmpty('prefix', prefix);
    checkOptions(options, 'signal');
    return (await this[CLUSTER].send('DELETE', '/kv', { ...options, query: { prefix } })).json().deleted;
  }

  /** @param {string} prefix @param {Abortable} options */
  async list(prefix, options = {}) {
    checkType('prefix', prefix, 'string');
    checkOptions(options, 'signal');
    return readRange(this[CLUSTER], { ...options, query: { prefix } });
  }

  /** @param {import('../types').Transaction} transaction @param {Abortable} options */
  async transaction(transaction, options = {}) {
    checkTransaction(transaction);
    checkOptions(options, 'signal');
    const request = { ...options, body: stringify(transaction), isReadOnly: isReadOnly(transaction) };
    return (await this[CLUSTER].send('POST', '/txn', request)).json();
  }

  /**
   * @param {string} prefix @param {import('../types').FollowOptions | number} [options]
   * @param {import('../types').ErrorHandler} [onError]
   */
  follow(prefix, options, onError) {
    if (typeof options !== 'object') options = { pollMs: options, onError };
    checkType('prefix', prefix, 'string');
    checkOptions(options, 'pollMs', 'onError', 'signal');
    if (options.pollMs !== undefined) checkRange('pollMs', options.pollMs, 1, WAIT_MS_MAX);
    return follow(this[CLUSTER], prefix, options);
  }

  /** @param {string} prefix @param {import('../types').WatchOptions} options */
  watch(prefix, options = {}) {
    checkType('prefix', prefix, 'string');
    checkOptions(options, 'since', 'onError', 'signal');
    const { since = 0 } = options;
    const isValid = typeof since === 'string' ? /^\d+(\.\d+)?$/.test(since) : Number.isSafeInteger(since);
    if (!isValid) throw new TypeError('since must be a revision or the id of an event');
    return watch(this[CLUSTER], prefix, options);
  }

  /**
   * @template Result
   * @param {string} key @param {(lock: import('../types').Lock) => Result | Promise<Result>} work
   * @param {import('../types').LockOptions} options @returns {Promise<Result>}
   */
  async lock(key, work, options = {}) {
    checkType('work', work, 'function');
    checkOptions(options, 'value', 'ttlMs', 'timeoutMs', 'signal');
    const lock = await waitForLock(this, key, options);
    try {
      return await work(lock);
    } finally {
      await lock.release();
    }
  }

  /**
   * @template Result
   * @param {string} key @param {Value} value @param {() => Result | Promise<Result>} work
   * @param {import('../types').RegisterOptions} options
   */
  async register(key, value, work, options = {}) {
    checkType('work', work, 'function');
    checkOptions(options, 'ttlMs', 'signal');
    const leased = new LeasedKey(this[CLUSTER], key, options.ttlMs ?? 10_000);
    const registration = new Registration(leased, checkedValue(value));
    try {
      await registration.start(options.signal);
      return await work();
    } finally {
      await registration.stop();
    }
  }

  /** @param {string} method @param {string} path @param {import('../types').RequestOptions} options */
  async request(method, path, options = {}) {
    checkType('method', method, 'string');
    checkType('path', path, 'string');
    checkOptions(options, 'body', 'headers', 'query', 'waitMs', 'signal');
    checkRange('waitMs', options.waitMs ?? 0, 0, WAIT_MS_MAX);
    const [, route, inlineQuery] = /^(\/[^?#]*)([^#]*)$/.exec(path) ?? [];
    if (!/^[a-z]+$/i.test(method) || !route) {
      throw new TypeError('expected a method such as GET, and an escaped path that starts with a slash');
    }
    const { body = null } = options;
    if (body !== null && /^(GET|HEAD)$/i.test(method)) throw new TypeError(`${method} takes no body: use query`);
    const reply = await this[CLUSTER].send(method.toUpperCase(), route, {
      ...options,
      body: body === null ? undefined : checkedValue(body),
      headers: checkedHeaders(options.headers),
      query: { ...Object.fromEntries(new URLSearchParams(inlineQuery)), ...checkedQuery(options.query) },
    });
    return { text: reply.text, data: reply.data, revision: reply.revision };
  }

  /**
   * @param {string} method @param {string} path @param {unknown} body
   * @param {import('../types').RequestOptions} options
   */
  async call(method, path, body = null, options = {}) {
    checkOptions(options, 'headers', 'query', 'waitMs', 'signal');
    const { text } = await this.request(method, path, body === null ? options : { ...options, body: stringify(body) });
    return text ? parse(text) : null;
  }
}
