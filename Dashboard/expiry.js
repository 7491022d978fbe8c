// Keeps, sets or removes the expiry of the open key. An empty TTL field keeps it, and `none` removes it.
const typedTTL = () => String($('ttl').value).trim();

/**
 * The present lifetime of an entry, as the fields of a put.
 * @param {any} entry
 */
function expiryOf(entry) {
  if (entry.lease !== undefined) return { lease: entry.lease };
  return entry.ttl === undefined ? {} : { ttl: `${Math.max(1, secondsLeft(entry) ?? 0)}s` };
}
/**
 * The fields of the put that saves the open key. Only a key that exists has an expiry to keep.
 * @param {boolean} exists
 */
function savedExpiry(exists) {
  const ttl = typedTTL() || (exists ? 'keep' : 'none');
  return ttl === 'none' ? {} : { ttl };
}
/**
 * Asks before a typed TTL takes a key from its lease, whose owner expects the key to end with it.
 * @param {any} entry
 */
async function allowsTypedTTL({ lease }) {
  if (!typedTTL() || lease === undefined) return true;
  return confirmed(`This detaches the key from lease ${lease}, so it will outlive that lease.`, 'Detach', true);
}
/**
 * Changes only the expiry. The value may have changed meanwhile, as that of a busy counter does, and stays as it is.
 * @param {any} entry
 */
async function saveTTL(entry) {
  const { key, createdRevision, lease = '0' } = entry;
  const answer = await transact({
    if: [{ key, createdRevision }, { key, lease }],
    then: [{ expire: { key, ttl: typedTTL() } }],
    else: [{ get: { key } }],
  });
  if (open !== entry) return;
  if (answer.status !== 200) {
    showError(answer);
    return;
  }
  if (!answer.body.succeeded) {
    showReplaced(presentEntry(key, answer));
    return;
  }
  const present = (await readKey(key)).entry;
  if (open !== entry) return;
  $('ttl').value = '';
  drafts.delete(key);
  if (present?.revision) showUpdate(present);
  notify('good', `Saved the TTL at revision ${answer.body.revision}.`);
  relist();
}
/** @param {any} present */
function showReplaced(present) {
  if (!present.revision) {
    showDeleted(present);
    return;
  }
  showUpdate(present);
  notify('bad', 'Another client has replaced this key. Its TTL was not changed.');
}
/**
 * Reads the expiry of a saved entry, which the response to a write lacks.
 * @param {any} entry
 */
async function readExpiry(entry) {
  const present = (await readKey(entry.key)).entry;
  if (present?.revision !== entry.revision) return;
  entry.lease = present.lease;
  entry.ttl = present.ttl;
  entry.readAt = present.readAt;
}
function showTTLField() {
  const isExpiring = open.ttl !== undefined || open.lease !== undefined;
  $('ttl').placeholder = isExpiring ? 'unchanged' : 'none';
  $('ttl').readOnly = $('type').readOnly;
}
