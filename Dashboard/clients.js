// Lists the clients of this node: their requests, their connections, and how many of their requests wait.
/** @typedef {{token?: string, address?: string, requestsPerSecond: number, connections: number, watches: number}} Client */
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
  const part = clientCount > clients.length ? ` These are the ${clients.length} busiest.` : '';
  setText($('clients-note'), `Node ${node} has ${count(clientCount, 'client')}, with ${number(connections)} of `
    + `${count(maxConnections, 'connection')}.${part} Each node lists only its own clients.`);
  $('client-list').replaceChildren(...clients.map(client => clientRow(client, requestsPerSecond)));
}
/** @param {Client} client @param {number} allRequests */
function clientRow({ token: name, address, requestsPerSecond, connections, watches }, allRequests) {
  const share = barOf(requestsPerSecond, allRequests, 'Share of this node’s requests');
  return make('tr', null,
    make('th', { scope: 'row' }, name ? authorOf(name) : address ? 'no token' : 'other clients',
      make('span', { class: 'quiet mono small' }, address ?? '')),
    make('td', null, share, make('span', null, number(requestsPerSecond))),
    ...[connections, watches].map(n => make('td', n ? null : { class: 'quiet' }, number(n))));
}
