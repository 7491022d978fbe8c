// The client's public methods, which check their arguments. types.d.cts documents them.
import {
  checkInteger, checkLockKey, checkNotEmpty, checkOptions, checkRange, checkType, checkedHeaders, checkedLeaseMs,
  checkedQuery, checkedTtl, checkedValue,
} from './arguments.js';
import { watch } from './changes.js';
import { Cluster } from './cluster.js';
import { follow } from './follow.js';
import { parse, stringify } from './json.js';
import { readKey, readRange, textOf, writeKey } from './keys.js';
import { LEAVING_MS, LeasedKey } from './leases.js';
import { RUN, waitForLock } from './locks.js';
import { Registration } from './registration.js';
import { Settings } from './settings.js';
import { stopIdleThread } from './standby.js';
import { checkTransaction, isReadOnly } from './transactions.js';
import { update } from './update.js';
import { openView } from './view.js';
import { within } from './waiting.js';

/** @typedef {import('../types.cjs').Rast} DeclaredRast */
/** @typedef {import('../types.cjs').CallOptions} CallOptions */
/** @typedef {import('../types.cjs').Value} Value */

const WAIT_MS_MAX = 600_000;

/** @implements {DeclaredRast} */
export class Rast extends Settings {
  /** @type {Cluster} */
  #cluster = new Cluster(this);
  /** @type {Set<Promise<unknown>>} */
  #lockWaits = new Set();

  /** @param {string} key @param {CallOptions} options */
  async get(key, options = {}) {
    return textOf(await this.entry(key, options));
  }

