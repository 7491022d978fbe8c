// Lists leases with their owner, remaining time and keys, and revokes them.
const leasesMax = 50, leaseKeysShown = 20;
/** The leases on display, and the time of the last response. */
let leases = { at: 0, rows: new Map(), limit: leasesMax };

function showLeases() {
  leases.at = 0;
  $('more-leases').hidden = true;
  setText($('leases-note'), isAdmin() ? '' : 'The list of leases needs an admin token.');
  if (status) keepLeases(Date.now());
}
/** Updates the remaining times every second, and reads the leases every five. */
function keepLeases(now) {
  if (route.view !== 'leases' || document.hidden || !isAdmin()) return;
  for (const row of leases.rows.values()) showLease(row, now);
  if (lostAt !== null || now - leases.at < 5000) return;
  leases.at = now;
  readLeases();
}
async function readLeases() {
  const answer = await request(`leases?${new URLSearchParams({ limit: leases.limit, redirect: 'no', timeout: '3s' })}`);
  if (answer.status !== 200) { setText($('leases-note'), explain(answer)); return; }
  const rows = new Map(), readAt = Date.now();
  for (const lease of answer.body.leases) {
    // Another token can grant the id of an ended lease.
    const known = leases.rows.get(lease.id), row = known && known.by === lease.by ? known : newLease(lease);
    Object.assign(row, lease, { readAt });
    rows.set(lease.id, row);
    showLease(row, readAt);
  }
  leases.rows = rows;
  setChildren($('lease-list'), [...rows.values()].map(row => row.item));
  setText($('leases-note'), leasesText(rows.size, answer.body.next));
  $('more-leases').hidden = !answer.body.next;
  await readLeaseKeys([...rows.values()]);
}
const leasesText = (n, hasMore) => n
  ? `${hasMore ? 'Showing the first ' : ''}${count(n, 'lease')}. When a lease expires, its keys are deleted.`
  : 'There are no leases. A lease deletes its keys when its client no longer renews it.';
/** Only the response about a single lease names its keys. */
async function readLeaseKeys(rows) {
  for (const row of rows) {
    if (route.view !== 'leases' || !isAdmin()) return;
    const answer = await request(`leases/${row.id}?redirect=no&timeout=3s`);
    if (answer.status === 200) showLeaseKeys(row, answer.body.keys);
  }
}
function newLease({ id, by }) {
  const bar = make('progress', { 'aria-label': `Remaining time of lease ${id}` });
  const row = { id, left: make('span', { class: 'quiet' }), bar, list: make('ul', { class: 'keys' }) };
  const end = button('Revoke…', 'danger small', () => revoke(row));
  const head = make('div', { class: 'row' }, make('h3', null, by ? authorOf(by) : 'Owner unknown'), end);
  const facts = make('p', { class: 'row small' }, make('span', { class: 'quiet' }, `lease ${id}`), row.left);
  row.item = make('li', { class: 'card' }, head, facts, row.bar, row.list);
  return row;
}
function showLease(row, now) {
  const left = Math.max(0, Math.round(row.remaining - (now - row.readAt) / 1000));
  setText(row.left, `expires in ${duration(left)} · TTL ${duration(row.ttl)}`);
  row.bar.max = row.ttl;
  row.bar.value = left;
}
function showLeaseKeys(row, keys) {
  const text = JSON.stringify(keys);
  if (row.shownKeys === text) return;
  row.shownKeys = text;
  const links = keys.slice(0, leaseKeysShown).map(key => make('li', null, make('a', { href: addressOf(key) }, key)));
  const others = keys.length - links.length;
  const rest = others ? `and ${count(others, 'more key')}` : keys.length ? '' : 'no keys';
  row.list.replaceChildren(...links, ...(rest ? [make('li', { class: 'quiet' }, rest)] : []));
}
async function revoke({ id }) {
  const lease = await request(`leases/${id}?redirect=no`);
  if (lease.status !== 200) { announce('bad', explain(lease)); return; }
  const keys = lease.body.keys.length, what = keys ? ` This deletes its ${count(keys, 'key')}.` : ' It has no keys.';
  if (!await confirmed(`Revoke lease ${id}?${what}`, 'Revoke', true)) return;
  const answer = await request(`leases/${id}?redirect=no`, { method: 'DELETE' });
  noteChange(answer);
  if (answer.status === 200) announce('good', `Revoked lease ${id}, and deleted ${count(answer.body.deleted, 'key')}.`);
  else announce('bad', explain(answer));
  readLeases();
}
$('more-leases').addEventListener('click', () => { leases.limit *= 4; readLeases(); });
