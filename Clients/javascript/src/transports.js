// Moves the bytes of one request and its response, with `node:http` or with `fetch`.
import { Buffer } from 'node:buffer';
import http from 'node:http';
import https from 'node:https';
import { versions } from 'node:process';
import { now } from './clock.js';

/** @typedef {import('./http.js').Attempt} Attempt */

/**
 * @typedef {object} Head The start of a response.
 * @property {number} status
 * @property {(name: string) => string | null | undefined} header
 * @property {boolean} [mayBeRepeated] The runtime may have sent the request twice, and this is the second response.
 * @property {() => boolean} [hasArrived] Whether the whole body is in memory, so that reading it needs no timer.
 * @property {() => Promise<Uint8Array | undefined>} read Returns the next part of the body, or undefined at its end.
 */

/**
 * @typedef {object} Transfer
 * @property {Promise<Head>} head
 * @property {boolean} mayBeSent False as long as the request has certainly not left this process.
 * @property {(isSilent?: boolean) => void} close `isSilent` means that the node has stopped responding.
 */

// These errors of `fetch` occur only before a request is sent.
const CONNECT_ERRORS = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)$/;
// Many proxies close an idle connection after 5 s. A write that meets that moment would be in doubt.
const IDLE_MS_MAX = 4000;
// Bun cannot close its idle connections. After one has turned out to be dead, requests avoid them for this long.
const BUN_AVOIDANCE_MS = 10_000;

/**
 * @param {NonNullable<import('../types.cjs').ClientOptions['fetch']>} fetch
 * @param {string} url @param {Record<string, string>} headers @param {Attempt} attempt @returns {Transfer}
 */
export function sendWithFetch(fetch, url, headers, { method, body, onConnect }) {
  const controller = new AbortController();
  const transfer = { head: receive(), mayBeSent: true, close: () => controller.abort() };
  // `fetch` hides its connections.
  onConnect?.();
  return transfer;

  async function receive() {
    const sending = async () => fetch(url, { method, headers, body, redirect: 'manual', signal: controller.signal });
    const response = await sending().catch(error => {
      if (CONNECT_ERRORS.test((error?.cause ?? error)?.code)) transfer.mayBeSent = false;
      throw error;
    });
    const reader = response.body?.getReader();
    return {
      status: response.status,
      header: (/** @type {string} */ name) => response.headers.get(name),
      read: async () => (await reader?.read())?.value,
    };
  }
}

/**
 * Connections that are kept open for later requests. Idle connections do not keep the process alive.
 *
 * If a reused connection breaks, Deno and Bun silently send the request again, although it may have been applied. Deno
 * can be kept from that. On Bun, a write without an idempotency key gets a new connection instead.
 */
export class Pool {
  /** @type {Map<string, { agent: any, tls?: object }>} */
  #agents = new Map();
  #isClosed = false;
  #avoidedUntil = -Infinity;

  /** @param {string} url @param {Record<string, string>} headers @param {Attempt} attempt @returns {Transfer} */
  send(url, headers, { method, body, credentials, isUnkeyedWrite, onConnect }) {
    const isSecure = url.startsWith('https:');
    const library = isSecure ? https : http;
    const mayReuse = !versions.bun || (!isUnkeyedWrite && now() > this.#avoidedUntil);
    const agent = this.#agent(isSecure, mayReuse, credentials.tls);
    let isReused = false;
    let isAbandoned = false;
    const request = library.request(url, { agent, method, headers: completed(headers, method, body) });
    /** @type {Transfer} */
    const transfer = {
      head: new Promise((resolve, reject) => {
        request.on('error', (/** @type {Error} */ error) => {
          // A load balancer that has restarted would reset the other idle connections too, one for each retry.
          if (isReused && !isAbandoned) closeIdle(agent);
          reject(error);
        });
        request.on('response', (/** @type {any} */ response) => resolve(headOf(response, mayReuse)));
      }),
      mayBeSent: false,
      close: isSilent => {
        isAbandoned = true;
        request.destroy();
        // A load balancer that has forgotten one connection has probably forgotten all.
        if (isSilent && isReused) closeIdle(agent);
        if (isSilent) this.#avoidedUntil = now() + BUN_AVOIDANCE_MS;
      },
    };
    function noteConnection() {
      transfer.mayBeSent = true;
      onConnect?.();
    }
    request.on('socket', (/** @type {any} */ socket) => {
      isReused = request.reusedSocket;
      if (versions.deno) request.reusedSocket = false;
      if (socket.connecting) socket.once(isSecure ? 'secureConnect' : 'connect', noteConnection);
      else noteConnection();
    });
    request.end(body);
    return transfer;
  }

  /** Closes the idle connections, and the others after their requests. */
  close() {
    this.#isClosed = true;
    for (const { agent } of this.#agents.values()) retire(agent);
  }

  /** @param {boolean} isSecure @param {boolean} mayReuse @param {Attempt['credentials']['tls']} tls */
  #agent(isSecure, mayReuse, tls) {
    const kind = `${isSecure} ${mayReuse}`;
    const known = this.#agents.get(kind);
    if (known && known.tls === tls) return known.agent;
    // Connections keep the certificate with which they were opened.
    if (known) retire(known.agent);
    const agent = new (isSecure ? https : http).Agent({
      keepAlive: mayReuse && !this.#isClosed,
      timeout: IDLE_MS_MAX,
      // By default, Node.js 18 tries only the first address of a host.
      autoSelectFamily: true,
      secureContext: tls?.context,
      // Bun ignores the context.
      ...tls?.pem,
    });
    this.#agents.set(kind, { agent, tls });
    return agent;
  }
}

/** @param {any} agent */
function closeIdle(agent) {
  for (const socket of Object.values(agent.freeSockets).flat()) socket.destroy();
}

/** @param {any} agent */
function retire(agent) {
  agent.keepAlive = false;
  closeIdle(agent);
}

/**
 * Adds what `fetch` would add, so that both transports store the same content type. Nothing decompresses a response.
 * @param {Attempt['headers']} headers @param {Attempt['method']} method @param {Attempt['body']} body
 */
function completed(headers, method = 'GET', body = undefined) {
  /** @type {Record<string, string | number>} */
  const all = { 'accept': '*/*', 'user-agent': 'rast-client', ...headers, 'accept-encoding': 'identity' };
  if (typeof body === 'string') all['content-type'] ??= 'text/plain;charset=UTF-8';
  if (method !== 'GET' && method !== 'HEAD') all['content-length'] = Buffer.byteLength(body ?? '');
  return all;
}

/**
 * The body is read only on demand, so a slow consumer of a watch slows down its node instead of filling the memory.
 * @param {any} response @param {boolean} mayReuse @returns {Head}
 */
function headOf(response, mayReuse) {
  let wake = () => {};
  for (const event of ['readable', 'end', 'close', 'error']) response.on(event, () => wake());
  async function read() {
    for (;;) {
      const chunk = response.read();
      if (chunk || response.readableEnded) return chunk ?? undefined;
      if (response.destroyed) throw new Error('the connection was closed during the response');
      await new Promise(resolve => { wake = () => resolve(undefined); });
    }
  }
  const hasArrived = () => response.complete;
  const mayBeRepeated = mayReuse && Boolean(versions.bun);
  return { status: response.statusCode, header: name => response.headers[name], read, hasArrived, mayBeRepeated };
}
