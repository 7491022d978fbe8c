// Polls the node's status every second, and shows the health of the cluster in the banner.
/** @type {any} */
let status = null;
/** @type {number | null} */
let lostAt = null;
let absence = null, probedAt = 0, lostAnswer = null, answeredAt = 0;
/** The leader's report about the members. */
let report = { at: 0, members: [] };

async function poll() {
  const started = performance.now();
  try {
    if (!isSignedOut) await refresh();
  } finally { setTimeout(poll, Math.max(100, 1000 - (performance.now() - started))); }
}
async function refresh() {
  const answer = await keepAccess() || await request('status', { patience: 3000 });
  const now = Date.now();
  if (answer.status === 401) return;
  let sums = null;
  if (answer.status === 200 && answer.body?.node) {
    const isBack = lostAt !== null, cluster = status?.cluster.id;
    status = answer.body;
    answeredAt = now;
    lostAt = null;
    // Another cluster at the same address counts its revisions anew.
    if (cluster && status.cluster.id && cluster !== status.cluster.id) forget();
    [sums] = await Promise.all([readMetrics(), readReport(), readAbsence(now)]);
    status.members = withReport(status, Date.now());
    if (isBack) catchUp();
  } else {
    lostAt ??= now;
    lostAnswer = answer;
  }
  sample(now, sums);
  show();
  if (!access) return;
  keepListed(now);
  keepFeed();
  keepQuotas(now);
  keepOpen();
  keepAuthor();
  keepVersions();
  keepPreviews();
  keepLeases(now);
  keepClients(now);
  keepTokens(now);
}
/** Forgets the state of an earlier cluster. */
function forget() {
  leastRevision = 0;
  report = { at: 0, members: [] };
  listed.folder = null;
  arrive();
}
/** Followers ask the leader for the state of all members. */
async function readReport() {
  if (!isAdmin() || !status.cluster.leader || status.node.role === 'leader') return;
  const answer = await request('cluster/members?redirect=no&timeout=900ms', { patience: 2000 });
  if (answer.status === 200 && answer.body?.members) report = { at: Date.now(), members: answer.body.members };
}
/** Only the response to a linearizable read explains why there is no leader. */
async function readAbsence(now) {
  if (status.cluster.leader) { absence = null; probedAt = 0; return; }
  const key = granted('read')[0] ?? grantedKeys('read')[0];
  if (key === undefined || now < probedAt + 2500) return;
  probedAt = now;
  const query = new URLSearchParams({
    ...rangeOf(key), limit: 1, keys: true, redirect: 'no', timeout: '500ms',
  });
  const answer = await request(`kv?${query}`, { patience: 2000 });
  if (answer.body?.code === 'no_leader') absence = answer.body;
}
/** Adds the leader's recent report to the members. */
function withReport({ node, cluster, members }, now) {
  if (node.role === 'leader' || !cluster.leader || now - report.at > 4000) return members;
  return members.map(member => {
    const theirs = report.members.find(other => other.id === member.id);
    if (!theirs) return member;
    const { role, healthy, full, matchIndex, lag, rttMs } = theirs;
    return { ...member, role, healthy, full: member.full ?? full, matchIndex, lag, rttMs };
  });
}
/** The last entry of a member. A new leader does not know it before the member's first response, and may say 0. */
const progressOf = member => member.matchIndex > 0 ? member.matchIndex : undefined;

