// Runs the commands of remote.py, which use Python's names and units, with the JavaScript client.
import { createInterface } from 'node:readline';
import { Rast, RastError } from 'rast-client';

const clients = new Map();
const locks = new Map();
const releases = new Map();
const camelCase = name => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());

function decode(_, value) {
  if (value?.$bytes !== undefined) return Buffer.from(value.$bytes, 'hex');
  return value?.$integer ? BigInt(value.$integer) : value;
}

function encode(name, value) {
  if (this[name] instanceof Uint8Array) return { $bytes: Buffer.from(this[name]).toString('hex') };
  if (value instanceof Map) return Object.fromEntries(value);
  return typeof value === 'bigint' ? { $integer: String(value) } : value ?? null;
}

function translate([name, value]) {
  const isSeconds = ['timeout', 'ttl'].includes(name) && typeof value === 'number';
  return isSeconds ? [`${name}Ms`, 1000 * value] : [camelCase(name), value];
}

async function run({ number, client, method, arguments: values, options }, report) {
  options = Object.fromEntries(Object.entries(options).map(translate));
  const rast = clients.get(client);
  const hold = lock => new Promise(resolve => {
    locks.set(number, lock);
    releases.set(number, resolve);
    report({ value: lock && { fence: lock.fence, guard: lock.guard, lease: lock.lease } });
    lock?.signal.addEventListener('abort', () => report({ value: 'lost' }));
  });
  switch (method) {
    case 'connect':
      clients.set(number, new Rast(options));
      return clients.get(number).endpoints;
    case 'is_held':
      return locks.get(values[0]).isHeld;
    case 'release':
      return releases.get(values[0])('released');
    case 'watch':
    case 'follow':
      for await (const value of rast[method](...values, options)) report({ value });
      return null;
    case 'lock':
    case 'register':
      return rast[method](...values, hold, options);
    default:
      return rast[camelCase(method)](...values, ...(Object.keys(options).length ? [options] : []));
  }
}

for await (const line of createInterface(process.stdin)) {
  const command = JSON.parse(line, decode);
  const report = fields => console.log(JSON.stringify({ number: command.number, ...fields }, encode));
  run(command, report).then(value => report({ value }), error => {
    const otherCode = error instanceof TypeError || error instanceof RangeError ? 'argument' : 'crash';
    const code = error instanceof RastError ? error.code : otherCode;
    report({ code, text: error.stack, may_be_applied: error.mayBeApplied ?? false });
  });
}
