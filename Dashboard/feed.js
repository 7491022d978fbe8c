// Shows the recent changes of the folder on display, with their diffs, and follows new ones.
const feedPageSize = 20, feedMax = 500, feedOpenKeys = 2, feedRepeatsMin = 3, feedUnseenMax = 20;
const noChangesText = 'No changes to show. Keys with a TTL or lease, such as locks, are not listed here.';
const noMatchesText = 'No changes match.';
/** @typedef {{prefix: string, subfolders: boolean, writes: number}} BusyFolder */
/** @typedef {{unknown?: string[], gaps?: {first: string, last: string}[], unknownThrough?: number}} Unseen */

/**
 * `revision` is that of the store before the last read. `expanded` holds the series that the user has expanded.
 * `pageEnd` is the newest revision of an older page, and 0 on the first page.
 * @param {string | null} folder
 */
const emptyFeed = folder => ({
  folder, limit: feedPageSize, revision: -1, nextAt: 0, isReading: false, isPaused: false,
  filter: changeFilter(), pageEnd: 0, showsBusy: false,
  rows: /** @type {Map<string, HTMLElement>} */ (new Map()),
  changes: /** @type {Change[]} */ ([]), expanded: /** @type {Set<string>} */ (new Set()),
});
let feed = emptyFeed(null);

/** The parameters for the period and the author in the form. They stay when another folder is opened. */
function changeFilter() {
  const [from, to] = ['changes-from', 'changes-to'].map(id => $(id).value && new Date($(id).value).toISOString());
  const by = $('changes-by').value.trim();
  return { ...(from && { from }), ...(to && { to }), ...(by && { by }) };
}
/**
 * Closing the form clears it, so that no hidden filter applies.
 * @param {boolean} isShown
 */
function showFilter(isShown) {
  $('change-filter').hidden = !isShown;
  $('filter-changes').setAttribute('aria-expanded', String(isShown));
  setText($('filter-changes'), isShown ? 'Clear filter' : 'Filter');
  if (isShown) $('changes-from').focus(); else $('change-filter').reset();
}

/** @param {string | null} folder */
function openFeed(folder) {
  feed = emptyFeed(folder);
  $('change-list').replaceChildren();
  setText($('changes-note'), 'Loading…');
  setText($('pause-changes'), 'Pause');
  $('busy-folders').replaceChildren();
  showUnseen([]);
  $('more-changes').hidden = $('newest-changes').hidden = true;
  keepFeed();
}
/** Reads the changes at once, after an action of the user. */
function renewFeed() {
  feed = { ...feed, revision: -1, nextAt: 0, isReading: false };
  keepFeed();
}
const isFeedShown = () => !!access && !document.hidden && route.view === 'keys' && route.key === undefined
  && !route.isNew && !listed.search;
async function keepFeed() {
  const own = feed, { folder, limit } = own, started = performance.now();
  if (folder === null || !status || lostAt !== null || !isFeedShown()) return;
  keepDiffs();
  const { revision } = status.store;
  if (own.isReading || own.revision === revision || started < own.nextAt || (own.isPaused && own.revision > 0)) return;
  own.isReading = true;
  const isSearch = Object.keys(own.filter).length > 0;
  const { changes, busy, unseen, hasMore, error } = await readChanges(folder, limit, {
    ...own.filter, ...(own.pageEnd && { to: own.pageEnd }), ...(isSearch && !own.showsBusy && { busy: 'no' }),
  });
  own.isReading = false;
  // The node visits every key of the folder, so a large one is read less often.
  own.nextAt = performance.now() + Math.min(15000, 10 * (performance.now() - started));
  if (own !== feed) return;
  setText($('changes-note'), error ?? (changes.length ? '' : isSearch ? noMatchesText : noChangesText));
  if (error) return;
  own.revision = revision;
  own.changes = changes;
  showChanges(folder);
  showBusyFolders(busy);
  showUnseen(unseen);
  $('newest-changes').hidden = !own.pageEnd;
  $('more-changes').hidden = !hasMore;
  // A few busy counters must not push all other changes off the page.
  if (hasMore && limit < feedMax && own.rows.size < feedPageSize / 2) extendFeed();
}
/** Lengthens the list. Once it is at its longest, the next page replaces it. */
function extendFeed() {
  const oldest = feed.changes.at(-1);
  if (oldest && feed.changes.length >= feedMax) { turnPage(oldest.revision - 1); return; }
  feed.limit = Math.min(feedMax, feed.limit * 3);
  renewFeed();
}
/** @param {number} pageEnd */
function turnPage(pageEnd) {
  feed = { ...feed, pageEnd, limit: feedPageSize, changes: [] };
  $('changes-title').focus();
  renewFeed();
}
/**
 * Names the folders that a search leaves out.
 * @param {BusyFolder[]} busy
 */
