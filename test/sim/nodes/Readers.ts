/**
 * Periodically reads locks from every node that considers itself leader, starting at its election, and from one other
 * node, which forwards the read.
 */
import { Effect } from "effect"
import { pickAt } from "../../../src/sim/FaultSchedule.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { NodeHost } from "./NodeHost.ts"
import type { NodeScenario } from "./NodeScenario.ts"
import type { NodeStats } from "./NodeStats.ts"
import type { Oracle } from "./Oracle.ts"

export class Readers {
  readonly #cluster: NodeCluster
  readonly #oracle: Oracle
  readonly #scenario: NodeScenario
  readonly #stats: NodeStats
  readonly #rng: Rng
  #waitMillis = 0

  constructor(cluster: NodeCluster, oracle: Oracle, scenario: NodeScenario, stats: NodeStats, rng: Rng) {
    this.#cluster = cluster
    this.#oracle = oracle
    this.#scenario = scenario
    this.#stats = stats
    this.#rng = rng
  }

  /** Advances the readers' timer by `millis`. */
  advance(millis: number): Effect.Effect<void> {
    this.#waitMillis -= millis
    // A read can advance the replicated clock. During recovery, only the leader's tick may do that.
    if (this.#waitMillis > 0 || this.#cluster.isOver) return Effect.void
    this.#waitMillis = this.#scenario.readMillis * (0.5 + this.#rng.next())
    const up = this.#cluster.hosts.filter(({ running }) => running !== undefined)
    if (up.length === 0) return Effect.void
    const other = pickAt(up, this.#rng.next())
    return Effect.forEach(up, (host) => this.#readIfLeader(host, host === other), { discard: true })
  }

  #readIfLeader(host: NodeHost, isWanted: boolean): Effect.Effect<void> {
    const { running } = host
    if (running === undefined) return Effect.void
    return Effect.flatMap(running.node.status, ({ role }) => {
      const isAsked = isWanted || role === "Leader"
      return isAsked ? Effect.asVoid(this.#cluster.background(this.#read(host))) : Effect.void
    })
  }

  #read(host: NodeHost): Effect.Effect<void> {
    const lock = `lock${this.#rng.between(1, this.#scenario.clients.locks)}`
    const since = this.#oracle.length
    const request = host.running?.locks.get(lock, "linearizable") ?? Effect.never
    return request.pipe(
      Effect.map((view) => {
        this.#stats.reads += 1
        this.#oracle.seen(lock, view, since)
      }),
      // If the node crashes, the read may fail or never complete.
      Effect.ignoreCause,
      Effect.provideContext(host.clock.context)
    )
  }
}
