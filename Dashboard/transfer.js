// Exports a folder as JSON lines, like `rast export`, and imports such a file through transactions.
const operationsMax = 1000, batchBytesMax = (4 << 20) - 100, importBytesMax = 256 << 20;

async function exportFolder() {
  const prefix = listed.folder;
  const answer = await request(`kv?${new URLSearchParams({ prefix, redirect: 'no' })}`, {
    headers: { Accept: 'application/x-ndjson' }, isRaw: true, patience: 600000,
  });
  if (answer.status !== 200) { conclude('bad', explain(answer)); return; }
  download(answer.text, `${prefix.split('/').filter(Boolean).join('-') || 'rast'}.jsonl`);
  const keys = count(answer.text.split('\n').length - 1, 'key');
  announce('good', `Exported ${keys} at revision ${answer.headers.get('Rast-Revision')}.`);
}

/** Parses a line of an export. Throws the reason why it cannot be imported. */
function parseEntry(line, folder) {
  let entry;
  try { entry = JSON.parse(line); } catch { /* refused below */ }
  const { key, value, encoding = 'utf-8', contentType = 'application/octet-stream' } = entry || {};
  if ([key, value, contentType].some(each => typeof each !== 'string')) {
    throw Error('this is not a JSON object with a key and a value');
  }
  if (entry.keyBase64) throw Error('the key is not UTF-8. Use “rast import”');
  if (!key || toBytes(key).length > 1024) throw Error('a key must be 1 to 1,024 bytes long');
  if (!key.startsWith(folder)) throw Error(`“${key}” is outside “${folder}”. Import it in “All keys”`);
  if (!may('read', key) || !may('write', key)) throw Error(`your token may not read and write “${key}”`);
  if (!['utf-8', 'base64'].includes(encoding)) throw Error('the encoding is neither utf-8 nor base64');
  let bytes;
  try { bytes = bytesOf(entry); } catch { throw Error('the value is not base64'); }
  const put = { key, ...(encoding === 'base64' ? { base64: toBase64(bytes) } : { value }), contentType };
  const isLeased = entry.lease !== undefined;
  if (entry.ttl !== undefined && !isLeased) {
    if (typeof entry.ttl !== 'number') throw Error('the TTL is not a number of seconds');
    put.ttl = `${Math.max(1, Math.ceil(entry.ttl))}s`;
  }
  return { key, bytes, put, isLeased };
}
/** Whether the first line is that of an export. A later line that is not has an error of its own. */
function isExport(text) {
  try { return typeof JSON.parse(text.trimStart().split('\n', 1)[0]).key === 'string'; } catch { return !text.trim(); }
}
/** The command that imports a file in another format into a folder. `start` is the beginning of its text. */
function importCommand(name, start, folder) {
  const word = text => /^[\w./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
  const file = word(name.startsWith('-') ? `./${name}` : name), extension = name.split('.').pop().toLowerCase();
  // Backups and saved lists have whole keys.
  const hasWholeKeys = extension === 'gz' || /^\s*[[{][^]*"(kvs|entries|[Ff]lags)" ?: ?(\[\s*\{|\d)/.test(start);
  // Commands cannot use a proxy's folder.
  const options = (folder ? ` --${hasWholeKeys ? 'select' : 'prefix'} ${word(folder)}` : '')
    + (location.pathname === '/' ? ` --endpoints ${location.origin}` : '');
  if (extension === 'ini') return `jc --ini < ${file} | rast import -${options}`;
  if (['toml', 'xml'].includes(extension)) return `yq -p ${extension} -o json ${file} | rast import -${options}`;
  return `rast import ${file}${options}`;
}
async function parseExport(file, folder) {
  if (file.size > importBytesMax) throw Error(`it is larger than ${size(importBytesMax)}. Use “rast import”`);
  const bytes = new Uint8Array(await file.arrayBuffer()), entries = new Map();
  let text;
  // Windows PowerShell redirects output as UTF-16.
  const decoder = new TextDecoder(bytes[0] === 255 ? 'utf-16' : 'utf-8', { fatal: true });
  try { text = decoder.decode(bytes); } catch { text = null; }
  if (text === null || !isExport(text)) throw Object.assign(Error(), { start: text?.slice(0, 500) ?? '' });
  text.split('\n').forEach((line, place) => {
    if (!line.trim()) return;
    try {
      const entry = parseEntry(line, folder);
      if (entries.has(entry.key)) throw Error(`“${entry.key}” appears twice`);
      entries.set(entry.key, entry);
    } catch (error) { throw Error(`in line ${place + 1}, ${error.message}`); }
  });
  return [...entries.values()];
}
/** Returns the `stored` entry of each key, or null for an absent one. `failure` is an error response. */
async function readStored(keys) {
  const stored = [];
  for (let step = operationsMax; stored.length < keys.length;) {
    const answer = await transact({ then: keys.slice(stored.length, stored.length + step).map(key => ({ get: { key } })) });
    if (answer.body?.code === 'answer_too_large' && step > 1) { step = Math.ceil(step / 10); continue; }
    if (answer.status !== 200) return { stored, failure: answer };
    stored.push(...answer.body.results.map(result => result.get));
  }
  return { stored };
}
/** Gives each entry the stored key's `revision` and `lease`, and `isSame`. Returns an error response. */
async function compareStored(entries) {
  const { stored, failure } = await readStored(entries.map(entry => entry.key));
  stored.forEach((old, place) => {
    const entry = entries[place];
    entry.revision = old?.revision || 0;
    entry.lease = old?.lease;
    entry.isSame = old?.contentType === entry.put.contentType && areEqual(bytesOf(old), entry.bytes)
      && (old.ttl === undefined) === !entry.put.ttl;
  });
  return failure;
}
/** Splits writes into transactions. Each applies only to the revisions that the preview has seen. */
function batchesOf(entries) {
  const batches = [];
  let bytes = Infinity;
  for (const { key, revision, put } of entries) {
    const length = toBytes(JSON.stringify([{ key, revision }, { put }])).length;
    if (bytes + length > batchBytesMax || batches.at(-1).then.length === operationsMax) {
      batches.push({ if: [], then: [] });
      bytes = 0;
    }
    bytes += length;
    batches.at(-1).if.push({ key, revision });
    batches.at(-1).then.push({ put });
  }
  return batches;
}
async function importFile(file) {
  const prefix = listed.folder;
  let all;
  try { all = await parseExport(file, prefix); } catch (error) {
    const head = `Nothing was imported from “${file.name}”:`;
    if (error.start === undefined) { conclude('bad', `${head} ${error.message}.`); return; }
    const text = 'this page reads only the JSON lines of an export. The command line reads other formats:';
    conclude('', `${head} ${text}`, ...commandBox(importCommand(file.name, error.start, prefix)));
    return;
  }
  const entries = all.filter(entry => !entry.isLeased), failure = await compareStored(entries);
  if (failure) { conclude('bad', explain(failure)); return; }
  const named = (what, holds) => namedKeys(what, all.filter(holds).map(entry => entry.key));
  const changed = entries.filter(entry => !entry.isSame), batches = batchesOf(changed);
  const held = changed.find(entry => entry.lease);
  if (held) {
    conclude('bad', `Nothing was imported: “${held.key}” belongs to a lease, and would become permanent.`);
    return;
  }
  const left = named('skipped because of a lease', entry => entry.isLeased);
  const same = `Unchanged: ${count(entries.length - changed.length, 'key')}.`;
  if (!changed.length) { conclude('', `There is nothing to import. ${same}`, left); return; }
  const keys = changed.filter(entry => entry.revision).map(entry => entry.key);
  // If one request cannot name all keys, their folder stands for them.
  const affected = toBytes(JSON.stringify(keys)).length > batchBytesMax ? { ranges: [{ prefix }] } : { keys };
  // Each step of a large undo turns the values that it replaces into versions, before the next step runs.
  const versionBytes = ({ put }) => toBytes(JSON.stringify(put)).length + versionOverheadBytes;
  const isLarge = keys.length > 0 && batches.length * operationsMax > undoKeysMax;
  const undoBytes = isLarge ? changed.reduce((sum, entry) => sum + versionBytes(entry), 0) : undefined;
  if (isRefused(await checkUndo({ ...affected, undoBytes }, 'import'))) return;
  const how = batches.length > 1 ? `${batches.length} transactions, so not atomically` : 'one transaction';
  const isAgreed = await confirmed(`Import “${file.name}” in ${how}? ${same}`,
    `Import ${count(changed.length, 'key')}`, false, named('to add', entry => entry.revision === 0),
    named('to change', entry => entry.revision && !entry.isSame), left);
  if (isAgreed) await writeBatches(batches, changed.length);
}
const versionOverheadBytes = 114;
async function writeBatches(batches, total) {
  const revisions = [];
  let written = 0, error = '';
  for (const batch of batches) {
    announce('', `Imported ${number(written)} of ${count(total, 'key')} so far.`);
    const answer = await transact(batch, 30);
    if (!answer.body?.succeeded) {
      error = answer.status === 200 ? 'A key has changed since the preview.' : explain(answer);
      break;
    }
    revisions.push(answer.body.revision);
    written += batch.then.length;
  }
  const rest = error && ` of ${number(total)}. ${error} Import the file again to continue`;
  conclude(error ? 'bad' : 'good', `Imported ${count(written, 'key')}${rest}. `, undoButton(revisions, operationsMax));
  showWritten();
}
$('export').addEventListener('click', () => alone(exportFolder));
$('import').addEventListener('click', () => $('import-file').click());
$('import-file').addEventListener('change', () => {
  const [file] = $('import-file').files;
  $('import-file').value = '';
  if (file) alone(() => importFile(file));
});
