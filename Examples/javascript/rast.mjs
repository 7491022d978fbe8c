// A client for rast to copy into your program. It needs Node.js 18, and no package.
// For https with your own CA, set NODE_EXTRA_CA_CERTS to its file.
import { randomUUID } from 'node:crypto';
import { env } from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';

/** @typedef {Record<string, string | number>} Query */
/** @typedef {{ body?: string, headers?: Record<string, string>, query?: Query, waitMs?: number }} Options */

// These say "try again". After a 504 the write may have been applied, so only its idempotency key makes that safe.
const RETRIED = [408, 429, 500, 502, 503, 504];

/** A refusal, with the `code` of the HTTP API. With `unreachable`, a write may or may not have been applied. */
export class RastError extends Error {
  /** @param {string} code @param {string} detail */
  constructor(code, detail) {
    super(`${code}: ${detail}`);
    this.code = code;
  }
}

/** @param {string[]} codes The refusals that this handler for `catch` turns into null. */
const ignoring = (...codes) => (/** @type {unknown} */ error) => {
  if (error instanceof RastError && codes.includes(error.code)) return null;
  throw error;
};

/** @param {unknown} error */
const warn = error => console.warn(`rast: retrying after ${error}`);

/** @param {string} key Its slashes are escaped too, because `fetch` would resolve `a/../b`. */
const pathOf = key => `/kv/${encodeURIComponent(key)}`;

/**
 * One request. After a failure, it has no response, and the reason as text.
 * @param {string} url @param {RequestInit} options @param {number} timeoutMs
 * @returns {Promise<{ response?: Response, text: string, isTimeout?: boolean }>}
 */
const attempt = (url, options, timeoutMs) => new Promise(resolve => {
  const controller = new AbortController();
  // The timer itself ends the attempt: in Node.js 20, an aborted read of a compressed body can hang.
  const timer = setTimeout(() => {
    resolve({ text: `${url} is silent`, isTimeout: true });
    controller.abort();
  }, timeoutMs);
  fetch(url, { ...options, signal: controller.signal })
    .then(async response => resolve({ response, text: await response.text() }))
    .catch(error => resolve({ text: String(error.cause ?? error) }))
    .finally(() => clearTimeout(timer));
});

export class Rast {
  #preferred = 0;

