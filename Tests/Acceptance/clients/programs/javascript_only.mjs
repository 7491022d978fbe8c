// Tests what only the JavaScript package has. The process must exit on its own, so nothing may stay open.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { Rast } from 'rast-client';
import { parse, stringify } from './node_modules/rast-client/src/json.js';

const rast = new Rast();

function runNode(program, variables) {
  return String(execFileSync(process.execPath, ['-e', program], { env: { ...process.env, ...variables } }));
}

/** The deadline is shorter than a call's default timeout. */
async function until(holds) {
  for (const deadline = performance.now() + 20_000; !holds(); await sleep(20)) assert.ok(performance.now() < deadline);
}

await test('a signal aborts every kind of wait', async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const events = rast.watch('lock/aborted/', { since: (await rast.list('lock/aborted/')).revision, signal });
  await rast.lock('lock/aborted/a', async lock => {
    const states = rast.follow('lock/aborted/', { pollMs: 600_000, signal });
    await Promise.all([events.next(), states.next()]);
    const waits = [
      events.next(), states.next(), rast.lock('lock/aborted/a', assert.fail, { signal }),
      rast.request('GET', '/kv/lock/aborted/a', { waitMs: 600_000, signal }),
    ];
    await rast.get('absent');
    controller.abort(new Error('shutdown'));
    const late = 'lock/aborted/late';
    waits.push(rast.put(late, 'x', { signal }), rast.register(late, 'x', assert.fail, { signal }));
    for (const { reason } of await Promise.allSettled(waits)) assert.equal(reason, signal.reason);
    assert.equal(lock.signal.reason, signal.reason);
  }, { signal });
  assert.deepEqual(await rast.list('lock/aborted/'), []);
});

await test('leaving a loop closes its watch', async () => {
  const revision = await rast.put('javascript/left', 'x');
  for await (const event of rast.watch('javascript/left', { since: revision - 1 })) {
    assert.equal(event.value, 'x');
    break;
  }
});

await test('a large batch uses a limited number of connections', async () => {
  let open = 0;
  let peak = 0;
  function countingFetch(url, init) {
    if (init.method !== 'POST') return fetch(url, init);
    open += 1;
    peak = Math.max(peak, open);
    return fetch(url, init).finally(() => { open -= 1; });
  }
  const counted = new Rast({ fetch: countingFetch });
  const sums = await Promise.all(Array.from({ length: 200 }, () => counted.add('javascript/batch')));
  assert.equal(Math.max(...sums), 200);
  // The limit starts at 8, and grows by one per 8 responses.
  assert.ok(peak > 1 && peak <= 33, `${peak} concurrent requests`);
});

await test('random documents keep their integers and strings', () => {
  let seed = 1;
  function pick(choices) {
    seed = seed * 48271 % 2147483647;
    return choices[seed % choices.length];
  }
  const text = () => Array.from({ length: 5 }, () => pick(['"', '\\', ':', '-', '$1', '9007199254740993'])).join('');
  const scalar = () => pick([null, 2 ** 53 - 1, 2n ** 53n + 1n, -(2n ** 63n), 0.12345678901234568, 1e-20]);
  const value = () => pick([text, scalar, () => [value(), value()], () => ({ [text()]: value() })])();
  for (const document of [...Array.from({ length: 2000 }, value), ['"'.repeat(1 << 20), 2n ** 60n]]) {
    assert.deepEqual(parse(stringify(document)), document);
  }
});

await test('logging a client does not print its token', () => {
  assert.ok(!`${inspect(rast, { depth: null, showHidden: true })}${JSON.stringify(rast)}`.includes(rast.token));
});

await test('a write in doubt keeps its token', async () => {
  writeFileSync('doubt.token', rast.token);
  let isLost = false;
  async function losingFetch(url, init) {
    const response = await fetch(url, init);
    if (init.method !== 'POST' || isLost) return response;
    isLost = true;
    writeFileSync('doubt.token', 'rast_rotated');
    throw new Error('the response is lost');
  }
  const probingFetch = async (url, init) => url.endsWith('/status') ? Response.json({}) : losingFetch(url, init);
  assert.equal(await new Rast({ tokenFile: 'doubt.token', fetch: probingFetch }).add('javascript/doubt'), 1);
});

