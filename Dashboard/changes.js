// Saves and deletes keys, and resolves conflicts with changes of others.
const transactionBytesMax = 2 << 20;

/** The bytes to store; null if the base64 is invalid. */
function edited() {
  const value = $('value').value;
  if (!open.isBase64) return toBytes(open.isCRLF ? value.replaceAll('\n', '\r\n') : value);
  try { return fromBase64(value.trim()); } catch { return null; }
}
/** Stores a value if the key is still at this revision. Returns the response, and the new or the present entry. */
async function store(key, bytes, contentType, expiry, revision) {
  if (bytes.length > transactionBytesMax) return storeLarge(key, bytes, contentType, expiry, revision);
  const put = { key, base64: toBase64(bytes), contentType, ...expiry };
  const answer = await transact({ if: [{ key, revision }], then: [{ put }], else: [{ get: { key } }] });
  if (answer.status !== 200) return { answer };
  const { succeeded, results, revision: seen } = answer.body;
  return succeeded ? { answer, stored: { ...results[0].put, seen } } : { answer, present: presentEntry(key, answer) };
}
/** The key's entry that a refused transaction returns. */
function presentEntry(key, { body }) {
  return { ...(body.results[0].get || { key, revision: 0 }), seen: body.revision, readAt: Date.now() };
}
/** A transaction has a limit for its size, and a plain write has that of values only. */
async function storeLarge(key, bytes, contentType, expiry, revision) {
  const condition = revision ? { 'If-Match': `"${revision}"` } : { 'If-None-Match': '*' };
  const query = new URLSearchParams({ redirect: 'no', ...expiry });
  const answer = await request(`${pathOf(key)}?${query}`, {
    method: 'PUT', body: bytes, headers: { 'Content-Type': contentType, ...condition }, patience: 60000,
  });
  if (answer.status === 412) { const now = await readKey(key); return { answer: now, present: now.entry }; }
  if (answer.status !== 200 && answer.status !== 201) return { answer };
  leastRevision = Math.max(leastRevision, answer.body.revision);
  return { answer, stored: { ...answer.body, seen: answer.body.revision } };
}

/** Saves the typed value over a revision: the one that the user has seen, or a newer one by choice. */
async function save(revision) {
  const entry = open, isNew = entry.key === null, key = isNew ? $('name').value : entry.key;
  const bytes = edited(), contentType = $('type').value.trim() || 'application/octet-stream';
  if (!bytes) { notify('bad', 'This is not valid base64.'); return; }
  if (!may('write', key)) { notify('bad', grantsText('write')); return; }
  if (!await allowsTypedTTL(entry) || open !== entry) return;
  if (revision && typedTTL() && !isValueDirty()) { await saveTTL(entry); return; }
  const fault = jsonFault();
  if (fault && !await confirmed(`This is not valid JSON. ${fault.text}`, 'Save anyway', true)) {
    if (open === entry) goToFault();
    return;
  }
  if (open !== entry) return;
  if (!may('read', key)) { await saveUnseen(key, bytes, contentType); return; }
  const { answer, stored, present } = await store(key, bytes, contentType, savedExpiry(revision > 0), revision);
  if (open !== entry) return;
  if (present) { showConflict(present); return; }
  if (!stored) { showError(answer); return; }
  Object.assign(entry, stored, { key, bytes, contentType, shown: $('value').value, contact: null });
  $('type').value = contentType;
  $('ttl').value = '';
  drafts.delete(isNew ? '' : key);
  if (isNew) showCreated(key);
  await readExpiry(entry);
  if (open !== entry) return;
  showView(!$('json').hidden);
  showAbout();
  notify('good', `Saved at revision ${stored.revision}.`);
  follow();
  keepVersions();
  relist();
}
/** A condition counts as a read, so a token that may only write cannot avoid replacing a value. */
async function saveUnseen(key, bytes, contentType) {
  const entry = open, text = `Your token may not read “${key}”. If this key exists, saving replaces its value.`;
  if (!await confirmed(text, 'Save', true)) return;
  const puts = [true, false].map(exists => ({ key, base64: toBase64(bytes), contentType, ...savedExpiry(exists) }));
  let answer = await transact({ then: [{ put: puts[0] }] });
  if (answer.body?.code === 'key_not_found') answer = await transact({ then: [{ put: puts[1] }] });
  if (open !== entry) return;
  if (answer.status !== 200) { showError(answer); return; }
  drafts.delete('');
  createKey();
  notify('good', `Saved “${key}” at revision ${answer.body.revision}.`);
}
/** Gives the page the address of a key that was created. */
function showCreated(key) {
  history.replaceState(null, '', addressOf(key));
  route = routeOf(location.hash);
  setText($('title'), key);
  $('name-line').hidden = $('name').disabled = true;
}

