/**
 * The floor: the best that three Node processes on this machine can do when every operation must be synced by a
 * majority before it is acknowledged, without any other logic. It is the reference for Holdfast's figures, because it
 * varies with the machine in the same way.
 */
import { Effect } from "effect"
import { join } from "node:path"
import { cpuMicrosOf } from "../../test/support/CpuTime.ts"
import { freePorts } from "../../test/support/FreePorts.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import * as Child from "../lib/Child.ts"
import type { Measured } from "../lib/Measured.ts"

/** The request that starts a run in the floor's leader process. */
export interface RunRequest {
  readonly workers: number
  readonly seconds: number
}

/** The results of one run of the floor. Latencies are in milliseconds. */
export interface Figures {
  readonly operations: number
  readonly seconds: number
  readonly p50: number
  readonly p99: number
  readonly p999: number
}

export interface Floor {
  readonly run: (request: RunRequest) => Effect.Effect<Measured>
}

/** Starts the three floor processes. The processes and their files are removed when the scope closes. */
export const make = Effect.gen(function*() {
  const directory = yield* tempDir
  const [one = 0, two = 0] = yield* freePorts(2)
  const member = (...args: ReadonlyArray<string>) => Child.make(new URL("member/main.ts", import.meta.url), args)
  const followers = [
    yield* member("follower", join(directory, "follower1"), `${one}`),
    yield* member("follower", join(directory, "follower2"), `${two}`)
  ]
  const leader = yield* member("leader", join(directory, "leader"), `${one}`, `${two}`)
  const pids = [leader, ...followers].map(({ pid }) => pid)
  const run = Effect.fnUntraced(function*(request: RunRequest) {
    const before = cpuMicrosOf(pids)
    const { operations, p50, p99, p999, seconds } = yield* leader.ask<Figures>(request)
    const after = cpuMicrosOf(pids)
    return {
      perSecond: operations / seconds,
      p50Ms: p50,
      p99Ms: p99,
      p999Ms: p999,
      cpuMicros: before === null || after === null ? null : (after - before) / operations,
      errors: 0
    } satisfies Measured
  })
  return { run } satisfies Floor as Floor
})