await test('a secret in place of a path is not printed', () => {
  const key = readFileSync('secrets/alice-key.pem', 'utf-8');
  for (const option of ['tokenFile', 'cacert', 'cert', 'key']) {
    for (const secret of [key, `./${key}`, key.split('\n')[1].replace(/^\/+/, '')]) {
      const options = { cert: 'secrets/alice.pem', key: 'secrets/alice-key.pem', [option]: secret };
      assert.throws(() => new Rast(options), error => !inspect(error).includes(key.split('\n')[1].slice(8)));
    }
  }
});

await test('an unusable TLS file is refused with its cause', () => {
  const pem = readFileSync(process.env.RAST_CACERT, 'utf-8');
  writeFileSync('utf-16.pem', `\ufeff${pem}`, 'utf-16le');
  writeFileSync('der.pem', new X509Certificate(pem).raw);
  assert.throws(() => new Rast({ cacert: 'utf-16.pem' }), /is in UTF-16/);
  assert.throws(() => new Rast({ cacert: 'der.pem' }), /is in DER format/);
  assert.throws(() => new Rast({ cacert: 'secrets/alice-key.pem' }), /no valid certificate/);
  assert.throws(() => new Rast({ cert: 'secrets/alice.pem', key: 'secrets/node-key.pem' }), /private key of/);
  assert.throws(() => new Rast({ cacert: process.env.RAST_CACERT, fetch }), /do not apply to fetch/);
});

await test('an untrusted node is refused until the CA file is replaced', async () => {
  copyFileSync('other-ca/ca.pem', 'replaced.pem');
  const client = new Rast({ cacert: 'replaced.pem', timeoutMs: 300_000 });
  await assert.rejects(client.get('absent'), /set RAST_CACERT to the cluster's CA file/);
  copyFileSync(process.env.RAST_CACERT, 'replaced.pem');
  assert.equal(await client.get('absent'), null);
});

await test('a client certificate is presented', async () => {
  const endpoints = process.env.MUTUAL_TLS_ENDPOINT;
  await assert.rejects(new Rast({ endpoints }).get('absent'), /client_certificate_required.*set RAST_CERT/);
  const variables = { RAST_ENDPOINTS: endpoints, RAST_CERT: 'secrets/alice.pem', RAST_KEY: 'secrets/alice-key.pem' };
  const program = "import('rast-client').then(({ Rast }) => new Rast().get('absent')).then(console.log)";
  assert.equal(runNode(program, { ...variables, NODE_EXTRA_CA_CERTS: '' }), 'null\n');
});

await test('both transports store the same content types', async () => {
  for (const value of ['text', new Uint8Array([1])]) {
    await rast.put('javascript/http', value);
    await new Rast({ fetch }).put('javascript/fetch', value);
    assert.equal((await rast.entry('javascript/http')).contentType, (await rast.entry('javascript/fetch')).contentType);
  }
});

await test('a lock survives a blocked event loop', async () => {
  await rast.lock('lock/blocked', async lock => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5000);
    assert.ok(lock.isHeld);
    assert.ok((await rast.transaction({ if: [lock.guard] })).succeeded);
  }, { ttl: 4 });
});

await test('a lock does not count as held after a suspend', async () => {
  const { now } = Date;
  await rast.lock('lock/suspended', lock => {
    // As after a suspend, only the wall clock has advanced.
    Date.now = () => now() + 3_600_000;
    const { isHeld } = lock;
    Date.now = now;
    assert.equal(isHeld, false);
  }, { ttl: '10m' });
});

await test('a lock names its holder, and keeps its value', async () => {
  for (const key of ['lock/named/a b', 'election/a/../%2F?', 'lock/election/a', `lock/${'long'.repeat(248)}`]) {
    const entry = await rast.lock(key, () => rast.entry(key), { value: 'mine' });
    assert.equal(entry.value, 'mine');
    assert.match(entry.contentType, new RegExp(`^text/plain; process=${process.pid}; host=.`));
  }
});

