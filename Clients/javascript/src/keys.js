// Reads and writes keys.
//
// A URL resolves the path segments `.` and `..`, even if their dots are escaped. Escaping a key's slashes protects
// `a/../b`, but the two keys `.` and `..` have no URL. They are read as a range, and written by a transaction.
import { Buffer } from 'node:buffer';
import { checkInteger, checkNotEmpty } from './arguments.js';
import { RastError, ignoring } from './errors.js';
import { stringify } from './json.js';

/** @typedef {import('./cluster.js').Cluster} Cluster */
/** @typedef {import('./retries.js').Options} Options */
/** @typedef {Options & { ifRevision?: number, contentType?: string }} WriteOptions */
/** @typedef {import('../types.cjs').Entries} Entries */

// A list may exceed the longest string, so it is decoded in blocks of lines.
const BLOCK_BYTES = 1 << 16;
const DECODER = new TextDecoder();

/** @param {string} key */
function pathOf(key) {
  checkNotEmpty('key', key);
  return key === '.' || key === '..' ? null : `/kv/${encodeURIComponent(key)}`;
}

/** @param {any} document @returns {import('../types.cjs').Entry} */
export function entryFrom(document) {
  const { key, keyBase64, value, encoding, revision, createdRevision, version, contentType } = document;
  return {
    key,
    value: encoding === 'utf-8' ? value : null,
    data: Buffer.from(value, encoding),
    revision,
    createdRevision,
    version,
    contentType,
    lease: document.lease ?? null,
    ttl: document.ttl ?? null,
    keyData: keyBase64 ? Buffer.from(keyBase64, 'base64') : Buffer.from(key),
  };
}

/** @param {import('../types.cjs').Entry | null | undefined} entry */
export function textOf(entry) {
  if (entry?.value === null) throw new TypeError(`the value of ${JSON.stringify(entry.key)} is not UTF-8: use entry()`);
  return entry?.value ?? null;
}

/** @param {Cluster} cluster @param {Options} options */
export async function readDocuments(cluster, options) {
  // JSON lines are not split into pages, which could have different revisions.
  const reply = await cluster.send('GET', '/kv', { headers: { accept: 'application/x-ndjson' }, ...options });
  return { documents: documentsOf(reply.data), revision: reply.revision };
}

/** @param {Cluster} cluster @param {Options} options @returns {Promise<Entries>} */
export async function readRange(cluster, options) {
  const { documents, revision } = await readDocuments(cluster, options);
  const entries = Array.from(documents, entryFrom);
  return /** @type {Entries} */ (Object.defineProperty(entries, 'revision', { value: revision }));
}

/**
 * Parses each complete line.
 * @param {Uint8Array} data
 */
export function* documentsOf(data) {
  const last = data.lastIndexOf(0x0A);
  for (let start = 0; start < last;) {
    const end = data.indexOf(0x0A, Math.min(start + BLOCK_BYTES, last));
    for (const line of DECODER.decode(data.subarray(start, end)).split('\n')) yield JSON.parse(line);
    start = end + 1;
  }
}

/**
 * Returns the entry and the store's revision, or null if the key is absent.
 * @param {Cluster} cluster @param {string} key @param {Omit<Options, 'query'>} options
 */
export async function readKey(cluster, key, options) {
  const path = pathOf(key);
  if (!path) {
    const entries = await readRange(cluster, { ...options, query: { start: key, end: `${key}\0` } });
    return entries.length ? { entry: entries[0], revision: entries.revision } : null;
  }
  const request = { query: { format: 'json' }, ...options };
  const reply = await cluster.send('GET', path, request).catch(ignoring('key_not_found'));
  return reply && { entry: entryFrom(reply.json()), revision: reply.revision };
}

/**
 * Returns the response's fields. As in a transaction, an absent key has the revision 0.
 * @param {Cluster} cluster @param {'put' | 'add' | 'expire' | 'delete'} operation @param {string} key
 * @param {WriteOptions} options
 */
export async function writeKey(cluster, operation, key, options) {
  const { ifRevision, contentType } = options;
  if (ifRevision !== undefined) checkInteger('ifRevision', ifRevision);
  const path = pathOf(key);
  if (!path) return writeByTransaction(cluster, operation, key, options);
  const headers = { ...options.headers };
  if (contentType) headers['content-type'] = contentType;
  if (ifRevision === 0) headers['if-none-match'] = '*';
  if (ifRevision) headers['if-match'] = `"${ifRevision}"`;
  const method = { put: 'PUT', add: 'POST', expire: 'POST', delete: 'DELETE' }[operation];
  return (await cluster.send(method, path, { ...options, headers })).json();
}

/** @param {Cluster} cluster @param {string} operation @param {string} key @param {WriteOptions} options */
async function writeByTransaction(cluster, operation, key, options) {
  const { body, headers = {}, query = {}, ifRevision, contentType, ...terms } = options;
  if (Object.keys(headers).length) throw new TypeError(`the key '${key}' cannot be written with custom headers`);
  const { add, ...expiry } = query;
  const base64 = body === undefined ? undefined : Buffer.from(body).toString('base64');
  const transaction = {
    if: ifRevision === undefined ? [] : [{ key, revision: ifRevision }],
    then: [{ [operation]: { key, base64, contentType, by: add, ...expiry } }],
  };
  const result = (await cluster.send('POST', '/txn', { ...terms, body: stringify(transaction) })).json();
  if (!result.succeeded) throw new RastError('condition_failed', 'the key does not have the expected revision');
  return result.results[0][operation];
}
