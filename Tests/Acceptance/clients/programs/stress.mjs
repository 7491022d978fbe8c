// The JavaScript worker of check-stress. stress.py has the same tasks.
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Rast, RastError } from 'rast-client';

const [name, seed, kindList] = process.argv.slice(2);
const kinds = kindList.split(',');
const LOCKS = ['lock/shared', 'election/shared'];
const BURST = 300;
// The longest pause between rounds, in seconds. Impatient calls abandon their connections and do not slow down with
// the cluster, so frequent ones would swamp a slow machine with TLS handshakes.
const PAUSES = { count: 2, hurry: 10, cancel: 10 };
// No round begins while an increment has been running for longer than this.
const BACKLOG_SECONDS = 1.5;

const rast = new Rast();
const report = (event, fields) => console.log(JSON.stringify({ event, ...fields }));
const seconds = () => Number(process.hrtime.bigint()) / 1e9;
const times = (count, make) => Array.from({ length: count }, (_, index) => make(index));
let isStopping = false;
// When each of the running increments began.
const incrementStarts = new Set();
const hasBacklog = () => [...incrementStarts].some(start => seconds() > start + BACKLOG_SECONDS);
// The duration of the last call that had ample time, in seconds.
let latency = 0;

function generator(number) {
  let state = (Number(seed) * 7919 + number * 104_729) % 2_147_483_646 + 1;
  return () => {
    state = state * 48_271 % 2_147_483_647;
    return state / 2_147_483_647;
  };
}

async function until(what, holds) {
  for (const deadline = seconds() + 60; !await holds(); await sleep(50)) assert.ok(seconds() < deadline, what);
}

/** Reports the outcome of a call that increments a counter, unless it returns null. */
async function increment(key, call) {
  const start = seconds();
  incrementStarts.add(start);
  try {
    const sum = await call();
    if (sum !== null) report('added', { key, sum: Number(sum), start, end: seconds() });
    return sum;
  } catch (error) {
    if (error.mayBeApplied !== false) report('unknown', { key });
    throw error;
  } finally {
    incrementStarts.delete(start);
  }
}

async function incrementUnder(lock) {
  const start = seconds();
  const key = `count/${lock.key}`;
  const sum = Number(await rast.get(key)) + 1;
  const write = { if: [lock.guard], then: [{ put: { key, value: String(sum) } }] };
  await increment(key, async () => (await rast.transaction(write)).succeeded ? sum : null);
  const end = seconds();
  if (lock.isHeld) report('held', { key: lock.key, fence: lock.fence, start, end });
}

const pick = (random, choices) => choices[Math.floor(random() * choices.length)];

// Each function is one round of a task.
const ROUNDS = {
  async count() {
    const start = seconds();
    await increment('count/exact', () => rast.add('count/exact'));
    latency = seconds() - start;
  },

  /** The timeouts grow with the latency, because on a slow machine no call could finish within a second. */
  async hurry(random) {
    const timeoutMs = 1000 * random() * Math.min(Math.max(1, 6 * latency), 30);
    const start = seconds();
    try {
      if (random() < 0.8) await increment('count/hurried', () => rast.add('count/hurried', 1, { timeoutMs }));
      else await rast.lock(pick(random, LOCKS), () => {}, { ttlMs: 5000, timeoutMs });
    } finally {
      assert.ok(seconds() < start + timeoutMs / 1000 + 14, 'a call has ignored its timeout');
    }
  },

  async cancel(random) {
    const signal = AbortSignal.timeout(Math.floor(100 * random() ** 2));
    const call = random() < 0.7
      ? increment('count/cancelled', () => rast.add('count/cancelled', 1, { signal }))
      : rast.lock(pick(random, LOCKS), () => {}, { ttlMs: 5000, signal });
    await call.catch(error => { if (error !== signal.reason) throw error; });
  },

  update(_, number) {
    const key = `count/updated/${number % 7}`;
    return increment(key, () => rast.update(key, value => String(Number(value) + 1)));
  },

  lock: random => rast.lock(pick(random, LOCKS), incrementUnder, { ttlMs: 5000 }),

  async register(random, number) {
    const key = `services/${name}/${number}`;
    const start = seconds();
    await rast.register(key, name, async () => {
      assert.ok(await rast.get(key) === name || seconds() > start + 5, 'a registered key is absent');
      await sleep(3000 * random());
    }, { ttlMs: 5000 });
  },

  async watch(random) {
    const { revision, 0: entry } = await rast.list('count/exact');
    let last = Number(entry?.value ?? 0);
    const goal = last + 300 * random();
    for await (const event of rast.watch('count/exact', { since: revision })) {
      assert.equal(Number(event.value), last += 1, 'a watch has a gap or a duplicate');
      if (last >= goal || isStopping) break;
      // A slow consumer.
      if (random() < 0.005) await sleep(5000);
    }
  },

  async view(random, number) {
    const view = await rast.view('pair/');
    try {
      const value = `${name} ${number} ${random()}`;
      const { revision } = await rast.transaction({ then: ['pair/a', 'pair/b'].map(key => ({ put: { key, value } })) });
      // The view stays open for a while, so that faults interrupt its watch while other tasks write.
      const end = seconds() + 5 * random();
      await until('a view has not caught up', () => {
        assert.equal(view.get('pair/a'), view.get('pair/b'), 'a view shows half of a transaction');
        assert.ok(view.revision !== revision || view.get('pair/a') === value, 'a view has missed a change');
        return view.revision >= revision && seconds() > end;
      });
    } finally {
      view.close();
    }
  },
};