const conditions = {
  disk_full: 'disk full', disk_failed: 'disk failed', wiped: 'lost disk', damaged: 'corrupted log',
  wrong_state: 'wrong state', other_cluster: 'other cluster', outdated_disk: 'outdated disk',
};
const clusterWide = { writes_stalled: 'Writes stalled', majority_lost: 'Majority lost', states_differ: 'States differ' };
const blockingHeads = {
  ...clusterWide, behind: 'Behind', outdated_disk: 'Ignored', other_cluster: 'Other cluster',
  not_admitted: 'Not admitted', leader_unreachable: 'Leader unreachable',
};
/** The health of the cluster: its kind selects the colour and the sign. */
function health() {
  if (isSignedOut) return { kind: 'wait', head: 'Signed out', text: 'This node requires a token.' };
  if (!status && lostAt === null) return { kind: 'wait', head: 'Connecting', text: '' };
  if (lostAt !== null) return lostHealth(lostAnswer);
  const { node, cluster, members } = status;
  if (node.role === 'removed') return { kind: 'bad', head: 'Removed', text: reasons.removed, isLost: true };
  const troubles = (status.warnings || []).filter(({ severity }) => severity !== 'notice');
  // This node serves nothing for such a cause.
  const isBlocking = ({ code, member }) => code in blockingHeads && (member === node.id || code in clusterWide)
    && (code !== 'other_cluster' || node.condition === code);
  const cause = troubles.find(isBlocking);
  if (cause) return { kind: 'bad', head: blockingHeads[cause.code], text: cause.message };
  if (!cluster.leader) {
    const lasting = troubles.find(({ code }) => code === 'no_leader');
    const isShort = !lasting && (!absence || ['election', 'starting'].includes(absence.reason));
    const text = lasting?.message ?? (absence ? absenceText(absence) : 'A leader is being elected.');
    const kind = isShort ? 'warn' : 'bad';
    const effect = 'Writes and linearizable reads are refused. Keys on this page may be stale.';
    return { kind, head: 'No leader', text: `${effect} ${text}` };
  }
  if (troubles.length) {
    const critical = troubles.find(({ severity }) => severity === 'critical');
    // A final colon introduces the command, which only the Cluster tab shows.
    const texts = [(critical ?? troubles[0]).message.replace(/:$/, '.')];
    if (troubles.length > 1) texts.push(`The Cluster tab has ${count(troubles.length - 1, 'more warning', 'more warnings')}.`);
    if (!critical && members.some(member => member.healthy === false)) texts.push(reserveText(members));
    return { kind: critical ? 'bad' : 'warn', head: 'Degraded', text: texts.join(' ') };
  }
  if (members.some(member => !member.self && member.healthy === undefined)) {
    if (!isAdmin()) return { kind: 'good', head: 'Has a leader', text: `Node ${cluster.leader.id} is the leader.` };
    return { kind: 'wait', head: 'Has a leader', text: 'The health of the other members is unknown.' };
  }
  if (members.some(member => member.healthy === false || isRising(member))) {
    return { kind: 'warn', head: 'Degraded', text: `A member is missing or catching up. ${reserveText(members)}` };
  }
  const text = members.length === 1 ? 'One node, no replicas.' : `All ${members.length} members are up.`;
  return { kind: 'good', head: 'Healthy', text };
}
/** Says whether another failure would stop writes. */
function reserveText(members) {
  return quorumOf(members).spare > 0 ? 'Writes continue.' : 'Writes continue, but one more failure stops them.';
}
function lostHealth(answer) {
  const { code, detail } = answer.body || {};
  if (answer.status === 403) return { kind: 'bad', head: 'No access', text: explain(answer) };
  if (code === 'not_ready') return { kind: 'wait', head: 'Starting', text: detail || 'This node is starting.' };
  if (code === 'shutting_down') return { kind: 'wait', head: 'Stopping', text: 'This node is shutting down.' };
  const why = answer.status === -1 ? 'This node is not responding.' : explain(answer);
  const next = status ? ' The page shows the last state, and keeps trying.' : ' The page keeps trying.';
  return { kind: 'bad', head: 'Unreachable', text: why + next, isLost: true };
}

