// Shows warnings about the members, and changes the members after showing the effect on the quorum.
/** The open dialog: `id` is its member, or null for a new one. */
let memberChange = null;
let shownWarnings = '';

const canChangeMembers = () => isAdmin() && status.cluster.nextMemberId !== undefined && status.node.role !== 'removed';

function showMembership() {
  const warnings = status.warnings || [], text = JSON.stringify(warnings);
  // Unchanged warnings stay, so that a selected command stays selected.
  if (text !== shownWarnings) {
    shownWarnings = text;
    $('warnings').replaceChildren(...warnings.map(({ message, command }) =>
      make('li', { class: 'notice' }, ...withCode(message), ...commandBox(command))));
  }
  $('add-member').hidden = !canChangeMembers();
  if ($('member-dialog').open) showEffect();
}
const commandBox = command => command ? [make('pre', { tabindex: '0', 'aria-label': 'Command' }, command)] : [];

/** The voters among these members. `spare` of them may fail; it is negative without a quorum. */
function quorumOf(members) {
  const voters = members.filter(member => member.role !== 'learner'), majority = Math.floor(voters.length / 2) + 1;
  const healthy = voters.filter(member => member.healthy !== false).length;
  const isKnown = voters.every(member => member.self || member.healthy !== undefined);
  return { voters: voters.length, majority, healthy, spare: healthy - majority, isKnown };
}

/** A new node votes only after it has caught up, so it is healthy by then. */
const newVoter = { role: 'voter', healthy: true };
/** Each action has the members that take the place of its member, and its path below `cluster/members/ID`. */
const memberActions = {
  learner: { label: 'Add as learner', becomes: () => [], hasNewNode: true, note: 'A learner serves reads.' },
  voter: {
    label: 'Add as voter', becomes: () => [newVoter], hasNewNode: true, note: 'It votes once it has caught up.',
  },
  replace: {
    label: 'Replace', path: '/replace', becomes: () => [newVoter], hasNewNode: true,
    note: 'The new node takes over the vote once it has caught up.',
  },
  promote: {
    label: 'Promote to voter', path: '/promote', becomes: member => [{ ...member, role: 'voter' }], done: 'is a voter',
  },
  demote: { label: 'Demote to learner', path: '/demote', becomes: () => [], done: 'is a learner' },
  remove: { label: 'Remove', path: '', method: 'DELETE', becomes: () => [], done: 'is removed' },
};
function actionsFor(member) {
  if (!member) return ['learner', 'voter'];
  if (member.role !== 'learner') return ['replace', 'demote', 'remove'];
  return member.rising ? ['promote', 'demote', 'remove'] : ['promote', 'remove'];
}

