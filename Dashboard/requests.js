// Sends requests to this node, and explains errors. Paths are relative, so that a proxy can serve the page anywhere.
/** With `X-Requested-With`, a `401` has no Basic challenge, for which the browser would open its own dialog. */
const commonHeaders = () => ({ 'X-Requested-With': 'fetch', ...(token ? { Authorization: `Bearer ${token}` } : {}) });

/**
 * Sends a request. `status` is -1 without a response, and 0 for a redirect. `isRaw` parses only errors. With
 * `isStream`, a success has the unread `stream`.
 * @type {(path: string, options?: any) => Promise<any>}
 */
async function request(path, { patience = 8000, headers, isRaw, isStream, ...options } = {}) {
  const sent = token;
  try {
    const answer = await fetch(path, {
      cache: 'no-store', redirect: 'manual', signal: AbortSignal.timeout(patience), ...options,
      headers: { ...commonHeaders(), ...headers },
    });
    // A late refusal of an earlier token says nothing about the present one.
    if (answer.status === 401 && sent === token) requireSignIn();
    if (isStream && answer.ok) return { status: answer.status, headers: answer.headers, stream: answer.body };
    const text = await answer.text();
    const isJSON = text && !(isRaw && answer.ok) && answer.headers.get('Content-Type')?.includes('json');
    return { status: answer.status, headers: answer.headers, text, body: isJSON ? JSON.parse(text) : null };
  } catch (error) {
    return { status: -1, headers: new Headers(), text: '', body: null, error: String(error.message || error) };
  }
}
/** Yields the complete lines of a stream, as many at a time as have arrived. */
async function* linesIn(stream) {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ''; ;) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = value.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop();
    yield lines.filter(Boolean);
  }
}

/** The revision of the user's last change. Older copies of the store are not shown. */
let leastRevision = 0;
/** Reads keys from this node's copy of the store, which works without a leader, too. */
async function readKeys(parameters, path = 'kv', options) {
  const query = new URLSearchParams({ ...parameters, consistency: 'local', redirect: 'no' });
  if (!leastRevision) return request(`${path}?${query}`, options);
  const answer = await request(`${path}?${query}&min-revision=${leastRevision}&timeout=2s`, options);
  if (answer.status !== 504) return answer;
  leastRevision = 0;
  return request(`${path}?${query}`, options);
}
const pathOf = key => `kv/${encodeURIComponent(key)}`;
/** Browsers remove these path segments. */
const hasPath = key => key !== '.' && key !== '..';
/** Runs a transaction. Keys are in its body, because browsers and proxies change some paths, such as `a//b`. */
async function transact(transaction, seconds = 5) {
  const answer = await request(`txn?redirect=no&timeout=${seconds}s`, {
    patience: (seconds + 3) * 1000,
    method: 'POST', body: JSON.stringify(transaction), headers: { 'Content-Type': 'application/json' },
  });
  noteChange(answer);
  return answer;
}
function noteChange(answer) {
  if (answer.status === 200 && answer.body?.revision) leastRevision = Math.max(leastRevision, answer.body.revision);
}

const reasons = {
  no_quorum: 'A majority of the members is unreachable.',
  election: 'A leader is being elected.',
  starting: 'The cluster starts once every initial member has responded.',
  disk_full: 'This node’s disk is full: free some space. Reads continue.',
  disk_failed: 'A write to this node’s disk has failed. Read its warning before you restart it.',
  wiped: 'This node lost its data: it votes again once it has caught up.',
  damaged: 'This node’s log is corrupted: the others are repairing it.',
  wrong_state: 'This node’s state differs from the majority’s: it serves again once it is repaired.',
  states_differ: 'No majority of the members has the same state: writes are refused.',
  other_cluster: 'This node’s peers belong to another cluster.',
  outdated_disk: 'The cluster ignores this node’s disk.',
  behind: 'This node is far behind its leader.',
  stalled: 'The leader cannot commit writes.',
  leader_unreachable: 'This node cannot reach the leader.',
  removed: 'This node was removed from the cluster.',
  not_leading: 'This node is not the leader.',
};
/** Explains a response without a leader. */
function absenceText({ reason, detail, missing, reachable, lastLeader }) {
  const parts = [reasons[reason] || detail || 'There is no leader.'];
  if (missing?.length) {
    const others = reachable?.length ? `, but can reach ${nodes(reachable)}` : '';
    parts.push(`This node cannot reach ${nodes(missing)}${others}.`);
  }
  if (lastLeader) parts.push(`The last leader was node ${lastLeader}.`);
  return parts.join(' ');
}
/** Explains an error response. */
function explain(answer) {
  const { code, reason, detail, outcome } = answer.body || {};
  if (answer.status === -1) return `This node is not responding (${answer.error}).`;
  if (answer.status === 0 || answer.status === 307) return 'The request was redirected, and this page does not follow redirects.';
  if (answer.status === 401) return 'This node requires a token.';
  if (!answer.body && [502, 503, 504].includes(answer.status)) {
    return `The proxy in front of this node gets no response from it (${answer.status}).`;
  }
  if (code === 'no_leader') {
    const why = reason === 'not_leading' ? 'This node did not forward the request.' : absenceText(answer.body);
    return `${why} Nothing was changed.`;
  }
  if (answer.status === 504 && outcome === 'unknown') {
    return 'The write was not confirmed in time, and may still take effect: check the value before you retry.';
  }
  const text = detail || answer.text.slice(0, 300) || 'No reason was given.';
  return `${text} (${answer.status}${code ? ' ' + code : ''})`;
}