let shownHealth = { kind: '', head: '', text: '' }, healthSince = 0;
function showBanner() {
  const now = health();
  // The age of the first state is unknown.
  const isFirst = ['', 'Connecting', 'Signed out'].includes(shownHealth.head);
  if (now.head !== shownHealth.head) healthSince = isFirst ? 0 : Date.now();
  const isChanged = now.head !== shownHealth.head || now.text !== shownHealth.text;
  shownHealth = now;
  if (!isChanged) return;
  $('banner').className = `is-${now.kind}`;
  setText($('health'), now.head);
  const others = now.isLost ? (status?.members || []).filter(isAlternative) : [];
  $('health-text').replaceChildren(...withCode(now.text), ...(others.length ? [' Continue at '] : []),
    ...others.flatMap((member, place) => [place ? ' or ' : '', pageOf(member)]));
}
/** Whether the user can go on at this member's page. */
const isAlternative = ({ self, healthy, url }) => !self && healthy !== false && /^https?:/.test(url);
/** Shows how long the cluster has this health, and how old the last response is. */
function showAge() {
  const now = Date.now(), parts = [];
  if (shownHealth.kind !== 'good' && healthSince) parts.push(`for ${elapsed(healthSince, now)}`);
  const isFresh = now - answeredAt < 3500;
  if (answeredAt) parts.push(isFresh ? 'updated just now' : `updated ${elapsed(answeredAt, now)} ago`);
  setText($('age'), isSignedOut ? '' : parts.join(' · '));
}
setInterval(showAge, 1000);

function show() {
  showBanner();
  showAge();
  showAccess();
  showLive(isLive);
  if (!status || !access) return;
  const { node } = status;
  const place = [status.cluster.name, route.key ?? `node ${node.id} · ${node.role}`, 'rast'].filter(Boolean);
  document.title = `${lostAt ? '✕ ' : ''}${place.join(' · ')}`;
  showClusterName(status.cluster.name || '');
  setText($('node'), `node ${node.id}`);
  $('role').hidden = false;
  setText($('role'), lostAt ? 'unreachable' : node.role);
  $('role').className = `pill${lostAt ? ' cut' : node.role === 'leader' ? ' leads' : ''}`;
  setText($('version'), `rast ${node.version}`);
  setText($('lease-count'), status.store.leases ? number(status.store.leases) : '');
  setText($('warning-count'), status.warnings?.length ? String(status.warnings.length) : '');
  if (route.view !== 'tokens') $('token-dialog').close();
  if (route.view !== 'cluster') { $('member-dialog').close(); return; }
  showSummary();
  showFacts();
  showMembers();
  showMembership();
  showPlots();
}
/** Each name has its own colour, so that the tabs of two clusters do not look alike. */
function showClusterName(name) {
  if ($('cluster-name').textContent === name) return;
  for (const id of ['cluster-name', 'ask-cluster']) setText($(id), name);
  // Only production is red, so that no other name can look like it.
  const isProduction = /(?<![a-z]|(pre|non).)(prod|production|prd|live)(?![a-z])/i.test(name);
  const hue = isProduction ? 0 : 100 + [...name].reduce((sum, letter) => (sum * 31 + letter.codePointAt(0)) % 199, 0);
  document.body.style.setProperty('--cluster', name ? `hsl(${hue} 80% 27%)` : '');
}
function formatText({ active, supported, heldBackBy }) {
  const why = heldBackBy.length ? `, held back by ${nodes(heldBackBy.map(member => member.id))}` : '';
  return active < supported ? `${active} of ${supported}${why}` : String(active);
}
function showFacts() {
  const { node, cluster, store, disk } = status;
  setText($('address'), `${node.url}${cluster.id ? ' · cluster ' + cluster.id : ''}`);
  const facts = [
    ['Uptime', duration(node.uptimeSeconds)], ['Revision', String(store.revision)], ['Term', number(cluster.term)],
    ['Format', formatText(cluster.format)], ['Leases', number(store.leases)], ['Watchers', number(store.watchers)],
    ['Keys and values', size(store.bytes)], ['Log', size(disk.logBytes)], ['Snapshot', size(disk.snapshotBytes)],
  ];
  const box = $('facts');
  facts.forEach(([name, value], place) => {
    if (!box.children[place]) box.append(make('div', null, make('dt', null, name), make('dd')));
    setText(box.children[place].lastChild, value);
  });
}
