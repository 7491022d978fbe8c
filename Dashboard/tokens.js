// Lists, creates, edits and revokes the cluster's tokens.
/** The tokens on display, their rows by content, and the time and number of the last request. */
const tokens = { all: [], rows: new Map(), at: 0, reading: 0 };
const wayBack = 'To regain access, restart a node with an admin token in a --tokens file.';

/** Only a cluster that requires no tokens gives rights without a name. */
const isClusterOpen = () => !!access && !access.name;
const hasEnded = ({ expires }) => Date.parse(expires) <= Date.now();

function showTokens() {
  tokens.at = 0;
  $('token-table').hidden = $('new-token').hidden = $('tokens-open').hidden = true;
  setText($('tokens-note'), isAdmin() ? '' : 'The list of tokens needs an admin token.');
  keepTokens(Date.now());
}
/** Reads the tokens every five seconds. */
function keepTokens(now) {
  if (route.view !== 'tokens' || document.hidden || !isAdmin() || lostAt !== null || now - tokens.at < 5000) return;
  readTokens();
}
async function readTokens() {
  const reading = ++tokens.reading;
  tokens.at = Date.now();
  const answer = await request('cluster/tokens?redirect=no&timeout=3s');
  if (reading !== tokens.reading || !isAdmin()) return;
  if (answer.status !== 200) {
    setText($('tokens-note'), explain(answer));
    return;
  }
  const firstOfFile = answer.body.tokens.length - Number(answer.headers.get('Rast-File-Tokens'));
  tokens.all = answer.body.tokens.map((each, position) => position < firstOfFile ? each : { ...each, file: true });
  tokens.rows = new Map(tokens.all.map(each => {
    const content = JSON.stringify([each, hasEnded(each)]);
    return [content, tokens.rows.get(content) || newTokenRow(each)];
  }));
  setChildren($('token-list'), [...tokens.rows.values()]);
  setText($('tokens-note'), `The cluster has ${count(tokens.all.length, 'token')}.${unlistedFiles()}`);
  $('token-table').hidden = !tokens.all.length;
  $('tokens-open').hidden = !isClusterOpen();
  $('new-token').hidden = false;
}
/** A node lists only its own tokens file. */
function unlistedFiles() {
  const { otherTokensFiles = [] } = status?.access ?? {};
  return otherTokensFiles.map(id => ` Member ${id} has another tokens file, which “rast token list” includes.`).join('');
}
function newTokenRow(shown) {
  const { name, certificate, expires } = shown, end = button('Revoke…', 'danger small', () => revokeToken(name));
  end.setAttribute('aria-label', `Revoke ${name}`);
  const head = make('th', { scope: 'row' }, authorOf(name));
  if (certificate) head.append(make('p', { class: 'quiet small' }, 'certificate ', make('bdi', null, certificate)));
  if (shown.file) head.append(make('p', { class: 'quiet small' }, 'in the tokens file'));
  const time = new Date(expires).toLocaleString([], { dateStyle: 'medium', timeStyle: 'short' });
  const expiry = hasEnded(shown) ? make('span', { class: 'pill trouble', title: time }, 'expired')
    : expires ? time : 'never';
  const rights = make('ul', null, ...rightsOf(shown).map(parts => make('li', null, ...parts)));
  const change = button('Edit…', 'small', () => openTokenDialog(shown));
  change.setAttribute('aria-label', `Edit ${name}`);
  change.hidden = !!shown.file;
  return make('tr', null, head, ...[rights, expiry, make('span', null, change, end)].map(cell => make('td', null, cell)));
}
function rightsOf({ admin, backup, grants }) {
  if (admin) return [['admin']];
  const { locks, others } = splitLocks(grants);
  const texts = others.map(({ prefix, exact, read, write }) => {
    const keys = prefix ? make('code', null, printable(prefix)) : make('strong', null, 'all keys');
    return [`${read && write ? 'read and write' : read ? 'read' : 'write'} ${exact ? 'the key ' : ''}`, keys];
  });
  for (const name of locks) texts.push([name.endsWith('/') ? 'locks in ' : 'the lock ', make('code', null, printable(name))]);
  if (backup) texts.push(['backup']);
  return texts.length ? texts : [['no keys']];
}

