// The retry rules: when a request may be repeated, how long to wait, and what is known about a failed write.
import { now } from './clock.js';
import { NodeFailure, RastError } from './errors.js';
import { TIMEOUT_MS_MAX } from './settings.js';

/**
 * @typedef {object} Terms
 * @property {import('./waiting.js').Signal} [signal]
 * @property {number} [deadline] Replaces the timeout.
 * @property {number} [patienceMs] The silence after which the first attempt is abandoned, even if nodes are slow.
 * @property {string} [clusterId] Set if the request has a meaning only in this cluster.
 * @property {'calls' | 'background' | 'renewals'} [lane]
 * @property {boolean} [isReadOnly]
 * @property {boolean} [isHarmlessToRepeat] The write needs no idempotency key, so it works while their table is full.
 * @property {boolean} [isStream]
 * @property {boolean} [isSingleAttempt]
 * @property {boolean} [survivesClose]
 * @property {(error: RastError) => void} [onFailure] Called after each failed attempt.
 */
/** @typedef {Terms & Omit<import('../types.cjs').RequestOptions, 'signal'>} Options */
/** @typedef {Options & { method: string, path: string }} Request */
/** @typedef {import('./credentials.js').Credentials} Credentials */

const DATA_ROUTES = /^\/(kv|txn|leases|lock|election)(\/|$)/;
// Other routes reject the parameter `redirect`.
const FORWARDED_ROUTES =
  /^\/(kv|txn|leases|revert|undo|import|quotas|backup|terraform|usage$|cluster\/(members|leader|tokens))(\/|$)/;
// These routes reject an idempotency key.
const UNREPEATABLE_ROUTES = /^\/(cluster\/tokens|import|terraform|v3|lock|election)(\/|$)/;

const TEMPORARY_STATUSES = [408, 429, 500, 502, 503, 504];
// Any other temporary error may come from a proxy that has already passed the request on.
const NOT_APPLIED_CODES = [
  'no_leader', 'not_ready', 'shutting_down', 'too_many_connections', 'too_stale', 'overloaded', 'idempotency_full',
  'request_timeout', 'tls_required',
];
// Nodes store these refusals under the idempotency key, so they hold for earlier attempts too.
const SETTLING_CODES = ['condition_failed', 'key_not_found', 'lease_not_found', 'lease_exists'];
/** The client's own long polls are this short, so that they soon reveal a frozen node or a dead connection. */
export const POLL_MS = 2000;
const PATIENCE_MS = 1000;
const PATIENCE_MS_MAX = 8000;
// A read of a range with one of these parameters is a search, which can keep a healthy node busy for seconds.
const SEARCH_PARAMETERS = ['history', 'diff', 'at'];
const UPLOAD_BYTES_PER_MS = 250;

/** @param {number} ms */
export const duration = ms => `${Math.max(Math.round(ms), 1)}ms`;

/**
 * The time that a call may take. A timeout of 0 asks for a single attempt.
 * @param {number} timeoutMs
 */
export const limitOf = timeoutMs => Math.min(timeoutMs || PATIENCE_MS, TIMEOUT_MS_MAX);

/**
 * The state of one request across its attempts. It does no input or output.
 *
 * Every attempt of a write carries the same idempotency key, so the cluster applies the write at most once. An attempt
 * without a clear response leaves the write in doubt. Only a success or a stored refusal removes that doubt: a 401
 * for the second attempt, for example, says nothing about the first.
 *
 * A client cannot tell a frozen node from a slow cluster. It leaves a silent node after 1 s, but doubles its patience
 * each time, so that a slow cluster eventually gets enough time to respond. With a timeout below 3 s, the first node
 * gets a third of it, which leaves the doubled time for the second node. If several nodes have recently been slow, an
 * attempt gets more time, unless a lease could expire meanwhile.
 */
export class RetryPlan {
  /** @type {string[]} The endpoints that this request has left, although the other requests still use them. */
  skippedEndpoints = [];
  #request;
  #nodeCount;
  #slots;
  #waitUntil;
  #firstPatienceMs;
  #isUrgent;
  #isSingleAttempt;
  #clusterId;
  #isWrite;
  #needsSlot;
  /** @type {ReturnType<import('./slots.js').Slots['take']> | undefined} */
  #slot;
  /** @type {Credentials} */
  #credentials = {};
  #isInDoubt = false;
  #isInFlight = false;
  /** The node's explanation, if it has refused the write because the table of idempotency keys is full. */
  #fullTableDetail = '';
  /** @type {Map<string, string>} */
  #reasons = new Map();
  #failures = 0;
  #timeouts = 0;
  #patienceMsMin = 0;
  #tlsMismatches = 0;