  /** The defaults are RAST_ENDPOINTS and RAST_TOKEN. */
  constructor({
    endpoints = (env.RAST_ENDPOINTS ?? 'http://127.0.0.1:8001').split(','), token = env.RAST_TOKEN, timeoutMs = 30_000,
  } = {}) {
    if (!endpoints.every(url => /^https?:\/\//.test(url))) {
      throw new TypeError(`Each endpoint must begin with http:// or https://: ${endpoints}`);
    }
    this.endpoints = endpoints.map(url => url.replace(/\/$/, ''));
    this.token = token;
    // Nodes remember an idempotency key for ten minutes, so retries must end before that.
    this.timeoutMs = Math.min(timeoutMs, 300_000);
  }

  /**
   * Tries the nodes in turn until one answers. A write takes effect once, however often it is sent.
   * @param {string} method @param {string} path @param {Options} options
   */
  async request(method, path, { body, headers = {}, query = {}, waitMs = 0 } = {}) {
    headers = { ...headers, ...(this.token && { Authorization: `Bearer ${this.token}` }) };
    if (method !== 'GET' && !path.endsWith('/keepalive')) headers['Idempotency-Key'] = randomUUID();
    const waitUntil = performance.now() + waitMs;
    for (let node = this.#preferred, patienceMs = 1000; ; node = (node + 1) % this.endpoints.length) {
      // A repeated long poll waits only for the rest of its time.
      waitMs &&= Math.max(Math.round(waitUntil - performance.now()), 1);
      const parameters = Object.entries({ ...query, redirect: 'no', ...(waitMs && { wait: `${waitMs}ms` }) });
      const target = `${path}?${parameters.map(([name, value]) => `${name}=${encodeURIComponent(value)}`).join('&')}`;
      const { response, text, isTimeout } =
        await attempt(this.endpoints[node] + target, { method, body, headers }, waitMs + patienceMs);
      if (response && !RETRIED.includes(response.status)) {
        this.#preferred = node;
        if (response.ok) return { text, revision: Number(response.headers.get('Rast-Revision')) };
        const problem = response.headers.get('Content-Type')?.includes('json') ? JSON.parse(text) : {};
        throw new RastError(problem.code ?? String(response.status), problem.detail ?? response.statusText);
      }
      if (performance.now() > waitUntil + this.timeoutMs) throw new RastError('unreachable', text);
      // The node may be frozen, or the cluster slow.
      if (isTimeout) patienceMs = Math.min(2 * patienceMs, 8000);
      await sleep(100);
    }
  }

  /** @param {string} method @param {string} path @param {object} [body] Request and response are JSON. */
  async call(method, path, body) {
    return JSON.parse((await this.request(method, path, { body: JSON.stringify(body) })).text);
  }

  /** @param {string} key */
  async get(key) {
    return (await this.request('GET', pathOf(key)).catch(ignoring('key_not_found')))?.text ?? null;
  }

  /**
   * Returns the key's new revision. For a compare-and-swap, pass the header `If-Match`.
   * @param {string} key @param {string} value @param {Options} options @returns {Promise<number>}
   */
  async put(key, value, options = {}) {
    return JSON.parse((await this.request('PUT', pathOf(key), { ...options, body: value })).text).revision;
  }

  /** @param {string} key @returns {Promise<number>} */
  async add(key, amount = 1) {
    return JSON.parse((await this.request('POST', pathOf(key), { query: { add: amount } })).text).value;
  }

  /**
   * Yields all text values below a prefix, now and after changes. Each result is the state at one revision.
   * It retries forever, and throws only if the first read is refused. After a call of `onError`, the values may be
   * stale until the next result. A frozen node delays it by little more than `pollMs`.
   * @param {string} prefix @returns {AsyncGenerator<Map<string, string>, never>}
   */
  async *follow(prefix, pollMs = 10_000, onError = warn) {
    // JSON lines have no pages, which could have different revisions.
    const headers = { Accept: 'application/x-ndjson' };
    /** @type {{ text: string, revision: number } | undefined} */
    let known;
    for (let hasBegun = false; ;) {
      try {
        const last = known;
        const query = { prefix, ...(last && { after: last.revision }) };
        known = await this.request('GET', '/kv', { headers, query, waitMs: last && pollMs });
        if (known.text === last?.text) continue;
        const entries = known.text.split('\n').filter(Boolean).map(line => JSON.parse(line));
        hasBegun = true;
        yield new Map(entries.filter(entry => entry.encoding === 'utf-8').map(entry => [entry.key, entry.value]));
      } catch (error) {
        if (!hasBegun) ignoring('unreachable')(error);
        onError(error);
        known = undefined;
        this.#preferred = (this.#preferred + 1) % this.endpoints.length;
        await sleep(1000);
      }
    }
  }

  /**
   * Waits for a lock, also during an outage, runs `work`, and releases it.
   * The key `lock/NAME` is the lock of `rast lock NAME`. In an election, `value` is the leader's address.
   * @template Result
   * @param {string} key @param {(lock: Lock) => Promise<Result>} work @returns {Promise<Result>}
   */
  async lock(key, work, { value = '', ttlMs = 10_000 } = {}) {
    const read = (/** @type {Options} */ options) =>
      this.request('GET', pathOf(key), options).catch(ignoring('key_not_found'));
    for (;;) {
      let lock, isAcquired;
      try {
        for (let held = await read({}); held;) held = await read({ query: { after: held.revision }, waitMs: 2000 });
        lock = new Lock(this, key, (await this.call('POST', '/leases', { ttl: `${ttlMs}ms` })).id, ttlMs);
        isAcquired = await lock.acquire(value);
        if (isAcquired) return await work(lock);
      } catch (error) {
        if (isAcquired) throw error;
        ignoring('unreachable')(error);
        warn(error);
      } finally {
        await lock?.release();
      }
    }
  }
}

/** A key with a lease. Its holder can be paused at any time, so resources must check `fence` or `guard`. */
export class Lock {
  /** The fencing token: each holder has a higher one than all before it. */
  fence = 0;
  #validUntil = 0;
  #isReleased = false;

  /** @param {Rast} rast @param {string} key @param {string} lease @param {number} ttlMs */
  constructor(rast, key, lease, ttlMs) {
    this.rast = rast;
    this.key = key;
    this.lease = lease;
    this.ttlMs = ttlMs;
  }

  get isHeld() { return !this.#isReleased && performance.now() < this.#validUntil; }

  /** A condition for a transaction, which fails once the lock is lost. */
  get guard() { return { key: this.key, revision: this.fence }; }

  /** @param {string} value */
  async acquire(value) {
    const options = { headers: { 'If-None-Match': '*' }, query: { lease: this.lease } };
    this.fence = await this.rast.put(this.key, value, options).catch(ignoring('condition_failed', 'lease_not_found')) ?? 0;
    if (!this.fence) return false;
    await this.#renew();
    // After another refusal, such as that of a revoked token, the lock runs out.
    this.#keepAlive().catch(() => {});
    return this.isHeld;
  }

  async release() {
    this.#isReleased = true;
    await this.rast.call('DELETE', `/leases/${this.lease}`).catch(ignoring('lease_not_found', 'unreachable'));
  }

  async #renew() {
    const sent = performance.now();
    const lease = await this.rast.call('POST', `/leases/${this.lease}/keepalive`).catch(ignoring('lease_not_found'));
    // A lease outlives a key that someone has deleted.
    this.#validUntil = lease?.keys.includes(this.key) ? sent + this.ttlMs : 0;
  }

  async #keepAlive() {
    while (this.#validUntil) {
      await sleep(this.ttlMs / 3, null, { ref: false });
      if (this.#isReleased) return;
      await this.#renew().catch(ignoring('unreachable'));
    }
  }
}
