/**
 * Measures the live V8 heap of this process.
 */
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"

setFlagsFromString("--expose-gc")
// Otherwise the bytecode of earlier tests in this process may be freed during a measurement.
setFlagsFromString("--no-flush-bytecode")
const collect = runInNewContext("gc") as () => void

/**
 * Returns the live heap size. Runs the collector repeatedly, because some garbage is found only after other garbage has
 * been freed.
 */
export const heapBytes = (): number => {
  let bytes = Infinity
  while (true) {
    collect()
    const { heapUsed } = process.memoryUsage()
    if (heapUsed > bytes - unsteadyBytes) return heapUsed
    bytes = heapUsed
  }
}

const unsteadyBytes = 10_000
