// Searches names and values for a text. The node has no index, so the page reads the folder as a stream.
const searchSliceMs = 15, searchReportMs = 200, excerptLead = 24, excerptMax = 200;

const newSearch = () => ({
  folder: String(listed.folder), text: listed.search, pattern: patternOf(listed.search),
  stop: new AbortController(), total: 0, searched: 0, isCut: false,
  found: /** @type {Map<string, object>} */ (new Map()),
});
/** @typedef {ReturnType<typeof newSearch>} Search */
/**
 * The search on display.
 * @type {Search | null}
 */
let searching = null;

/** @param {string} text */
const patternOf = text => new RegExp(text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&'), 'iu');
function endSearch() {
  searching?.stop.abort();
  searching = null;
  $('search-progress').hidden = true;
}
/** Searches the folder on display. */
async function find() {
  endSearch();
  listing++;
  const own = searching = newSearch();
  $('search-progress').hidden = false;
  $('search-bar').removeAttribute('value');
  showNote('Searching…');
  const failure = await readMatches(own).catch(() => 'The connection was lost.');
  if (own !== searching) return;
  const isStopped = own.stop.signal.aborted;
  own.stop.abort();
  if (document.activeElement === $('search-stop')) $('search').focus();
  $('search-progress').hidden = true;
  showFound();
  const parts = [`${own.found.size ? count(own.found.size, 'key') : 'No keys'} with “${own.text}”.`];
  if (isStopped || failure || own.isCut) parts.push(`The search stopped after ${count(own.searched, 'key')}.`);
  if (failure && !isStopped) parts.push(failure);
  showNote(parts.join(' '));
}
/**
 * Returns the explanation of an error response.
 * @param {Search} own
 */
async function readMatches(own) {
  const ranges = readableRanges(own.folder), { signal } = own.stop;
  // Names that begin with the text are found at once, even among millions.
  if (mayAll('read', own.folder + own.text)) {
    const { body } = await readKeys({ prefix: own.folder + own.text, limit: 50, keys: true }, 'kv', { signal });
    for (const entry of body?.entries ?? []) own.found.set(entry.key, entry);
  }
  for (const range of ranges) own.total += (await readKeys({ ...range, count: true }, 'kv', { signal })).body?.count ?? 0;
  let pausedAt = performance.now(), reportedAt = pausedAt;
  for (const range of ranges) {
    const answer = await readKeys(range, 'kv', { signal, isStream: true, headers: { Accept: 'application/x-ndjson' } });
    if (answer.status !== 200) return explain(answer);
    for await (const lines of linesIn(answer.stream)) {
      for (const line of lines) {
        examine(own, JSON.parse(line));
        if (performance.now() - pausedAt > searchSliceMs) {
          await nextTask();
          pausedAt = performance.now();
        }
        if (signal.aborted || own.isCut) return '';
        if (pausedAt - reportedAt > searchReportMs) { reportedAt = pausedAt; showProgress(own); }
      }
    }
  }
  return '';
}
/** Lets the browser draw and handle input. A timer would wait for a second in a hidden tab. */
const nextTask = () => new Promise(done => {
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => { port1.close(); done(null); };
  port2.postMessage(null);
});
/** @param {Search} own @param {{key: string, value: string, encoding: string}} listedEntry */
function examine(own, listedEntry) {
  const { key } = listedEntry, text = listedEntry.encoding === 'base64' ? '' : listedEntry.value;
  const at = text.search(own.pattern);
  own.searched++;
  if (at < 0 && !own.pattern.test(key.slice(own.folder.length))) return;
  const start = Math.max(0, at - excerptLead);
  // Joining makes a copy. A slice would keep the whole value in memory.
  const excerpt = at < 0 || looksSecret(key, text) ? undefined
    : [start ? '…' : '', ...text.slice(start, at + own.text.length + excerptMax)].join('');
  own.found.set(key, { ...listedEntry, value: undefined, excerpt });
  own.isCut = own.found.size >= listMax;
}
/** @param {Search} own */
function showProgress({ searched, total, found }) {
  const all = Math.max(searched, total);
  $('search-bar').value = searched / all;
  showNote(`Searched ${number(searched)} of ${count(all, 'key')}, found ${number(found.size)}…`, true);
  showFound();
}
function showFound() {
  const found = [...searching?.found.values() ?? []];
  showItems(found.slice(0, listed.limit));
  $('more').hidden = found.length <= listed.limit;
}
/**
 * A text with the searched one marked.
 * @param {string} text
 */
function withMatch(text) {
  const found = searching?.pattern.exec(text);
  if (!found) return [text];
  return [text.slice(0, found.index), make('mark', null, found[0]), text.slice(found.index + found[0].length)];
}
$('search-stop').addEventListener('click', () => searching?.stop.abort());
addEventListener('keydown', event => {
  const isTyping = document.activeElement?.matches('input, textarea, select') || document.querySelector('dialog[open]');
  if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey || route.view !== 'keys') return;
  event.preventDefault();
  $('search').focus();
});

let typing = 0;
function searchTyped() {
  if (!access || route.view !== 'keys') return;
  const search = $('search').value, address = folderAddress(listed.folder, search);
  if (route.key === undefined && !route.isNew) {
    // Typing does not fill the browser's history.
    history.replaceState(null, '', address);
    route = routeOf(address);
  }
  openFolder(listed.folder, search);
}
$('search').addEventListener('input', () => { clearTimeout(typing); typing = setTimeout(searchTyped, 250); });
$('search').addEventListener('keydown', (/** @type {KeyboardEvent} */ event) => {
  if (event.key !== 'ArrowDown' || event.isComposing) return;
  event.preventDefault();
  $('list').querySelector('a')?.focus();
});
$('find').addEventListener('submit', async (/** @type {Event} */ event) => {
  event.preventDefault();
  clearTimeout(typing);
  const name = listed.folder + $('search').value;
  // Enter opens the key with exactly this name.
  if (name && may('read', name) && (await readKey(name)).entry?.revision) go(addressOf(name)); else searchTyped();
});