/** The token that the dialog edits; null for a new one. */
let editedToken = null;
function openTokenDialog(existing) {
  editedToken = existing;
  $('token-form').reset();
  for (const id of ['token-grants', 'token-error']) $(id).replaceChildren();
  $('token-admin').checked = $('token-admin').disabled = isClusterOpen();
  $('token-first').hidden = !isClusterOpen();
  $('token-rights').hidden = isClusterOpen();
  $('token-more').open = false;
  setText($('token-title'), existing ? `Edit token “${existing.name}”` : 'New token');
  setText($('token-yes'), existing ? 'Save' : 'Create');
  $('token-kept').hidden = !existing;
  for (const line of $('token-form').querySelectorAll('.of-new')) line.hidden = !!existing;
  if (existing) {
    $('token-name').value = existing.name;
    $('token-admin').checked = existing.admin;
    $('token-backup').checked = !!existing.backup;
    addGrantRows(existing.grants);
  } else {
    addGrantRow('folder');
  }
  showGrantFields();
  $('token-dialog').showModal();
}
function typedToken() {
  const admin = $('token-admin').checked, end = $('token-expires').value, grants = typedGrants();
  return {
    name: $('token-name').value.trim(), admin, ...(admin ? {} : { grants, backup: $('token-backup').checked }),
    certificate: $('token-certificate').value.trim() || undefined,
    expires: end ? new Date(end).toISOString().replace('.000', '') : undefined,
  };
}
async function createToken() {
  const wanted = typedToken(), { name } = wanted, isFirst = isClusterOpen();
  $('token-yes').disabled = true;
  for (const id of ['token-error', 'done']) $(id).replaceChildren();
  const answer = await request('cluster/tokens?redirect=no&timeout=10s', {
    method: 'POST', patience: 15000, body: JSON.stringify({ ...wanted, ...typedConsent() }),
    headers: { 'Content-Type': 'application/json' },
  });
  $('token-yes').disabled = false;
  if (answer.status !== 201 && !isUnconfirmed(answer)) {
    if ($('token-dialog').open) setText($('token-error'), explain(answer));
    else if (access) announce('bad', explain(answer));
    return;
  }
  $('token-dialog').close();
  const secret = answer.body?.token;
  if (secret && isFirst) await continueWith(secret, name);
  if (secret) showSecret(name, secret, isFirst);
  else if (answer.status === 201) announce('good', `Created token “${name}” for clients with that certificate.`);
  else showUnconfirmedToken(wanted, isFirst);
  if (isAdmin()) readTokens();
}
async function updateToken() {
  const old = editedToken, { name } = old, { admin, grants = [], backup = false } = typedToken();
  const consent = typedConsent();
  const refuse = text => $('token-dialog').open ? setText($('token-error'), text) : announce('bad', text);
  if (!hasPath(name)) { refuse('A browser cannot send this name. Use the command “rast token update”.'); return; }
  if (name === access.name && !admin) {
    refuse('This is your own token. Sign in as another admin to remove its admin permission.');
    return;
  }
  // An update has no condition, and the dialog may have been open for long.
  await readTokens();
  if (JSON.stringify(tokens.all.find(each => each.name === name)) !== JSON.stringify(old)) {
    refuse('This token has changed in the meantime. Cancel, and edit it again.');
    return;
  }
  const answer = await request(`cluster/tokens/${encodeURIComponent(name)}?redirect=no&timeout=10s`, {
    method: 'PATCH', patience: 15000, body: JSON.stringify({ admin, grants, backup, ...consent }),
    headers: { 'Content-Type': 'application/json' },
  });
  if (answer.status !== 200) { refuse(explain(answer)); return; }
  $('token-dialog').close();
  conclude('good', `Updated token “${name}”.`);
  readTokens();
}
/** A proxy's error can follow a request that the node has received. */
const isUnconfirmed = ({ status, body }) => status === -1 || body?.outcome === 'unknown' || (!body && status >= 502);
function showUnconfirmedToken({ name, certificate }, isFirst) {
  const next = isFirst ? `If this page asks for a token, authentication is on. ${wayBack}`
    : 'If it appears in the list, revoke it and create it again.';
  const text = `Token “${name}” is unconfirmed, and may still be created.`;
  pinNotice('bad', certificate ? text : `${text} Its secret is lost. ${next}`);
}
function showSecret(name, secret, isFirst) {
  const box = make('pre', { tabindex: '0', 'aria-label': 'Secret' }, secret), result = make('span', { role: 'status' });
  const copy = button('Copy', 'main', async () => {
    getSelection().selectAllChildren(box);
    // Pages without TLS have no `navigator.clipboard`.
    const isCopied = await navigator.clipboard?.writeText(secret).then(() => true, () => false)
      || document.execCommand('copy');
    setText(result, isCopied ? 'Copied.' : 'Copying failed. Copy the selected text manually.');
  });
  const first = isFirst ? ' You are signed in with it, and need it again in another tab.' : '';
  const text = `Created token “${name}”. Store its secret now: it is shown only once.${first}`;
  pinNotice('good', text, [box], [copy, result]);
}
/** Shows a notice until it is dismissed. It outlasts changes of view and rights, because a secret comes only once. */
function pinNotice(kind, text, content = [], actions = []) {
  const dismiss = button('Dismiss', '', () => { notice.remove(); $('new-token').focus(); });
  const notice = make('div', { class: `notice ${kind}`, role: 'group', 'aria-label': text },
    make('p', null, text), ...content, make('div', { class: 'row' }, ...actions, dismiss));
  $('pinned').append(notice);
  notice.querySelector('button').focus();
}

