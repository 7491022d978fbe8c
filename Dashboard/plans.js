// Shows the dry run of an undo or a revert: the keys that it would change, and their values afterwards.
const plannedDiffsMax = 5;

/**
 * The first keys have a diff from their present value to that at the revision `target`. All others are only named.
 * @param {any} plan the response to the dry run
 * @param {number | null} target null if the keys return to different revisions
 */
async function planView(plan, target) {
  const groups = await Promise.all([
    plannedGroup('to restore', plan.restoredKeys ?? [], plan.restored, plan.revision, target),
    plannedGroup('to delete', plan.deletedKeys ?? [], plan.deleted, plan.revision, target),
  ]);
  return [...groups, skippedKeys(plan)];
}
/**
 * @param {string} what
 * @param {string[]} keys the first of `total`
 * @param {number} total
 * @param {number} present
 * @param {number | null} target
 */
async function plannedGroup(what, keys, total, present, target) {
  if (!total || target === null) return namedKeys(what, keys, total);
  const blocks = await Promise.all(keys.slice(0, plannedDiffsMax).map(async key => {
    const diff = await readDiff(key, present, target) ?? quietNote('The values could not be read.');
    return make('div', { class: 'changed-key' }, make('bdi', null, printable(key)), diff);
  }));
  return namedKeys(what, keys, total, blocks);
}
