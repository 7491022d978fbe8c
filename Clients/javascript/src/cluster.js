// Sends a request to one node after another, as its RetryPlan decides.
import { now } from './clock.js';
import { NodeFailure, RastError } from './errors.js';
import { Gate, KeyGates } from './gates.js';
import { Lane, Reply } from './http.js';
import { Nodes } from './nodes.js';
import { Readiness } from './readiness.js';
import { RetryPlan, limitOf } from './retries.js';
import { Slots } from './slots.js';
import { Scope, sleep } from './waiting.js';

const LOCK_TRIES_MAX = 16;

export class Cluster {
  /** Aborted when the client is closed. */
  closing = new Scope();
  lockTries = new Gate(LOCK_TRIES_MAX);
  lockGates = new KeyGates();
  updateGates = new KeyGates();
  #slots = new Slots();
  #lanes;

  /** @param {import('./settings.js').Settings} settings */
  constructor(settings) {
    this.settings = settings;
    this.#lanes = {
      calls: new Lane(settings),
      // Watches and long polls. In another lane, they would take each connection that a request has freed, and after a
      // failover, that lane's requests would wait until all of them had reconnected.
      lasting: new Lane(settings),
      // The other requests of views, locks and registrations, which a backlog of calls must not delay.
      background: new Lane(settings),
      // Only held locks and registrations, so that no other request can delay their renewal.
      renewals: new Lane(settings),
      probes: new Lane(settings),
    };
    this.nodes = new Nodes(settings);
    this.readiness = new Readiness(this.nodes, this.#lanes.probes);
  }

  get timeoutMs() {
    return this.settings.timeoutMs;
  }

  /**
   * Returns the deadline for a call that consists of several requests.
   * @param {number | undefined} timeoutMs
   */
  deadlineAfter(timeoutMs) {
    return now() + limitOf(timeoutMs ?? this.timeoutMs);
  }

  /**
   * Returns the terms of each request in such a call.
   * @param {number | undefined} timeoutMs
   */
  limitsOf(timeoutMs) {
    return { deadline: this.deadlineAfter(timeoutMs), isSingleAttempt: (timeoutMs ?? this.timeoutMs) === 0 };
  }

  endWaits() {
    this.closing.abort(new RastError('closed', 'the client was closed'));
  }

  closeConnections() {
    for (const lane of Object.values(this.#lanes)) lane.pool.close();
  }

  /**
   * Returns a successful response, or throws.
   * @param {string} method @param {string} path @param {import('./retries.js').Options} options
   */
  async send(method, path, options) {
    // On the path of every request, a spread comes last. Adding fields after it costs V8 a new hidden class each time.
    const plan = new RetryPlan({ method, path, ...options }, this.settings, this.#slots);
    const lane = this.#lanes[options.isStream || plan.isLongPoll ? 'lasting' : options.lane ?? 'calls'];
    const scope = new Scope(options.signal, options.survivesClose ? undefined : this.closing);
    try {
      for (;;) {
        if (!await lane.throttle.enter(plan.msLeft, scope)) throw plan.finalError();
        const outcome = await this.#attempt(plan, lane, scope);
        if (outcome instanceof Reply) return outcome;
        if (outcome) await sleep(outcome, scope);
      }
    } catch (error) {
      const isFromCaller = error === options.signal?.reason && error !== this.closing.reason;
      throw error instanceof RastError && !isFromCaller ? plan.report(error) : error;
    } finally {
      plan.finish();
      scope.abort();
    }
  }

  /**
   * Returns a successful response, or the pause before the next attempt. It leaves the lane's throttle.
   * @param {RetryPlan} plan @param {Lane} lane @param {Scope} scope
   */
  async #attempt(plan, lane, scope) {
    const endpoint = this.nodes.preferredExcept(plan.skippedEndpoints);
    const start = now();
    const hasAmpleTime = plan.extendPatience(this.nodes.responseTimes.toleranceMs);
    let isThrottled = true;
    function leaveThrottle() {
      if (isThrottled) lane.throttle.leave();
      isThrottled = false;
    }
    const signal = plan.isLongRead ? new Scope(scope) : scope;
    const stopMonitoring = plan.isLongRead ? this.readiness.monitor(endpoint, failure => signal.abort(failure)) : null;
    try {
      plan.checkDeadline();
      await this.nodes.check(lane, endpoint, { silenceMs: plan.patienceMs, deadline: plan.deadline, signal });
      if (signal.aborted) throw signal.reason;
      const attempt = plan.beginAttempt(this.nodes.clusterId, this.settings.reloadCredentials());
      // A long poll would occupy its place for too long, so only its handshake is throttled.
      const onConnect = plan.isLongPoll ? leaveThrottle : undefined;
      const reply = await lane.exchange(endpoint, { signal, onConnect, ...attempt });
      if (reply.isSuccess) return reply;
      throw plan.classify(reply);
    } catch (error) {
      if (!(error instanceof NodeFailure)) throw error;
      lane.throttle.noteFailure();
      // A node that serves other requests is only slow. If all calls left it, their handshakes would add to the load.
      const isSlow = error.isTimeout && plan.isFirstAttempt && lane.hasServedSince(endpoint, (start + now()) / 2);
      // All nodes forward writes to the same overloaded leader.
      if (!error.retryAfterMs && !isSlow) {
        // Without ample time, an attempt can time out at a healthy node. So the other requests stay there.
        if (!error.isTimeout || hasAmpleTime) this.nodes.leave(endpoint);
        if (!hasAmpleTime || plan.skippedEndpoints.length) plan.skippedEndpoints.push(endpoint);
      }
      return plan.delayAfter(error, endpoint);
    } finally {
      leaveThrottle();
      stopMonitoring?.();
      if (signal !== scope) signal.abort();
    }
  }
}
