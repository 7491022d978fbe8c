// Builds elements, and formats numbers. Text from the node never becomes markup: it is set as textContent.
/** @type {(id: string) => any} */
const $ = id => document.getElementById(id);
const make = (name, attributes, ...children) => fill(document.createElement(name), attributes, children);
const draw = (name, attributes, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children);
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes || {})) element.setAttribute(name, value);
  element.append(...children);
  return element;
}
function button(text, kind, act) {
  const it = make('button', { type: 'button', class: kind }, text);
  it.addEventListener('click', act);
  return it;
}
/** Sets a changed text only, to keep selections and screen readers undisturbed. */
function setText(element, text) { if (element.textContent !== text) element.textContent = text; }
/** Shows these children in this order. Children that keep their place keep the focus, too. */
function setChildren(element, children) {
  const kept = new Set(children);
  for (const child of [...element.children]) if (!kept.has(child)) child.remove();
  children.forEach((child, place) => {
    if (element.children[place] !== child) element.insertBefore(child, element.children[place] || null);
  });
}
/** Focuses an element if the focused one was removed, hidden or disabled. */
function restoreFocus(element) {
  const active = document.activeElement;
  if (active === document.body || !active.getClientRects().length) element?.focus({ preventScroll: true });
}
/** A message of the node, which has commands in backticks. */
const withCode = text => text.split(/`([^`]+)`/).map((part, place) => place % 2 ? make('code', null, part) : part);

/** Not for revisions: they have no commas, so that commands take them as they are shown. */
const number = n => n.toLocaleString('en', { maximumFractionDigits: n < 10 ? 2 : n < 100 ? 1 : 0 });
const count = (n, one, many = one + 's') => `${number(n)} ${n === 1 ? one : many}`;
function size(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let place = 0;
  while (n >= 1024 && place < 4) { n /= 1024; place++; }
  return `${number(n)} ${units[place]}`;
}
function duration(s) {
  if (!s) return '0 s';
  if (s < 1e-3) return `${number(s * 1e6)} µs`;
  if (s < 1) return `${number(s * 1e3)} ms`;
  if (s < 120) return `${number(s)} s`;
  const minutes = Math.floor(s / 60), hours = Math.floor(minutes / 60), days = Math.floor(hours / 24);
  return days ? `${days} d ${hours % 24} h` : hours ? `${hours} h ${minutes % 60} min` : `${minutes} min`;
}
/** The whole seconds between two times in milliseconds, as a duration. */
const elapsed = (from, to) => duration(Math.max(0, Math.round((to - from) / 1000)));
const nodes = ids =>
  ids.length === 1 ? `node ${ids[0]}` : `nodes ${ids.slice(0, -1).join(', ')} and ${ids[ids.length - 1]}`;
/** Replaces control characters by their pictures, such as ␊. */
const printable = text => text.replace(/[\0-\x1f]/g, control => String.fromCodePoint(0x2400 + control.charCodeAt(0)));
const capitalized = text => text[0].toUpperCase() + text.slice(1);

function download(content, name) {
  const url = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  make('a', { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60000);
}

// A menu closes after a choice, with Escape, and when the pointer or the focus goes elsewhere.
for (const menu of document.querySelectorAll('.menu')) {
  const close = () => { menu.open = false; menu.firstElementChild.focus(); };
  menu.addEventListener('click', ({ target }) => { if (target.matches('button, a')) close(); }, true);
  menu.addEventListener('keydown', ({ key }) => { if (key === 'Escape') close(); });
  for (const type of ['pointerdown', 'focusin']) {
    addEventListener(type, ({ target }) => { if (!menu.contains(target)) menu.open = false; });
  }
}

const dialog = $('ask');
/** Asks the user, with `details` below the question. Returns true for yes. */
function confirmed(text, yes, isDanger, ...details) {
  $('ask-more').replaceChildren(...details);
  $('ask-text').textContent = text;
  $('ask-yes').textContent = yes;
  $('ask-yes').className = isDanger ? 'danger' : 'main';
  dialog.returnValue = '';
  if (!dialog.open) dialog.showModal();
  return new Promise(done =>
    dialog.addEventListener('close', () => done(dialog.returnValue === 'yes'), { once: true }));
}
$('ask-no').addEventListener('click', () => dialog.close('no'));