  /**
   * @param {Request} request @param {{ timeoutMs: number, endpoints: string[] }} settings
   * @param {import('./slots.js').Slots} slots
   */
  constructor(request, settings, slots) {
    const { method, path, waitMs = 0, timeoutMs = settings.timeoutMs } = request;
    const start = now();
    this.#request = request;
    this.#nodeCount = settings.endpoints.length;
    this.#slots = slots;
    this.#clusterId = request.clusterId;

    this.#waitUntil = start + waitMs;
    // The client's default timeout starts after a long poll, but a timeout for this call includes it.
    this.deadline = request.deadline ?? (request.timeoutMs ? start : this.#waitUntil) + limitOf(timeoutMs);
    this.#isSingleAttempt = request.isSingleAttempt || (!request.deadline && timeoutMs === 0);
    const share = this.#nodeCount > 1 && !this.#isSingleAttempt ? 1 / 3 : 1;
    this.#firstPatienceMs = request.patienceMs ?? Math.min(PATIENCE_MS, share * (this.deadline - start));

    const isKeepalive = /^\/leases\/\d+\/keepalive$/.test(path);
    this.#isWrite = !(request.isReadOnly || isKeepalive || ['GET', 'HEAD', 'OPTIONS'].includes(method));
    this.#needsSlot = this.#isWrite && !this.#isRepeatableWithoutSlot && !UNREPEATABLE_ROUTES.test(path);
    // A waiter renews its lease between its polls, which are writes.
    this.#isUrgent = isKeepalive || Boolean(request.patienceMs) || (waitMs > 0 && this.#isWrite);
    this.isLongPoll = waitMs > 0;
    this.isLongRead = waitMs > POLL_MS && !this.#isWrite;
  }

  get #isRepeatableWithoutSlot() {
    return !this.#isWrite || this.#request.isHarmlessToRepeat || 'idempotency-key' in (this.#request.headers ?? {});
  }

