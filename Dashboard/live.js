// Follows the open key by /watch, and shows changes at once.
/** Ends the present watch. */
let watch = null;

function unfollow() {
  watch?.abort();
  watch = null;
  showLive(false);
}
/** Watches the open key until another one is opened. A hidden page does not, because browsers allow few connections. */
async function follow() {
  if (watch?.key === open?.key && !watch?.signal.aborted && watch) return;
  unfollow();
  if (!open || open.key === null || document.hidden) return;
  const own = watch = Object.assign(new AbortController(), { key: open.key });
  for (let pause = 500; !own.signal.aborted; pause = Math.min(8000, pause * 2)) {
    const isServed = await readWatch(own).catch(() => false);
    if (own.signal.aborted) return;
    showLive(false);
    if (isServed) pause = 500;
    await new Promise(done => setTimeout(done, pause * (1 + Math.random())));
    if (!own.signal.aborted) await recheck();
  }
}
/** Reads events until the stream ends. Returns true if there was one. */
async function readWatch(own) {
  const answer = await fetch(`watch?${new URLSearchParams({ key: own.key })}`, {
    signal: own.signal, cache: 'no-store',
    headers: {
      Accept: 'application/x-ndjson', 'Last-Event-ID': String(open.seen), 'Rast-Progress': '2s', ...commonHeaders(),
    },
  });
  // The node no longer has these events, or they are of another cluster.
  if (answer.status === 410) { keepDraft(); leastRevision = 0; openKey(own.key); return false; }
  if (answer.status !== 200 || !(answer.headers.get('Content-Type') || '').includes('ndjson')) return false;
  let isServed = false;
  let silenceMs = 20000;
  let timer = 0;
  const silence = new AbortController();
  for await (const lines of linesIn(answer.body.pipeThrough(new TransformStream(), { signal: silence.signal }))) {
    if (own.signal.aborted) break;
    for (const event of lines.map(line => JSON.parse(line))) {
      if (event.intervalMs) silenceMs = 2 * event.intervalMs;
      take(event);
    }
    // Behind a load balancer, other requests can succeed while this stream's node is frozen.
    clearTimeout(timer);
    timer = setTimeout(() => silence.abort(), silenceMs);
    isServed ||= lines.length > 0;
  }
  return isServed;
}
function take(event) {
  showLive(true);
  // A copy of the event's revision, because the open key is compared with it.
  const seen = event.revision, readAt = Date.now();
  if (event.event === 'put') update({ ...event, seen, readAt });
  else if (event.event === 'delete' || event.event === 'expire') update({ key: event.key, revision: 0, seen, readAt });
}
const staleHeads = ['Removed', ...Object.values(blockingHeads)];
let isLive = false;
function showLive(isOn) {
  isLive = isOn;
  $('live').hidden = !open?.revision;
  // A watch stays open for some seconds on a node that no longer receives changes.
  const isCutOff = lostAt !== null || (status && !status.cluster.leader)
    || staleHeads.includes(shownHealth.head);
  setText($('live'), isCutOff ? 'may be stale' : isOn ? 'live' : 'delayed');
  $('live').className = isCutOff ? 'pill cut' : isOn ? 'pill live' : 'pill';
}
/** Without a working watch, such as behind a proxy that collects responses, changes of the store trigger a read. */
let checkedRevision = 0;
function keepOpen() {
  if (isLive || document.hidden || !open || lostAt !== null || status.store.revision === checkedRevision) return;
  checkedRevision = status.store.revision;
  recheck();
}
document.addEventListener('visibilitychange', () => {
  if (document.hidden) { unfollow(); return; }
  recheck();
  follow();
});