function showBusyFolders(busy) {
  const names = busy.map(({ prefix, subfolders, writes }) =>
    `${subfolders ? '' : 'the keys directly in '}“${printable(prefix)}” (${count(writes, 'write')})`);
  const text = `Busy folders are hidden: ${names.join(', ')}. `, note = $('busy-folders');
  if (!busy.length) note.replaceChildren();
  else if (note.firstChild) setText(note.firstChild, text);
  else note.append(text, button('Include them', 'small', () => { feed.showsBusy = true; turnPage(0); }));
}
/**
 * Names the keys whose changes the node could not see.
 * @param {Unseen[]} pages
 */
function showUnseen(pages) {
  const quoted = (/** @type {string} */ key) => `“${printable(key)}”`;
  const keys = pages.flatMap(page => page.unknown ?? []).map(quoted);
  const ranges = pages.flatMap(page => page.gaps ?? []).map(gap => `keys from ${quoted(gap.first)} to ${quoted(gap.last)}`);
  const names = [...keys.slice(0, feedUnseenMax), ...ranges];
  if (keys.length > feedUnseenMax) names.push(count(keys.length - feedUnseenMax, 'more key'));
  const start = pages.find(page => page.unknownThrough)?.unknownThrough;
  setText($('unseen-changes'), [
    names.length && `Changes may be missing, because their versions are gone: ${names.join(', ')}.`,
    start && `Changes up to revision ${start} may be missing, because the cluster was restored or upgraded then.`,
  ].filter(Boolean).join(' '));
}
/** @param {string} folder */
function showChanges(folder) {
  feed.rows = new Map(collapsed(feed.changes).map(({ change, hiddenCount }) => {
    const content = JSON.stringify([change, hiddenCount]);
    return [content, feed.rows.get(content) ?? changeRow(folder, change, hiddenCount)];
  }));
  setChildren($('change-list'), [...feed.rows.values()]);
  keepDiffs();
}
/**
 * One author's writes to a single key form a series. Deletes and changes to multiple keys always stand alone.
 * @param {Change} change
 */
const seriesOf = ({ revision, by, put, deleted, keys, missing }) =>
  JSON.stringify(put === 1 && !deleted && !missing ? [keys, by] : revision);
/**
 * Keeps only the newest change of each long series.
 * @param {Change[]} changes
 */
function collapsed(changes) {
  const all = changes.map(seriesOf);
  return changes.flatMap((change, place) => {
    const series = all[place], length = all.filter(other => other === series).length;
    if (length < feedRepeatsMin || feed.expanded.has(series)) return [{ change, hiddenCount: 0 }];
    return all.indexOf(series) === place ? [{ change, hiddenCount: length - 1 }] : [];
  });
}
/** @param {string} folder @param {Change} change @param {number} hiddenCount */
function expandButton(folder, change, hiddenCount) {
  return button(`Show ${count(hiddenCount, 'earlier change')} to this key`, 'small repeats', () => {
    feed.expanded.add(seriesOf(change));
    showChanges(folder);
    const place = collapsed(feed.changes).findIndex(row => row.change.revision === change.revision);
    restoreFocus($('change-list').children[place]?.querySelector('a'));
  });
}
/**
 * The latest changes in all parts of a folder that the token may read. Expiring keys are left out: they have no undo,
 * and a few registered services would bury all other changes.
 * @param {string} folder
 * @param {number} limit
 * @param {object} filter
 * @returns {Promise<{changes: Change[], busy: BusyFolder[], unseen: Unseen[], hasMore: boolean, error?: string}>}
 */