async function revokeToken(name) {
  // Browsers resolve these path segments, even if they are escaped.
  if (name === '.' || name === '..') {
    announce('bad', 'A browser cannot send this name. Use the command:', ...commandBox(`rast token revoke ${name}`));
    return;
  }
  // Another admin may have revoked a token since the last reading.
  await readTokens();
  if (!isAdmin()) return;
  const admins = tokens.all.filter(each => each.admin && !hasEnded(each));
  const isLast = admins.length > 0 && admins.every(each => each.name === name), isOwn = name === access.name;
  const parts = [`Revoke token “${name}”? Its clients lose access.`];
  if (isOwn) parts.push('This is your own token: you will be signed out.');
  if (isLast) {
    parts.push(`It is the cluster’s last admin token, and requests still need a token afterwards. ${wayBack}`);
  }
  if (!await confirmed(parts.join(' '), isOwn || isLast ? 'Revoke anyway' : 'Revoke', true)) return;
  const answer = await request(`cluster/tokens/${encodeURIComponent(name)}?redirect=no&timeout=10s`, {
    method: 'DELETE', patience: 15000,
  });
  if (!isAdmin()) return;
  const isGone = answer.status === 200 || answer.body?.code === 'token_not_found';
  // The leader knows only its own tokens file.
  if (isGone && !isOwn) await readTokens();
  if (isGone && !isOwn && tokens.all.some(each => each.file && each.name === name)) {
    announce('bad', `Token “${name}” stays valid in the tokens file. Import that file with “rast token import”, and retry.`);
  } else if (isGone) announce('good', `Revoked token “${name}”.${unlistedFiles()}`);
  else if (isUnconfirmed(answer)) announce('bad', 'The revocation is unconfirmed. It is safe to retry.');
  else announce('bad', explain(answer));
  $('new-token').focus();
  $('done').scrollIntoView({ block: 'nearest' });
  readTokens();
}
$('new-token').addEventListener('click', () => openTokenDialog(null));
$('token-no').addEventListener('click', () => $('token-dialog').close());
$('token-form').addEventListener('submit', event => {
  event.preventDefault();
  if (editedToken) alone(updateToken); else createToken();
});
addEventListener('beforeunload', event => { if ($('pinned').querySelector('pre')) event.preventDefault(); });
