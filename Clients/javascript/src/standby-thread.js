// The program of the thread that standby.js starts.

/**
 * It is a string, because bundlers rewrite the text of a function, and do not include a separate file.
 *
 * The message `{ id, held }` adds or replaces a lock, and `{ id }` removes it. `held` has the lock's `key`, `lease`,
 * `ttlMs` and shared `times`, and an `access` with the client's `endpoints`, `clusterId`, `token` and `pem`.
 */
export const RENEWING_PROGRAM = `
const { hrtime } = require('node:process');
const { json } = require('node:stream/consumers');
const { parentPort } = require('node:worker_threads');

// The event loop renews after a tenth of the TTL, and the holder is told to stop after eight tenths.
const OVERDUE_PART = 0.3;
const PATIENCE_MS = 1000;

const monotonicMs = () => Number(hrtime.bigint()) / 1e6;
const locks = new Map();
// By the text of their access.
const clients = new Map();

async function renewAll(client, overdue) {
  const { endpoints, clusterId, token, pem } = client.access;
  const endpoint = endpoints[client.preferred % endpoints.length];
  const library = require(endpoint.startsWith('https:') ? 'node:https' : 'node:http');
  const agent = new library.Agent({ keepAlive: true, maxSockets: 8, autoSelectFamily: true, ...pem });
  const headers = token ? { authorization: 'Bearer ' + token } : {};
  const ask = (method, path) => new Promise((resolve, reject) => {
    const request = library.request(endpoint + path, { method, agent, headers, timeout: PATIENCE_MS });
    request.on('error', reject).on('timeout', () => request.destroy(new Error('timed out')));
    request.on('response', body => resolve(json(body))).end();
  });
  try {
    // In another cluster, the same lease id may belong to another client.
    if (clusterId && (await ask('GET', '/status')).cluster.id !== clusterId) throw new Error('another cluster');
    await Promise.all(overdue.map(async ({ key, lease, times }) => {
      const sent = [monotonicMs(), Date.now()];
      const { keys, code } = await ask('POST', '/leases/' + lease + '/keepalive?redirect=no');
      if (!keys && code !== 'lease_not_found') throw new Error(code);
      if (keys?.includes(key)) times.set(sent, 1);
      // The lock is lost. The main thread detects this independently.
      else times[0] = Infinity;
    }));
  } catch {
    client.preferred += 1;
  } finally {
    agent.destroy();
  }
}

parentPort.on('message', ({ id, held }) => {
  if (held) locks.set(id, held);
  else locks.delete(id);
});

setInterval(() => {
  const time = monotonicMs();
  const groups = new Map();
  for (const held of locks.values()) {
    if (time < Math.max(held.times[0], held.times[1]) + OVERDUE_PART * held.ttlMs) continue;
    const name = JSON.stringify(held.access);
    if (!groups.has(name)) groups.set(name, []);
    groups.get(name).push(held);
  }
  for (const [name, overdue] of groups) {
    const client = clients.get(name) ?? { access: overdue[0].access, preferred: 0, isBusy: false };
    clients.set(name, client);
    if (client.isBusy) continue;
    client.isBusy = true;
    renewAll(client, overdue).finally(() => { client.isBusy = false; });
  }
  if (!locks.size) clients.clear();
}, 100);
`;