function openMemberDialog(id) {
  const member = status.members.find(each => each.id === id);
  // The id is chosen once, so that a repeated request cannot add a second member.
  memberChange = { id, newId: status.cluster.nextMemberId, isSent: false };
  $('member-form').reset();
  setText($('member-title'), member ? `Change node ${id}` : `Add node ${memberChange.newId}`);
  $('member-action').replaceChildren(
    ...actionsFor(member).map(value => make('option', { value }, memberActions[value].label)));
  $('member-error').replaceChildren();
  showEffect();
  $('member-dialog').showModal();
}
/** Compares the quorum before and after the chosen action, with each new status. The leader checks it again. */
function showEffect() {
  const { id, isSent } = memberChange, action = memberActions[$('member-action').value];
  $('member-yes').disabled = $('member-action').disabled = isSent;
  if (isSent) return;
  const member = status.members.find(each => each.id === id), now = quorumOf(status.members);
  const after = quorumOf([...status.members.filter(each => each !== member), ...action.becomes(member)]);
  [now, after].forEach(({ voters, majority, healthy, spare, isKnown }, column) => {
    const values = [voters, majority, ...(isKnown ? [healthy, spare < 0 ? 'no quorum' : spare] : ['?', '?'])];
    values.forEach((value, row) => setText($('quorum').rows[row].cells[column + 1], String(value)));
  });
  const [kind, text] = id !== null && !member ? ['bad', `Node ${id} is no longer a member.`] : verdictOf(now, after);
  const leads = id === status.cluster.leader?.id ? 'Leadership moves to another node.' : '';
  setText($('member-effect'), kind === 'bad' ? text : [action.note, text, leads].filter(Boolean).join(' '));
  $('member-effect').className = `notice ${kind}`;
  $('member-urls').hidden = $('member-urls').disabled = !action.hasNewNode;
  setText($('member-yes'), action.label);
  $('member-yes').className = kind === 'good' && !action.method ? 'main' : 'danger';
  $('member-yes').disabled = kind === 'bad';
}
function verdictOf(now, after) {
  if (lostAt !== null || !status.cluster.leader) return ['bad', 'Membership changes require a reachable leader.'];
  if (!after.voters) return ['bad', 'The cluster needs at least one voter.'];
  if (after.spare < 0) return ['bad', 'This would stop writes. First start or replace the unreachable nodes.'];
  if (!after.isKnown) return ['', 'The health of some voters is unknown. The leader refuses an unsafe change.'];
  if (!after.spare) return ['', 'Afterwards, the failure of one voter stops writes.'];
  const text = `Afterwards, writes survive the failure of ${count(after.spare, 'voter')}.`;
  if (after.voters % 2 === 0) return ['', `${text} ${after.voters} voters are no safer than ${after.voters - 1}.`];
  return [after.spare < now.spare ? '' : 'good', text];
}

async function changeMembers() {
  const change = memberChange, name = $('member-action').value, action = memberActions[name];
  const urls = { url: $('member-url').value.trim(), peerUrl: $('member-peer-url').value.trim() || undefined };
  const body = change.id === null ? { id: change.newId, role: name, ...urls } : urls;
  const path = change.id === null ? '' : `/${change.id}${action.path}`;
  change.isSent = true;
  $('member-error').replaceChildren();
  showEffect();
  const answer = await request(`cluster/members${path}?redirect=no&timeout=10s`, {
    method: action.method || 'POST', patience: 15000,
    ...(action.hasNewNode ? { body: JSON.stringify(body), headers: { 'Content-Type': 'application/json' } } : {}),
  });
  change.isSent = false;
  if (!access) return;
  const isShown = change === memberChange && $('member-dialog').open;
  const isGone = name === 'remove' && answer.body?.code === 'member_not_found';
  if (isGone || [200, 201, 202].includes(answer.status)) {
    if (isShown) $('member-dialog').close();
    announce('good', ...(action.hasNewNode ? joinHint(urls) : [`Node ${change.id} ${action.done}.`]));
    $('done').scrollIntoView({ block: 'nearest' });
    return;
  }
  const isUnknown = answer.status === -1 || answer.body?.outcome === 'unknown';
  const text = isUnknown ? 'The change is unconfirmed, and may still happen. It is safe to retry.' : explain(answer);
  if (!isShown) { announce('bad', text); return; }
  setText($('member-error'), text);
  showEffect();
}
/** The command that starts a member that was added. */
function joinHint({ url, peerUrl }) {
  const others = status.members.filter(member => member.healthy !== false && member.url !== url);
  const known = others.find(member => member.id !== memberChange.id) || others[0] || status.node;
  const word = text => /^[\w.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
  const address = text => {
    const { hostname, port, protocol } = new URL(text);
    return `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
  };
  const words = ['rast', 'serve', '--join', known.peerUrl || known.url, '--listen', address(url), '--advertise', url];
  if (peerUrl && peerUrl !== url) words.push('--peer-listen', address(peerUrl), '--advertise-peer', peerUrl);
  const text = 'The new node is a member. Start it with this command and the security options of the other nodes:';
  return [text, ...commandBox(`${words.map(word).join(' ')} --data DIR`)];
}
$('add-member').addEventListener('click', () => openMemberDialog(null));
$('member-action').addEventListener('change', () => { $('member-error').replaceChildren(); showEffect(); });
$('member-no').addEventListener('click', () => $('member-dialog').close());
$('member-form').addEventListener('submit', event => { event.preventDefault(); changeMembers(); });
