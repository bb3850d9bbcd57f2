/**
 * Limits on the durations, sizes and counts in one request. Each limit is a setting of the node that receives the
 * request. The state machine does not check them again, so nodes with different limits still reach the same state.
 */

export interface Limits {
  readonly nameBytesMax: number
  readonly labelBytesMax: number
  readonly ownerBytesMax: number
  readonly valueBytesMax: number
  readonly bodyBytesMax: number
  readonly permitsMax: number
  readonly ttlMillisMin: number
  readonly ttlMillisMax: number
  readonly waitMillisMax: number
  readonly lockDelayMillisMax: number
  readonly maxHoldMillisMin: number
  readonly maxHoldMillisMax: number
  /** The default number of locks or sessions per page. */
  readonly pageLengthDefault: number
  readonly pageLengthMax: number
}

export const defaultLimits: Limits = {
  nameBytesMax: 512,
  labelBytesMax: 128,
  ownerBytesMax: 128,
  valueBytesMax: 4_096,
  bodyBytesMax: 65_536,
  permitsMax: 10_000,
  ttlMillisMin: 1_000,
  ttlMillisMax: 86_400_000,
  waitMillisMax: 3_600_000,
  lockDelayMillisMax: 60_000,
  maxHoldMillisMin: 1_000,
  maxHoldMillisMax: 86_400_000,
  pageLengthDefault: 100,
  pageLengthMax: 1_000
}
