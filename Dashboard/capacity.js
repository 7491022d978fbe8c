// Shows how full the store is, and the quotas of folders.
/** @typedef {{prefix: string, bytes: number, usedBytes: number}} Quota */
let quotas = { all: /** @type {Quota[]} */ ([]), nextAt: 0 };

/** @param {number} part @param {number} whole @param {string} label */
function barOf(part, whole, label) {
  const percent = Math.round(100 * Math.min(1, part / whole || 0));
  const bar = make('span', { class: 'bar', role: 'meter', 'aria-label': label, 'aria-valuenow': percent });
  bar.style.setProperty('--filled', `${percent}%`);
  return bar;
}
/** @param {number} used @param {number} limit */
function percentText(used, limit) {
  const percent = limit ? Math.floor(100 * used / limit) : 100;
  return `${used && !percent ? '<1' : percent}%`;
}
/**
 * A bar with its numbers.
 * @param {string} label
 * @param {number} used
 * @param {number} limit
 */
function gaugeOf(label, used, limit) {
  const level = used >= limit * .95 ? ' is-full' : used >= limit * .8 ? ' is-high' : '';
  return make('span', { class: `gauge${level}`, title: `${label}: ${size(used)} of memory in use` },
    barOf(used, limit, label), `${percentText(used, limit)} of ${size(limit)}`);
}
/** @param {Quota} quota */
const quotaGauge = ({ prefix, usedBytes, bytes }) => gaugeOf(`Quota for ${prefix}`, usedBytes, bytes);

/**
 * Reads the quotas every five seconds.
 * @param {number} now
 */
async function keepQuotas(now) {
  if (route.view !== 'keys' || document.hidden || lostAt !== null || now < quotas.nextAt) return;
  const own = quotas;
  own.nextAt = Infinity;
  const answer = await readKeys({}, 'quotas');
  own.nextAt = now + 5000;
  if (answer.status === 200) own.all = answer.body.quotas;
  showCapacity();
}
/** Shows the quotas of the listed folders, and all limits of the folder on display. */
function showCapacity() {
  const folder = listed.folder;
  if (folder === null || !status) return;
  for (const link of $('list').querySelectorAll('a.folder')) {
    const own = quotas.all.filter(({ prefix }) => prefix === link.dataset.key);
    link.querySelector('.quota').replaceChildren(...own.map(quotaGauge));
  }
  const { memoryBytes, maxBytes, keys } = status.store;
  const rows = quotas.all.filter(({ prefix }) => folder.startsWith(prefix))
    .map(quota => [`Quota for ${quota.prefix || 'all keys'}`, quotaGauge(quota)]);
  if (!folder) rows.push([`Store memory · ${count(keys, 'key')}`, gaugeOf('Store memory', memoryBytes, maxBytes)]);
  $('capacity').replaceChildren(...rows.map(([name, gauge]) =>
    make('div', null, make('dt', null, name), make('dd', null, gauge))));
}
