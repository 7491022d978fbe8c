// Reads the events of a prefix through outages.
import { Buffer } from 'node:buffer';
import { RastError, hasCode, warn } from './errors.js';
import { documentsOf, entryFrom } from './keys.js';
import { Scope, onAbort, sleep, within } from './waiting.js';

/** @typedef {import('./cluster.js').Cluster} Cluster */
/** @typedef {import('./retries.js').Options} Options */
/** @typedef {import('./waiting.js').Signal} Signal */
/** @typedef {import('../types.cjs').ErrorHandler} ErrorHandler */

/**
 * @typedef {object} Persistence
 * @property {(error: unknown) => boolean} isTemporary
 * @property {ErrorHandler} onError
 * @property {Signal} [signal]
 */

// Only a stream itself shows that it works, because a load balancer may send any other request to another node. So a
// watch asks for frequent progress events, which a node sends only while it is current.
const PROGRESS_INTERVAL = '2s';
// The silence after which a stream is broken. A node that has not confirmed the interval may need 15 s.
const CONFIRMED_SILENCE_MS = 4000;
const UNCONFIRMED_SILENCE_MS = 20_000;
// A failover that takes less time is not reported to the application.
const STALE_AFTER_MS = 1500;
// A client's timeout may be too short for a large prefix.
const READ_TIMEOUT_MS_MIN = 30_000;

/** A generator's result is declared as `never`, so that applications can use `next().value` until they close. */
export const END = /** @type {never} */ (undefined);

/**
 * @param {Cluster} cluster @param {string} prefix @param {import('../types.cjs').WatchOptions} options
 * @returns {AsyncGenerator<import('../types.cjs').WatchEvent, never>}
 */
export async function* watch(cluster, prefix, { since, onError = warn, signal }) {
  const isTemporary = (/** @type {unknown} */ error) => hasCode(error, 'unreachable');
  try {
    for await (const document of events(cluster, prefix, { since, isTemporary, onError, signal })) {
      const { event: type, id, key, revision, by = null } = document;
      const entry = type === 'put' ? entryFrom(document) : null;
      if (type !== 'progress') yield { type, key, revision, id, value: entry?.value ?? null, entry, by };
    }
  } catch (error) {
    if (hasCode(error, 'cluster_changed')) {
      throw new RastError('compacted', 'the watch cannot resume, because the cluster was restored or replaced');
    }
    throwUnlessClosed(cluster, error);
  }
  return END;
}

/**
 * Yields changes and `progress` events as nodes send them, and resumes on another node exactly after the last one.
 * @param {Cluster} cluster @param {string} prefix
 * @param {Persistence & { since?: number | string, clusterId?: string }} options
 */
export async function* events(cluster, prefix, { since, clusterId, ...persistence }) {
  let problem;
  for (;;) {
    const position = since !== undefined && { 'last-event-id': String(since) };
    const headers = { accept: 'application/x-ndjson', 'rast-progress': PROGRESS_INTERVAL, ...position };
    /** @type {Options} */
    const request = { query: { prefix }, headers, isStream: true, clusterId };
    const connect = (/** @type {Options} */ terms) => cluster.send('GET', '/watch', { ...terms, ...request });
    /** @type {import('./http.js').Reply} */
    const reply = await persist(cluster, connect, { ...persistence, problem });
    clusterId = cluster.nodes.clusterId;
    since ??= reply.revision;
    let isEmpty = true;
    for await (const document of streamDocuments(cluster, reply, persistence.signal)) {
      isEmpty = false;
      // After `lagging`, the stream is closed, and the next node reports whether it still has the events.
      if (!['put', 'delete', 'expire', 'progress'].includes(document.event)) continue;
      since = document.id;
      yield document;
    }
    cluster.nodes.leave(reply.endpoint);
    const reason = isEmpty ? 'has delivered nothing: a proxy may buffer it' : 'was interrupted';
    problem = new RastError('unreachable', `${reply.endpoint}: the watch ${reason}`);
    // Nodes begin each stream with an event. Reconnecting would succeed, and hide that no change can arrive.
    if (isEmpty) persistence.onError(problem);
  }
}

/** @param {Cluster} cluster @param {unknown} error */
export function throwUnlessClosed(cluster, error) {
  if (!hasCode(error, 'closed') || !cluster.closing.aborted) throw error;
}

/** @param {Cluster} cluster */
const readDeadline = cluster => cluster.deadlineAfter(Math.max(cluster.timeoutMs, READ_TIMEOUT_MS_MIN));

/**
 * @template Result
 * @param {Promise<Result> | undefined} promise @returns {Promise<{ result?: Result, error?: unknown }>}
 */
const settled = promise => Promise.resolve(promise).then(result => ({ result }), error => ({ error }));

/**
 * Repeats a request until it succeeds. It reports a problem early, while the request is still being retried.
 * @template Result
 * @param {Cluster} cluster @param {(terms: Options) => Promise<Result>} request
 * @param {Persistence & { problem: unknown }} options `problem` has made the request necessary, if it is set.
 * @returns {Promise<Result>}
 */
export async function persist(cluster, request, { problem, isTemporary, onError, signal }) {
  const scope = new Scope(signal, cluster.closing);
  const onFailure = (/** @type {unknown} */ error) => { problem = error; };
  try {
    // The clients of a node that has stopped do not all reconnect at the same moment.
    if (problem) await sleep(100 + 200 * Math.random(), scope);
    for (;;) {
      const deadline = readDeadline(cluster);
      const running = settled(request({ deadline, lane: 'background', signal: scope, onFailure }));
      let outcome = await within(STALE_AFTER_MS, running);
      while (!outcome && !problem) outcome = await within(STALE_AFTER_MS, running);
      if (!outcome) onError(problem);
      const { result, error } = await running;
      if (result) return result;
      if (scope.aborted) throw scope.reason;
      if (!isTemporary(error)) throw error;
      // The refusal may be that of one node.
      if (!hasCode(error, 'unreachable')) cluster.nodes.leave(cluster.nodes.preferred);
      onError(error);
      await sleep(1000, scope);
    }
  } finally {
    scope.abort();
  }
}

/**
 * Ends when the stream does, or when it is broken or its node has failed.
 * @param {Cluster} cluster @param {import('./http.js').Reply} reply @param {Signal | undefined} signal
 */
async function* streamDocuments(cluster, reply, signal) {
  const scope = new Scope(signal, cluster.closing);
  let incomplete = new Uint8Array();
  let silenceMs = UNCONFIRMED_SILENCE_MS;
  try {
    onAbort(scope, reply.close);
    for (;;) {
      const { result: chunk } = await settled(within(silenceMs, reply.read(), scope));
      if (scope.aborted) throw scope.reason;
      if (!chunk) return;
      const data = Buffer.concat([incomplete, chunk]);
      incomplete = data.subarray(data.lastIndexOf(0x0A) + 1);
      for (const document of documentsOf(data)) {
        if (scope.aborted) throw scope.reason;
        if (document.intervalMs) silenceMs = CONFIRMED_SILENCE_MS;
        yield document;
      }
    }
  } finally {
    scope.abort();
    reply.close();
  }
}