await test('a key that other clients would not lock is refused', async () => {
  const client = new Rast({ fetch: assert.fail });
  for (const key of ['report', 'jobs/report', 'lock', 'lock/', 'lock/lock/a', 'election/election/a', 'lock/..']) {
    await assert.rejects(client.lock(key, assert.fail), TypeError, key);
  }
});

await test('a lock that is lost at the last moment fails its block, unless the block has its own error', async () => {
  const key = 'lock/last-moment';
  const losses = [() => rast.delete(key), ({ lease }) => rast.call('DELETE', `/leases/${lease}`)];
  for (const lose of losses) await assert.rejects(rast.lock(key, lose), { code: 'lock_lost', mayBeApplied: true });
  await assert.rejects(rast.lock(key, () => rast.delete(key).then(() => JSON.parse(''))), SyntaxError);
  assert.equal(await rast.lock(key, lock => lock.release().then(() => rast.get(key))), null);
});

await test('a holder can rewrite the key of its lock', async () => {
  await rast.lock('election/rewritten', async lock => {
    await rast.update(lock.key, () => 'ready');
    assert.ok((await rast.transaction({ if: [lock.guard] })).succeeded);
  });
});

await test('a delayed request does not hide the deletion of a lock', async () => {
  let deliver;
  function delayingFetch(url, init) {
    if (deliver || !url.includes('/lock/')) return fetch(url, init);
    deliver = () => fetch(url, { ...init, signal: undefined });
    throw new Error('the request is delayed');
  }
  const holding = new Rast({ fetch: delayingFetch }).lock('lock/delayed', async lock => {
    await rast.delete(lock.key);
    assert.equal((await deliver()).status, 201);
  });
  await assert.rejects(holding, { code: 'lock_lost' });
});

await test('the waiters of one client cost a few writes each', async () => {
  const commitIndex = async () => (await rast.call('GET', '/status')).raft.commitIndex;
  const before = await commitIndex();
  await Promise.all(Array.from({ length: 100 }, () => rast.lock('lock/crowded', () => {}, { ttl: 60 })));
  assert.ok(await commitIndex() - before <= 500);
});

await test('a write with a large response is never sent without its key', async () => {
  for (const [status, code, mayBeApplied] of [[400, 'answer_too_large', false], [409, 'already_applied', true]]) {
    let writes = 0;
    function refusingFetch(url, init) {
      if (init.method !== 'POST') return fetch(url, init);
      writes += 1;
      return Response.json({ code }, { status });
    }
    const writing = new Rast({ fetch: refusingFetch }).transaction({ then: [{ add: { key: 'javascript/large' } }] });
    await assert.rejects(writing, { code, mayBeApplied });
    assert.equal(writes, 1);
  }
});

await test('slots are reused, also after an abort, until a clone has used them', async () => {
  const keys = [];
  const controller = new AbortController();
  const client = new Rast({
    fetch(url, init) {
      if (init.method !== 'PUT') return fetch(url, init);
      keys.push(init.headers['idempotency-key'].match(/^rast-slot:([\w-]{1,32}):(\d+):([\w-]{1,32})$/).slice(1));
      if (keys.length === 2) controller.abort();
      return keys.length === 3 ? Response.json({ code: 'idempotency_superseded' }, { status: 409 }) : fetch(url, init);
    },
  });
  await client.put('javascript/slot', '1');
  await assert.rejects(client.put('javascript/slot', '2', { signal: controller.signal }), { name: 'AbortError' });
  await assert.rejects(client.put('javascript/slot', '3'), { code: 'idempotency_superseded', mayBeApplied: true });
  await client.put('javascript/slot', '4');
  const positions = keys.map(([slot, sequence]) => [slot === keys[0][0], sequence]);
  assert.deepEqual(positions, [[true, '1'], [true, '2'], [true, '3'], [false, '1']]);
  assert.equal(new Set(keys.map(key => key[2])).size, 4);
});

