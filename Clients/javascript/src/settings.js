// Reads endpoints and credentials from options, or from the environment variables of the `rast` command.
import { env, versions } from 'node:process';
import { checkOptions, checkType } from './arguments.js';
import { Reloaded, checkedToken, readTlsFiles, readToken } from './credentials.js';

/** @typedef {import('../types.cjs').ClientOptions} ClientOptions */

// Nodes remember an idempotency key for ten minutes, so retries must stop well before that.
export const TIMEOUT_MS_MAX = 300_000;
const ENDPOINT = /^(https?:\/\/)?([\w-]+(?:\.[\w-]+)*\.?|\[[0-9a-fA-F:.]+\])(?::(\d{1,5}))?(\/[\w.~%:/-]*)?$/;

export class Settings {
  /**
   * Private, so that logging a client does not print it.
   * @type {string | undefined}
   */
  #token;
  #tokenFile;
  #tlsFiles;

  /** @param {ClientOptions} options */
  constructor(options = {}) {
    checkOptions(options, 'endpoints', 'token', 'tokenFile', 'cacert', 'cert', 'key', 'timeoutMs', 'fetch');
    const usesEnvironment = options.token === undefined && !options.tokenFile;
    const { token, tokenFile } = usesEnvironment ? { token: env.RAST_TOKEN, tokenFile: env.RAST_TOKEN_FILE } : options;
    this.#tokenFile = !token && tokenFile ? new Reloaded([tokenFile], () => readToken(tokenFile)) : undefined;
    this.token = this.#tokenFile?.value ?? token;
    this.timeoutMs = Math.min(options.timeoutMs ?? 30_000, TIMEOUT_MS_MAX);
    this.fetch = options.fetch;

    const paths = tlsPaths(options, Boolean(this.fetch));
    const hasTlsFiles = Boolean(paths.cacert || paths.cert);
    this.endpoints = urls(options.endpoints ?? defaultEndpoints(), Boolean(this.token), hasTlsFiles);
    if (versions.bun && !this.fetch) this.endpoints.forEach(refuseProxyOfBun);
    const files = Object.values(paths).flatMap(path => path || []);
    if (files.length && !this.fetch && this.endpoints.some(url => url.startsWith('https:'))) {
      this.#tlsFiles = new Reloaded(files, () => readTlsFiles(paths));
    }
  }

  get token() {
    return this.#token;
  }

  set token(text) {
    this.#token = text ? checkedToken(text, 'the token') : undefined;
  }

  /**
   * Picks up rotated files. It runs before each attempt.
   * @returns {import('./credentials.js').Credentials}
   */
  reloadCredentials() {
    if (this.#tokenFile) this.#token = this.#tokenFile.value;
    return { token: this.#token, tls: this.#tlsFiles?.value };
  }
}

/** @param {ClientOptions} options @param {boolean} usesFetch */
function tlsPaths(options, usesFetch) {
  if (usesFetch && (options.cacert || options.cert || options.key)) {
    throw new TypeError('cacert, cert and key do not apply to fetch, which has its own TLS settings');
  }
  const cert = options.cert ?? env.RAST_CERT;
  const key = options.key ?? (options.cert === undefined ? env.RAST_KEY : undefined);
  if (key && !cert) throw new TypeError('a private key requires its certificate: set RAST_CERT, or the option cert');
  return { cacert: options.cacert ?? env.RAST_CACERT, cert, key };
}

function defaultEndpoints() {
  if (env.RAST_CONTEXT) throw new TypeError('RAST_CONTEXT applies only to commands: unset it, and set RAST_ENDPOINTS');
  return env.RAST_ENDPOINTS || 'http://127.0.0.1:8001';
}

/**
 * Unlike Node.js and Deno, Bun sends the requests of `node:http` to the environment's proxy, and no option prevents it.
 * @param {string} endpoint
 */
function refuseProxyOfBun(endpoint) {
  const { protocol, hostname } = new URL(endpoint);
  const variable = `${protocol.slice(0, -1)}_proxy`;
  const proxy = [variable, variable.toUpperCase()].find(name => env[name]);
  const exceptions = env.no_proxy ? 'no_proxy' : 'NO_PROXY';
  if (!proxy || env[exceptions]?.split(',').some(host => ['*', hostname].includes(host.trim()))) return;
  throw new TypeError(`Bun would send all requests to the proxy in ${proxy}: add ${hostname} to ${exceptions}`);
}

/** @param {string | string[]} endpoints @param {boolean} hasToken @param {boolean} hasTlsFiles */
function urls(endpoints, hasToken, hasTlsFiles) {
  const lists = [endpoints].flat();
  for (const list of lists) checkType('an endpoint', list, 'string');
  const items = lists.join().match(/[^\s,]+/g);
  if (!items) throw new TypeError('the list of endpoints is empty');
  const completed = items.map((item, index) => {
    const [, scheme, host, port = '8001', path = ''] = ENDPOINT.exec(item) ?? [];
    if (!host || /^\d+$/.test(item) || Number(port) < 1 || Number(port) > 65535) {
      throw new TypeError(`endpoint ${index + 1} must be a URL such as https://kv1:8001, without user and password`);
    }
    // A token goes to another machine unencrypted only if the user writes `http://`.
    const isLocal = /^(localhost|\[::1\]|127\.[\d.]+)$/.test(host);
    const usesTls = hasTlsFiles || (hasToken && !isLocal);
    const url = scheme ? item : `${usesTls ? 'https' : 'http'}://${host}:${port}${path}`;
    return url.replace(/\/+$/, '');
  });
  return [...new Set(completed)];
}
