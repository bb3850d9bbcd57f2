/**
 * The machine's monotonic clock in milliseconds, which all benchmarks share.
 */

export const nowMillis = (): number => Number(process.hrtime.bigint()) / 1e6
