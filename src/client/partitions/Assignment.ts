/**
 * Assigns partitions to workers, as docs/internals/partitions.md specifies. Shares differ by at most one, and a change
 * of the workers moves few partitions. Clients of every language and release must compute the same result.
 */

/** The token of no worker. Fencing tokens start at 1. */
const nobody = 0

/**
 * Returns the token of each partition's worker. `workers` is in ascending order and not empty. The partitions of
 * suspended workers go to the others, which keep their own. If all are suspended, all keep their partitions.
 */
export const assign = (
  count: number,
  workers: ReadonlyArray<number>,
  suspended: ReadonlySet<number>
): ReadonlyArray<number> => {
  const owners = fill(Array<number>(count).fill(nobody), workers)
  const active = workers.filter((worker) => !suspended.has(worker))
  return active.length === 0 ? owners : fill(owners.map((owner) => suspended.has(owner) ? nobody : owner), active)
}

/** In each round, every worker with capacity draws a partition, and takes it if it has no owner. */
const fill = (owners: Array<number>, workers: ReadonlyArray<number>): Array<number> => {
  const quota = Math.floor(owners.length / workers.length)
  const loads = new Map([nobody, ...workers].map((worker) => [worker, 0]))
  for (const owner of owners) loads.set(owner, loads.get(owner)! + 1)
  let free = loads.get(nobody)!
  // How many more workers may exceed the quota by one.
  let extras = owners.length % workers.length - workers.filter((worker) => loads.get(worker)! > quota).length
  const hasCapacity = (worker: number) => loads.get(worker)! < (extras > 0 ? quota + 1 : quota)
  for (let round = 0, drawing = workers; free > 0; round++, drawing = drawing.filter(hasCapacity)) {
    for (const worker of drawing) {
      const partition = draw(worker, round) % owners.length
      if (owners[partition] !== nobody || !hasCapacity(worker)) continue
      owners[partition] = worker
      loads.set(worker, loads.get(worker)! + 1)
      if (loads.get(worker)! > quota) extras--
      free--
    }
  }
  return owners
}

/** A worker's pseudorandom sequence. It contains every 32-bit number, so every partition is eventually drawn. */
const draw = (worker: number, round: number): number => mix(mix(worker) + Math.imul(round, 0x9e3779b9))

/** The finalizer of MurmurHash3, applied to the low 32 bits. */
const mix = (value: number): number => {
  const first = Math.imul(value ^ value >>> 16, 0x85ebca6b)
  const second = Math.imul(first ^ first >>> 13, 0xc2b2ae35)
  return (second ^ second >>> 16) >>> 0
}
