// Uses the client until the file `stop` exists, and prints a line for each result. load.py does the same.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Rast } from 'rast-client';

const rast = new Rast();
const ODD_KEY = 'odd/a b+%?#&/../Zürich';

async function count() {
  console.log(`count ${await rast.add('count')}`);
  await sleep(30);
}

async function incrementUnderLock() {
  await rast.lock('lock', async lock => {
    const number = Number(await rast.get('locked')) + 1;
    const write = { if: [lock.guard], then: [{ put: { key: 'locked', value: String(number) } }] };
    if ((await rast.call('POST', '/txn', write)).succeeded) console.log(`lock ${number} ${lock.fence}`);
  }, { ttlMs: 5000 });
  await sleep(50);
}

async function follow() {
  for await (const values of rast.follow('config/', 500)) console.log(`cache ${values.size}`, ...new Set(values.values()));
}

async function repeat(action) {
  while (!existsSync('stop')) await action();
}

await rast.put(ODD_KEY, 'Å\u2028');
assert.deepEqual((await rast.follow(ODD_KEY).next()).value, new Map([[ODD_KEY, 'Å\u2028']]));
assert.equal(await rast.get('absent'), null);
for (let isRenewed = false; !isRenewed;) {
  await rast.lock('javascript/lock', async kept => {
    // Only keepalives hold it for longer than its TTL. A stalled machine can lose it.
    await sleep(2100);
    isRenewed = kept.isHeld;
    await rast.call('DELETE', '/kv/javascript/lock');
    while (kept.isHeld) await sleep(50);
  }, { ttlMs: 2000 });
}
follow();
await Promise.all([count, count, incrementUnderLock].map(repeat));
process.exit(0);
