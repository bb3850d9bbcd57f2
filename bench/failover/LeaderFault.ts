/**
 * The three leader faults: a kill, a freeze, and a partition. Each is injected by one synchronous call, so that its
 * time is known to the microsecond.
 */
import { Effect, type Scope } from "effect"
import { loopback, type Site } from "../../test/support/Cluster.ts"
import * as Namespaces from "../../test/support/Namespaces.ts"
import type { TestNode } from "../../test/support/TestNode.ts"

export interface LeaderFault {
  readonly name: "kill" | "freeze" | "cut"
  readonly description: string
  readonly sites: ReadonlyArray<Site>
  readonly inject: (leader: TestNode) => void
  /** Ends the fault, so that the node rejoins the cluster. */
  readonly heal: (leader: TestNode) => Effect.Effect<void>
}

const three = [loopback, loopback, loopback]

export const kill: LeaderFault = {
  name: "kill",
  description: "kill -9 of the leader",
  sites: three,
  inject: (leader) => process.kill(leader.process().pid, "SIGKILL"),
  heal: (leader) => Effect.andThen(leader.process().ended, Effect.asVoid(leader.start))
}

export const freeze: LeaderFault = {
  name: "freeze",
  description: "SIGSTOP of the leader",
  sites: three,
  inject: (leader) => process.kill(leader.process().pid, "SIGSTOP"),
  heal: (leader) => leader.kill("SIGCONT")
}

/** The partition fault. It uses network namespaces, which are removed when the scope closes. */
export const cut: Effect.Effect<LeaderFault, never, Scope.Scope> = Effect.map(Namespaces.make(3), (cables) => {
  const cableOf = ({ host }: TestNode) => {
    const cable = cables.find(({ site }) => site.host === host)
    if (cable === undefined) throw new Error(`no network link for ${host}`)
    return cable
  }
  return {
    name: "cut",
    description: "a partition of the leader",
    sites: cables.map(({ site }) => site),
    inject: (leader) => cableOf(leader).pull(),
    heal: (leader) => Effect.sync(() => cableOf(leader).plug())
  }
})
