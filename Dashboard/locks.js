// Shows the holder and the waiters of a lock. Converts between a lock's name and its two grants, like
// GrantOptions.swift, so that the page shows a lock as one right.
/** @typedef {{prefix: string, exact?: boolean, read?: boolean, write?: boolean}} Grant */

/**
 * The process that holds or awaits a lock, as LockKey.swift reads it; null for any other key. `rast lock` stores its
 * process id as the value. Other clients leave the value to the application, and put the id into the content type.
 * @param {string | undefined} contentType
 * @param {string} value
 */
function holderOf(contentType, value) {
  const [, process, host] = /^text\/plain; *(?:process=(\d+); *)?host=([\w.-]+)(?:;|$)/.exec(contentType ?? '') ?? [];
  if (!host || !/^\d{1,20}$/.test(process ?? value)) return null;
  return { text: `process ${process ?? value} on ${host}`, hasOwnValue: !!process };
}

/**
 * The path that shows the state of a lock or an election; null for any other key.
 * @param {string | null | undefined} key
 */
function lockPathOf(key) {
  const [, kind, name] = /^(lock|election)\/(?!\1\/)(.+)/s.exec(key ?? '') ?? [];
  return name && hasPath(name) ? `${kind}/${encodeURIComponent(name)}` : null;
}
/** @param {{key: string | null, lease?: string, ttl?: number}} entry */
const isHeldLock = ({ key, lease, ttl }) => !!lockPathOf(key) && (lease !== undefined || ttl !== undefined);

/**
 * @typedef {{key: string, value: string, encoding: string, contentType: string, lease?: string, ttl?: number}} Contender
 */
/** The lock and revision whose state was last requested, and when. */
let shownLock = { path: '', revision: 0, at: 0 };
/** Reads the state of the open lock every two seconds, because renewals and waiters do not change its key. */
async function keepLock() {
  const path = lockPathOf(open?.key) ?? '', revision = open?.revision, now = Date.now();
  if (path !== shownLock.path) $('lock').hidden = true;
  else if (document.hidden || (revision === shownLock.revision && now - shownLock.at < 2000)) return;
  const own = shownLock = { path, revision, at: now };
  if (!path) return;
  const answer = await request(`${path}?timeout=1500ms`);
  if (own !== shownLock) return;
  $('lock').hidden = false;
  /** @type {Contender[]} */
  const waiters = answer.body?.waiters ?? [];
  setText($('lock-state'), answer.status === 200 ? lockText(answer.body.holder, waiters.length) : explain(answer));
  const rows = waiters.slice(0, namedMax).map(waiter => make('li', null, ...waiterText(waiter)));
  $('lock-waiters').replaceChildren(...rows);
}
setInterval(keepLock, 500);
/** @param {Contender | null} holder @param {number} waiterCount */
function lockText(holder, waiterCount) {
  const state = !holder ? 'The lock is free.' : holder.ttl === undefined ? 'The lock is held, and does not expire.'
    : `The lock is held, and expires in ${duration(Math.ceil(holder.ttl))} unless it is renewed.`;
  return `${state} ${waiterCount ? `${count(waiterCount, 'client')} waiting:` : 'Nobody is waiting.'}`;
}
/** @param {Contender} waiter */
function waiterText({ key, value, encoding, contentType, lease }) {
  const client = holderOf(contentType, value);
  const hasValue = value && encoding === 'utf-8' && (!client || client.hasOwnValue);
  const parts = [...(client ? [client.text] : []), ...(hasValue ? [valuePreview(key, value, value.length)] : [])];
  return [...parts.flatMap(part => [part, ' · ']), lease ? `lease ${lease}` : 'no longer asking'];
}

/**
 * The grants for the lock's key and for its queue. A name with a final slash covers all locks in that folder.
 * @param {string} name
 * @returns {Grant[]}
 */
function grantsOfLock(name) {
  const isFolder = name.endsWith('/');
  return [
    { prefix: `lock/${name}`, exact: !isFolder, read: true, write: true },
    { prefix: `lock-queue/${name}${isFolder ? '' : '/'}`, read: true, write: true },
  ];
}
/** @param {Grant} one @param {Grant} other */
const isSameGrant = (one, other) => one.prefix === other.prefix && !one.exact === !other.exact
  && !one.read === !other.read && !one.write === !other.write;
/**
 * The names of the locks that have both their grants, and all other grants that allow something.
 * @param {Grant[]} grants
 */
function splitLocks(grants) {
  /** @param {string} name */
  const isComplete = name => grantsOfLock(name).every(part => grants.some(grant => isSameGrant(grant, part)));
  const names = grants.flatMap(({ prefix }) => /^lock\/(.+)/s.exec(prefix)?.[1] ?? []);
  const locks = [...new Set(names)].filter(isComplete);
  const parts = locks.flatMap(grantsOfLock);
  const others = grants.filter(grant => (grant.read || grant.write) && !parts.some(part => isSameGrant(grant, part)));
  return { locks, others };
}

const ownLocks = () => splitLocks(access?.grants ?? []).locks;
/**
 * Leaves out the prefixes and keys that the user's token has only for its locks.
 * @param {string[]} names
 */
function withoutLocks(names) {
  const parts = ownLocks().flatMap(grantsOfLock);
  return names.filter(name => !parts.some(({ prefix }) => prefix === name));
}
/** A sentence about the user's locks, with links to their holders; nothing without locks. */
function locksSentence() {
  const links = ownLocks().flatMap((name, place) => {
    const href = name.endsWith('/') ? folderAddress(`lock/${name}`) : addressOf(`lock/${name}`);
    return [place ? ', ' : '', make('a', { href }, printable(name))];
  });
  return links.length ? [' Its locks: ', ...links] : [];
}
