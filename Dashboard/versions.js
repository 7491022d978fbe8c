// Shows the kept versions of the open key, and restores one.
/** The versions of larger values are read only on request. */
const versionsBytesMax = 64 << 10;
/** The key and revision whose versions are on display, and their rows by revision. */
let versions = { rows: new Map() };

const timeOf = ({ time }) => !time ? 'time unknown' : make('time', { datetime: time, title: time },
  new Date(time).toLocaleString([], { dateStyle: 'medium', timeStyle: 'medium' }));
const writerOf = ({ by }) => by === undefined ? '' : ` · by ${by}`;
function clearVersions() {
  versions = { rows: new Map() };
  $('versions').hidden = true;
  $('version-list').replaceChildren();
}
/** Reads the versions after the open key has changed. */
async function keepVersions() {
  if (!open || open.key === null || !hasPath(open.key)) return;
  const { key, revision } = open;
  if (versions.key !== key) {
    clearVersions();
    versions.key = key;
    $('versions').open = open.bytes.length <= versionsBytesMax;
    $('versions').hidden = false;
    setText($('versions-note'), '');
  }
  const own = versions;
  if (!$('versions').open || own.isReading || own.revision === revision) return;
  own.isReading = true;
  const answer = await readKeys({ history: true }, pathOf(key), { patience: 30000 });
  own.isReading = false;
  if (own !== versions) return;
  // The next poll repeats a read that the node could not answer.
  if (answer.status > 0 && answer.status < 500) own.revision = revision;
  const found = answer.body?.versions || [];
  const note = answer.status === 404 ? 'No versions are available.' : found.length ? '' : explainHistory(answer);
  setText($('versions-note'), open.lease || open.ttl ? 'Keys with a TTL or lease keep no versions.' : note);
  own.rows = new Map(found.map((version, place) =>
    [version.revision, own.rows.get(version.revision) || versionRow(key, version, found[place + 1])]));
  const current = found.find(version => version.revision === revision);
  for (const version of found) {
    const { classList } = own.rows.get(version.revision);
    classList.toggle('is-current', version === current);
    // Restoring the value that the key already has would change nothing, unless it takes back a TTL.
    const takesBackTTL = current?.ttl !== undefined && version.ttl === undefined;
    classList.toggle('is-same', isSameValue(version, current) && !takesBackTTL);
  }
  setChildren($('version-list'), [...own.rows.values()]);
}
const isSameValue = (one, other) =>
  !!other && ['value', 'encoding', 'contentType'].every(name => one[name] === other[name]);
/** A short text itself; the size of any other value, and of a secret. */
function shortValue(key, version) {
  const { value, encoding } = version, isShort = encoding !== 'base64' && /^[^\0-\x1f]{1,24}$/.test(value);
  return isShort && !looksSecret(key, value) ? `“${value}”` : size(bytesOf(version).length);
}
function versionRow(key, version, earlier) {
  const isPut = version.event === 'put', name = `revision ${version.revision}`;
  const what = !isPut ? `${version.event}d` : isSameValue(version, earlier) ? 'same value' : shortValue(key, version);
  const details = make('details', null, make('summary', null, timeOf(version), ' ',
    make('span', { class: 'quiet' }, `${name} · ${what}${writerOf(version)}`), ' ', make('span', { class: 'pill' }, 'current')));
  details.addEventListener('toggle', () => {
    const text = earlier ? `Changes since revision ${earlier.revision}:` : 'Oldest available version:';
    details.append(make('p', { class: 'quiet' }, text), diffView(earlier, version));
  }, { once: true });
  const restore = button('Restore…', 'small', () => restoreVersion(key, version));
  restore.setAttribute('aria-label', `Restore ${name}`);
  return make('li', null, details, isPut && may('write', key) ? restore : '');
}
async function restoreVersion(key, version) {
  const entry = open, { revision } = entry, name = `revision ${version.revision}`;
  const present = revision ? { ...entry, value: toBase64(entry.bytes), encoding: 'base64' } : null;
  const text = `Restore ${name} of “${key}”? Its value changes like this:`;
  if (!await confirmed(text, 'Restore', false, diffView(present, version))) return;
  if (open?.key !== key) return;
  if (open.revision === revision) await revert({ key }, version.revision);
  else conclude('bad', 'The key has changed in the meantime. Nothing was restored.');
}
$('versions').addEventListener('toggle', keepVersions);
