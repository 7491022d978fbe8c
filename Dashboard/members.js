// Shows a row for each member: its role, its lag, and its connection to the leader.
const rows = new Map();

function showMembers() {
  const members = [...status.members].sort((a, b) => a.id - b.id);
  const hub = status.cluster.leader?.id ?? status.node.id;
  for (const [id, row] of rows) {
    if (!members.some(member => member.id === id)) { row.item.remove(); rows.delete(id); }
  }
  const narrow = innerWidth <= 720, middle = narrow ? 46 : 62, pitch = narrow ? 92 : 60;
  const points = members.map((member, place) => {
    const row = rows.get(member.id) || newRow(member.id);
    if ($('members').children[place] !== row.item) {
      $('members').insertBefore(row.item, $('members').children[place] || null);
    }
    const link = linkOf(member, hub), role = roleOf(member);
    showRow(row, member, role, link === 'cut');
    return { y: place * pitch + 30, link, role, self: member.self, id: member.id };
  });
  const from = points.find(point => point.link === 'hub');
  const isVote = !status.cluster.leader;
  const parts = points.filter(point => from && point !== from)
    .flatMap(point => drawArc(from, point, middle, pitch, isVote));
  for (const point of points) parts.push(...drawNode(point, middle));
  $('arcs').setAttribute('height', members.length * pitch);
  $('arcs').replaceChildren(...parts);
}
/** The state of a member's connection to the hub: the leader, or this node without one. */
function linkOf(member, hub) {
  if (member.id === hub) return 'hub';
  if (lostAt) return 'unknown';
  if (member.healthy !== undefined) return member.healthy ? 'live' : 'cut';
  if (status.cluster.leader) return member.self ? 'live' : 'unknown';
  return absence?.missing?.includes(member.id) ? 'cut' : absence?.reachable?.includes(member.id) ? 'live' : 'unknown';
}
function roleOf(member) {
  if (member.id === status.cluster.leader?.id) return 'leader';
  if (member.self) return status.node.role;
  if (member.role === 'learner') return 'learner';
  return status.cluster.leader ? 'follower' : 'voter';
}
/** A link to the dashboard of another node, by the address that the node advertises. */
function pageOf(node) {
  const text = `node ${node.id}`;
  return /^https?:\/\//.test(node.url) ? make('a', { href: node.url + '/' }, text) : text;
}
function newRow(id) {
  const row = {
    name: make('strong'), role: make('span', { class: 'pill' }), trouble: make('span', { class: 'pill trouble' }),
    here: make('span', { class: 'quiet small' }, 'this node'), link: make('a'), says: make('div'),
    change: button('Change…', 'small', () => openMemberDialog(id)),
  };
  const who = make('div', { class: 'who' }, row.name, row.role, row.trouble, row.here, row.link);
  row.change.setAttribute('aria-label', `Change node ${id}`);
  row.item = make('li', null, who, row.says, row.change);
  rows.set(id, row);
  return row;
}
function showRow(row, member, role, isCut) {
  const { node, raft } = status;
  setText(row.name, `Node ${member.id}`);
  setText(row.role, isCut ? 'unreachable' : role);
  row.role.className = `pill${isCut ? ' cut' : role === 'leader' ? ' leads' : ''}`;
  const trouble = conditions[member.self ? node.condition : member.full ? 'disk_full' : ''];
  row.trouble.hidden = !trouble;
  setText(row.trouble, trouble || '');
  row.change.hidden = !canChangeMembers();
  row.here.hidden = !member.self;
  row.link.hidden = member.self || !/^https?:\/\//.test(member.url);
  if (!row.link.hidden && row.link.getAttribute('href') !== member.url) row.link.href = member.url;
  setText(row.link, member.url.replace(/^https?:\/\//, ''));
  const text = member.self ? ownText(raft) : memberText(member, isCut);
  const sync = member.syncMs !== undefined && !isCut && `fsync ${duration(member.syncMs / 1000)}`;
  const says = [text, sync, member.role === 'learner' && learnerText(member)].filter(Boolean).join(' · ');
  setText(row.says, says);
  row.says.className = isCut ? 'says bad' : 'says';
}
/** Whether a learner will become a voter. */
const isRising = member => member.role === 'learner' && (!!member.rising || !!member.replaces);
function learnerText(member) {
  if (member.replaces) return `replaces node ${member.replaces} once it has caught up`;
  return isRising(member) ? 'no vote until it has caught up' : 'non-voting read replica';
}
/** A follower can apply all that it knows of, and still lack entries. Only the leader knows its lag. */
function currentText() {
  const own = status.members.find(member => member.self);
  if (status.node.role === 'leader') return 'up to date';
  return own && progressOf(own) !== undefined ? lagText(own) : 'all known entries applied';
}
const lagText = ({ lag }) => lag ? `${count(lag, 'entry', 'entries')} behind` : 'up to date';
function ownText({ appliedIndex, commitIndex, lastIndex, lastLeaderContactMs }) {
  const waiting = commitIndex - appliedIndex, uncommitted = lastIndex - commitIndex;
  const parts = [waiting > 0 ? `${count(waiting, 'entry', 'entries')} to apply` : currentText()];
  if (uncommitted > 0) parts.push(`${number(uncommitted)} not committed yet`);
  if (status.node.role !== 'leader' && lastLeaderContactMs !== undefined) {
    parts.push(`last leader contact ${duration(lastLeaderContactMs / 1000)} ago`);
  }
  return parts.join(' · ');
}
/** Describes another member. Unknown progress is never shown as 0. */
function memberText(member, isCut) {
  const leader = status.cluster.leader?.id, progress = progressOf(member);
  if (member.started === false) return 'never started';
  if (progress === undefined) {
    if (leader === undefined) return isCut ? 'cannot be reached from here' : 'progress unknown without a leader';
    if (isCut) return 'progress unknown: it has not answered this leader';
    return member.matchIndex === 0 ? 'progress unknown until it answers' : 'progress known to the leader only';
  }
  const parts = [isCut ? `last seen ${lagText(member)}` : lagText(member)];
  if (member.rttMs !== undefined && !isCut) {
    parts.push(`${duration(member.rttMs / 1000)} round trip${status.node.role === 'leader' ? '' : ' to the leader'}`);
  }
  return parts.join(' · ');
}
function drawArc(from, to, x, pitch, isVote) {
  const steps = Math.abs(to.y - from.y) / pitch, bulge = Math.min(x - 12, 16 + 13 * steps) * 4 / 3;
  const shape = `M${x} ${from.y}C${x - bulge} ${from.y} ${x - bulge} ${to.y} ${x} ${to.y}`;
  const kind = to.link === 'cut' ? 's-bad' : to.link === 'live' ? (isVote ? 's-quiet' : 's-accent') : 's-line';
  const dashes = to.link === 'live' ? {} : { 'stroke-dasharray': '3 5' };
  const parts = [draw('path', { d: shape, class: `f-none ${kind}`, 'stroke-width': 2, ...dashes })];
  if (to.link === 'cut') {
    const cx = x - bulge * .75, cy = (from.y + to.y) / 2, cross = `M${cx - 4} ${cy - 4}l8 8m0 -8l-8 8`;
    parts.push(draw('circle', { cx, cy, r: 8, class: 'f-card' }));
    parts.push(draw('path', { d: cross, class: 's-bad', 'stroke-width': 2 }));
  }
  return parts;
}
function drawNode({ y, link, role, self, id }, x) {
  const isCut = link === 'cut', leads = role === 'leader';
  const ring = isCut ? 's-bad' : link === 'unknown' && !self ? 's-quiet' : 's-accent';
  const dashes = isCut || role === 'learner' ? { 'stroke-dasharray': '4 3' } : {};
  const kind = `${leads ? 'f-accent' : 'f-card'} ${ring}`;
  const disk = { cx: x, cy: y, r: 14, class: kind, 'stroke-width': 2, ...dashes };
  const parts = [draw('circle', { cx: x, cy: y, r: 19, class: 'f-card' }), draw('circle', disk)];
  if (self) parts.push(draw('circle', { cx: x, cy: y, r: 18, class: `f-none ${ring}`, 'stroke-width': 1 }));
  parts.push(draw('text', { x, y, class: `id ${leads ? 'f-on' : isCut ? 'f-bad' : 'f-ink'}` }, String(id)));
  return parts;
}
