// Tests what only the JavaScript package has. The process must exit on its own, so nothing may stay open.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import dns from 'node:dns';
import { getEventListeners, once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { Rast } from 'rast-client';
import { parse, stringify } from './node_modules/rast-client/src/json.js';
import { ResponseTimes } from './node_modules/rast-client/src/response-times.js';

const rast = new Rast();

function runNode(program, variables) {
  return String(execFileSync(process.execPath, ['-e', program], { env: { ...process.env, ...variables } }));
}

/** Returns a function that makes the same random choices in every run. */
function picker() {
  let seed = 1;
  return choices => {
    seed = seed * 48271 % 2147483647;
    return choices[seed % choices.length];
  };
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
    const states = rast.follow('lock/aborted/', { signal });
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

await test('a finished call leaves no listener on its signal', async () => {
  const { signal } = new AbortController();
  await Promise.all([rast.get('absent', { signal }), rast.update('javascript/signal', () => 'x', { signal })]);
  await rast.lock('lock/signal', () => rast.register('javascript/signal', 'x', () => {}, { signal }), { signal });
  (await rast.view('javascript/signal', { signal })).close();
  for await (const _ of rast.follow('javascript/signal', { signal })) break;
  const since = await rast.put('javascript/signal', 'y') - 1;
  for await (const _ of rast.watch('javascript/signal', { since, signal })) break;
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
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
  const pick = picker();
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
    for (const secret of [key, `./${key}`, key.split('\n')[1], `secrets/${key.split('\n')[1]}.pem`]) {
      const options = { cert: 'secrets/alice.pem', key: 'secrets/alice-key.pem', [option]: secret };
      assert.throws(() => new Rast(options), error => !inspect(error).includes(key.split('\n')[1].slice(8)));
    }
  }
});

await test('TLS files are read as Windows saves them', async () => {
  for (const encoding of ['utf-8', 'utf-16le']) {
    const options = { cacert: process.env.RAST_CACERT, cert: 'secrets/alice.pem', key: 'secrets/alice-key.pem' };
    for (const [name, path] of Object.entries(options)) {
      options[name] = `windows-${name}.pem`;
      writeFileSync(options[name], `\ufeff${readFileSync(path, 'utf-8').replaceAll('\n', '\r\n')}`, encoding);
    }
    assert.equal(await new Rast({ ...options, endpoints: process.env.MUTUAL_TLS_ENDPOINT }).get('absent'), null);
  }
});

await test('a CA file needs no root certificate, where Node.js allows that', async () => {
  const reading = new Rast({ cacert: 'secrets/node.pem' }).get('absent');
  if (process.version.startsWith('v18.')) await assert.rejects(reading, /including the root certificate/);
  else assert.equal(await reading, null);
});

await test('an unusable TLS file is refused with its cause', () => {
  writeFileSync('der.pem', new X509Certificate(readFileSync(process.env.RAST_CACERT)).raw);
  assert.throws(() => new Rast({ cacert: 'der.pem' }), /der.pem is not PEM/);
  assert.throws(() => new Rast({ cacert: 'secrets/alice-key.pem' }), /contains no certificate/);
  assert.throws(() => new Rast({ cacert: 'secrets' }), /cannot read the CA file secrets: EISDIR/);
  assert.throws(() => new Rast({ cacert: 'missing.pem' }), /the CA file does not exist/);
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
  for (const key of ['lock/named/a b', 'election/a/../%2F?', 'lock/elections/a', `lock/${'long'.repeat(248)}`]) {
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

await test('a timeout of 0 allows one attempt of an update', async () => {
  let attempts = 0;
  const interfere = () => rast.put('javascript/contested', String(attempts += 1)).then(() => 'lost');
  await assert.rejects(rast.update('javascript/contested', interfere, { timeoutMs: 0 }), { code: 'condition_failed' });
  assert.equal(attempts, 1);
});

await test('an update creates a key that is deleted during its change', async () => {
  for (const key of ['javascript/vanishing', '.']) {
    await rast.put(key, 'old', { ttl: '1h' });
    assert.equal(await rast.update(key, value => rast.delete(key).then(() => `after ${value}`)), 'after null');
    await rast.delete(key);
  }
});

/** A client whose watches receive only the events that the test sends. */
function clientWithScriptedWatch() {
  const script = { lists: 0, positions: [], refusal: undefined, isDown: false, stream: undefined };
  script.send = (event, id, key, value) => {
    script.stream.enqueue(Buffer.from(`${JSON.stringify({ event, id, key, value, encoding: value && 'utf-8' })}\n`));
  };
  async function scriptedFetch(url, init) {
    if (script.isDown) throw new Error('the node is down');
    if (url.includes('/kv?') && !url.includes('limit=')) script.lists += 1;
    if (!url.includes('/watch?')) return fetch(url, init);
    const { refusal } = script;
    script.refusal = undefined;
    if (refusal) return refusal;
    script.positions.push(init.headers['last-event-id']);
    return new Response(new ReadableStream({
      start(stream) {
        script.stream = stream;
        script.send('progress', init.headers['last-event-id']);
        init.signal.addEventListener('abort', () => stream.error(init.signal.reason));
      },
    }));
  }
  return { script, client: new Rast({ fetch: scriptedFetch, timeoutMs: 300_000 }) };
}

await test('a view shows a transaction only when its last event has arrived', async () => {
  const { script, client } = clientWithScriptedWatch();
  await rast.put('halves/a', 'old');
  const view = await client.view('halves/');
  const next = view.revision + 1;
  await until(() => script.positions.length === 1);
  script.send('delete', `${next}.0`, 'halves/a');
  script.stream.close();
  await until(() => script.positions.length === 2);
  assert.deepEqual([script.positions[1], view.revision, ...view], [`${next}.0`, next - 1, ['halves/a', 'old']]);
  script.send('put', `${next}`, 'halves/b', 'new');
  await until(() => view.revision === next);
  assert.deepEqual([script.lists, ...view], [1, ['halves/b', 'new']]);
  await client.close();
});

await test('a view reloads after a gap and after an outage, which it reports', async () => {
  const { script, client } = clientWithScriptedWatch();
  const view = await client.view('gaps/', { onError() {} });
  await until(() => script.positions.length === 1);
  await rast.put('gaps/a', 'missed');
  script.send('put', `${view.revision + 1}.0`, 'gaps/half', 'never');
  script.refusal = Response.json({ code: 'compacted' }, { status: 410 });
  script.stream.close();
  await until(() => script.positions.length === 2);
  assert.deepEqual([view.isStale, ...view], [false, ['gaps/a', 'missed']]);

  script.isDown = true;
  script.stream.close();
  await until(() => view.isStale);
  await rast.put('gaps/a', 'current');
  script.isDown = false;
  await until(() => !view.isStale);
  assert.deepEqual([...view], [['gaps/a', 'current']]);
  await client.close();
  await assert.rejects(client.get('absent'), { code: 'closed' });
});

await test('a view is stale while its watch delivers nothing', async () => {
  let isBuffered = true;
  const bufferingFetch = (url, init) => isBuffered && url.includes('/watch?') ? new Response('') : fetch(url, init);
  const reports = [];
  const view = await new Rast({ fetch: bufferingFetch }).view('buffered/', { onError: error => reports.push(error) });
  await rast.put('buffered/a', 'missed');
  await until(() => reports.length);
  assert.match(reports[0].message, /a proxy may buffer it/);
  assert.ok(view.isStale);
  isBuffered = false;
  await until(() => !view.isStale);
  assert.deepEqual([...view], [['buffered/a', 'missed']]);
  view.close();
});

await test('a view equals a list after random changes, which it does not download again', async () => {
  let lists = 0;
  function countingFetch(url, init) {
    if (url.includes('/kv?')) lists += 1;
    return fetch(url, init);
  }
  const view = await new Rast({ fetch: countingFetch }).view('random/');
  const pick = picker();
  const names = ['a', 'a/b', 'B', 'é', '\ufeff', '\uff5e', '😀', '😁', '\n'];
  const operations = [
    key => ({ put: { key, value: pick(['', 'x', 'é'.repeat(50_000)]) } }),
    key => ({ put: { key, value: key } }),
    key => ({ put: { key, base64: '/w==' } }),
    key => ({ delete: { key } }),
  ];
  for (let round = 0; round < 30; round += 1) {
    const [before, iteration] = [[...view], view.entries()];
    const keys = new Set(Array.from({ length: 4 }, () => `random/${pick(names)}`));
    const then = [...Array.from(keys, key => pick(operations)(key)), { add: { key: 'random/rounds' } }];
    const { revision } = await rast.transaction({ then });
    await until(() => view.revision >= revision);
    const texts = (await rast.list('random/')).filter(({ value }) => value !== null);
    assert.deepEqual([...view], texts.map(({ key, value }) => [key, value]));
    assert.deepEqual([...iteration], before);
  }
  view.close();
  assert.equal(lists, 1);
});

await test('follow skips to the latest values, and a dropped follow lets the process exit', async () => {
  const { script, client } = clientWithScriptedWatch();
  const states = client.follow('latest/');
  assert.equal((await states.next()).value.size, 0);
  const waiting = states.next();
  await until(() => script.positions.length === 1);
  for (const step of [1, 2, 3]) script.send('put', `${Number(script.positions[0]) + step}`, 'latest/a', `${step}`);
  assert.deepEqual([...(await waiting).value], [['latest/a', '3']]);
  // The unattended watch is closed, so only a new list can show this write.
  await until(() => script.stream.desiredSize === null);
  await rast.put('latest/a', 'listed');
  assert.deepEqual([...(await states.next()).value], [['latest/a', 'listed']]);
  await rast.follow('latest/').next();
});

await test('every address of a host is tried', async () => {
  const { lookup } = dns;
  const addresses = [{ address: '::1', family: 6 }, { address: '127.0.0.1', family: 4 }];
  dns.lookup = (_, { all }, done) => setImmediate(() => all ? done(null, addresses) : done(null, '::1', 6));
  try {
    const endpoints = rast.endpoints[0].replace('127.0.0.1', 'localhost');
    assert.equal(await new Rast({ endpoints }).get('absent'), null);
  } finally {
    dns.lookup = lookup;
  }
});

await test('variables that would be ignored are refused', () => {
  for (const [name, message] of [['RAST_CONTEXT', /set RAST_ENDPOINTS/], ['RAST_KEY', /set RAST_CERT/]]) {
    process.env[name] = 'secrets/alice-key.pem';
    assert.throws(() => new Rast(), message);
    // Options replace the variables.
    new Rast({ endpoints: rast.endpoints, cert: '' });
    delete process.env[name];
  }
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

await test('the tolerance requires two slow nodes', () => {
  const times = new ResponseTimes();
  times.note('a', 3000);
  assert.equal(times.toleranceMs, 0);
  times.note('b', 2000);
  times.note('b', 1);
  times.note('c', 1);
  assert.equal(times.toleranceMs, 4000);
});

await test('if two nodes are slow, a keepalive leaves a silent node early, and the calls stay there', async () => {
  const attempts = [];
  async function slowFetch(url) {
    const { hostname, pathname, searchParams } = new URL(url);
    if (pathname === '/status') return sleep(700, new Response('{"cluster":{"id":"a"}}'));
    attempts.push({ node: hostname, timeoutMs: parseInt(searchParams.get('timeout')) });
    if (hostname === 'a') return new Response('{"code":"shutting_down"}', { status: 503 });
    return hostname === 'b' && pathname.endsWith('/keepalive') ? new Promise(() => {}) : new Response('{}');
  }
  const client = new Rast({ endpoints: ['http://a', 'http://b', 'http://c'], fetch: slowFetch });
  await client.request('GET', '/kv/key');
  await client.request('POST', '/leases/1/keepalive');
  await client.request('GET', '/kv/key');
  assert.deepEqual(attempts.map(each => each.node), ['a', 'b', 'b', 'c', 'b']);
  assert.equal(attempts[2].timeoutMs, 900);
  assert.ok(attempts[4].timeoutMs > 1200);
});

/** Runs `use` with a client of a node for which `respond` answers all requests except those for its status. */
async function withFakeNode(respond, use) {
  const server = createHttpServer((request, response) => {
    if (request.url === '/status') response.end('{"cluster":{"id":"a"}}');
    else respond(request, response.setHeader('Rast-Revision', 2));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = new Rast({ endpoints: `http://127.0.0.1:${server.address().port}` });
  try {
    await use(client);
  } finally {
    await client.close();
    server.closeAllConnections();
    server.close();
  }
}

await test('watches and long polls leave the connections of calls alone', async () => {
  const sockets = {};
  function respond({ url, socket }, response) {
    sockets[url.split('?')[0]] = socket;
    response.end('{"event": "delete", "key": "a", "revision": 3, "id": "3"}\n');
  }
  await withFakeNode(respond, async client => {
    await client.request('GET', '/kv/call');
    await client.request('GET', '/kv/poll', { waitMs: 1000 });
    for await (const _ of client.watch('a')) break;
  });
  assert.deepEqual(Object.keys(sockets), ['/kv/call', '/kv/poll', '/watch']);
  assert.ok(sockets['/kv/poll'] !== sockets['/kv/call']);
  assert.ok(sockets['/watch'] !== sockets['/kv/call']);
});

await test('a retry does not take another idle connection', async () => {
  const held = new Map();
  let resets = 0;
  function respond({ url, socket }, response) {
    if (url.startsWith('/kv/together')) {
      if (held.set(socket, response).size >= 8) for (const each of held.values()) each.end();
    } else if (held.has(socket)) {
      resets += 1;
      socket.destroy();
    } else {
      response.end();
    }
  }
  await withFakeNode(respond, async client => {
    await Promise.all(Array.from({ length: 8 }, () => client.request('GET', '/kv/together')));
    await client.request('GET', '/kv/retried');
  });
  // On a slow machine, the idle connections may have expired.
  assert.ok(resets <= 1, `${resets} attempts were reset`);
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
