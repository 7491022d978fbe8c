# Chromium, on the dashboard of the node or proxy: browser.py URL FOLDER
# `browser.py URL FOLDER stay` only watches, through restarts of the nodes, until the key `after` is written.
import os
import shutil
import sys
import urllib.request

from playwright.sync_api import TimeoutError, sync_playwright

from steps import BEARER, TOKEN, run

url, folder, *stay = sys.argv[1:]

# Runs in the page. Reads ask a follower not to redirect, because the leader is another origin. Followers forward the
# writes of pages without being asked.
SCRIPT = """
const path = key => `/kv/${encodeURIComponent(folder + key)}`;
const small = 'günstig\\n';
async function request(path, options) {
  const answer = await fetch(path, { signal: AbortSignal.timeout(20000), headers, ...options });
  if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
  return answer;
}
const put = (key, body, options) => request(path(key), { method: 'PUT', body, ...options });
function received(key, opened, seconds) {
  return new Promise((resolve, reject) => {
    const source = new EventSource(`/watch?prefix=${encodeURIComponent(folder)}`);
    const end = (settle, result) => { source.close(); settle(result); };
    setTimeout(() => end(reject, new Error(`no event of ${key} in ${seconds} s`)), seconds * 1000);
    source.addEventListener('progress', opened, { once: true });
    source.addEventListener('put', event => JSON.parse(event.data).key === folder + key && end(resolve));
    source.onerror = () =>
      source.readyState === EventSource.CLOSED && end(reject, new Error('the EventSource has given up'));
  });
}
window.steps = {
  write: () => put('small', small),
  async stream() {
    const sent = Array.from({ length: 20 }, (_, number) => `${String(number).padEnd(49999, 'x')}\\n`);
    const body = new Blob(sent).stream();
    await put('streamed', body, { duplex: 'half' });
    const stored = await (await request(path('streamed') + '?redirect=no')).text();
    if (stored !== sent.join('')) throw new Error(`${stored.length} bytes were stored`);
  },
  async read() {
    await writeOutside('small', small);
    if (await (await request(path('small') + '?redirect=no')).text() !== small) throw new Error('another value');
  },
  async list() {
    const { entries } = await (await request(`/kv?prefix=${encodeURIComponent(folder)}&redirect=no`)).json();
    if (!entries.length) throw new Error('no entries');
  },
  async watch() {
    const { body } = await request(`/watch?prefix=${encodeURIComponent(folder)}`);
    const reader = body.pipeThrough(new TextDecoderStream()).getReader();
    let text = (await reader.read()).value;
    await put('watched', 'new');
    while (!text.includes('"value":"new"')) {
      const { done, value } = await reader.read();
      if (done) throw new Error(`the stream ended: ${text}`);
      text += value;
    }
    await reader.cancel();
  },
  async refused() {
    const statusOf = async headers => (await fetch('/kv/outside', { headers })).status;
    const found = `${await statusOf({ 'X-Requested-With': 'fetch' })} ${await statusOf(headers)}`;
    if (found !== '401 403') throw new Error(found);
  },
  events: () => new Promise((resolve, reject) =>
    received('event', () => writeOutside('event', 'new').catch(reject), 20).then(resolve, reject)),
  restart: () => received('after', () => console.log('opened'), 600),
};
"""


def write_outside(key, value):
    """Writes a key, also where a page may only read."""
    request = urllib.request.Request(f"{url}/kv/{folder}{key}?redirect=no", value.encode(), BEARER, method="PUT")
    urllib.request.urlopen(request, timeout=20).close()


def save_on_dashboard(page):
    if TOKEN:
        page.fill("#token", TOKEN)
        page.keyboard.press("Enter")
    page.click("text=New key")
    page.fill("#name", f"{folder}typed")
    page.fill("#value", "typed")
    page.click("#save")
    outcome = page.locator("#outcome")
    try:
        outcome.filter(has_text="at revision").wait_for(timeout=10000)
    except TimeoutError:
        raise ValueError(outcome.text_content()) from None


def step(page, name):
    return lambda: page.evaluate(f"window.steps.{name}().then(() => null)")


with sync_playwright() as play:
    browser = play.chromium.launch(
        executable_path=shutil.which("chromium"), env=os.environ | {"HOME": os.environ["BROWSER_HOME"]},
        # Chromium cannot use its sandbox as root.
        args=["--no-sandbox"] if os.getuid() == 0 else [])
    page = browser.new_page()
    page.on("console", lambda line: line.text == "opened" and print("opened", flush=True))
    page.expose_function("writeOutside", write_outside)
    page.goto(url + "/")
    page.evaluate("([folder, headers]) => {" + SCRIPT + "}", [folder, BEARER])
    if stay:
        run(restart=step(page, "restart"))
    else:
        names = ["write", "stream", "read", "list", *(["watch", "refused"] if TOKEN else ["events"])]
        steps = {name: step(page, name) for name in names}
        run(**steps, dashboard=lambda: save_on_dashboard(page))
    browser.close()
