// Shows who made a change, and when.
/**
 * @typedef {{
 *   revision: number, time?: string, by?: string, put: number, deleted: number, keys: string[], missing?: number,
 * }} Change
 */

/**
 * The parameters of a list with only this key.
 * @param {string} key
 */
const onlyKey = key => ({ start: key, end: `${key}\0` });
/**
 * Lists the changes in a range. The page does not use the field `earliest`, which is costly for the node.
 * @param {object} range
 * @param {number} limit
 * @param {object} [filter]
 * @param {object} [options]
 */
const readHistory = (range, limit, filter, options) =>
  readKeys({ ...range, history: true, limit, ...filter, earliest: 'no' }, 'kv', options);
/**
 * The latest change in a range, without its values. Null after an error, and undefined if none is known.
 * @param {object} range
 * @returns {Promise<Change | null | undefined>}
 */
async function readLastChange(range) {
  const answer = await readHistory(range, 1);
  return answer.status === 200 ? answer.body.changes[0] : null;
}
/**
 * A token's name, with a colour that it has in all views.
 * @param {string} name
 */
function authorOf(name) {
  const element = make('bdi', { class: 'author', title: name }, name);
  const hue = [...name].reduce((sum, letter) => (sum * 123 + letter.charCodeAt(0)) % 359, 0);
  element.style.setProperty('--hue', String(hue));
  return element;
}
/** @param {string} time */
function agoText(time) {
  const minutes = (Date.now() - Date.parse(time)) / 60000;
  // A time in the future means that one of the two clocks is wrong.
  if (minutes < -1 || minutes > 30 * 1440) return new Date(time).toLocaleDateString([], { dateStyle: 'medium' });
  if (minutes < 1) return 'just now';
  if (minutes < 60) return `${Math.floor(minutes)} min ago`;
  return minutes < 1440 ? `${Math.floor(minutes / 60)} h ago` : `${count(Math.floor(minutes / 1440), 'day')} ago`;
}
/**
 * The age of a change, which stays current.
 * @param {Change} change
 */
const agoOf = ({ time }) => !time ? ''
  : make('time', { class: 'ago', datetime: time, title: new Date(time).toLocaleString() }, agoText(time));
setInterval(() => {
  for (const each of document.querySelectorAll('.ago')) setText(each, agoText(each.getAttribute('datetime') ?? ''));
}, 10000);

/** The key and revision whose author is in the editor's header. */
let authored = '';
async function keepAuthor() {
  const { key, revision } = open ?? {}, wanted = revision ? `${revision} ${key}` : '';
  if (authored === wanted) return;
  authored = wanted;
  $('byline').replaceChildren();
  const change = revision ? await readLastChange(onlyKey(key)) : undefined;
  if (authored !== wanted) return;
  if (change === null) authored = '';
  if (!change?.time || change.revision !== revision) return;
  $('byline').replaceChildren('Changed ', agoOf(change), ...(change.by ? [' by ', authorOf(change.by)] : []));
}
