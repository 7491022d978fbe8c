// Yields the values with a prefix whenever they have changed.
import { setImmediate } from 'node:timers';
import { END, throwUnlessClosed } from './changes.js';
import { warn } from './errors.js';
import { Mirror } from './mirror.js';
import { Scope, within } from './waiting.js';

// An application may drop the generator without ending it, and an open watch would keep the process running.
const UNATTENDED_MS_MAX = 1000;

/**
 * The mirror keeps running while the application handles a result, so the next result is the latest state and not a
 * backlog. If the application stays away for long, the mirror stops, and reloads when the application returns.
 * @param {import('./cluster.js').Cluster} cluster @param {string} prefix
 * @param {import('../types.cjs').FollowOptions} options @returns {AsyncGenerator<Map<string, string>, never>}
 */
export async function* follow(cluster, prefix, { onError = warn, signal }) {
  const mirror = new Mirror(cluster, prefix, onError);
  let hasChanged = false;
  let wake = () => {};
  mirror.onChange = () => {
    hasChanged = true;
    // Events that have arrived together cost only one copy of the values.
    setImmediate(wake);
  };
  for (;;) {
    const scope = new Scope(signal, cluster.closing);
    const unattended = new Error('the application has not asked for the next result');
    let timer;
    try {
      await mirror.reload(scope);
      mirror.maintain(scope).catch(error => scope.abort(error));
      while (!scope.aborted) {
        while (!hasChanged || mirror.hasProblem) {
          await within(Infinity, new Promise(resolve => { wake = () => resolve(undefined); }), scope);
        }
        hasChanged = false;
        const values = mirror.snapshot();
        timer = setTimeout(() => scope.abort(unattended), UNATTENDED_MS_MAX);
        yield values;
        clearTimeout(timer);
      }
      if (scope.reason !== unattended) throw scope.reason;
    } catch (error) {
      throwUnlessClosed(cluster, error);
      return END;
    } finally {
      clearTimeout(timer);
      scope.abort();
    }
  }
}
