// Lists the clients of this node: their requests, connections, watches and queued writes.
/**
 * @typedef {{token?: string, address?: string, requestsPerSecond: number, connections: number, watches: number,
 *   waitingWrites?: number, delayedWrites?: number}} Client
 */
let clientsAt = 0;

function showClients() {
  clientsAt = 0;
  $('client-table').hidden = true;
  setText($('clients-note'), isAdmin() ? '' : 'The list of clients needs an admin token.');
  keepClients(Date.now());
}
/**
 * Reads the clients every two seconds.
 * @param {number} now
 */
async function keepClients(now) {
  if (route.view !== 'clients' || document.hidden || !isAdmin() || now - clientsAt < 2000) return;
  clientsAt = Infinity;
  const answer = await request('usage/clients');
  clientsAt = now;
  if (!isAdmin()) return;
  $('client-table').hidden = answer.status !== 200;
  if (answer.status !== 200) { setText($('clients-note'), explain(answer)); return; }
  const { node, clientCount, connections, maxConnections, requestsPerSecond } = answer.body;
  /** @type {Client[]} */
  const clients = answer.body.clients;
  const part = clientCount > clients.length ? ` Showing the ${clients.length} busiest.` : '';
  setText($('clients-note'), `Node ${node} has ${count(clientCount, 'client')}, using ${number(connections)} of `
    + `${count(maxConnections, 'connection')}.${part} Each node lists only its own clients.`);
  $('client-list').replaceChildren(...clients.map(client => clientRow(client, requestsPerSecond)));
}
/** @param {Client} client @param {number} allRequests */
function clientRow(client, allRequests) {
  const { token: name, address, requestsPerSecond, connections, watches, waitingWrites = 0, delayedWrites = 0 } = client;
  const headings = $('client-table').querySelectorAll('thead th + th');
  // A phone shows each cell's label instead of the headings.
  const cells = [requestsPerSecond, connections, watches, waitingWrites, delayedWrites].map((n, column) =>
    make('td', { class: n ? '' : 'quiet', 'data-label': headings[column].textContent }, make('span', null, number(n))));
  cells[0].prepend(barOf(requestsPerSecond, allRequests, 'Share of this node’s requests'));
  const head = make('th', { scope: 'row' }, name ? authorOf(name) : address ? 'No token' : 'Other clients', ' ',
    waitingWrites ? make('span', { class: 'pill waiting' }, 'waiting') : '',
    make('p', { class: 'quiet mono small' }, address ?? ''));
  return make('tr', null, head, ...cells);
}