  get #isRepeatable() {
    return this.#needsSlot || this.#isRepeatableWithoutSlot;
  }

  get isFirstAttempt() {
    return this.#failures === 0;
  }

  get msLeft() {
    return this.deadline - now();
  }

  get patienceMs() {
    const wantedMs = Math.max(this.#firstPatienceMs * 2 ** this.#timeouts, this.#patienceMsMin);
    return Math.min(wantedMs, PATIENCE_MS_MAX, this.msLeft);
  }

  /**
   * Gives the next attempt at least this much time if possible, and returns whether it has that much.
   * @param {number} toleranceMs
   */
  extendPatience(toleranceMs) {
    if (!this.#isUrgent) this.#patienceMsMin = toleranceMs;
    return this.patienceMs >= Math.min(toleranceMs, PATIENCE_MS_MAX);
  }

  /** A call can be overdue after waiting for its turn, or after a pause in which nodes forgot its idempotency key. */
  checkDeadline() {
    if (this.msLeft <= 0) throw this.finalError();
  }

  /**
   * @param {string | undefined} clusterId @param {Credentials} credentials
   * @returns {import('./http.js').Attempt}
   */
  beginAttempt(clusterId, credentials) {
    const { method, path, body, isStream } = this.#request;
    const isKeyInUse = this.#isInDoubt && !this.#request.isHarmlessToRepeat;
    // A restored cluster may contain the write, but has forgotten its idempotency key.
    if ((isKeyInUse || this.#request.clusterId) && this.#clusterId && this.#clusterId !== clusterId) {
      throw new RastError('cluster_changed', 'the cluster was restored or replaced');
    }
    this.#clusterId = clusterId;
    // Idempotency keys belong to the name of the token or certificate. Under a new name, a retry would apply again.
    if (!isKeyInUse) this.#credentials = credentials;
    this.checkDeadline();

    const headers = Object.assign({}, this.#request.headers);
    if (this.#needsSlot) headers['idempotency-key'] = (this.#slot ??= this.#slots.take()).key;
    const { query, silenceMs } = this.#timing();
    if (FORWARDED_ROUTES.test(path)) query.redirect = 'no';
    let target = path;
    for (const [name, value] of Object.entries(query)) {
      target += `${target === path ? '?' : '&'}${encodeURIComponent(name)}=${encodeURIComponent(String(value))}`;
    }
    this.#isInFlight = true;
    const { deadline } = this;
    const isUnkeyedWrite = this.#isWrite && !('idempotency-key' in headers);
    return {
      method, target, headers, body, isStream, isUnkeyedWrite, silenceMs, deadline, credentials: this.#credentials,
    };
  }

  /** Returns how long the node may be silent, and a query with the matching limits for the node. */
  #timing() {
    const request = this.#request;
    const query = Object.assign({}, request.query);
    let silenceMs = this.patienceMs;
    if (!this.#isWrite && request.path === '/kv' && SEARCH_PARAMETERS.some(name => name in query)) {
      // A retry would start the search again. The last third is for another node, in case this one is frozen.
      silenceMs = Math.max(silenceMs, Math.min(this.msLeft * 2 / 3, 60_000));
    }
    if (this.#isRepeatable && DATA_ROUTES.test(request.path)) {
      // The node gives up first, because it can often tell that a write was not applied.
      query.timeout ??= duration(0.9 * silenceMs);
    } else if (this.#isWrite) {
      silenceMs = this.#isRepeatable ? PATIENCE_MS_MAX : Infinity;
    }
    if (request.waitMs) {
      const waitMs = Math.max(this.#waitUntil - now(), 0);
      query.wait = duration(waitMs);
      silenceMs += waitMs;
    }
    return { query, silenceMs: silenceMs + (request.body?.length ?? 0) / UPLOAD_BYTES_PER_MS };
  }

  /**
   * Decides whether an error response is temporary or final.
   * @param {import('./http.js').Reply} reply
   */
  classify(reply) {
    this.#isInFlight = false;
    this.#isInDoubt ||= this.#isWrite && reply.mayBeRepeated;
    const { code = String(reply.status), detail = 'the response has no details', outcome } = reply.fields();
    if (code === 'idempotency_full') this.#fullTableDetail = detail;
    if (TEMPORARY_STATUSES.includes(reply.status) || code === 'tls_required') {
      const retryAfterSeconds = Number(reply.header('retry-after')) || 0;
      return new NodeFailure(`${code}: ${detail}`, {
        mayBeApplied: !NOT_APPLIED_CODES.includes(code) && outcome !== 'not_applied',
        isTimeout: reply.status === 504,
        isTlsMismatch: code === 'tls_required',
        retryAfterMs: reply.status === 429 ? 1000 * retryAfterSeconds : 0,
      });
    }
    if (code === 'client_certificate_required') {
      return new RastError(code, `${detail} (set RAST_CERT and RAST_KEY; a custom fetch must present the certificate)`);
    }
    if (code === 'idempotency_superseded') {
      // A proxy may have delivered an earlier copy, so a retry in another slot could apply the write twice.
      this.#isInDoubt = true;
      if (this.#slot) this.#slots.discardAll();
    }
    // The response to an earlier attempt was too large to be stored.
    if (code === 'already_applied') this.#isInDoubt = true;
    if (SETTLING_CODES.includes(code)) this.#isInDoubt = false;
    // Some proxies have their own statuses for a lost response, such as 524.
    if (reply.status >= 500 && !reply.fields().code) this.#isInDoubt = this.#isWrite;
    return new RastError(String(code), String(detail));
  }

  /**
   * Returns the pause before the next attempt, or throws if there must be none.
   * @param {NodeFailure} failure @param {string} endpoint
   */
  delayAfter(failure, endpoint) {
    this.#isInFlight = false;
    // An attempt that the deadline has cut short says less about a node than an earlier one.
    if (this.msLeft > 0 || !this.#reasons.has(endpoint)) this.#reasons.set(endpoint, failure.message);
    this.#failures += 1;
    this.#tlsMismatches = failure.isTlsMismatch ? this.#tlsMismatches + 1 : 0;
    this.#isInDoubt ||= this.#isWrite && failure.mayBeApplied;
    if (failure.isTimeout) this.#timeouts += 1;
    this.#request.onFailure?.(this.report(this.finalError()));

    const rounds = this.#failures / this.#nodeCount;
    const backoffMs = Number.isInteger(rounds) ? Math.min(50 * rounds, 500) * (0.5 + Math.random() / 2) : 0;
    // An attempt with almost no time could only leave a write in doubt.
    const spareMs = this.msLeft - this.#firstPatienceMs / 10;
    // One round proves little, because an endpoint may be a load balancer with one misconfigured node.
    const isFutile = this.#tlsMismatches >= 3 * this.#nodeCount || spareMs <= failure.retryAfterMs;
    if (isFutile || this.#isSingleAttempt || (this.#isInDoubt && !this.#isRepeatable)) throw this.finalError();
    return Math.max(Math.min(backoffMs, spareMs), failure.retryAfterMs);
  }

  /** The error for a call that makes no further attempt. */
  finalError() {
    if (this.#fullTableDetail) return new RastError('idempotency_full', this.#fullTableDetail);
    const reasons = [...this.#reasons].map(pair => pair.join(': ')).join('; ');
    return new RastError('unreachable', reasons || 'the call timed out before it could be sent');
  }

  /**
   * Returns the error as the application sees it.
   * @param {RastError} error
   */
  report({ code, detail }) {
    // A proxy may quote the request in its response.
    const { token } = this.#credentials;
    const mayBeApplied = this.#isInDoubt || (this.#isWrite && this.#isInFlight);
    return new RastError(code, token ? detail.replaceAll(token, '[token]') : detail, mayBeApplied);
  }

  finish() {
    this.#slot?.release(Boolean(this.#fullTableDetail));
  }
}
