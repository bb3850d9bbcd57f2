/**
 * The scenarios of the benchmark: how a fleet arrives, and the fault that follows.
 */
import { Effect, type Scope } from "effect"
import type { System } from "./Systems.ts"

export interface Scenario {
  /** `overload` is twice the rate that a separate cluster reaches with a few clients at a time. */
  readonly arrival: "ramp" | "simultaneous" | "overload"
  readonly clientsPerLock: number
  /** The interval at which each holder takes another lock. Such clients use the leader. */
  readonly callSeconds?: number
  readonly hasBalancer?: true
  readonly fault?: (system: System, restartBalancer: Effect.Effect<void>) => Effect.Effect<void, never, Scope.Scope>
}

const signalLeader = (signal: NodeJS.Signals) => ({ leader, members }: System) =>
  Effect.map(leader, (at) => void process.kill(members[at]!.pid(), signal))

const restartEach = ({ members }: System) =>
  Effect.forEach(members, ({ restart }) => Effect.andThen(restart, Effect.sleep("5 seconds")), { discard: true })

const holders: Scenario = { arrival: "ramp", clientsPerLock: 1 }
const activeHolders: Scenario = { ...holders, callSeconds: 10 }
const holdersAndWaiters: Scenario = { arrival: "ramp", clientsPerLock: 3 }

export const scenarios = {
  "ramp": holders,
  "simultaneous": { ...holders, arrival: "simultaneous" },
  "overload": { ...holders, arrival: "overload" },
  "waiters": holdersAndWaiters,
  "killed-leader": { ...holders, fault: signalLeader("SIGKILL") },
  "frozen-leader": { ...holders, fault: signalLeader("SIGSTOP") },
  "active-killed-leader": { ...activeHolders, fault: signalLeader("SIGKILL") },
  "active-frozen-leader": { ...activeHolders, fault: signalLeader("SIGSTOP") },
  "rolling-restart": { ...holdersAndWaiters, fault: restartEach },
  "balancer-restart": { ...holders, hasBalancer: true, fault: (_, restartBalancer) => restartBalancer }
} satisfies Record<string, Scenario>