async function readChanges(folder, limit, filter) {
  /** @type {Map<number, Change>} */
  const found = new Map(), busy = [], unseen = [];
  let hasMore = false;
  for (const range of readableRanges(folder)) {
    const answer = await readHistory(range, limit, { ...filter, expiring: 'no' }, { patience: 30000 });
    if (answer.status !== 200) return { changes: [], busy: [], unseen: [], hasMore: false, error: explainHistory(answer) };
    busy.push(...answer.body.busy ?? []);
    unseen.push(answer.body);
    hasMore ||= !!answer.body.more;
    for (const change of answer.body.changes) {
      const { put, deleted, keys, missing } = found.get(change.revision) ?? { put: 0, deleted: 0, keys: [], missing: 0 };
      found.set(change.revision, {
        ...change, put: put + change.put, deleted: deleted + change.deleted, keys: [...keys, ...change.keys],
        missing: Math.max(missing ?? 0, change.missing ?? 0),
      });
    }
  }
  const changes = [...found.values()].sort((a, b) => b.revision - a.revision).slice(0, limit);
  return { changes, busy, unseen, hasMore: hasMore || found.size > limit };
}

/** @param {string} folder @param {Change} change @param {number} hiddenCount */
function changeRow(folder, change, hiddenCount) {
  const { revision, by, put, deleted, keys, missing } = change, total = put + deleted;
  const what = [
    put && `wrote ${count(put, 'key')}`, deleted && `deleted ${count(deleted, 'key')}`,
    missing && `changed up to ${count(missing, 'more key')} whose versions are gone`,
  ].filter(Boolean).join(', ');
  const head = make('p', null, ...(by ? [authorOf(by), ` ${what} `] : [`${capitalized(what)} `]),
    make('span', { class: 'quiet' }, agoOf(change), `${change.time ? ' · ' : ''}revision ${revision}`));
  // One click must never revert the whole store.
  const revertButton = folder && mayRevert(folder)
    ? button('Revert…', 'small plain', () => alone(() => askToRevert({ prefix: folder }, revision - 1))) : '';
  if (revertButton) revertButton.title = revertButton.ariaLabel = 'Revert folder to before this change';
  const undo = keys.every(key => may('write', key)) ? undoButton([revision]) : '';
  const blocks = keys.map(key => {
    const place = make('div', { class: 'pending' }, 'Loading…');
    unreadDiffs.set(place, { key, revision });
    const link = make('a', { href: addressOf(key) }, printable(key.slice(folder.length) || key));
    return make('div', { class: 'changed-key' }, link, place);
  });
  const rest = total <= feedOpenKeys ? '' : make('details', null,
    make('summary', null, count(total - feedOpenKeys, 'more key')), ...blocks.slice(feedOpenKeys),
    total > keys.length ? make('p', { class: 'quiet' }, `and ${number(total - keys.length)} more`) : '');
  return make('li', null, make('div', { class: 'row' }, head, revertButton, undo), ...blocks.slice(0, feedOpenKeys), rest,
    hiddenCount ? expandButton(folder, change, hiddenCount) : '');
}

/**
 * By the element that the diff replaces.
 * @type {WeakMap<HTMLElement, {key: string, revision: number}>}
 */
const unreadDiffs = new WeakMap();
let isReadingDiffs = false;
/** Reads the diffs in and near the window, one after the other. The next poll repeats a failed read. */
async function keepDiffs() {
  if (isReadingDiffs) return;
  isReadingDiffs = true;
  /** @param {HTMLElement} place */
  const isNear = place => !place.closest('details:not([open])')
    && Math.abs(place.getBoundingClientRect().top - innerHeight / 2) < innerHeight;
  while (isFeedShown()) {
    const place = [...$('change-list').querySelectorAll('.pending')].find(isNear), unread = unreadDiffs.get(place);
    const view = unread && await readDiff(unread.key, unread.revision - 1, unread.revision);
    if (!view) break;
    place.replaceWith(view);
  }
  isReadingDiffs = false;
}

addEventListener('scroll', keepDiffs, { passive: true });
$('change-list').addEventListener('toggle', keepDiffs, true);
$('to-changes').addEventListener('click', () => { $('changes-title').focus(); $('changes').scrollIntoView(); });
$('more-changes').addEventListener('click', extendFeed);
$('newest-changes').addEventListener('click', () => turnPage(0));
$('filter-changes').addEventListener('click', () => { showFilter($('change-filter').hidden); openFeed(feed.folder); });
$('change-filter').addEventListener('change', () => openFeed(feed.folder));
$('change-filter').addEventListener('submit', (/** @type {Event} */ event) => event.preventDefault());
$('pause-changes').addEventListener('click', () => {
  feed.isPaused = !feed.isPaused;
  setText($('pause-changes'), feed.isPaused ? 'Resume' : 'Pause');
  keepFeed();
});
