// Signs in and out, and knows the rights of the token. The node enforces them; the page only avoids refused requests.
/** A proxy can serve several clusters below one origin. */
const tokenItem = `rast token ${location.pathname}`;
/** The token is also in the storage of this tab, but never in a cookie or an address. */
let token = null;
// Browsers that block cookies block this storage too. Then the sign-in lasts until a reload.
try { token = sessionStorage.getItem(tokenItem); } catch { /* see above */ }
function setToken(secret) {
  token = secret;
  try {
    if (secret) sessionStorage.setItem(tokenItem, secret); else sessionStorage.removeItem(tokenItem);
  } catch { /* see above */ }
}
/**
 * The response of `GET /token`; null until it is known.
 * @type {any}
 */
let access = null, accessAt = 0;
/** While a token is required and missing, the page shows only the form, and sends no requests. */
let isSignedOut = false, lastName;
const unrestricted = { admin: true, grants: [] };

const isAdmin = () => !!access?.admin;
function grantNames(right, isExact) {
  const grants = (access?.grants || []).filter(grant => grant[right] && !!grant.exact === isExact);
  return [...new Set(grants.map(grant => grant.prefix))].sort();
}
/** The prefixes with the right `read` or `write`, without those that another one includes. */
function granted(right) {
  if (isAdmin()) return [''];
  const all = grantNames(right, false);
  return all.filter(prefix => !all.some(other => other !== prefix && prefix.startsWith(other)));
}
/** Whether the token has a right for all keys with a prefix. */
const mayAll = (right, folder) => granted(right).some(prefix => folder.startsWith(prefix));
/** The single keys with a right, outside the granted prefixes. */
const grantedKeys = right => grantNames(right, true).filter(key => !mayAll(right, key));
const may = (right, key) => mayAll(right, key) || grantNames(right, true).includes(key);
/** The parameters of a list that begins with this key. An exact grant does not cover the key as a prefix. */
const rangeOf = key => mayAll('read', key) ? { prefix: key } : onlyKey(key);
/** The parts of a folder for which the token has a right. */
const grantedIn = (right, folder) =>
  mayAll(right, folder) ? [folder] : granted(right).filter(prefix => prefix.startsWith(folder));
/** The parameters of the lists that together have all readable keys of a folder. */
const readableRanges = folder =>
  [...grantedIn('read', folder).map(prefix => ({ prefix })), ...singleKeysIn(folder).map(({ key }) => onlyKey(key))];
/** The keys with a right, apart from those of locks, in words. */
function grantedText(right) {
  if (mayAll(right, '')) return 'all keys';
  const named = (text, names) => names.length ? [text + names.map(name => `“${name}”`).join(', ')] : [];
  const parts = [
    ...named('keys that begin with ', withoutLocks(granted(right))), ...named('exactly ', withoutLocks(grantedKeys(right))),
  ];
  return parts.length ? `only ${parts.join(', and ')}` : 'no keys';
}
const grantsText = right => `Your token may ${right} ${grantedText(right)}.`;
/** Both rights in one sentence. */
function rightsText() {
  const [read, write] = ['read', 'write'].map(grantedText);
  return `Your token may ${read === write ? `read and write ${read}` : `read ${read}. It may write ${write}`}.`;
}

/** Nodes of version 0.1 have no tokens, and do not know the route. */
const accessOf = ({ status, body }) => status === 404 ? unrestricted : status === 200 && body?.grants ? body : null;
/** Reads the rights every ten seconds, because the node reloads them. Returns an error while they are unknown. */
async function keepAccess() {
  if (access && performance.now() < accessAt) return null;
  const sent = token, answer = await request('token', { patience: 3000 });
  if (sent === token && accessOf(answer)) setAccess(accessOf(answer));
  return access ? null : answer;
}
function setAccess(rights) {
  accessAt = performance.now() + 10000;
  if (JSON.stringify(rights) === JSON.stringify(access)) return;
  // Drafts of existing keys open only for tokens that may read the key. The draft of a new key has no such check.
  if (rights.name !== lastName) drafts.delete('');
  lastName = rights.name;
  access = rights;
  clearViews();
  showExamples();
  arrive();
}
/** Removes data that was read with other rights. Keeps typed text as drafts. */
function clearViews() {
  keepDraft();
  closeEditor();
  listing++;
  listed.folder = null;
  endSearch();
  showFilter(false);
  openFeed(null);
  quotas = { all: [], nextAt: 0 };
  const filled = [
    'list', 'capacity', 'lease-list', 'client-list', 'token-list', 'done', 'json', 'bytes', 'code-lines', 'ask-more',
  ];
  for (const id of filled) $(id).replaceChildren();
  $('value').value = '';
  for (const each of document.querySelectorAll('dialog[open]')) each.close('no');
}

