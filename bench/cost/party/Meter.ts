/**
 * The measurements that a party takes of itself: allocated bytes, retained bytes, and V8's profiles.
 */
import { writeFileSync } from "node:fs"
import { Session } from "node:inspector"
import { getPriority } from "node:os"
import { GCProfiler, getHeapCodeStatistics, getHeapSpaceStatistics, getHeapStatistics } from "node:v8"
import { profileFile, type Profiler } from "./Protocol.ts"

/** Starts a measurement. The returned function ends it, and returns the bytes allocated on the heap meanwhile. */
export const begin = (profiler: Profiler): () => number => {
  const saveProfile = profiler === "none" ? null : startProfiler(profiler)
  finishSweeping()
  collectYoung()
  const collections = new GCProfiler()
  collections.start()
  const usedBefore = getHeapStatistics().used_heap_size
  mark()
  return () => {
    collectYoung()
    mark()
    const growth = getHeapStatistics().used_heap_size - usedBefore
    const { statistics } = collections.stop()
    saveProfile?.()
    return statistics.reduce(
      (sum, { afterGC, beforeGC }) => sum + beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize,
      growth
    )
  }
}

/**
 * A measurement begins and ends with an empty young generation, so that it pays for collecting exactly what it has
 * allocated. Otherwise a count would depend on whether the last collection fell just inside or outside of it.
 */
const collectYoung = (): void => globalThis.gc!({ type: "minor" })

/**
 * V8 sweeps lazily, so a measurement could pay for the full collection in the warm-up, which adds up to a quarter to a
 * count. These statistics walk the heap, and V8 must finish sweeping first.
 */
const finishSweeping = (): void => void getHeapCodeStatistics()

/** Calls `markerFunction`, which Holdfast itself never does. */
const mark = (): void => void getPriority()

const startProfiler = (profiler: "cpu" | "allocation"): () => void => {
  const session = new Session()
  session.connect()
  if (profiler === "cpu") {
    session.post("Profiler.enable")
    session.post("Profiler.setSamplingInterval", { interval: 200 })
    session.post("Profiler.start")
  } else {
    const includeGarbage = { includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: true }
    session.post("HeapProfiler.startSampling", { samplingInterval: 4_096, ...includeGarbage })
  }
  // A session on the same thread responds synchronously.
  return () =>
    session.post(profiler === "cpu" ? "Profiler.stop" : "HeapProfiler.stopSampling", (error, result) => {
      if (error !== null) throw error
      writeFileSync(profileFile, JSON.stringify((result as { readonly profile: object }).profile))
    })
}

/** The bytes of live objects and buffers. Compiled code is left out, because it does not grow with the load. */
export const retainedBytes = (): number => {
  // The second collection frees what the weak callbacks of the first released.
  for (let pass = 0; pass < 2; pass++) globalThis.gc!()
  return getHeapSpaceStatistics()
    .filter(({ space_name }) => !/code|trusted/.test(space_name))
    .reduce((sum, { space_used_size }) => sum + space_used_size, process.memoryUsage().arrayBuffers)
}
