// Lists the recent changes of a folder, and reverts a key or a folder after a dry run.
const namedMax = 100, changesMax = 50;
const keepsVersions = () => status?.cluster.format?.active >= 4;
const mayRevert = prefix => keepsVersions() && mayAll('read', prefix) && mayAll('write', prefix);
const scopeText = ({ key, prefix }) => key || prefix ? `“${key || prefix}”` : 'all keys';

function explainHistory(answer) {
  const { code } = answer.body || {};
  if (['unknown_parameter', 'no_route'].includes(code)) return 'This node is too old to keep versions.';
  if (code !== 'compacted') return explain(answer);
  // The response to a dry run names the cause, and the earliest state that works.
  const cause = answer.body.detail?.match(/exactly\. (.*)/s)?.[1] ?? 'Try a later change, a single key, or a backup.';
  return `The cluster no longer knows that state exactly, so nothing was changed. ${cause}`;
}
/** Shows the result of an action, and moves the focus there, because its button may be gone. */
function conclude(kind, ...content) {
  $('changes').close();
  announce(kind, ...content);
  $('done').focus();
}
/** A heading with a number of keys, and the first of their names. Nothing without keys. */
function namedKeys(what, keys = [], total = keys.length) {
  if (!total) return '';
  const names = keys.slice(0, namedMax).map(key => key.replace(/[\0-\x1f]/g, visible));
  if (total > names.length) names.push(`… and ${number(total - names.length)} more`);
  return make('div', { class: 'named' }, make('strong', null, `${count(total, 'key')} ${what}`),
    make('pre', { tabindex: '0' }, names.join('\n')));
}
const skippedKeys = body =>
  namedKeys('left alone, because of a lock, TTL or lease', body.skippedKeys, body.skipped);

/** `scope` has a `key` or a `prefix`. Returns the response's body; null after an error. */
async function sendRevert(scope, to, dryRun) {
  const body = JSON.stringify({ ...scope, ...(scope.prefix === '' ? { all: true } : {}), to, dryRun });
  const answer = await request('revert?redirect=no&timeout=30s', {
    method: 'POST', body, headers: { 'Content-Type': 'application/json' }, patience: 35000,
  });
  noteChange(answer);
  if (answer.status === 200) return answer.body;
  conclude('bad', explainHistory(answer));
  return null;
}
/** Shows a dry run, and reverts if the user agrees. */
async function askToRevert(scope, to) {
  const keysOf = plan => JSON.stringify([plan.restored, plan.deleted, plan.restoredKeys, plan.deletedKeys]);
  const ask = (plan, text) => confirmed(
    `${text}Revert ${scopeText(scope)} to revision ${to}? This undoes all later changes there.`,
    'Revert', plan.deleted > 0, namedKeys('to restore', plan.restoredKeys, plan.restored),
    namedKeys('to delete', plan.deletedKeys, plan.deleted), skippedKeys(plan));
  const plan = await sendRevert(scope, to, true);
  if (!plan) return;
  if (!plan.restored && !plan.deleted) {
    conclude('', 'There is nothing to revert.', skippedKeys(plan));
    return;
  }
  if (!await ask(plan, '')) return;
  // A revert has no condition, and the dialog may have been open for long.
  const now = await sendRevert(scope, to, true);
  if (now && (keysOf(now) === keysOf(plan) || await ask(now, 'Keys have changed meanwhile. '))) {
    await revert(scope, to);
  }
}
async function revert(scope, to) {
  const body = await sendRevert(scope, to, false);
  if (!body) return;
  const { restored, deleted, revision } = body;
  if (restored || deleted) {
    const text = `${number(restored)} restored, ${number(deleted)} deleted`;
    conclude('good', `Reverted ${scopeText(scope)} to revision ${to}: ${text}. `,
      undoButton(scope, revision), skippedKeys(body));
  } else { conclude('', 'Nothing was changed.', skippedKeys(body)); }
  showWritten();
}
/** Shows the list and the open key after a change of many keys. */
async function showWritten() {
  if (!listed.search && listed.folder !== null) list(true);
  await recheck();
  keepVersions();
}
/** A button that undoes a revision, and all later ones in the scope. */
function undoButton(scope, revision, text = 'Undo…') {
  if (!revision || !(scope.key ? may('write', scope.key) : mayRevert(scope.prefix))) return '';
  return button(text, 'small', () => alone(() => askToRevert(scope, revision - 1)));
}
let isWorking = false;
/** Ignores further clicks while an action runs, because all of them share one dialog. */
async function alone(act) {
  if (isWorking) return;
  isWorking = true;
  try { await act(); } finally { isWorking = false; }
}

async function showChanges() {
  const prefix = listed.folder;
  const answer = await readKeys({ prefix, history: true, limit: changesMax }, 'kv', { patience: 30000 });
  if (answer.status !== 200) { conclude('bad', explainHistory(answer)); return; }
  const rows = answer.body.changes.map(change => changeRow(prefix, change));
  setText($('changes-title'), `Recent changes of ${scopeText({ prefix })}`);
  $('change-list').replaceChildren(...(rows.length ? rows : [make('li', null, 'No change is known.')]));
  $('changes').showModal();
}
function changeRow(prefix, change) {
  const { revision, put = 0, deleted = 0, keys } = change, more = put + deleted - keys.length;
  const parts = [`revision ${revision}`];
  if (put) parts.push(`${number(put)} written`);
  if (deleted) parts.push(`${number(deleted)} deleted`);
  const links = keys.map(key => make('a', { href: addressOf(key) }, key.slice(prefix.length) || key));
  // A deleted folder is in no list, so this row offers to restore it without its neighbours.
  let inner = folderOf(keys[0] || '');
  while (inner.length > 1 && !keys.every(key => key.startsWith(inner))) inner = folderOf(inner);
  const only = inner.length > prefix.length && keys.every(key => key.startsWith(inner))
    ? undoButton({ prefix: inner }, revision, `Undo only in ${inner.slice(prefix.length)}…`) : '';
  return make('li', null,
    make('p', null, timeOf(change), ' ', make('span', { class: 'quiet' }, parts.join(' · ') + writerOf(change))),
    make('p', { class: 'keys row' }, ...links, more > 0 ? `and ${number(more)} more` : ''),
    make('div', { class: 'row' }, undoButton({ prefix }, revision), only));
}
$('show-changes').addEventListener('click', () => alone(showChanges));
$('changes').addEventListener('click', ({ target }) => {
  if (target.matches('a, #changes-no')) $('changes').close();
});
