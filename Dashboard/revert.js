// Undoes a change, or reverts a key or a folder, after a dry run.
const namedMax = 100;
const mayRevert = prefix => mayAll('read', prefix) && mayAll('write', prefix);
const scopeText = ({ key, prefix }) => key || prefix ? `“${key || prefix}”` : 'all keys';

function explainHistory(answer) {
  if (answer.body?.code !== 'compacted') return explain(answer);
  // The response to a dry run names the cause, and the earliest state that works.
  const cause = answer.body.detail?.match(/exactly\. (.*)/s)?.[1] ?? 'Try a later change, a single key, or a backup.';
  return `The cluster no longer has the full history of that revision, so nothing was changed. ${cause}`;
}
/** Shows the result of an action, and moves the focus there, because its button may be gone. */
function conclude(kind, ...content) {
  announce(kind, ...content);
  $('done').focus();
}
/** A heading with a number of keys, and the first of their names. `blocks` replace the first names. Nothing without keys. */
function namedKeys(what, keys = [], total = keys.length, blocks = []) {
  if (!total) return '';
  const names = keys.slice(blocks.length, namedMax).map(printable);
  const unnamed = total - blocks.length - names.length;
  if (unnamed > 0) names.push(`… and ${number(unnamed)} more`);
  return make('div', { class: 'named' }, make('strong', null, `${count(total, 'key')} ${what}`), ...blocks,
    names.length ? make('pre', { tabindex: '0' }, names.join('\n')) : '');
}
const skippedKeys = body =>
  namedKeys('skipped because of a lock, TTL or lease', body.skippedKeys, body.skipped);

/**
 * Why a bulk change is refused; empty if it could be undone.
 * @param {{fits: boolean, budget: number} | undefined} displaced the node's verdict
 * @param {string} command the command that makes the change anyway
 */
function undoRefusal(displaced, command) {
  if (!displaced || displaced.fits) return '';
  return 'Nothing was changed, because this could not be undone: the old values exceed their folder’s share of the '
    + `version history (${size(displaced.budget)} in total). Save them with “rast backup”, and then use `
    + `“rast ${command}” with --yes.`;
}
/**
 * Asks the node whether a change of some keys could be undone. Returns the reason for a refusal, or an empty text.
 * @param {{keys?: string[], ranges?: {prefix: string}[], undoBytes?: number}} affected
 * @param {string} command
 */
async function checkUndo(affected, command) {
  const answer = await request('undo/check?redirect=no&timeout=30s', {
    method: 'POST', body: JSON.stringify(affected), headers: { 'Content-Type': 'application/json' }, patience: 35000,
  });
  // During an upgrade, a proxy may choose a node that lacks the route.
  return [200, 404].includes(answer.status) ? undoRefusal(answer.body?.displaced, command) : explain(answer);
}
/** Shows the reason for a refusal. Returns whether there is one. */
function isRefused(reason) {
  if (reason) conclude('bad', reason);
  return !!reason;
}

