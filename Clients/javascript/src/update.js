// Changes a value with compare-and-swap, and repeats that until no other client has interfered.
import { checkedValue } from './arguments.js';
import { now } from './clock.js';
import { RastError, hasCode, ignoring } from './errors.js';
import { readKey, textOf, writeKey } from './keys.js';
import { Scope, sleep, within } from './waiting.js';

const BACKOFF_MS_MAX = 50;

/**
 * If n tasks all repeated their swap after each conflict, they would need about n² writes. So after a conflict, the
 * updates of that key in this client take turns, and compete only with other clients.
 * @template {import('../types.cjs').Value} Result
 * @param {import('./cluster.js').Cluster} cluster @param {string} key
 * @param {(value: string | null) => Result | Promise<Result>} change
 * @param {import('../types.cjs').CallOptions} options
 */
export async function update(cluster, key, change, options) {
  const signal = new Scope(options.signal, cluster.closing);
  const limits = { ...cluster.limitsOf(options.timeoutMs), signal };
  let conflicts = 0;

  /** Returns undefined after a conflict, or if the time is up. */
  async function swap() {
    const { entry } = await readKey(cluster, key, limits) ?? {};
    const result = Promise.resolve(change(textOf(entry)));
    const changing = result.then(value => ({ value, body: checkedValue(value) }));
    const changed = await within(limits.deadline - now(), changing, signal);
    if (!changed) return undefined;
    const { revision: ifRevision = 0, contentType } = entry ?? {};
    const write = { ...limits, body: changed.body, ifRevision, contentType, ...(entry && { query: { ttl: 'keep' } }) };
    if (await writeKey(cluster, 'put', key, write).catch(ignoring('condition_failed'))) return changed;
    conflicts += 1;
    return undefined;
  }

  async function swapUntilDeadline() {
    while (now() < limits.deadline) {
      const changed = await swap();
      if (changed || limits.isSingleAttempt) return changed;
      await sleep(Math.min(Math.random() * Math.min(2 ** conflicts, BACKOFF_MS_MAX), limits.deadline - now()), signal);
    }
    return undefined;
  }

  try {
    const { updateGates } = cluster;
    const first = updateGates.isInUse(key) || limits.isSingleAttempt ? undefined : await swap();
    const changed = first ?? await updateGates.run(key, limits.deadline - now(), signal, swapUntilDeadline);
    if (changed) return changed.value;
    throw new RastError('unreachable', `the update of ${JSON.stringify(key)} timed out`);
  } catch (error) {
    if (!conflicts || !hasCode(error, 'unreachable') || /** @type {RastError} */ (error).mayBeApplied) throw error;
    const { detail } = /** @type {RastError} */ (error);
    const count = conflicts === 1 ? 'once' : `${conflicts} times`;
    throw new RastError('condition_failed', `other writes interfered ${count} until the timeout (${detail})`);
  } finally {
    signal.abort();
  }
}