await test('a full idempotency table is reported, and stops neither locks nor registrations', async () => {
  const refusal = () => Response.json({ code: 'idempotency_full' }, { status: 429, headers: { 'Retry-After': '1' } });
  const client = new Rast({ fetch: (url, init) => init.headers['idempotency-key'] ? refusal() : fetch(url, init) });
  await client.get('absent');
  const adding = client.add('full/count', 1, { timeoutMs: 900 });
  await assert.rejects(adding, { code: 'idempotency_full', mayBeApplied: false });
  await client.lock('lock/full', () => client.register('full/service', 'a', () => {}));
  assert.deepEqual([await rast.get('lock/full'), ...await rast.list('full/')], [null]);
});

await test('locks and registrations recognize their own writes after lost responses', async () => {
  let writes = 0;
  async function losingFetch(url, init) {
    const response = await fetch(url, init);
    if (/\/(kv|lock)\//.test(url) && init.body && writes++ % 2 === 0) throw new Error('the response is lost');
    return response;
  }
  const client = new Rast({ fetch: losingFetch });
  const check = async lock => assert.equal((await rast.entry(lock.key)).revision, lock.fence);
  await client.lock('lock/own', check, { value: 'me' });
  assert.equal((await client.register('javascript/own', 'me', () => rast.entry('javascript/own'))).version, 1);
});

await test('update repeats after a conflict, and keeps the expiry and the type', async () => {
  const key = 'javascript/updated';
  assert.equal(await rast.update(key, value => `${value}`), 'null');
  await rast.put(key, '1');
  const result = await rast.update(key, async value => {
    if (value === '1') await rast.put(key, '2', { ttl: 3600, headers: { 'Content-Type': 'application/json' } });
    return `${value}0`;
  });
  const { value, ttl, contentType } = await rast.entry(key);
  assert.deepEqual([result, value, ttl > 3000, contentType], ['20', '20', true, 'application/json']);
  await assert.rejects(rast.update(key, () => 5), TypeError);
  await assert.rejects(rast.update(key, () => new Promise(() => {}), { timeoutMs: 500 }), { mayBeApplied: false });
});

await test('a view reports an outage within seconds, and sees other values at the same revisions', async () => {
  await rast.put('javascript/view', 'old');
  let isDown = false;
  let value = 'old';
  async function replacingFetch(url, init) {
    const response = await fetch(url, init);
    if (isDown) throw new Error('the node is down');
    if (response.status !== 200) return response;
    return new Response((await response.text()).replace('"old"', `"${value}"`), response);
  }
  const client = new Rast({ fetch: replacingFetch, timeoutMs: 300_000 });
  const view = await client.view('javascript/view', { onError() {} });
  assert.deepEqual([view.isStale, [...view]], [false, [['javascript/view', 'old']]]);
  isDown = true;
  await until(() => view.isStale);
  [isDown, value] = [false, 'new'];
  await until(() => !view.isStale);
  assert.equal(view.get('javascript/view'), 'new');
  await client.close();
  await assert.rejects(client.get('absent'), { code: 'closed' });
});

await test('a short timeout leaves time for another node, and is an upper limit', async () => {
  const silent = createServer().listen(0, '127.0.0.1').unref();
  await once(silent, 'listening');
  silent.on('connection', socket => socket.unref());
  const frozen = `http://127.0.0.1:${silent.address().port}`;
  const attempts = [];
  const recordingFetch = (url, init) => attempts.push(url) && fetch(url, init);
  const client = new Rast({ endpoints: [frozen, ...rast.endpoints], fetch: recordingFetch });
  // On a busy machine, the second node may be too slow as well.
  await client.get('absent', { timeoutMs: 900 }).catch(() => {});
  assert.ok(attempts.some(url => !url.startsWith(frozen)));
  const start = performance.now();
  await assert.rejects(new Rast({ endpoints: frozen }).put('a', 'b', { timeoutMs: 100 }), { code: 'unreachable' });
  assert.ok(performance.now() - start < 5000);
  silent.close();
});

await test('a CA file does not change the default endpoint', () => {
  delete process.env.RAST_ENDPOINTS;
  assert.deepEqual(new Rast().endpoints, ['http://127.0.0.1:8001']);
});

await test('a token goes to another host only with TLS', () => {
  delete process.env.RAST_CACERT;
  const { endpoints } = new Rast({ endpoints: 'localhost,kv.invalid' });
  assert.deepEqual(endpoints, ['http://localhost:8001', 'https://kv.invalid:8001']);
});
