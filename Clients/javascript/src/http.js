// One HTTP request to one node.
import { Buffer } from 'node:buffer';
import { now } from './clock.js';
import { NodeFailure } from './errors.js';
import { Throttle } from './gates.js';
import { parse } from './json.js';
import { Pool, sendWithFetch } from './transports.js';
import { within } from './waiting.js';

/**
 * @typedef {object} Attempt
 * @property {string} target
 * @property {import('./credentials.js').Credentials} credentials
 * @property {number} silenceMs The attempt fails if the node is silent for this long.
 * @property {number} [deadline] It also fails if the response is not complete by then.
 * @property {string} [method]
 * @property {Record<string, string>} [headers]
 * @property {import('../types.cjs').Value} [body]
 * @property {boolean} [isStream]
 * @property {boolean} [isUnkeyedWrite]
 * @property {() => void} [onConnect]
 * @property {import('./waiting.js').Signal} [signal]
 */

const UNKNOWN_CA_ERRORS = /^UNABLE_TO_(VERIFY|GET_ISSUER)|SELF_SIGNED_CERT/;
const CERTIFICATE_ERRORS = /^(ERR_TLS_)?CERT_/;
const DECODER = new TextDecoder('utf-8', { ignoreBOM: true });

export class Reply {
  data = new Uint8Array();

  /** @param {string} endpoint @param {import('./transports.js').Head} head @param {() => void} close */
  constructor(endpoint, { status, header, read, mayBeRepeated = false }, close) {
    this.endpoint = endpoint;
    this.status = status;
    this.isSuccess = status >= 200 && status < 300;
    this.revision = Number(header('rast-revision') ?? 0);
    this.mayBeRepeated = mayBeRepeated;
    this.header = header;
    this.read = read;
    this.close = close;
  }

  get text() {
    return DECODER.decode(this.data);
  }

  json() {
    return parse(this.text);
  }

  /** The body as a JSON object. It is empty for any other body, such as a proxy's error page. */
  fields() {
    try {
      return this.json() ?? {};
    } catch {
      return {};
    }
  }
}

/** The connections for one kind of request, and their limit. A backlog in one lane does not delay another lane. */
export class Lane {
  throttle = new Throttle();
  pool = new Pool();
  #settings;
  /** @type {Map<string, number>} When each endpoint last served a request. */
  #servedAt = new Map();

  /** @param {import('./settings.js').Settings} settings */
  constructor(settings) {
    this.#settings = settings;
  }

  /**
   * Throws a NodeFailure if no complete response arrives.
   * @param {string} endpoint @param {Attempt} attempt
   */
  async exchange(endpoint, attempt) {
    const { silenceMs, deadline = Infinity, isStream, signal } = attempt;
    if (signal?.aborted) throw signal.reason;
    const start = now();
    /** @type {import('./transports.js').Transfer | undefined} */
    let transfer;
    /** @template Result @param {Promise<Result>} promise */
    async function inTime(promise) {
      const result = await within(Math.min(silenceMs, deadline - now()), promise, signal);
      if (!result) throw new NodeFailure('timed out', { mayBeApplied: transfer?.mayBeSent, isTimeout: true });
      return result;
    }
    try {
      transfer = this.#send(endpoint + attempt.target, attempt);
      const head = await inTime(transfer.head);
      const reply = new Reply(endpoint, head, transfer.close);
      if (reply.status < 500) this.#servedAt.set(endpoint, now());
      if (isStream && reply.isSuccess) return reply;
      const chunks = [];
      for (;;) {
        const reading = reply.read();
        const chunk = head.hasArrived?.() ? await reading : (await inTime(reading.then(chunk => ({ chunk })))).chunk;
        if (!chunk) break;
        // A body that keeps arriving gives no timer a chance to fire.
        if (chunks.length && now() > deadline) throw new NodeFailure('timed out', { mayBeApplied: true });
        chunks.push(chunk);
      }
      reply.data = Buffer.concat(chunks);
      return reply;
    } catch (/** @type {any} */ error) {
      transfer?.close(error instanceof NodeFailure && !this.hasServedSince(endpoint, start + silenceMs / 2));
      if (signal?.aborted) throw signal.reason;
      throw error instanceof NodeFailure ? error : this.#failureFrom(error?.cause ?? error ?? {}, transfer?.mayBeSent);
    }
  }

  /** @param {string} endpoint @param {number} time */
  hasServedSince(endpoint, time) {
    return (this.#servedAt.get(endpoint) ?? -Infinity) > time;
  }

  /** @param {string} url @param {Attempt} attempt */
  #send(url, attempt) {
    /** @type {Record<string, string>} */
    const headers = { 'accept-encoding': 'identity', ...attempt.headers };
    const { token } = attempt.credentials;
    if (token) headers.authorization = `Bearer ${token}`;
    const { fetch } = this.#settings;
    return fetch ? sendWithFetch(fetch, url, headers, attempt) : this.pool.send(url, headers, attempt);
  }

  /** @param {{ code?: string, message: string }} error @param {boolean | undefined} mayBeApplied */
  #failureFrom({ code = '', message }, mayBeApplied) {
    if (UNKNOWN_CA_ERRORS.test(code)) {
      const variable = this.#settings.fetch ? 'fetch ignores RAST_CACERT: set NODE_EXTRA_CA_CERTS' : 'set RAST_CACERT';
      const advice = `${variable} to the cluster's CA file, including the root certificate`;
      return new NodeFailure(`${message} (${advice})`, { isTlsMismatch: true });
    }
    if (CERTIFICATE_ERRORS.test(code)) return new NodeFailure(message, { isTlsMismatch: true });
    return new NodeFailure(message || code, { mayBeApplied });
  }
}
