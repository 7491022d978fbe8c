// Node's fetch and EventSource: node --experimental-eventsource node.mjs URL FOLDER
// `node.mjs URL FOLDER stay` only watches, through restarts of the nodes, until the key `after` is written.
const [url, folder, stay] = process.argv.slice(2);
const small = 'günstig\n';
const token = process.env.RAST_TOKEN, headers = token ? { Authorization: `Bearer ${token}` } : {};
const patience = () => ({ signal: AbortSignal.timeout(20000) });

function check(holds, problem) {
  if (!holds) throw new Error(problem);
}

async function request(path, options) {
  const answer = await fetch(url + path, { ...patience(), headers, ...options });
  check(answer.ok, `${answer.status} ${await (answer.ok ? '' : answer.text())}`);
  return answer;
}

const put = (key, body, options) => request(`/kv/${folder}${key}`, { method: 'PUT', body, ...options });

/** Resolves when the EventSource has received a `put` of the key. Calls `opened` at the first event. */
function received(key, opened, seconds) {
  return new Promise((resolve, reject) => {
    const source = new EventSource(`${url}/watch?prefix=${folder}`);
    const end = (settle, result) => { clearTimeout(timer); source.close(); settle(result); };
    const timer = setTimeout(() => end(reject, new Error(`no event of ${key} in ${seconds} s`)), seconds * 1000);
    source.addEventListener('progress', opened, { once: true });
    source.addEventListener('put', event => {
      if (JSON.parse(event.data).key === folder + key) end(resolve);
    });
    source.addEventListener('error', () => {
      if (source.readyState === EventSource.CLOSED) end(reject, new Error('the EventSource has given up'));
    });
  });
}

const steps = {
  write: () => put('small', small),
  async stream() {
    const sent = Array.from({ length: 20 }, (_, number) => `${String(number).padEnd(49999, 'x')}\n`);
    await put('streamed', ReadableStream.from(sent.map(line => new TextEncoder().encode(line))), { duplex: 'half' });
    const stored = await (await request(`/kv/${folder}streamed`)).text();
    check(stored === sent.join(''), `${stored.length} bytes were stored`);
  },
  async read() {
    check(await (await request(`/kv/${folder}small`)).text() === small, 'another value');
  },
  async list() {
    const { entries } = await (await request(`/kv?prefix=${folder}&keys=true`)).json();
    check(entries.some(entry => entry.key === `${folder}small`), JSON.stringify(entries));
  },
  async watch() {
    let text = '';
    for await (const bytes of (await request(`/watch?prefix=${folder}`)).body) {
      if (!text) await put('watched', 'new');
      text += new TextDecoder().decode(bytes);
      if (text.includes('"value":"new"')) return;
    }
    check(false, `the stream ended: ${text}`);
  },
};

const events = () => new Promise((resolve, reject) => {
  received('event', () => put('event', 'new').catch(reject), 20).then(resolve, reject);
});

async function refused() {
  const statusOf = async headers => (await fetch(`${url}/kv/outside`, { ...patience(), headers })).status;
  const found = `${await statusOf({})} ${await statusOf(headers)}`;
  check(found === '401 403', found);
}

const restart = () => received('after', () => console.log('opened'), 600);

for (const [name, step] of Object.entries(stay ? { restart } : token ? { ...steps, refused } : { ...steps, events })) {
  try {
    await step();
    console.log(name, 'ok');
  } catch (error) {
    const cause = error.cause ? ` (${error.cause.message})` : '';
    console.log(name, `${error.name}: ${error.message}${cause}`.replaceAll('\n', ' ').slice(0, 300));
  }
}
process.exit();
