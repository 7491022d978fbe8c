// Shows and edits the open key. A change applies only to the revision that the user has seen.
/**
 * The open key's entry, with the value as shown, and `seen`: the store's revision of which its state is known.
 * @type {any}
 */
let open = null;
/** Typed text that is not saved, by key; '' for a new key. It survives a look at other keys. */
const drafts = new Map();
let reading = 0;

/** Reads a key. The entry of an absent key has revision 0. */
async function readKey(key) {
  // A list finds every key, and a path does not: see `transact`.
  const answer = await readKeys({ ...rangeOf(key), limit: 1 });
  if (answer.status !== 200) return answer;
  const found = answer.body.entries.find(entry => entry.key === key) || { key, revision: 0 };
  const contact = answer.headers.get('Rast-Leader-Contact');
  return { ...answer, entry: { ...found, contact, seen: answer.body.revision, readAt: Date.now() } };
}
async function openKey(key) {
  if (open?.key !== key) closeEditor();
  if (!may('read', key)) { announce('bad', grantsText('read')); return; }
  const id = ++reading;
  const answer = await readKey(key);
  if (id !== reading) return;
  if (answer.status !== 200) { announce('bad', explain(answer)); return; }
  const draft = drafts.get(key);
  edit(draft ? draft.entry : answer.entry);
  if (draft) restore(draft, answer.entry);
  else if (!answer.entry.revision) notify('', 'This key does not exist. Save a value to create it.');
  restoreFocus($('title'));
  follow();
  keepVersions();
}
function createKey() {
  closeEditor();
  edit({ key: null, revision: 0, seen: 0 });
  const writable = [...grantedIn('write', listed.folder || ''), ...granted('write'), ...grantedKeys('write')];
  $('name').value = withoutLocks(writable)[0] ?? '';
  if (drafts.has('')) restore(drafts.get(''));
  $('name').focus();
}
/** Reads the open key again: after a lost connection, or if its watch has missed events. */
async function recheck() {
  const entry = open;
  if (!entry || entry.key === null) return;
  const answer = await readKey(entry.key);
  if (open === entry && answer.status === 200) update(answer.entry);
}

// ---- Unsaved changes ----
const isValueDirty = () => $('value').value !== open.shown || $('type').value !== typeOf(open);
const isDirty = () => !!open && (isValueDirty() || !!typedTTL());
const typeOf = entry => entry.contentType ?? 'text/plain; charset=utf-8';
function keepDraft() {
  if (!open) return;
  const fields = { name: $('name').value, value: $('value').value, type: $('type').value, ttl: $('ttl').value };
  if (isDirty()) drafts.set(open.key ?? '', { entry: open, ...fields }); else drafts.delete(open.key ?? '');
}
function restore(draft, current) {
  $('name').value = draft.name;
  $('value').value = draft.value;
  $('type').value = draft.type;
  $('ttl').value = draft.ttl;
  showView(false);
  showDirty();
  notify('', 'Your changes are not saved yet.');
  if (current) update(current);
}
addEventListener('beforeunload', event => { if (isDirty() || drafts.size) event.preventDefault(); });

