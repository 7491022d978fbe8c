// Lists a folder of keys, and deletes it.
const pageSize = 200, listMax = 10000;
/** The folder on display, and the text to search in it. */
let listed = { folder: /** @type {string | null} */ (null), search: '', limit: pageSize, at: 0, revision: -1 };
/** Number of the latest request for a list, so that late responses to earlier ones are ignored. */
let listing = 0;
/** The rows on display, by key. */
let items = new Map();

function openFolder(folder, search = '') {
  listed = { folder, search, limit: pageSize, at: 0, revision: -1 };
  items = new Map();
  clearTimeout(typing);
  if ($('search').value !== search) $('search').value = search;
  $('search').placeholder = folder ? `Search ${folder}` : 'Search names and values';
  $('browser').classList.toggle('has-search', !!search);
  showPath(folder);
  endSearch();
  openFeed(folder);
  if (search) find(); else list();
}
/** Reads the folder on display again, after a change by the user. */
function relist() {
  if (listed.folder === null) return;
  if (listed.search) find(); else list(true);
  renewFeed();
}
/** Links to the folder and to the folders around it. */
function showPath(folder) {
  const ends = [...folder.matchAll(/\//g)].map(found => found.index + 1);
  if (folder && ends.at(-1) !== folder.length) ends.push(folder.length);
  const links = [make('a', { href: folderAddress('') }, 'All keys')];
  ends.forEach((end, place) => {
    links.push(make('a', { href: folderAddress(folder.slice(0, end)) }, folder.slice(ends[place - 1] || 0, end)));
  });
  links.at(-1).setAttribute('aria-current', 'location');
  $('path').replaceChildren(...links);
  const isListed = !listed.search && mayAll('read', folder);
  $('copy-folder').hidden = !folder || !isListed || !granted('write').length;
  $('delete-folder').hidden = $('move-folder').hidden = !folder || !isListed || !mayAll('write', folder);
  $('fold').parentElement.hidden = !isListed;
  $('export').hidden = !mayAll('read', folder);
  $('import').hidden = !grantedIn('write', folder).length;
  $('folder-menu').hidden = $('export').hidden && $('import').hidden;
}

async function list(isQuiet) {
  const id = ++listing, { folder, limit } = listed, folded = $('fold').checked ? { delimiter: '/' } : {};
  if (!mayAll('read', folder)) { showGranted(folder); return; }
  const answer = await readKeys({ prefix: folder, limit, keys: true, ...folded });
  if (id !== listing || (isQuiet && answer.status !== 200)) return;
  if (answer.status !== 200) { showListError(answer); return; }
  const { entries, prefixes, next, revision } = answer.body;
  Object.assign(listed, { at: Date.now(), revision });
  showItems([...prefixes.map(key => ({ key, isFolder: true })), ...entries]);
  const text = amountText(entries.length, prefixes.length) || (folder ? 'This folder is empty.' : 'The store is empty.');
  showNote(next ? `Showing the first ${text}.` : text, isQuiet);
  $('more').hidden = !next || limit >= listMax;
}
/** The node never filters a list. So a folder that the token may not read shows its readable parts. */
function showGranted(folder) {
  listed.revision = status?.store.revision ?? -1;
  // Locks are empty most of the time, so the first page only links to them.
  const shown = names => folder ? names : withoutLocks(names);
  const folders = shown(grantedIn('read', folder)).map(key => ({ key, isFolder: true }));
  const keys = shown(singleKeysIn(folder).map(({ key }) => key)).map(key => ({ key }));
  showItems([...folders, ...keys]);
  $('more').hidden = true;
  showNote(amountText(keys.length, folders.length) || 'Your token may read no keys here.');
}
/** Such as “2 keys and 1 folder”; empty without any. */
const amountText = (keys, folders) =>
  [keys && count(keys, 'key'), folders && count(folders, 'folder')].filter(Boolean).join(' and ');
const singleKeysIn = folder =>
  grantedKeys('read').filter(key => key.startsWith(folder)).map(key => ({ key }));
function showListError(answer) {
  showItems([]);
  $('more').hidden = true;
  showNote(explain(answer));
}
/** Shows a text about the list. Screen readers skip automatic updates. */
function showNote(text, isQuiet) {
  $('list-note').setAttribute('aria-live', isQuiet ? 'off' : 'polite');
  setText($('list-note'), text);
}

function showItems(found) {
  const kept = new Map(), hadFocus = $('list').contains(document.activeElement);
  for (const entry of found) {
    const id = `${entry.isFolder ? 'folder' : 'key'} ${entry.key}`, item = items.get(id) || newItem(entry);
    setText(item.querySelector('.expiry-kind'), entry.lease ? 'lease' : entry.ttl !== undefined ? 'expires' : '');
    if (item.entry?.excerpt !== entry.excerpt) item.previewed = null;
    item.entry = entry;
    kept.set(id, item);
  }
  items = kept;
  setChildren($('list'), [...kept.values()]);
  sight.disconnect();
  inSight.clear();
  for (const item of kept.values()) sight.observe(item);
  markItems();
  if (!listTabStop()) setListTabStop($('list').querySelector('a'));
  if (hadFocus) restoreFocus(listTabStop());
  showCapacity();
}
function newItem({ key, isFolder }) {
  const name = make('span', { class: 'name' }, ...withMatch(printable(key.slice(listed.folder.length) || key)));
  const address = isFolder ? folderAddress(key) : addressOf(key);
  const kind = isFolder ? 'folder' : 'key';
  const link = make('a', { href: address, title: key, class: kind, tabindex: '-1' }, name,
    make('span', { class: 'content' }, ...['preview', 'expiry-kind', 'quota'].map(part => make('span', { class: part }))),
    make('span', { class: 'changed' }));
  link.dataset.key = key;
  return make('li', null, link);
}
/** Marks the open key, and keys with unsaved changes. */
function markItems() {
  for (const link of $('list').querySelectorAll('a.key')) {
    link.setAttribute('aria-current', String(route.key === link.dataset.key));
    link.classList.toggle('has-draft', drafts.has(link.dataset.key));
  }
}
/** Refreshes the list after changes. Long lists are refreshed less often. */
function keepListed(now) {
  if (lostAt !== null || document.hidden || route.view !== 'keys' || listed.search || listed.folder === null) return;
  if (status.store.revision === listed.revision || now - listed.at < Math.max(2000, listed.limit * 5)) return;
  listed.at = now;
  list(true);
}

/** The list is one tab stop, so Tab skips its other rows. The arrow keys move between them. */
const listTabStop = () => $('list').querySelector('a[tabindex="0"]');
function setListTabStop(link) {
  listTabStop()?.setAttribute('tabindex', '-1');
  link?.setAttribute('tabindex', '0');
}
$('list').addEventListener('focusin', ({ target }) => { if (target.matches('a')) setListTabStop(target); });
$('list').addEventListener('keydown', event => {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step && event.key !== 'Home' && event.key !== 'End') return;
  const links = [...$('list').querySelectorAll('a')], now = links.indexOf(document.activeElement);
  links[event.key === 'Home' ? 0 : event.key === 'End' ? links.length - 1 : now + step]?.focus();
  event.preventDefault();
});
$('fold').addEventListener('change', () => list());
$('more').addEventListener('click', () => {
  listed.limit = Math.min(listMax, listed.limit * 5);
  if (listed.search) showFound(); else list();
});

/** Counts the keys with a prefix, up to ten pages. Returns null after an error. */
async function countKeys(prefix) {
  let keys = 0, cursor = null;
  for (let page = 0; page < 10; page++) {
    const query = new URLSearchParams({ prefix, limit: listMax, keys: true, redirect: 'no' });
    if (cursor) query.set('cursor', cursor);
    const answer = await request(`kv?${query}`);
    if (answer.status !== 200) { announce('bad', explain(answer)); return null; }
    keys += answer.body.count;
    cursor = answer.body.next;
    if (!cursor) return { keys, isAll: true };
  }
  return { keys, isAll: false };
}
async function deleteFolder() {
  const prefix = listed.folder, total = await countKeys(prefix);
  if (!total) return;
  if (!total.keys) { announce('', `No key begins with “${prefix}”.`); return; }
  const isUnsafe = async () => isRefused(await checkUndo({ ranges: [{ prefix }] }, 'delete --prefix'));
  if (await isUnsafe()) return;
  const amount = `${total.isAll ? '' : 'more than '}${count(total.keys, 'key')}`;
  const steps = total.keys > listMax ? ` They are deleted in steps of ${number(listMax)}.` : '';
  const begins = total.keys === 1 ? 'begins' : 'begin';
  const undo = 'You can undo this while the cluster keeps their versions, except for keys with a TTL or lease.';
  const text = `Delete ${amount} that ${begins} with “${prefix}”?${steps} ${undo}`;
  // The folder may grow while the dialog is open.
  if (!await confirmed(text, `Delete ${amount}`, true) || await isUnsafe()) return;
  $('delete-folder').disabled = true;
  await deletePrefix(prefix);
  $('delete-folder').disabled = false;
}
/** Deletes all keys of a confirmed folder, even `/`. The API deletes at most 10,000 at once, so more take steps. */
async function deletePrefix(prefix) {
  const revisions = [];
  let deleted = 0, end = {};
  for (;;) {
    const query = new URLSearchParams({ prefix, partial: 'yes', redirect: 'no', timeout: '30s', ...end });
    const answer = await request(`kv?${query}`, { method: 'DELETE', patience: 35000 });
    noteChange(answer);
    if (answer.status === 200) {
      deleted += answer.body.deleted;
      if (answer.body.deleted) revisions.push(answer.body.revision);
      if (!end.end) break;
      end = {};
      announce('', `Deleted ${count(deleted, 'key')} so far.`);
    } else if (answer.body?.code === 'too_many_keys' && !end.end) {
      const names = new URLSearchParams({ prefix, limit: listMax, keys: true, redirect: 'no' });
      const page = await request(`kv?${names}`);
      if (page.status !== 200) { announce('bad', explain(page)); return; }
      end = page.body.next ? { end: page.body.entries.at(-1).key } : {};
    } else {
      announce('bad', deleted ? `Deleted ${count(deleted, 'key')}, and then: ` : '', explain(answer), ' ',
        undoButton(revisions, listMax));
      return;
    }
  }
  // The new address clears earlier results.
  const isInside = route.folder === prefix || route.key?.startsWith(prefix);
  if (isInside) history.replaceState(null, '', folderAddress(folderOf(prefix)));
  arrive();
  const text = `Deleted ${count(deleted, 'key')} that began with “${prefix}”. `;
  conclude('good', text, undoButton(revisions, listMax));
}
$('delete-folder').addEventListener('click', deleteFolder);