function requireSignIn() {
  if (isSignedOut) return;
  const hasExpired = Date.parse(access?.expires) <= Date.now();
  const why = !token ? '' : hasExpired ? 'Your token has expired.' : 'Your token is no longer accepted.';
  setToken(null);
  access = null;
  isSignedOut = true;
  clearViews();
  arrive();
  showRefusal(why && drafts.size ? `${why} Your unsaved changes are kept.` : why);
}
function showRefusal(text) {
  setText($('refusal'), text);
  $('token').focus();
}
async function signIn() {
  const typed = $('token').value.trim();
  $('token').value = '';
  if (!/^[!-~]+$/.test(typed)) { showRefusal('Invalid token: tokens are ASCII text without spaces.'); return; }
  const answer = await request('token', { headers: { Authorization: `Bearer ${typed}` } });
  if (!accessOf(answer)) {
    showRefusal(answer.status === 401 ? 'This token is unknown or has expired.' : explain(answer));
    return;
  }
  setToken(typed);
  isSignedOut = false;
  setAccess(accessOf(answer));
}
/** Signs the same user in with the cluster's first token. Another request may have been refused already. */
async function continueWith(secret, name) {
  setToken(secret);
  lastName = name;
  isSignedOut = false;
  accessAt = 0;
  await keepAccess();
}
async function signOut() {
  keepDraft();
  if (drafts.size && !await confirmed('Sign out, and discard your unsaved changes?', 'Sign out', true)) return;
  setToken(null);
  requireSignIn();
  drafts.clear();
  // A new page has neither the data nor the address of this one.
  location.replace(location.pathname);
}

function showAccess() {
  $('sign-in').hidden = !isSignedOut;
  $('no-tls').hidden = isSecureContext;
  $('views-line').hidden = isSignedOut;
  $('account').hidden = !token && !access?.name;
  // The browser may know a token from its own dialog. A page cannot make it forget that one.
  $('sign-out').hidden = !token;
  // Links cannot carry the token, so the browser would ask for it again.
  $('to-status').hidden = $('to-metrics').hidden = !!token || isSignedOut;
  $('to-leases').hidden = $('to-clients').hidden = $('to-tokens').hidden = !isAdmin();
  $('new').hidden = !isAdmin() && !access?.grants.some(grant => grant.write);
  if (!access) return;
  const end = Date.parse(access.expires), now = Date.now();
  const parts = [access.name || 'Signed in', ...(isAdmin() ? ['admin'] : [])];
  if (end > now) parts.push(`expires in ${elapsed(now, end)}`);
  setText($('account-text'), parts.join(' · '));
}
function showExamples() {
  // The page's own address is that of the API, behind a proxy, too.
  const root = new URL('.', location.href).href, folder = escaped(withoutLocks(granted('read'))[0] || '');
  const curl = access.name ? 'curl -u ":$RAST_TOKEN"' : 'curl';
  $('grants').replaceChildren(...(isAdmin() ? [] : [rightsText(), ...locksSentence()]));
  setText($('examples'), `${curl} -L -X PUT ${root}kv/${folder}greeting -d hello
${curl} -L ${root}kv/${folder}greeting
${curl} -L '${root}kv?prefix=${folder}flags/'
${curl} -N '${root}watch?prefix=${folder}flags/'`);
}
$('sign-in').addEventListener('submit', event => { event.preventDefault(); signIn(); });
$('sign-out').addEventListener('click', signOut);
