// Reads a key at two revisions, for the diffs of the recent changes and of dry runs.
/** Larger values are read only on request. */
const comparedBytesMax = 64 << 10;

/** @param {string} text */
const quietNote = text => make('p', { class: 'quiet' }, text);
/**
 * The change of a key's value from one revision to another. Returns null if the node does not answer.
 * @param {string} key
 * @param {number} from
 * @param {number} to
 * @returns {Promise<HTMLElement | null>}
 */
async function readDiff(key, from, to, bytesMax = comparedBytesMax) {
  if (!hasPath(key)) return quietNote('A browser cannot request this key’s versions.');
  const [old, now] = await Promise.all([from, to].map(at => readVersion(key, at, bytesMax)));
  if (!old || !now) return null;
  if (old.isLarge || now.isLarge) {
    const load = button('Compare large values', 'mask', async () => {
      load.disabled = true;
      const view = await readDiff(key, from, to, Infinity);
      load.disabled = false;
      if (view) load.replaceWith(view);
    });
    return load;
  }
  if (now.isUnknown || (!old.entry && !now.entry)) return quietNote('The values of this change are not available.');
  const gap = old.isUnknown ? quietNote('The previous value is no longer available.') : '';
  return make('div', null, diffView(old.entry, now.entry), gap);
}
/**
 * A key at a revision. An absent key has no `entry`.
 * @param {string} key
 * @param {number} at
 * @param {number} bytesMax
 * @returns {Promise<{entry?: any, isLarge?: boolean, isUnknown?: boolean} | null>}
 */
async function readVersion(key, at, bytesMax) {
  let answer = await readKeys({ at }, pathOf(key), { method: 'HEAD', isRaw: true });
  if (answer.status === 200) {
    if (Number(answer.headers.get('Content-Length')) > bytesMax) return { isLarge: true };
    answer = await readKeys({ at, format: 'json' }, pathOf(key));
  }
  if (answer.status === 200) return { entry: answer.body };
  return answer.status < 400 || answer.status >= 429 ? null : { isUnknown: answer.status !== 404 };
}