/** Sends a revert or an undo. Returns the response's body; null after an error. */
async function sendChange(path, fields) {
  const answer = await request(`${path}?redirect=no&timeout=30s`, {
    method: 'POST', body: JSON.stringify(fields), headers: { 'Content-Type': 'application/json' }, patience: 35000,
  });
  noteChange(answer);
  if (answer.status === 200) return answer.body;
  conclude('bad', path === 'undo' ? explain(answer) : explainHistory(answer));
  return null;
}
/** `scope` has a `key`, or a `prefix` that is not empty. The user confirms the plan, so the folder may be `/`. */
const sendRevert = (scope, to, dryRun) => sendChange('revert', { ...scope, to, dryRun, partial: true });
/** Shows the result of a revert or an undo. */
function showChanged(head, body, nextStep = '') {
  const { restored, deleted, revision } = body;
  if (restored || deleted) {
    conclude('good', `${head}: ${number(restored)} restored, ${number(deleted)} deleted. `,
      nextStep || undoButton([revision]), skippedKeys(body));
  } else { conclude('', 'Nothing was changed. ', nextStep, skippedKeys(body)); }
  showWritten();
}
/** Shows a dry run, and takes the revisions back if the user agrees. The node refuses after a later write. */
async function askToUndo(all, cluster, perStep = all.length) {
  const revisions = all.slice(-perStep), rest = all.slice(0, -perStep);
  const nextStep = rest.length ? button('Undo the rest…', 'small', () => alone(() => askToUndo(rest, cluster, perStep))) : '';
  const plan = await sendChange('undo', { revisions, cluster, dryRun: true });
  if (!plan || isRefused(undoRefusal(plan.displaced, 'undo'))) return;
  if (!plan.restored && !plan.deleted) {
    conclude('', 'There is nothing to undo. ', nextStep, skippedKeys(plan));
    return;
  }
  const [first] = plan.undone, more = revisions.length > 1 ? ` and ${number(revisions.length - 1)} more` : '';
  const name = `revision ${first.revision}${more}${first.by === undefined ? '' : ` by ${first.by}`}`;
  const details = await planView(plan, revisions.length === 1 ? revisions[0] - 1 : null);
  // The user may have been signed out while the values were read.
  if (!access) return;
  if (!await confirmed(`Undo ${name}? No other keys are affected.`, 'Undo', plan.deleted > 0, ...details)) return;
  const body = await sendChange('undo', { revisions, cluster });
  if (body) showChanged(`Undid ${name}`, body, nextStep);
}
/** Shows a dry run, and reverts if the user agrees. */
async function askToRevert(scope, to) {
  const keysOf = plan => JSON.stringify([plan.restored, plan.deleted, plan.restoredKeys, plan.deletedKeys]);
  const ask = async (plan, lead) => {
    const text = `${lead}Revert ${scopeText(scope)} to revision ${to}? This undoes all later changes there.`;
    const details = await planView(plan, to);
    return !!access && confirmed(text, 'Revert', plan.deleted > 0, ...details);
  };
  const dryRun = async () => {
    const plan = await sendRevert(scope, to, true);
    return plan && !isRefused(undoRefusal(plan.displaced, 'revert')) ? plan : null;
  };
  const plan = await dryRun();
  if (!plan) return;
  if (!plan.restored && !plan.deleted) {
    conclude('', 'There is nothing to revert.', skippedKeys(plan));
    return;
  }
  if (!await ask(plan, '')) return;
  // A revert has no condition, and the dialog may have been open for long.
  const now = await dryRun();
  if (now && (keysOf(now) === keysOf(plan) || await ask(now, 'Keys have changed in the meantime. '))) {
    await revert(scope, to);
  }
}
async function revert(scope, to) {
  const body = await sendRevert(scope, to, false);
  if (body) showChanged(`Reverted ${scopeText(scope)} to revision ${to}`, body);
}
/** Shows the list and the open key after a change of many keys. */
async function showWritten() {
  relist();
  await recheck();
  keepVersions();
}
/** One undo changes at most this many keys. */
const undoKeysMax = 100000;
/**
 * A button that takes back these revisions of this cluster, and no others.
 * @param {number[]} revisions oldest first
 * @param {number} keysEach the most keys of one revision. Too many for one undo are taken back in steps.
 */
function undoButton(revisions, keysEach = 1) {
  const cluster = status?.cluster.id, perStep = Math.floor(undoKeysMax / keysEach);
  return revisions.length ? button('Undo…', 'small', () => alone(() => askToUndo(revisions, cluster, perStep))) : '';
}
let isWorking = false;
/** Ignores further clicks while an action runs, because all of them share one dialog. */
async function alone(act) {
  if (isWorking) return;
  isWorking = true;
  try { await act(); } finally { isWorking = false; }
}
