// What check-javascript-runtimes expects of every runtime and bundle. The process must exit on its own.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Rast } from 'rast-client';

const rast = new Rast();

async function callsAndWatchesWork() {
  await rast.deletePrefix('runtime/');
  const view = await rast.view('runtime/');
  assert.equal(await rast.add('runtime/count', 2n ** 60n), 2n ** 60n);
  const revision = await rast.put('runtime/a/../é', 'text');
  assert.equal(await rast.get('runtime/a/../é'), 'text');
  for await (const event of rast.watch('runtime/', { since: revision - 1 })) {
    assert.equal(event.value, 'text');
    break;
  }
  while (view.revision < revision) await sleep(20);
  assert.deepEqual([...view.keys()], ['runtime/a/../é', 'runtime/count']);
  view.close();
}

async function onlyTheConfiguredCaIsTrusted() {
  await assert.rejects(new Rast({ cacert: 'other-ca/ca.pem' }).get('absent'), /set RAST_CACERT/);
}

async function aLockSurvivesABlockedEventLoop() {
  await rast.lock('lock/blocked', async lock => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6000);
    assert.ok((await rast.transaction({ if: [lock.guard] })).succeeded);
  }, { ttl: 4 });
}

/** Like a load balancer that has restarted, the relay stops serving its connections without closing them. */
async function aLockSurvivesForgottenConnections() {
  const node = new URL(rast.endpoints[0]);
  const sockets = [];
  const relay = createServer(inner => {
    const outer = connect(Number(node.port), node.hostname);
    for (const socket of [inner, outer]) sockets.push(socket.on('error', () => {}));
    inner.pipe(outer).pipe(inner);
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  const client = new Rast({ endpoints: `https://127.0.0.1:${relay.address().port}` });
  await client.lock('lock/forgotten', async lock => {
    await Promise.all(Array.from({ length: 8 }, () => client.get('absent')));
    await sleep(1500);
    for (const socket of sockets) socket.unpipe();
    assert.equal(await client.get('absent', { timeoutMs: 7000 }), null);
    await sleep(lock.ttlMs);
    assert.ok(!lock.signal.aborted);
  });
  await client.close();
  relay.close();
  for (const socket of sockets) socket.destroy();
}

/** The server stands for a node that applies a write, loses its response, and refuses every repetition. */
async function aLostResponseLeavesAWriteInDoubt() {
  let writes = 0;
  const sockets = [];
  const server = createServer(socket => {
    sockets.push(socket.on('error', () => {}));
    const respond = status => socket.write(`HTTP/1.1 ${status} Status\r\nContent-Length: 2\r\n\r\n{}`);
    socket.on('data', data => {
      if (String(data).startsWith('GET')) respond(200);
      else if (writes++ === 0) socket.end();
      else respond(401);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new Rast({ endpoints: `http://127.0.0.1:${server.address().port}` });
  // Only the first of these routes takes an idempotency key.
  for (const [path, attempts] of [['/kv/a', 2], ['/cluster/tokens/a', 1]]) {
    writes = 0;
    await client.call('GET', '/status');
    await assert.rejects(client.call('DELETE', path), { mayBeApplied: true });
    assert.equal(writes, attempts);
  }
  await client.close();
  server.close();
  for (const socket of sockets) socket.destroy();
}

async function main() {
  await callsAndWatchesWork();
  await onlyTheConfiguredCaIsTrusted();
  await aLockSurvivesABlockedEventLoop();
  if (process.argv.includes('connections')) {
    await aLostResponseLeavesAWriteInDoubt();
    await aLockSurvivesForgottenConnections();
  }
  console.log('done');
}

// A CommonJS bundle cannot contain a top-level await.
main();