const successes = Object.fromEntries(kinds.map(kind => [kind, 0]));

async function attempt(kind, action) {
  try {
    await action();
    successes[kind] += 1;
  } catch (error) {
    if (error instanceof RastError) report('error', { kind, code: error.code, text: error.message });
    else report('failure', { text: `${kind}: ${error.stack}` });
  }
}

async function repeat(number) {
  const kind = kinds[number % kinds.length];
  const random = generator(number);
  while (!isStopping) {
    do await sleep(1000 * (PAUSES[kind] ?? 4) * random()); while (hasBacklog());
    await attempt(kind, () => ROUNDS[kind](random, number));
  }
}

/** A watch ends only at an event, so this keeps counting until the tasks have finished. */
async function awaitTasks(tasks) {
  while (!await Promise.race([tasks, sleep(200)])) await attempt('count', ROUNDS.count);
}

/** Ends every kind of wait at once. Its leases have a TTL longer than the test, so they must be revoked. */
async function closeWhileWaiting() {
  const client = new Rast();
  const key = `lock/closing/${name}`;
  await rast.lock(key, async ({ lease }) => {
    const drain = async changes => { for await (const _ of changes); };
    const loops = [drain(client.follow('quiet/')), drain(client.watch('quiet/'))];
    const waits = times(5, () => client.lock(key, assert.fail, { ttl: '10m' }).catch(error => error.code));
    const view = await client.view('quiet/');
    // A lease whose grant is interrupted can only expire, so all waiters must be in the queue first.
    const places = async () => (await rast.list(`lock-queue/closing/${name}/`)).filter(each => each.lease !== lease);
    await until('the waiters have not queued', async () => (await places()).length === 5);
    await client.close();
    await Promise.all(loops);
    assert.deepEqual([view.isStale, ...await Promise.all(waits)], [true, ...times(5, () => 'closed')]);
  }, { ttl: '10m' });
}

const input = createInterface(process.stdin)[Symbol.asyncIterator]();
await rast.lock(`election/${name}`, async leadership => {
  const burst = index => rast.lock(`lock/order/${name}/${index}`, () => sleep(10), { timeoutMs: 60_000 });
  await attempt('burst', () => Promise.all(times(BURST, burst)));
  report('ready');
  const taskCount = Number((await input.next()).value);
  const tasks = Promise.all(times(taskCount, repeat));
  await input.next();
  isStopping = true;
  await awaitTasks(tasks);
  if (leadership.signal.aborted) report('failure', { text: 'the lock of the election was lost' });
}, { ttlMs: 20_000 });
if (kinds.includes('cancel')) await attempt('cancel', closeWhileWaiting);
await rast.close();
for (const kind of kinds) report('done', { kind, rounds: successes[kind] });
report('closed');
await input.next();
