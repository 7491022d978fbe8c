// Copies or moves a key or a folder in one conditional transaction, like CopyPlan.swift.
/** Each key needs a condition, and so does each of the two folders. */
const movedMax = operationsMax - 2;
/** @typedef {{verb: 'move' | 'copy', from: string, isFolder: boolean}} Move */
/**
 * The subject of the dialog.
 * @type {Move}
 */
let moving = { verb: 'move', from: '', isFolder: false };

/** @param {Move} move */
function openMove(move) {
  const { verb, from, isFolder } = moving = move;
  keepDraft();
  const unsaved = [...drafts.keys()].find(key => isFolder ? key.startsWith(from) : key === from);
  if (unsaved) { conclude('', `Save or discard your changes to “${unsaved}” first.`); return; }
  setText($('move-title'), `${capitalized(verb)} “${from}”`);
  $('move-error').replaceChildren();
  $('move-force').checked = false;
  $('move-to').value = from;
  $('move-dialog').showModal();
  $('move-to').setSelectionRange(folderOf(from).length, from.replace(/\/$/, '').length);
}
/**
 * A folder gets its slash, and a key that goes into a folder keeps its name.
 * @param {Move} move
 */
function typedDestination({ from, isFolder }) {
  const typed = String($('move-to').value);
  if (isFolder) return typed.endsWith('/') ? typed : `${typed}/`;
  return typed.endsWith('/') ? typed + from.slice(from.lastIndexOf('/') + 1) : typed;
}
/**
 * Whether a running program owns the key. No undo restores it.
 * @param {any} entry
 */
const isHeld = ({ key, value, ttl, lease }) => ttl !== undefined || lease !== undefined
  || (key.endsWith('.lock') && /^([^\n]+)\n\s*\{[^]*"ID"\s*:\s*"\1"/.test(value));

/**
 * Throws the reason why these names are refused.
 * @param {Move} move
 * @param {string} to
 */
function checkNames({ from, isFolder }, to) {
  if (from === to) throw Error('Choose another name.');
  if (isFolder && (from.startsWith(to) || to.startsWith(from))) {
    throw Error('The folders overlap. Use a temporary folder outside both.');
  }
  for (const right of ['write', 'read']) if (!(isFolder ? mayAll : may)(right, to)) throw Error(grantsText(right));
}
/**
 * Reads both places, and writes nothing. Throws the reason for a refusal.
 * @param {Move} move
 * @param {string} to
 */
async function planMove({ verb, from, isFolder }, to) {
  const tooLarge = `This is too large for one transaction (${movedMax} keys or 4 MiB). `
    + `The command “rast ${verb}” prints the steps to do it by export and import.`;
  const range = isFolder ? { prefix: from } : onlyKey(from);
  const answer = await request(`kv?${new URLSearchParams(range)}&limit=${movedMax}&redirect=no`);
  if (answer.status !== 200) throw Error(explain(answer));
  /** @type {{entries: any[], revision: number, next?: string}} */
  const { entries, revision, next } = answer.body;
  if (next) throw Error(tooLarge);
  if (!entries.length) throw Error(`“${from}” does not exist.`);
  if (entries.some(entry => entry.keyBase64)) throw Error(`A key is not UTF-8. Use the command “rast ${verb}”.`);
  const puts = entries.map(({ key, value, encoding, contentType }) =>
    ({ key: to + key.slice(from.length), value, encoding, contentType }));
  if (puts.some(({ key }) => toBytes(key).length > 1024)) throw Error('A new name would exceed 1,024 bytes.');
  const { stored, failure } = await readStored(puts.map(({ key }) => key));
  if (failure) throw Error(explain(failure));
  const present = stored.filter(Boolean), held = [...entries, ...present].find(isHeld);
  if (held) {
    throw Error(`“${held.key}” is a lock, or has a TTL or lease, so it cannot be copied, moved or overwritten.`);
  }

  const source = isFolder ? { prefix: from } : { key: from };
  // Where they fit, single keys are better: other writes in the destination then cause no conflict.
  const targets = 2 * puts.length < operationsMax ? puts.map(({ key }) => ({ key })) : [{ prefix: to }];
  const transaction = {
    if: [...[source, ...targets].map(each => ({ ...each, revision: { le: revision } })),
      ...entries.map(({ key }) => ({ key, exists: true }))],
    then: [...puts.map(put => ({ put })), ...(verb === 'move' ? [{ delete: isFolder ? { ...source, partial: true } : source }] : [])],
  };
  if (toBytes(JSON.stringify(transaction)).length > batchBytesMax) throw Error(tooLarge);
  return { transaction, keys: puts.map(({ key }) => key), overwritten: present.map(({ key }) => key) };
}
/**
 * Shows the plan, and applies it if the user agrees.
 * @param {Move} move
 */
async function askToMove(move) {
  const { verb, from, isFolder } = move, to = typedDestination(move);
  checkNames(move, to);
  const { transaction, keys, overwritten } = await planMove(move, to);
  const sources = verb === 'move' ? keys.map(key => from + key.slice(to.length)) : [];
  const refusal = await checkUndo({ keys: [...sources, ...overwritten] }, verb);
  if (move !== moving || !$('move-dialog').open) return;
  if (overwritten.length && !$('move-force').checked) {
    const others = overwritten.length > 1 ? ` and ${count(overwritten.length - 1, 'more key')}` : '';
    throw Error(`This would overwrite “${overwritten[0]}”${others}. Choose another name, or allow overwriting.`);
  }
  if (refusal) throw Error(refusal);
  $('move-dialog').close();
  const amount = count(keys.length, 'key'), added = keys.filter(key => !overwritten.includes(key));
  if (!await confirmed(`${capitalized(verb)} “${from}” to “${to}”?`, `${capitalized(verb)} ${amount}`,
    overwritten.length > 0, namedKeys('to add', added), namedKeys('to overwrite', overwritten))) return;
  const answer = await transact(transaction, 30);
  if (answer.status !== 200) {
    conclude('bad', explain(answer), isUnconfirmed(answer) ? ' The recent changes show whether it took effect.' : '');
  } else if (!answer.body.succeeded) {
    conclude('bad', 'Another client changed these keys in the meantime. Nothing was changed: try again.');
  } else {
    history.pushState(null, '', isFolder ? folderAddress(to) : addressOf(to));
    listed.folder = null;
    arrive();
    conclude('good', `${verb === 'move' ? 'Moved' : 'Copied'} ${amount} to “${to}”. `,
      undoButton([answer.body.revision]));
  }
}
for (const verb of /** @type {const} */ (['move', 'copy'])) {
  $(`${verb}-key`).addEventListener('click', () => openMove({ verb, from: open.key, isFolder: false }));
  $(`${verb}-folder`).addEventListener('click', () => openMove({ verb, from: String(listed.folder), isFolder: true }));
}
$('move-no').addEventListener('click', () => $('move-dialog').close());
$('move-form').addEventListener('submit', (/** @type {Event} */ event) => {
  event.preventDefault();
  $('move-error').replaceChildren();
  alone(() => askToMove(moving).catch(error => setText($('move-error'), error.message)));
});
