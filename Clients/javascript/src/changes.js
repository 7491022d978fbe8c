// Follows a prefix through outages, as a series of states or of events.
import { Buffer } from 'node:buffer';
import { RastError, hasCode, warn } from './errors.js';
import { entryFrom, linesOf, readRange } from './keys.js';
import { POLL_MS } from './retries.js';
import { Scope, onAbort, sleep, within } from './waiting.js';

/** @typedef {import('./cluster.js').Cluster} Cluster */
/** @typedef {import('./retries.js').Options} Options */
/** @typedef {import('./waiting.js').Signal} Signal */
/** @typedef {import('../types.cjs').Entries} Entries */
/** @typedef {import('../types.cjs').ErrorHandler} ErrorHandler */

// Nodes send a progress event every 15 s, so a stream that is silent for longer is broken.
const STREAM_SILENCE_MS = 20_000;
// A failover that takes less time is not reported to the application.
const STALE_AFTER_MS = 1500;
// A client's timeout may be too short for a large prefix.
const READ_TIMEOUT_MS_MIN = 30_000;

/** @param {Entries} entries @returns {Map<string, string>} */
export const valuesOf = entries => new Map(entries.flatMap(({ key, value }) => value === null ? [] : [[key, value]]));

/**
 * @param {Cluster} cluster @param {string} prefix @param {import('../types.cjs').FollowOptions} options
 * @returns {AsyncGenerator<Map<string, string>, never>}
 */
export async function* follow(cluster, prefix, options) {
  try {
    for (const changes = states(cluster, prefix, options); ;) {
      const { entries, isNew } = (await changes.next()).value;
      if (isNew) yield valuesOf(entries);
    }
  } catch (error) {
    return endIfClosed(cluster, error);
  }
}

/**
 * Reads the whole prefix with long polls, so it needs no event history and survives a restore. A state is new if it
 * differs from the previous one, or ends a problem that was reported.
 * @param {Cluster} cluster @param {string} prefix
 * @param {{ pollMs?: number, onError?: ErrorHandler, signal?: Signal }} options
 * @param {Entries} [known] A state that the caller has already read.
 * @returns {AsyncGenerator<{ entries: Entries, isNew: boolean }, never>}
 */
export async function* states(cluster, prefix, { pollMs = POLL_MS, onError = warn, signal }, known) {
  let { clusterId } = cluster.nodes;
  for (;;) {
    const last = known;
    let hasReported = false;
    const report = (/** @type {unknown} */ error) => {
      hasReported = true;
      onError(error);
    };
    // After a failed poll, only a read that does not wait can show quickly that the values are current.
    const { result, error } = await settled(last && readRange(cluster, {
      query: { prefix, after: last.revision }, waitMs: pollMs, deadline: pollMs + readDeadline(cluster),
      isSingleAttempt: true, lane: 'background', clusterId, signal,
    }, last));
    // After the first successful read, every error is retried, even a rejected token.
    const isTemporary = (/** @type {unknown} */ each) => Boolean(last) || hasCode(each, 'unreachable');
    const read = (/** @type {Options} */ terms) => readRange(cluster, { ...terms, query: { prefix } });
    known = result ?? await persist(cluster, read, { problem: error, isTemporary, onError: report, signal });
    clusterId = cluster.nodes.clusterId;
    yield { entries: known, isNew: hasReported || !last || !areEqual(last, known) };
  }
}

/**
 * A cluster that was set up again can have the same revisions with other values.
 * @param {Entries} some @param {Entries} others
 */
function areEqual(some, others) {
  return some.length === others.length && some.every(({ key, revision, value }, index) => {
    const other = others[index];
    return key === other.key && revision === other.revision && value === other.value;
  });
}

/**
 * Reads events, and resumes on another node exactly after the last complete one.
 * @param {Cluster} cluster @param {string} prefix @param {import('../types.cjs').WatchOptions} options
 * @returns {AsyncGenerator<import('../types.cjs').WatchEvent, never>}
 */
export async function* watch(cluster, prefix, { since, onError = warn, signal }) {
  const isTemporary = (/** @type {unknown} */ error) => hasCode(error, 'unreachable');
  let clusterId;
  let problem;
  try {
    for (;;) {
      const position = since !== undefined && { 'last-event-id': String(since) };
      const headers = { accept: 'application/x-ndjson', ...position };
      /** @type {Options} */
      const request = { query: { prefix }, headers, isStream: true, clusterId };
      /** @type {Options | undefined} */
      const check = problem && { query: { prefix, keys: true, limit: 1 }, clusterId };
      const connect = async (/** @type {Options} */ terms) => {
        // A node without a leader accepts a watch, but only a node that is current completes a read.
        if (check) await cluster.send('GET', '/kv', { ...terms, ...check });
        return cluster.send('GET', '/watch', { ...terms, ...request });
      };
      /** @type {import('./http.js').Reply} */
      const reply = await persist(cluster, connect, { problem, isTemporary, onError, signal });
      clusterId = cluster.nodes.clusterId;
      since ??= reply.revision;
      for await (const line of streamLines(cluster, reply, signal)) {
        const document = JSON.parse(line);
        const { event: type, id, key, revision } = document;
        // After `lagging`, the stream is closed, and the next node reports whether it still has the events.
        if (!['put', 'delete', 'expire', 'progress'].includes(type)) continue;
        since = id;
        const entry = type === 'put' ? entryFrom(document) : null;
        if (type !== 'progress') yield { type, key, revision, id, value: entry?.value ?? null, entry };
      }
      cluster.nodes.leave(reply.endpoint);
      problem = new RastError('unreachable', `${reply.endpoint}: the watch was interrupted`);
    }
  } catch (error) {
    if (hasCode(error, 'cluster_changed')) {
      throw new RastError('compacted', 'the watch cannot resume, because the cluster was restored or replaced');
    }
    return endIfClosed(cluster, error);
  }
}

/**
 * The declared result is `never`, so that an application that has not closed the client can use `next().value`.
 * @param {Cluster} cluster @param {unknown} error
 */
function endIfClosed(cluster, error) {
  if (!hasCode(error, 'closed') || !cluster.closing.aborted) throw error;
  return /** @type {never} */ (undefined);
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
 * @param {object} options
 * @param {unknown} options.problem The failure that has made the request necessary, if there is one.
 * @param {(error: unknown) => boolean} options.isTemporary
 * @param {ErrorHandler} options.onError @param {Signal} [options.signal]
 * @returns {Promise<Result>}
 */
async function persist(cluster, request, { problem, isTemporary, onError, signal }) {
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
async function* streamLines(cluster, reply, signal) {
  const scope = new Scope(signal, cluster.closing);
  let incomplete = new Uint8Array();
  try {
    onAbort(scope, reply.close);
    for (;;) {
      const stopMonitoring = cluster.readiness.monitor(reply.endpoint, () => reply.close());
      const { result: chunk } = await settled(within(STREAM_SILENCE_MS, reply.read(), scope));
      stopMonitoring();
      if (scope.aborted) throw scope.reason;
      if (!chunk) return;
      const { lines, rest } = linesOf(Buffer.concat([incomplete, chunk]));
      incomplete = rest;
      for (const line of lines) {
        if (scope.aborted) throw scope.reason;
        yield line;
      }
    }
  } finally {
    scope.abort();
    reply.close();
  }
}
