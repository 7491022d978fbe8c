// Samples the node's counters every second, for the plots of the last two minutes.
const samples = [], historySeconds = 120;
/** The last sample of each node, because a proxy may send each request to another one. */
const lastSamples = new Map();
let metricsState = 'unknown', metricsAt = 0;
/**
 * Times from the node's metrics, in milliseconds: 0 if there is none, and absent if the metric is unknown.
 * @type {{certificateExpiry?: number, lastBackup?: number}}
 */
let nodeTimes = {};

/** Returns the plotted counters; null without metrics. A node or proxy that refuses them is asked less often. */
async function readMetrics() {
  if (performance.now() < metricsAt) return null;
  const answer = await request('metrics', { patience: 3000 });
  if (answer.status === -1) return null;
  const isRefused = answer.status !== 200;
  metricsState = isRefused ? `${answer.status}` : 'here';
  metricsAt = isRefused ? performance.now() + 15000 : 0;
  nodeTimes = {
    certificateExpiry: timeIn(answer.text, 'certificate_expiry'), lastBackup: timeIn(answer.text, 'last_backup'),
  };
  return isRefused ? null : sumsOf(answer.text);
}
function timeIn(metrics, name) {
  const found = new RegExp(`^rast_${name}_timestamp_seconds (\\d+)$`, 'm').exec(metrics);
  return found ? Number(found[1]) * 1000 : undefined;
}
/** Sums up the plotted counters from Prometheus' text format. */
function sumsOf(text) {
  const sums = { writes: 0, reads: 0, buckets: { writes: {}, reads: {}, sync: {} } };
  const pattern = /^rast_(http_requests_total|http_request_duration_seconds_bucket|disk_sync_duration_seconds_bucket)/;
  for (const line of text.split('\n')) {
    const metric = pattern.exec(line)?.[1];
    if (!metric) continue;
    const labels = {};
    for (const [, name, value] of line.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)) labels[name] = value;
    const value = Number(line.slice(line.lastIndexOf(' ')));
    const bound = labels.le === '+Inf' ? Infinity : Number(labels.le);
    if (metric === 'disk_sync_duration_seconds_bucket') { add(sums.buckets.sync, bound, value); continue; }
    if (!/^\/(kv|txn)/.test(labels.route || '') || (labels.status && !/^[24]/.test(labels.status))) continue;
    const kind = ['GET', 'HEAD'].includes(labels.method) ? 'reads' : 'writes';
    if (metric === 'http_requests_total') sums[kind] += value; else add(sums.buckets[kind], bound, value);
  }
  return sums;
}
function add(buckets, bound, value) { buckets[bound] = (buckets[bound] || 0) + value; }

/** The quantile of the values between two samples; null without any. */
function quantile(part, then, now) {
  const bounds = Object.keys(now).map(Number).sort((a, b) => a - b);
  const counts = bounds.map(bound => now[bound] - (then[bound] || 0));
  const total = counts.at(-1);
  if (!(total > 0)) return null;
  const place = counts.findIndex(n => n >= part * total);
  if (bounds[place] === Infinity) return bounds[place - 1] ?? null;
  const low = place ? bounds[place - 1] : 0, under = place ? counts[place - 1] : 0;
  return low + (bounds[place] - low) * (part * total - under) / (counts[place] - under);
}

function sample(at, sums) {
  const point = { at, lag: {}, trips: {} };
  if (lostAt === null) {
    const { node, raft, store, members } = status;
    const before = lastSamples.get(node.id), now = { at, revision: store.revision, commit: raft.commitIndex, sums };
    if (before && at - before.at < 10000) addRates(point, before, now);
    lastSamples.set(node.id, now);
    for (const member of members) {
      if (member.self) continue;
      if (member.healthy && progressOf(member) !== undefined) point.lag[member.id] = member.lag;
      if (member.healthy && member.rttMs !== undefined) point.trips[member.id] = member.rttMs / 1000;
    }
    point.unapplied = Math.max(0, raft.commitIndex - raft.appliedIndex);
    const contact = raft.lastLeaderContactMs;
    if (contact !== undefined && node.role !== 'leader') point.contact = contact / 1000;
  }
  samples.push(point);
  while (samples.length && samples[0].at < at - historySeconds * 1000 - 1500) samples.shift();
}
function addRates(point, before, now) {
  const seconds = (now.at - before.at) / 1000;
  const rate = (later, earlier) => seconds > 0 && later >= earlier ? (later - earlier) / seconds : null;
  point.changes = rate(now.revision, before.revision);
  point.commits = rate(now.commit, before.commit);
  if (!now.sums || !before.sums) return;
  const then = before.sums, later = now.sums;
  for (const kind of ['writes', 'reads']) {
    point[kind] = rate(later[kind], then[kind]);
    point[kind + '99'] = quantile(.99, then.buckets[kind], later.buckets[kind]);
  }
  point.sync50 = quantile(.5, then.buckets.sync, later.buckets.sync);
  point.sync99 = quantile(.99, then.buckets.sync, later.buckets.sync);
}
