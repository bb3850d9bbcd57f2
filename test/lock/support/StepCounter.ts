/**
 * Counts the steps of the lock table's code, independently of the machine: V8's executed blocks, plus the elements
 * that built-in methods scan or copy without a callback.
 *
 * V8 counts the blocks only of functions that it compiles after this module has loaded, and the built-ins stay wrapped.
 * A test that imports this module therefore needs its own process.
 */
import { Session } from "node:inspector"

const inspector = new Session()
inspector.connect()
inspector.post("Profiler.enable")
inspector.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true })

let elements = 0

const countElements = (prototype: object, methods: ReadonlyArray<PropertyKey>): void => {
  for (const method of methods) {
    const original = Reflect.get(prototype, method) as (...args: ReadonlyArray<unknown>) => unknown
    Reflect.set(prototype, method, function(this: { length?: number; size?: number }) {
      elements += this.length ?? this.size ?? 0
      // Spreading the arguments would call the wrapped iterator.
      return Reflect.apply(original, this, arguments)
    })
  }
}

countElements(Array.prototype, ["includes", "indexOf", "concat", "toReversed", "toSpliced", "with", Symbol.iterator])
countElements(Set.prototype, [Symbol.iterator])
countElements(Map.prototype, [Symbol.iterator])

/** Returns the blocks that have run since the previous call. A session of the same thread responds synchronously. */
const takeBlocks = (): number => {
  let blocks = 0
  inspector.post("Profiler.takePreciseCoverage", (error, coverage) => {
    if (error !== null) throw error
    const scripts = coverage.result.filter(({ url }) => /\/src\/(lock|data)\//.test(url))
    for (const { ranges } of scripts.flatMap(({ functions }) => functions)) {
      for (const { count } of ranges) blocks += count
    }
  })
  return blocks
}

export const stepsOf = (run: () => unknown): number => {
  takeBlocks()
  elements = 0
  run()
  const scanned = elements
  return scanned + takeBlocks()
}
