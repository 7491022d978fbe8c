// Follows a prefix through outages, as a series of states or of events.
import { Buffer } from 'node:buffer';
import { RastError, hasCode, warn } from './errors.js';
import { entryFrom, linesOf, readRange } from './keys.js';
import { onAbort, sleep, within } from './waiting.js';

/** @typedef {import('./cluster.js').Cluster} Cluster */

// Nodes send a progress event every 15 s, so a stream that is silent for longer is broken.
const STREAM_SILENCE_MS = 20_000;
// The time between checks that the node of a silent watch still responds, and the timeout of each check.
const PROBE_INTERVAL_MS = 2000;

/**
 * Reads the whole prefix with long polls, so it needs no event history and survives a restore.
 * @param {Cluster} cluster @param {string} prefix @param {import('../types').FollowOptions} options
 * @returns {AsyncGenerator<Map<string, string>, never>}
 */
export async function* follow(cluster, prefix, { pollMs = 10_000, onError = warn, signal }) {
  /** @type {import('../types').Entries | undefined} */
  let known;
  let hasBegun = false;
  for (;;) {
    const last = known;
    try {
      const query = { prefix, ...(last && { after: last.revision }) };
      known = await readRange(cluster, { query, waitMs: last && pollMs, signal });
    } catch (error) {
      if (!hasCode(error, 'unreachable')) {
        if (!hasBegun || signal?.aborted) throw error;
        cluster.nodes.leave(cluster.nodes.preferred);
      }
      onError(error);
      known = undefined;
      await sleep(1000, signal);
      continue;
    }
    hasBegun = true;
    const isUnchanged = known.length === last?.length
      && known.every(({ key, revision }, index) => key === last[index].key && revision === last[index].revision);
    if (!isUnchanged) yield new Map(known.flatMap(({ key, value }) => value === null ? [] : [[key, value]]));
  }
}

/**
 * Reads events, and resumes on another node exactly after the last complete one.
 * @param {Cluster} cluster @param {string} prefix @param {import('../types').WatchOptions} options
 * @returns {AsyncGenerator<import('../types').WatchEvent, never>}
 */
export async function* watch(cluster, prefix, { since, onError = warn, signal }) {
  let clusterId;
  for (;;) {
    const headers = { accept: 'application/x-ndjson', ...(since !== undefined && { 'last-event-id': String(since) }) };
    const reply = await connect(cluster, { query: { prefix }, headers, isStream: true, clusterId, signal }, onError);
    clusterId = cluster.nodes.clusterId;
    since ??= reply.revision;
    for await (const line of streamLines(cluster, reply, signal)) {
      if (signal?.aborted) throw signal.reason;
      const document = JSON.parse(line);
      const { event: type, id, key, revision } = document;
      // After `lagging`, the stream is closed, and the next node reports whether it still has the events.
      if (!['put', 'delete', 'expire', 'progress'].includes(type)) continue;
      since = id;
      const entry = type === 'put' ? entryFrom(document) : null;
      if (type !== 'progress') yield { type, key, revision, id, value: entry?.value ?? null, entry };
    }
    await sleep(100 + 200 * Math.random(), signal);
    cluster.nodes.leave(reply.endpoint);
  }
}

/**
 * @param {Cluster} cluster @param {import('./retries.js').Options} options
 * @param {import('../types').ErrorHandler} onError
 */
async function connect(cluster, options, onError) {
  for (;;) {
    try {
      return await cluster.send('GET', '/watch', options);
    } catch (error) {
      if (hasCode(error, 'cluster_changed')) {
        throw new RastError('compacted', 'the watch cannot resume, because the cluster was restored or replaced');
      }
      if (!hasCode(error, 'unreachable')) throw error;
      onError(error);
    }
    await sleep(1000, options.signal);
  }
}

/** @param {Cluster} cluster @param {import('./http.js').Reply} reply @param {AbortSignal} [signal] */
async function* streamLines(cluster, reply, signal) {
  let incomplete = new Uint8Array();
  let stopListening;
  try {
    stopListening = onAbort(signal, reply.close);
    for (;;) {
      const chunk = await nextChunk(cluster, reply, signal).catch(() => undefined);
      if (!chunk) return;
      const { lines, rest } = linesOf(Buffer.concat([incomplete, chunk]));
      incomplete = rest;
      yield* lines;
    }
  } finally {
    stopListening?.();
    reply.close();
  }
}

/**
 * Returns undefined at the end of the stream, and throws if it is broken or its node is frozen.
 * @param {Cluster} cluster @param {import('./http.js').Reply} reply @param {AbortSignal} [signal]
 */
async function nextChunk(cluster, reply, signal) {
  const reading = reply.reader?.read();
  for (let silentMs = 0; reading && silentMs < STREAM_SILENCE_MS; silentMs += PROBE_INTERVAL_MS) {
    const result = await within(PROBE_INTERVAL_MS, reading, signal);
    if (result) return result.value;
    await Promise.race([reading, cluster.nodes.probe(reply.endpoint, '/livez', PROBE_INTERVAL_MS, signal)]);
  }
  return undefined;
}
