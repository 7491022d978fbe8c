// Generates idempotency keys that let the cluster remember one record per concurrent write, instead of one per write.
import { randomBytes } from 'node:crypto';
import { hrtime } from 'node:process';

/** @typedef {{ name: string, sequence: number }} Slot */

/**
 * Returns 64 bits that differ between copies of a process. `randomUUID` would not, because a startup snapshot contains
 * its cache. A cloned machine even has the same generator, so both clocks are mixed in.
 */
function randomName() {
  const time = hrtime.bigint() + (BigInt(Date.now()) << 20n);
  return (randomBytes(8).readBigUInt64BE() ^ time).toString(36);
}

/**
 * A write occupies a slot until its call returns. The cluster keeps only the latest key of each slot, and rejects keys
 * with a lower sequence.
 *
 * So a slot can be reused even after a write that was aborted, or whose outcome is unknown. If an attempt of that write
 * is still on its way, it either arrives before the slot's next write, or is rejected.
 */
export class Slots {
  /**
   * The most recently used slot is reused first, so the cluster can forget the extra slots of a burst.
   * @type {Slot[]}
   */
  #free = [];

  take() {
    const slot = this.#free.pop() ?? { name: randomName(), sequence: 0 };
    slot.sequence += 1;
    // The last part distinguishes the writes of a process that was cloned with its slots.
    const key = `rast-slot:${slot.name}:${slot.sequence}:${randomName()}`;
    // After `discardAll`, the slot returns to a list that is no longer used.
    const free = this.#free;
    // A slot that the full table has refused probably has no record there, so it is reused last.
    return { key, release: (/** @type {boolean} */ wasRefused) => wasRefused ? free.unshift(slot) : free.push(slot) };
  }

  /** Another process uses the same slots, because it is a clone of this one. */
  discardAll() {
    this.#free = [];
  }
}
