// Shows how full the store is.
/** @param {number} part @param {number} whole @param {string} label */
function barOf(part, whole, label) {
  const percent = Math.round(100 * Math.min(1, part / whole || 0));
  const bar = make('span', { class: 'bar', role: 'meter', 'aria-label': label, 'aria-valuenow': percent });
  bar.style.setProperty('--filled', `${percent}%`);
  return bar;
}
/**
 * A bar with its numbers.
 * @param {string} label
 * @param {number} used
 * @param {number} limit
 */
function gaugeOf(label, used, limit) {
  const level = used >= limit * .95 ? ' is-full' : used >= limit * .8 ? ' is-high' : '';
  return make('span', { class: `gauge${level}` }, barOf(used, limit, label), `${size(used)} of ${size(limit)}`);
}
function showCapacity() {
  const folder = listed.folder;
  if (folder === null || !status) return;
  const { memoryBytes, maxBytes, keys } = status.store;
  const rows = [];
  if (!folder) rows.push([`Store, ${count(keys, 'key')}`, gaugeOf('Memory of the store', memoryBytes, maxBytes)]);
  $('capacity').replaceChildren(...rows.map(([name, gauge]) =>
    make('div', null, make('dt', null, name), make('dd', null, gauge))));
}
