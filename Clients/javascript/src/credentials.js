// Reads tokens and TLS files. Messages never quote a path that does not exist, because it may be the secret itself.
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { createSecureContext } from 'node:tls';

/**
 * What identifies the client to a node.
 * @typedef {{ token?: string, tls?: ReturnType<typeof readTlsFiles> }} Credentials
 */

const TOKEN_BYTES_MAX = 4096;
const PEM_MARKER = /-----(BEGIN|END) [A-Z0-9 ]+-----/;

/** A value that is read from files, and read again when they change. */
export class Reloaded {
  #paths;
  #load;
  #version;
  #value;

  /** @param {string[]} paths @param {() => any} load */
  constructor(paths, load) {
    this.#paths = paths;
    this.#load = load;
    this.#version = versionOf(paths);
    this.#value = load();
  }

  get value() {
    const version = versionOf(this.#paths);
    if (version && version !== this.#version) {
      try {
        this.#value = this.#load();
        this.#version = version;
      } catch {
        // While a file is half-written, or a key does not match its certificate yet, the last value stays in use.
      }
    }
    return this.#value;
  }
}

/**
 * Returns null unless all paths are regular files. A pipe can be read only once.
 * @param {string[]} paths
 */
function versionOf(paths) {
  try {
    const states = paths.map(path => statSync(path));
    return states.every(each => each.isFile()) ? states.map(each => [each.ino, each.size, each.ctimeMs]).join() : null;
  } catch {
    return null;
  }
}

/** @param {string} text @param {string} source */
export function checkedToken(text, source) {
  const token = text.trim();
  if (!token) throw new TypeError(`${source} is empty`);
  if (text.length > TOKEN_BYTES_MAX || token.startsWith('{') || !/^[!-~]+$/.test(token)) {
    throw new TypeError(`${source} must contain only the word that \`rast token create\` printed`);
  }
  return token;
}

/** @param {string} path */
export function readToken(path) {
  return checkedToken(readText('the token file', path), `the token file ${path}`);
}

/**
 * Without `key`, the certificate's file must contain the private key too.
 * @param {{ cacert?: string, cert?: string, key?: string }} paths
 */
export function readTlsFiles({ cacert, cert, key }) {
  const ca = cacert && readCertificates('the CA file', cacert);
  const chain = cert && readCertificates('the certificate file', cert);
  const privateKey = key ? readText('the key file', key) : chain;
  // Like the command, trust any certificate in the CA file, even if it is not a root.
  const pem = { ...(ca && { ca, allowPartialTrustChain: true }), ...(chain && { cert: chain, key: privateKey }) };
  try {
    return { pem, context: createSecureContext(pem) };
  } catch (/** @type {any} */ error) {
    throw new TypeError(`${key || cert} is not PEM, or lacks the unencrypted private key of ${cert}: ${error.code}`);
  }
}

/**
 * Node.js would skip an invalid or misplaced certificate without an error, and then not trust that CA.
 * @param {string} kind @param {string} path
 */
function readCertificates(kind, path) {
  const lines = readText(kind, path).split('\n').map(line => /^\s*#/.test(line) ? '' : line.replace(/^\uFEFF/, ''));
  const misplaced = lines.findIndex(line => (PEM_MARKER.exec(line)?.[0] ?? line.trimEnd()) !== line.trimEnd());
  if (misplaced >= 0) throw new TypeError(`${kind} ${path}: line ${misplaced + 1} is indented or joined to another`);
  const text = lines.join('\n');
  const blocks = text.split(/(?=-----BEGIN )/).filter(block => block.includes('CERTIFICATE-----'));
  if (!blocks.length) throw new TypeError(`${kind} ${path} is not PEM, or contains no certificate`);
  try {
    for (const block of blocks) new X509Certificate(block);
  } catch {
    throw new TypeError(`${kind} ${path} contains an incomplete or damaged certificate`);
  }
  return text;
}

/**
 * Reads UTF-8, or the UTF-16 with a byte order mark that PowerShell writes.
 * @param {string} kind @param {string} path
 */
function readText(kind, path) {
  if (!existsSync(path)) throw new TypeError(`${kind} does not exist: specify its path, not its contents`);
  try {
    const content = readFileSync(path);
    const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[content.subarray(0, 2).join()];
    return new TextDecoder(encoding).decode(content);
  } catch (/** @type {any} */ error) {
    throw new TypeError(`cannot read ${kind} ${path}: ${error.code}`);
  }
}
