// Edits the grants in the dialog of a token. Each row is a folder, a key, a lock, or all keys.
/** @typedef {'folder' | 'key' | 'lock' | 'all'} GrantKind */
const grantExamples = { folder: 'e.g. shop/', key: 'e.g. shop/motd', lock: 'e.g. deploy or shop/', all: '' };

/** @param {Grant[]} grants */
function addGrantRows(grants) {
  const { locks, others } = splitLocks(grants);
  for (const { prefix, exact, read, write } of others) {
    addGrantRow(exact ? 'key' : prefix ? 'folder' : 'all', prefix, (read ? 'r' : '') + (write ? 'w' : ''));
  }
  for (const name of locks) addGrantRow('lock', name);
}
/**
 * Returns the field for the name.
 * @param {GrantKind} kind
 */
function addGrantRow(kind, name = '', rights = 'r') {
  const row = $('grant-row').content.firstElementChild.cloneNode(true);
  const field = row.querySelector('input');
  field.defaultValue = name;
  // A text field drops line breaks, which would change the grant.
  field.readOnly = /[\r\n]/.test(name);
  row.querySelector('.kind').value = kind;
  row.querySelector('.rights').value = rights;
  row.querySelector('button').addEventListener('click', () => {
    row.remove();
    showGrantFields();
    $('add-grant').focus();
  });
  $('token-grants').append(row);
  return field;
}
/**
 * @param {any} row
 * @returns {{kind: GrantKind, name: string, rights: string}}
 */
function typedRow(row) {
  const field = row.querySelector('input');
  return {
    kind: row.querySelector('.kind').value,
    name: field.readOnly ? field.defaultValue : field.value,
    rights: row.querySelector('.rights').value,
  };
}
const typedRows = () => [...$('token-grants').children].map(typedRow);
/** @returns {Grant[]} */
function typedGrants() {
  return typedRows().flatMap(({ kind, name, rights }) => {
    if (kind === 'lock') return grantsOfLock(name);
    const prefix = kind === 'all' ? '' : name;
    return [{ prefix, exact: kind === 'key' || undefined, read: rights.includes('r'), write: rights.includes('w') }];
  });
}
/** The node refuses an empty prefix, and the folder `/`, unless the request confirms them. */
function typedConsent() {
  const rows = $('token-admin').checked ? [] : typedRows();
  return {
    ...(rows.some(({ kind }) => kind === 'all') ? { all: true } : {}),
    ...(rows.some(({ name }) => /^\/+$/.test(name)) ? { partial: true } : {}),
  };
}

/** Enables the fields that apply. The browser requires a name only in an enabled field. */
function showGrantFields() {
  const isAdminToken = $('token-admin').checked;
  $('token-rights').disabled = isAdminToken;
  for (const row of $('token-grants').children) {
    const { kind } = typedRow(row);
    row.querySelector('input').disabled = kind === 'all';
    row.querySelector('input').placeholder = grantExamples[kind];
    row.querySelector('.rights').disabled = kind === 'lock';
  }
  const isEmpty = !isAdminToken && !typedRows().length && !$('token-backup').checked;
  setText($('grant-warning'), isEmpty ? 'Without a grant, this token reads only status and metrics.' : '');
}
$('add-grant').addEventListener('click', () => {
  addGrantRow('folder').focus();
  showGrantFields();
});
$('token-form').addEventListener('input', showGrantFields);