// ---- Display ----
/** Shows an entry, and forgets typed text. */
function edit(entry) {
  const isNew = entry.key === null;
  open = entry;
  open.bytes = bytesOf(entry);
  $('hint').hidden = true;
  $('outcome').replaceChildren();
  $('editor').hidden = false;
  $('title').textContent = isNew ? 'New key' : entry.key;
  $('back').href = folderAddress(listed.folder, listed.search);
  $('name-line').hidden = !isNew;
  $('name').disabled = !isNew;
  showValue(shape(open.bytes));
  $('type').value = typeOf(entry);
  $('ttl').value = '';
  showView(true);
  showMask();
  showAbout();
  markItems();
}
function closeEditor() {
  unfollow();
  clearVersions();
  reading++;
  open = uncoveredKey = null;
  keepAuthor();
  markItems();
  $('editor').hidden = true;
  $('title').textContent = '';
  $('outcome').replaceChildren();
  $('hint').hidden = false;
}
/** Shows the entry's revision, size and lifetime, and the buttons that fit. */
function showAbout() {
  const { key, revision, version, createdRevision, lease, contact } = open, exists = revision > 0;
  const isReadOnly = key !== null && !may('write', key);
  $('read-only').hidden = !isReadOnly;
  // Only its holder changes a lock. Others can release it.
  const isLock = isHeldLock(open), isFixed = isReadOnly || isLock;
  $('save').hidden = $('upload').hidden = $('indent').disabled = isFixed;
  $('value').readOnly = $('type').readOnly = isFixed || isBusy;
  showTTLField();
  $('delete').hidden = !exists || isReadOnly;
  setText($('delete'), isLock ? 'Release…' : 'Delete…');
  $('move-key').hidden = !exists || isFixed;
  $('copy-key').hidden = !exists || isLock || $('new').hidden;
  $('key-menu').hidden = !exists && isReadOnly;
  $('download').hidden = !exists;
  // Links cannot carry the token.
  $('raw').hidden = !exists || !!token || !hasPath(key);
  setText($('save'), exists ? 'Save' : 'Create');
  showDirty();
  if (exists) $('raw').href = `${pathOf(key)}?consistency=local`;
  const facts = [];
  if (exists) {
    facts.push(['revision', revision], ['version', number(version)], ['created at revision', createdRevision]);
    facts.push(['size', size(open.bytes.length)]);
  }
  const left = secondsLeft(open);
  if (left !== null) facts.push(['expires in', duration(left)]);
  const holder = exists && holderOf(open.contentType, open.shown);
  if (holder) facts.push(['client', holder.text]);
  if (lease !== undefined) facts.push(['lease', isAdmin() ? make('a', { href: '#/leases' }, lease) : lease]);
  if (contact > 1000) facts.push(['last leader contact', `${duration(contact / 1000)} ago`]);
  const rows = facts.map(([name, value]) => make('div', null, make('dt', null, name), make('dd', null, value)));
  $('about').replaceChildren(...rows);
  keepAuthor();
  keepLock();
}
/** There is something to discard only after a change, and for a new key. */
function showDirty() { $('discard').hidden = !isDirty() && open.key !== null; }
const secondsLeft = ({ ttl, readAt }) =>
  ttl === undefined ? null : Math.max(0, Math.round(ttl - (Date.now() - readAt) / 1000));
setInterval(() => { if (open?.ttl !== undefined) showAbout(); }, 1000);

/** Shows a value in the text box. */
function showValue({ isBase64, isCRLF, shown }) {
  Object.assign(open, { isBase64, isCRLF, shown });
  $('value').value = shown;
  $('value').classList.toggle('is-base64', isBase64);
  const hint = isBase64 ? ' (binary, as base64)' : isCRLF ? ' (CRLF line endings are preserved)' : '';
  setText($('value-label'), `Value${hint}`);
  showBytes();
}
function showBytes() {
  const bytes = open.isBase64 ? edited() : null;
  $('bytes').hidden = !bytes?.length;
  setText($('bytes'), bytes ? dump(bytes) : '');
}
/** Shows JSON indented to read, or the exact text to edit. Other values have only their text. */
function showView(isToRead) {
  const text = $('value').value, tokens = open.isBase64 ? null : indented(text);
  const isFormatted = !!tokens && joined(tokens) !== text.trim();
  const isRead = isToRead && isFormatted;
  $('views').hidden = !isFormatted;
  $('to-read').setAttribute('aria-pressed', String(isRead));
  $('to-edit').setAttribute('aria-pressed', String(!isRead));
  $('json').hidden = !isRead;
  $('json').replaceChildren(...(isRead ? colored(tokens) : []));
  $('value').hidden = $('code').hidden = isRead;
  showCode();
  $('indent').hidden = isRead || !isFormatted;
}
$('to-read').addEventListener('click', () => showView(true));
$('to-edit').addEventListener('click', () => { showView(false); $('value').focus(); });
$('indent').addEventListener('click', () => {
  $('value').value = joined(indented($('value').value));
  showView(false);
  showDirty();
  notify('', 'Indented, but not saved yet.');
});
$('editor').addEventListener('input', () => {
  showDirty();
  showCode();
  if (open.isBase64) showBytes();
});
$('value').addEventListener('change', () => open && showView(false));

function notify(kind, ...content) {
  $('outcome').replaceChildren(make('div', { class: `notice ${kind}` }, ...content));
}
/** Shows an error, and a link to the leader if that helps. */
function showError(answer) {
  const leader = status?.cluster.leader;
  const isElsewhere = answer.status === 0 || answer.status === 307 || answer.body?.reason === 'not_leading';
  const hint = isElsewhere && leader && leader.id !== status.node.id ? [' Try again on ', pageOf(leader), '.'] : [];
  notify('bad', explain(answer), ...hint);
}
