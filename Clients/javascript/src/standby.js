// Keeps held locks alive from another thread while the application blocks the event loop.
import { hrtime, versions } from 'node:process';
import { Worker } from 'node:worker_threads';
import { now } from './clock.js';
import { RENEWING_PROGRAM } from './standby-thread.js';

// A process that takes locks more often than this keeps its thread.
const IDLE_MS = 10_000;

/** @type {Set<Standby>} */
const active = new Set();
/** @type {Worker | undefined} */
let thread;
/** @type {any} */
let idleTimer;
let isUnavailable = false;
let lastId = 0;

/** Unlike `performance.now`, this clock is the same in all threads. */
const monotonicMs = () => Number(hrtime.bigint()) / 1e6;

/** @param {unknown} error */
function giveUp(error) {
  console.warn(`rast: locks are not renewed while the event loop is blocked, because no thread can run: ${error}`);
  isUnavailable = true;
  thread = undefined;
}

function startThread() {
  try {
    // The thread needs no file, so it also works in a bundle. It does not inherit the application's preloaded modules.
    thread = new Worker(RENEWING_PROGRAM, { eval: true, execArgv: [], env: {} });
    thread.on('error', giveUp);
    thread.unref();
  } catch (error) {
    giveUp(error);
  }
}

export function stopIdleThread() {
  // Bun crashes when it terminates a thread that has sent requests. The thread does not keep the process running.
  if (active.size || versions.bun) return;
  thread?.terminate();
  thread = undefined;
}

/**
 * The event loop renews a lock as long as it can. One thread per process watches the times of those renewals, and takes
 * over when they are overdue, as during `execSync` or a long computation.
 *
 * The times are in shared memory, because a blocked event loop receives no messages but may still read `isHeld`.
 */
export class Standby {
  #id = ++lastId;
  #leased;
  /** The event loop's last renewal on the monotonic clock, and the thread's on the monotonic and the wall clock. */
  #times = new Float64Array(new SharedArrayBuffer(3 * 8)).fill(-Infinity);
  /** @type {import('./credentials.js').Credentials | undefined} */
  #credentials;

  /** @param {import('./leases.js').LeasedKey} leased */
  constructor(leased) {
    this.#leased = leased;
    active.add(this);
    if (!thread && !isUnavailable) startThread();
    this.noteRenewal();
  }

  /** When the thread's last successful renewal was sent. The wall clock reveals a suspend since then. */
  get renewedAt() {
    return now() - Math.max(monotonicMs() - this.#times[1], Date.now() - this.#times[2]);
  }

  noteRenewal() {
    const { cluster, key, lease, ttlMs, renewedAt } = this.#leased;
    this.#times[0] = monotonicMs() - (now() - renewedAt);
    const { token, tls } = cluster.settings.reloadCredentials();
    if (this.#credentials && token === this.#credentials.token && tls === this.#credentials.tls) return;
    this.#credentials = { token, tls };
    const access = { endpoints: cluster.settings.endpoints, clusterId: cluster.nodes.clusterId, token, pem: tls?.pem };
    thread?.postMessage({ id: this.#id, held: { key, lease, ttlMs, times: this.#times, access } });
  }

  stop() {
    if (!active.delete(this)) return;
    thread?.postMessage({ id: this.#id });
    clearTimeout(idleTimer);
    idleTimer = setTimeout(stopIdleThread, this.#leased.cluster.closing.aborted ? 0 : IDLE_MS);
    idleTimer.unref?.();
  }
}