/** Takes a newer state of the open key: shows it, unless the user has changed the value, too. */
function update(entry) {
  if (!open || entry.key !== open.key || entry.seen <= open.seen) return;
  // The response to a write that is under way comes first.
  if (isBusy) { waiting = entry; return; }
  if (entry.revision === open.revision) { open.seen = entry.seen; return; }
  if (!entry.revision) { showDeleted(entry); return; }
  if (entry.contentType === open.contentType && areEqual(bytesOf(entry), open.bytes)) {
    const { revision, version, createdRevision, lease, ttl, seen, readAt } = entry;
    Object.assign(open, { revision, version, createdRevision, lease, ttl, seen, readAt });
    showAbout();
  } else if (isValueDirty()) { showConflict(entry); } else { showUpdate(entry); }
}
/** Keeps the last value, for a new key with the same name. */
function showDeleted({ seen }) {
  Object.assign(open, { seen, revision: 0, lease: undefined, ttl: undefined });
  showAbout();
  showLive(isLive);
  const hint = may('write', open.key) ? ' Choose “Create” to restore it.' : '';
  notify('bad', make('strong', null, 'This key was deleted.'), hint);
}
const areEqual = (one, other) => one.length === other.length && one.every((byte, place) => byte === other[place]);
function showUpdate(entry) {
  const box = $('value'), { selectionStart, selectionEnd, scrollTop } = box;
  const isText = $('json').hidden && !$('views').hidden;
  const ttl = $('ttl').value;
  edit(entry);
  $('ttl').value = ttl;
  showDirty();
  if (isText) showView(false);
  box.setSelectionRange(selectionStart, selectionEnd);
  box.scrollTop = scrollTop;
  notify('', `Updated to revision ${entry.revision} at ${new Date().toLocaleTimeString()}.`);
}
/** Shows the present value beside the user's. Nothing is overwritten until the user decides. */
function showConflict(entry) {
  if (!entry.revision) { showDeleted(entry); return; }
  open.seen = entry.seen;
  const { isBase64, shown } = shape(bytesOf(entry)), isNew = !open.revision;
  const head = isNew ? 'This key already exists' : 'This key has changed';
  const seen = isNew ? '' : `, and you started from ${open.revision}`;
  const text = `: it is at revision ${entry.revision}${seen}. Nothing was overwritten.`;
  const value = (isBase64 ? dump(bytesOf(entry)) : shown.slice(0, 20000)) || '(empty)';
  const take = () => {
    drafts.delete(open.key ?? '');
    if (open.key === null) { open = null; go(addressOf(entry.key)); } else { edit(entry); follow(); }
  };
  notify('bad', make('strong', null, head), text,
    masked(entry.key, [bytesOf(entry)], make('pre', { tabindex: '0', 'aria-label': 'Current value' }, value)),
    make('div', { class: 'row' }, button('Use the current value', '', take),
      button('Overwrite with mine', 'danger', () => busy(() => save(entry.revision)))));
}

let isBusy = false, waiting = null;
async function busy(act) {
  if (isBusy) return;
  const focused = document.activeElement;
  setBusy(true);
  try { await act(); } finally { setBusy(false); }
  restoreFocus(focused);
  $('outcome').scrollIntoView({ block: 'nearest' });
  const entry = waiting;
  waiting = null;
  if (entry) update(entry);
}
function setBusy(isOn) {
  isBusy = isOn;
  for (const id of ['save', 'delete', 'discard']) $(id).disabled = isOn;
  if (open) showAbout();
}

async function deleteKey() {
  const entry = open, { key, revision, contentType } = entry;
  const isRelease = isHeldLock(entry);
  const question = isRelease ? `Release the lock “${key}”? Its holder loses it, and may still be running.`
    : `Delete the key “${key}”?`;
  if (!await confirmed(question, isRelease ? 'Release' : 'Delete', true) || open !== entry) return;
  await busy(async () => {
    const change = { if: [{ key, revision }], then: [{ delete: { key } }], else: [{ get: { key } }] };
    const answer = await transact(change);
    if (open !== entry) return;
    if (answer.status !== 200) { showError(answer); return; }
    if (!answer.body.succeeded) { showConflict(presentEntry(key, answer)); return; }
    drafts.delete(key);
    closeEditor();
    history.replaceState(null, '', folderAddress(listed.folder, listed.search));
    arrive();
    if (listed.search) find();
    if (isRelease) { conclude('good', `Released “${key}”.`); return; }
    const undo = button('Restore it', 'small', async () => {
      const { answer, stored } = await store(key, entry.bytes, contentType, expiryOf(entry), 0);
      if (stored) go(addressOf(key));
      else announce('bad', answer.status === 200 ? `“${key}” exists again.` : explain(answer));
    });
    conclude('good', `Deleted “${key}”. `, undo);
  });
}
$('editor').addEventListener('submit', event => {
  event.preventDefault();
  if (!isHeldLock(open)) busy(() => save(open.revision));
});
$('delete').addEventListener('click', deleteKey);
$('discard').addEventListener('click', () => {
  drafts.delete(open.key ?? '');
  if (open.key === null) { open = null; go(folderAddress(listed.folder)); } else { edit(open); recheck(); }
});
$('value').addEventListener('keydown', event => {
  if (event.key === 's' && (event.ctrlKey || event.metaKey)) { event.preventDefault(); $('editor').requestSubmit(); }
});
$('download').addEventListener('click', () => download(open.bytes, open.key.split('/').pop() || 'value'));
$('upload').addEventListener('click', () => $('file').click());
$('file').addEventListener('change', async () => {
  const [file] = $('file').files, entry = open;
  if (!file) return;
  const bytes = new Uint8Array(await file.arrayBuffer()), shown = entry.shown;
  $('file').value = '';
  if (open !== entry || isBusy) return;
  showValue(shape(bytes));
  // The stored value stays the one to compare with.
  open.shown = shown;
  if (file.type) $('type').value = file.type;
  showView(false);
  showDirty();
  notify('', `Loaded “${file.name}” (${size(bytes.length)}), not saved yet.`);
});
