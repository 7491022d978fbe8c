// The measurements of Benchmarks/javascript-client, for the node in RAST_ENDPOINTS.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Rast } from 'rast-client';

const [rounds, ...sizes] = process.argv.slice(2).map(Number);
const VALUE = 'x'.repeat(100);
const JSON_LINES = { accept: 'application/x-ndjson' };
const rast = new Rast();
const agent = new http.Agent({ keepAlive: true });

function respond(method, path, headers, body) {
  return new Promise((resolve, reject) => {
    http.request(rast.endpoints[0] + path, { method, headers, agent }, resolve).on('error', reject).end(body);
  });
}

async function bareText(...request) {
  const response = await respond(...request);
  let text = '';
  await once(response.setEncoding('utf-8').on('data', chunk => { text += chunk; }), 'end');
  assert.ok(response.statusCode < 300, text);
  return text;
}

const barePut = async (key, value) => JSON.parse(await bareText('PUT', `/kv/${key}`, {}, value)).revision;

async function bareList(prefix) {
  const text = await bareText('GET', `/kv?prefix=${prefix}`, JSON_LINES);
  return text.trimEnd().split('\n').map(line => JSON.parse(line));
}

/** A map that a watch updates, without failover or atomic transactions. */
async function bareView(prefix) {
  const view = new Map();
  for (const { key, value } of await bareList(prefix)) view.set(key, value);
  const response = await respond('GET', `/watch?prefix=${prefix}`, JSON_LINES);
  createInterface(response).on('error', () => {}).on('line', line => {
    const { event, key, value } = JSON.parse(line);
    if (event === 'put') view.set(key, value);
  });
  view.close = () => response.destroy();
  return view;
}

/** Returns the CPU time of one call in microseconds, including that of the garbage collector's threads. */
async function cpuTime(count, call) {
  globalThis.gc();
  const start = process.cpuUsage();
  for (let index = 0; index < count; index += 1) await call();
  const { user, system } = process.cpuUsage(start);
  return (user + system) / count;
}

let changes = 0;

/** Both variants write in the same way, and that write is included in their times. */
async function awaitChange(view, key) {
  const value = String(changes += 1).padEnd(VALUE.length);
  await barePut(key, value);
  while (view.get(key) !== value) await sleep(1);
}

/** Prints the medians of interleaved rounds. The first round only warms up the compiler. */
async function compare(name, size, ...variants) {
  const times = variants.map(() => []);
  for (let round = 0; round <= rounds; round += 1) {
    for (const [index, measure] of variants.entries()) times[index].push(await measure());
  }
  const [ours, bare] = times.map(each => each.slice(1).sort((some, other) => some - other)[Math.floor(rounds / 2)]);
  const figures = [size, ours, bare].map(number => Math.round(number).toLocaleString('en'));
  console.log(`| ${name} | ${figures.join(' | ')} | ${(ours / bare).toFixed(1)} |`);
  return ours;
}

console.log('| operation | keys | client CPU time (µs) | bare node:http (µs) | ratio |');
console.log('| --- | --- | --- | --- | --- |');
for (const size of sizes) {
  const prefix = `of-${size}/`;
  const keys = Array.from({ length: size }, (_, index) => `${prefix}${index}`);
  for (let start = 0; start < size; start += 500) {
    await rast.transaction({ then: keys.slice(start, start + 500).map(key => ({ put: { key, value: VALUE } })) });
  }
  const [key] = keys;
  const repeat = (count, ...calls) => calls.map(call => () => cpuTime(count, call));
  const lists = Math.ceil(20_000 / size);
  await compare('get', size, ...repeat(5000, () => rast.get(key), () => bareText('GET', `/kv/${key}`)));
  await compare('put', size, ...repeat(1000, () => rast.put(key, VALUE), () => barePut(key, VALUE)));
  await compare('list', size, ...repeat(lists, () => rast.list(prefix), () => bareList(prefix)));
  const views = [() => rast.view(prefix), () => bareView(prefix)];
  const loads = views.map(open => async () => {
    const view = await open();
    await awaitChange(view, key);
    view.close();
  });
  const load = await compare('view, until its first change', size, ...repeat(lists, ...loads));
  const change = await compare('view, each later change', size, ...views.map(open => async () => {
    const view = await open();
    return cpuTime(500, () => awaitChange(view, key)).finally(() => view.close());
  }));
  if (size >= 100_000) assert.ok(change <= load / 10, 'a change costs more than a tenth of loading the view');
}
agent.destroy();
