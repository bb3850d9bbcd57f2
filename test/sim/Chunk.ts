/**
 * The messages between `npm run sim` and its worker threads. They are plain data, because they are copied between
 * threads.
 */

/** The last four run the node harness with a single fault of that kind. */
export const harnesses = [
  "core",
  "node",
  "core-liveness",
  "node-liveness",
  "slow-node",
  "restart",
  "divergence",
  "corruption"
] as const
export type Harness = typeof harnesses[number]

export const isHarness = (name: string): name is Harness => harnesses.some((harness) => harness === name)

/** An inclusive range of seeds, and the harness that runs them. */
export interface Chunk {
  readonly harness: Harness
  readonly from: number
  readonly to: number
}

export interface Report {
  readonly counts: Readonly<Record<string, number>>
  readonly failures: ReadonlyArray<{ readonly seed: number; readonly message: string }>
  readonly simulatedMillis: number
}
