// Adds short values and the sizes of folders to the list. Only rows in sight cause requests, two at a time.
const previewBytesMax = 4096, recountTime = 10000;
/** The rows in sight. Each has its `entry`, and `previewed`: the revision and time of its preview. */
const inSight = new Set();
const sight = new IntersectionObserver(changes => {
  for (const { target, isIntersecting } of changes) inSight[isIntersecting ? 'add' : 'delete'](target);
  keepPreviews();
});
const revisionOf = ({ entry }) => entry.isFolder ? listed.revision : entry.revision;
function needsPreview(item) {
  const { entry, previewed } = item;
  if (!item.isConnected) return false;
  if (!previewed) return true;
  const pause = entry.isFolder || previewed.hasFailed ? recountTime : 0;
  const isOld = previewed.revision !== revisionOf(item) || previewed.hasFailed;
  return isOld && Date.now() - previewed.at >= pause;
}
let previewers = 0;
async function keepPreviews() {
  if (previewers === 2) return;
  previewers++;
  for (let item; access && !document.hidden && (item = [...inSight].find(needsPreview));) {
    const previewed = item.previewed = { revision: revisionOf(item), at: Date.now() };
    keepPreviews();
    const content = await previewOf(item.entry);
    previewed.hasFailed = content === null;
    if (item.previewed === previewed) item.querySelector('.preview').replaceChildren(content ?? '');
  }
  previewers--;
}
/** The text beside a name; null after an error. `past` may have the parameter `at`. */
async function previewOf({ key, isFolder }, past = {}) {
  if (isFolder) {
    const { status, body } = await readKeys({ prefix: key, limit: 1 }, 'usage');
    return status === 200 ? `${count(body.keys, 'key')}, ${size(body.bytes)}` : null;
  }
  if (!hasPath(key)) return '';
  // Lists do not have the sizes of values, so HEAD finds the large ones.
  const head = await readKeys(past, pathOf(key), { method: 'HEAD', isRaw: true });
  if (head.status === 404 && past.at) return make('i', null, 'absent');
  if (head.status !== 200) return null;
  const length = Number(head.headers.get('Content-Length'));
  if (length > previewBytesMax) return size(length);
  const { status, text } = await readKeys(past, pathOf(key), { isRaw: true });
  if (status !== 200) return null;
  if (/[\0-\x08\x0e-\x1f\uFFFD]/.test(text)) return `binary, ${size(length)}`;
  if (!text && past.at) return make('i', null, 'empty');
  const value = make('span', { class: 'is-value' }, text.replace(/\s+/g, ' ').slice(0, 300));
  if (!text || !looksSecret(key, text)) return value;
  // A link cannot contain a button. With a keyboard, the editor shows the value.
  const mask = make('span', { class: 'is-mask', title: 'Click to show the value' }, maskText);
  mask.addEventListener('click', event => { event.preventDefault(); mask.replaceWith(value); });
  return mask;
}