  /** @param {string} key @param {CallOptions} options */
  async entry(key, options = {}) {
    checkOptions(options, 'timeoutMs', 'signal');
    return (await readKey(this.#cluster, key, options))?.entry ?? null;
  }

  /** @param {string} key @param {Value} value @param {import('../types.cjs').PutOptions} options */
  async put(key, value, options = {}) {
    checkOptions(options, 'ttl', 'ttlMs', 'lease', 'ifRevision', 'ifAbsent', 'headers', 'query', 'timeoutMs', 'signal');
    const { lease, ifRevision, ifAbsent, timeoutMs, signal } = options;
    const ttl = checkedTtl(options);
    if (ifAbsent && ifRevision !== undefined) throw new TypeError('ifRevision and ifAbsent cannot be combined');
    const query = checkedQuery(options.query);
    if (ttl !== undefined) query.ttl = ttl;
    if (lease !== undefined) query.lease = lease;
    const written = await writeKey(this.#cluster, 'put', key, {
      body: checkedValue(value),
      headers: checkedHeaders(options.headers),
      ifRevision: ifAbsent ? 0 : ifRevision,
      query,
      timeoutMs,
      signal,
    });
    return written.revision;
  }

  /** @param {string} key @param {number | bigint} amount @param {import('../types.cjs').AddOptions} options */
  async add(key, amount = 1, options = {}) {
    checkInteger('amount', amount);
    checkOptions(options, 'ttl', 'ttlMs', 'timeoutMs', 'signal');
    const { timeoutMs, signal } = options;
    const ttl = checkedTtl(options);
    const query = { add: amount, ...(ttl !== undefined && { ttl }) };
    return (await writeKey(this.#cluster, 'add', key, { query, timeoutMs, signal })).value;
  }

  /** @param {string} key @param {string | number} ttl @param {import('../types.cjs').DeleteOptions} options */
  async expire(key, ttl, options = {}) {
    checkType('ttl', ttl, 'string', 'number');
    checkOptions(options, 'ifRevision', 'timeoutMs', 'signal');
    const query = { ttl: `${checkedTtl({ ttl })}` };
    return (await writeKey(this.#cluster, 'expire', key, { ...options, query })).revision;
  }

  /**
   * @template {Value} Result
   * @param {string} key @param {(value: string | null) => Result | Promise<Result>} change @param {CallOptions} options
   */
  async update(key, change, options = {}) {
    checkNotEmpty('key', key);
    checkType('change', change, 'function');
    checkOptions(options, 'timeoutMs', 'signal');
    return update(this.#cluster, key, change, options);
  }

  /** @param {string} key @param {import('../types.cjs').DeleteOptions} options */
  async delete(key, options = {}) {
    checkOptions(options, 'ifRevision', 'timeoutMs', 'signal');
    return (await writeKey(this.#cluster, 'delete', key, options)).deleted > 0;
  }

  /** @param {string} prefix @param {import('../types.cjs').DeletePrefixOptions} options */
  async deletePrefix(prefix, options = {}) {
    checkNotEmpty('prefix', prefix);
    checkOptions(options, 'partial', 'timeoutMs', 'signal');
    const { partial, ...limits } = options;
    const query = { prefix, ...(partial && { partial: 'yes' }) };
    return (await this.#cluster.send('DELETE', '/kv', { ...limits, query })).json().deleted;
  }

  /** @param {string} prefix @param {CallOptions} options */
  async list(prefix, options = {}) {
    checkType('prefix', prefix, 'string');
    checkOptions(options, 'timeoutMs', 'signal');
    return readRange(this.#cluster, { query: { prefix }, ...options });
  }

  /** @param {import('../types.cjs').Transaction} transaction @param {CallOptions} options */
  async transaction(transaction, options = {}) {
    checkTransaction(transaction);
    checkOptions(options, 'timeoutMs', 'signal');
    const request = { ...options, body: stringify(transaction), isReadOnly: isReadOnly(transaction) };
    return (await this.#cluster.send('POST', '/txn', request)).json();
  }

  /** @param {string} prefix @param {import('../types.cjs').ViewOptions} options */
  async view(prefix, options = {}) {
    checkType('prefix', prefix, 'string');
    checkOptions(options, 'onError', 'timeoutMs', 'signal');
    return openView(this.#cluster, prefix, options);
  }

  /** @param {string} prefix @param {import('../types.cjs').FollowOptions} options */
  follow(prefix, options = {}) {
    checkType('prefix', prefix, 'string');
    checkOptions(options, 'onError', 'signal');
    return follow(this.#cluster, prefix, options);
  }

  /** @param {string} prefix @param {import('../types.cjs').WatchOptions} options */
  watch(prefix, options = {}) {
    checkType('prefix', prefix, 'string');
    checkOptions(options, 'since', 'onError', 'signal');
    const { since = 0 } = options;
    const isValid = typeof since === 'string' ? /^\d+(\.\d+)?$/.test(since) : Number.isSafeInteger(since);
    if (!isValid) throw new TypeError('since must be a revision or the id of an event');
    return watch(this.#cluster, prefix, options);
  }

  /**
   * @template Result
   * @param {string} key @param {(lock: import('../types.cjs').Lock) => Result | Promise<Result>} work
   * @param {import('../types.cjs').LockOptions} options @returns {Promise<Result>}
   */
  async lock(key, work, options = {}) {
    checkLockKey(key);
    checkType('work', work, 'function');
    checkOptions(options, 'value', 'ttl', 'ttlMs', 'timeoutMs', 'signal');
    const waiting = waitForLock(this.#cluster, key, options);
    this.#lockWaits.add(waiting);
    const lock = await waiting.finally(() => this.#lockWaits.delete(waiting));
    return lock[RUN](work);
  }

  /**
   * @template Result
   * @param {string} key @param {Value} value @param {() => Result | Promise<Result>} work
   * @param {import('../types.cjs').RegisterOptions} options
   */
  async register(key, value, work, options = {}) {
    checkType('work', work, 'function');
    checkOptions(options, 'ttl', 'ttlMs', 'timeoutMs', 'signal');
    const leased = new LeasedKey(this.#cluster, key, checkedLeaseMs(options));
    const registration = new Registration(leased, checkedValue(value));
    try {
      await registration.start(options);
    } catch (error) {
      await within(LEAVING_MS, registration.stop());
      throw error;
    }
    try {
      return await work();
    } finally {
      await registration.stop();
    }
  }

  /** @param {string} method @param {string} path @param {import('../types.cjs').RequestOptions} options */
  async request(method, path, options = {}) {
    checkType('method', method, 'string');
    checkType('path', path, 'string');
    checkOptions(options, 'body', 'headers', 'query', 'waitMs', 'timeoutMs', 'signal');
    checkRange('waitMs', options.waitMs ?? 0, 0, WAIT_MS_MAX);
    const [, route, inlineQuery] = /^(\/[^?#]*)([^#]*)$/.exec(path) ?? [];
    if (!/^[a-z]+$/i.test(method) || !route) {
      throw new TypeError('expected a method such as GET, and an escaped path that starts with a slash');
    }
    const { body = null } = options;
    if (body !== null && /^(GET|HEAD)$/i.test(method)) throw new TypeError(`${method} takes no body: use query`);
    const reply = await this.#cluster.send(method.toUpperCase(), route, {
      ...options,
      body: body === null ? undefined : checkedValue(body),
      headers: checkedHeaders(options.headers),
      query: { ...Object.fromEntries(new URLSearchParams(inlineQuery)), ...checkedQuery(options.query) },
    });
    return { text: reply.text, data: reply.data, revision: reply.revision };
  }

  /**
   * @param {string} method @param {string} path @param {unknown} body
   * @param {import('../types.cjs').RequestOptions} options
   */
  async call(method, path, body = null, options = {}) {
    checkOptions(options, 'headers', 'query', 'waitMs', 'timeoutMs', 'signal');
    const { text } = await this.request(method, path, body === null ? options : { ...options, body: stringify(body) });
    return text ? parse(text) : null;
  }

  async close() {
    this.#cluster.endWaits();
    stopIdleThread();
    // Waiters give up their places in the queues, so that a process that exits next blocks nobody.
    await Promise.allSettled(this.#lockWaits);
    this.#cluster.closeConnections();
  }
}
