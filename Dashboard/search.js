// Searches key names for a text. The API finds keys by their beginning, so the page reads all names, in parts.
const searchedMax = 50000, foundMax = 200, searchTime = 3000;

/** Searches the folder on display. `isMore` goes on where the last search has stopped. */
async function find(isMore) {
  const id = ++listing, { folder, search } = listed;
  if (!isMore) Object.assign(listed, { found: [], searched: 0, cursor: null, rest: grantedIn('read', folder) });
  if (!isMore) {
    const isFound = key => key.slice(folder.length).toLowerCase().includes(search.toLowerCase());
    listed.found = singleKeysIn(folder).filter(({ key }) => isFound(key));
    if (!listed.rest.length && !listed.found.length) { showGranted(folder); return; }
  }
  showNote('Searching…');
  // Names that begin with the text are found at once, even among millions.
  if (!isMore && mayAll('read', folder + search)) {
    const answer = await readKeys({ prefix: folder + search, limit: 50, keys: true });
    if (id !== listing) return;
    if (answer.status !== 200) { showListError(answer); return; }
    listed.found.push(...answer.body.entries);
    showItems(listed.found);
  }
  const answer = listed.rest.length ? await findContaining(id) : null;
  if (id !== listing) return;
  if (answer && answer.status !== 200) { showListError(answer); return; }
  showItems(listed.found);
  showFound();
}
/** Reads names from the prefixes in `listed.rest` until enough are found or searched. Returns an error response. */
async function findContaining(id) {
  const { folder, search } = listed, wanted = search.toLowerCase(), started = performance.now();
  const known = new Set(listed.found.map(entry => entry.key));
  const searchedEnd = listed.searched + searchedMax, foundEnd = listed.found.length + foundMax;
  do {
    const from = listed.cursor ? { cursor: listed.cursor } : {};
    const answer = await readKeys({ prefix: listed.rest[0], limit: 5000, keys: true, ...from });
    if (id !== listing || answer.status !== 200) return answer;
    for (const entry of answer.body.entries) {
      const isFound = entry.key.slice(folder.length).toLowerCase().includes(wanted) && !known.has(entry.key);
      if (isFound) listed.found.push(entry);
    }
    listed.searched += answer.body.entries.length;
    listed.cursor = answer.body.next || null;
    if (!listed.cursor) listed.rest.shift();
  } while (listed.rest.length && listed.searched < searchedEnd && listed.found.length < foundEnd
    && performance.now() - started < searchTime);
}
function showFound() {
  const { found, search, searched, rest } = listed;
  const keys = found.length ? count(found.length, 'key') : 'No key';
  const part = rest.length ? ` among the first ${number(searched)} keys; the others were not searched yet` : '';
  showNote(`${keys} with “${search}” in the name${part}.`);
  $('more').hidden = !rest.length;
  setText($('more'), 'Search further');
}
/** A name with the found text marked. */
function markedName(name, search) {
  const at = search ? name.toLowerCase().indexOf(search.toLowerCase()) : -1;
  if (at < 0) return [name];
  const end = at + search.length;
  return [name.slice(0, at), make('mark', null, name.slice(at, end)), name.slice(end)];
}

let typing = 0;
function searchTyped() {
  if (!access) return;
  const search = $('search').value, address = folderAddress(listed.folder, search);
  if (route.key === undefined && !route.isNew) {
    // Typing does not fill the browser's history.
    history.replaceState(null, '', address);
    route = routeOf(address);
  }
  openFolder(listed.folder, search);
}
$('search').addEventListener('input', () => { clearTimeout(typing); typing = setTimeout(searchTyped, 250); });
$('find').addEventListener('submit', async event => {
  event.preventDefault();
  clearTimeout(typing);
  const name = listed.folder + $('search').value;
  // Enter opens the key with exactly this name.
  if (name && may('read', name) && (await readKey(name)).entry?.revision) go(addressOf(name)); else searchTyped();
});
