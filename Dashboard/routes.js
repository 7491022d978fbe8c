// Maps the page's address to its view, like the API's paths: `#/kv/KEY`, `#/kv?prefix=FOLDER&search=TEXT`, `#/leases`.
let route = routeOf(location.hash);

/** Escapes everything but letters, digits, slashes and a few signs. */
const escaped = text => encodeURIComponent(text).replaceAll('%2F', '/').replaceAll("'", '%27');
const addressOf = key => `#/kv/${escaped(key)}`;
function folderAddress(folder, search) {
  const parts = [...(folder ? [`prefix=${escaped(folder)}`] : []), ...(search ? [`search=${escaped(search)}`] : [])];
  return `#/kv${parts.length ? '?' + parts.join('&') : ''}`;
}
/** The folder of a key, with its slash; empty for keys without one. */
const folderOf = key => key.slice(0, key.lastIndexOf('/', key.length - 2) + 1);

function routeOf(hash) {
  const path = hash.replace(/^#\/?/, '');
  if (['leases', 'clients', 'tokens', 'cluster'].includes(path)) return { view: path };
  if (path === 'new') return { view: 'keys', isNew: true };
  if (path.startsWith('kv/') && path.length > 3) {
    try {
      return { view: 'keys', key: decodeURIComponent(path.slice(3)) };
    } catch { return { view: 'keys', isInvalid: true }; }
  }
  const query = new URLSearchParams(path.startsWith('kv?') ? path.slice(3) : '');
  return { view: 'keys', folder: query.get('prefix') || '', search: query.get('search') || '' };
}

/** Shows the view of the page's address. */
function arrive() {
  keepDraft();
  route = routeOf(location.hash);
  for (const view of ['keys', 'leases', 'clients', 'tokens', 'cluster']) {
    $(view).hidden = !access || view !== route.view;
    $(`to-${view}`).setAttribute('aria-current', view === route.view ? 'page' : 'false');
  }
  if (!access) { show(); return; }
  const hasEditor = route.key !== undefined || !!route.isNew;
  if (route.view === 'keys') showPane(hasEditor);
  $('to-keys').href = route.view === 'keys' ? '#/kv' : keysAddress;
  if (route.view === 'leases') showLeases();
  if (route.view === 'clients') showClients();
  if (route.view === 'tokens') showTokens();
  if (route.view === 'keys') {
    // A link can lead to a key that is not in the list, such as from the recent changes.
    const isElsewhere = route.key !== undefined && !items.has(`key ${route.key}`) && folderOf(route.key) !== listed.folder;
    if ((listed.folder === null && hasEditor) || isElsewhere) openFolder(folderOf(route.key || ''));
    if (!hasEditor) returnTo(route.folder || '', route.search || '');
    if (route.isNew) createKey(); else if (hasEditor) openKey(route.key); else closeEditor();
    if (route.isInvalid) announce('bad', 'Invalid key in the URL: keys must be percent-encoded UTF-8.');
  } else {
    closeEditor();
    searching?.stop.abort();
  }
  show();
}
/** The last address in the view of keys, for the way back from other views. */
let keysAddress = '#/kv', listScroll = 0;
/** On a phone, the editor replaces the list. The list keeps its place. */
function showPane(hasEditor) {
  keysAddress = location.hash || '#/kv';
  const { classList } = $('browser');
  if (classList.contains('has-editor') === hasEditor) return;
  if (hasEditor) listScroll = scrollY;
  classList.toggle('has-editor', hasEditor);
  scrollTo(0, hasEditor ? 0 : listScroll);
  if (!hasEditor) restoreFocus(listTabStop());
}
/** Shows a folder. If it is on display already, its rows and the place in them stay. */
function returnTo(folder, search) {
  if (folder !== listed.folder || search !== listed.search) openFolder(folder, search); else if (!search) relist();
}
function go(address) {
  if (location.hash === address) arrive(); else location.hash = address;
}
/** Reads everything on display again, after the node was unreachable. Keeps typed text. */
function catchUp() {
  // A result with a button stays, because it offers an undo.
  if (!$('done').querySelector('button')) $('done').replaceChildren();
  listed.revision = -1;
  if (open) recheck(); else if (route.view === 'keys') arrive();
}
addEventListener('hashchange', () => { $('done').replaceChildren(); arrive(); });

/** Shows the result of an action that is not about the open key. */
function announce(kind, ...content) {
  $('done').replaceChildren(make('div', { class: `notice ${kind}` }, ...content));
}
