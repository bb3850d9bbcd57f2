/**
 * How clients get into a node. In some runs the cluster has a key, and its clients have accounts: there the guard of
 * production stands before the locks, and `Rightful` watches it.
 */
import { Context, Effect, Exit, Layer } from "effect"
import { ClusterKeys } from "../../../src/node/keys/ClusterKeys.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { type Caller, nobody } from "../../../src/server/access/Caller.ts"
import { Guard } from "../../../src/server/access/Guard.ts"
import * as GuardedLocks from "../../../src/server/access/GuardedLocks.ts"
import { Locks } from "../../../src/server/Locks.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import * as Rightful from "./AuthorizationOracle.ts"
import type { NodeRules } from "./NodeRules.ts"
import type { NodeTally } from "./NodeTally.ts"
import type { Oracle } from "./Oracle.ts"

/** Whether the cluster has a key, and its clients have accounts. */
export const isSecure = ({ seed }: Pick<Scenario, "seed">): boolean => seed % 4 === 2

/** Half of these clusters are founded with the key, and the others get it while they run. */
export const isFoundedClosed = (scenario: Pick<Scenario, "seed">): boolean =>
  isSecure(scenario) && scenario.seed % 8 === 2

export class Doorway extends Context.Service<Doorway, {
  /** As clients get them. */
  readonly locks: Locks["Service"]
  /** Null where every client is let in. */
  readonly guard: Guard["Service"] | null
  /** As the ports do with each caller before they serve it. */
  readonly letsIn: (caller: Caller) => Effect.Effect<boolean>
}>()("sim/nodes/Doorway") {}

interface Watch {
  readonly id: string
  readonly oracle: Oracle
  readonly rules: NodeRules
  readonly tally: NodeTally
}

export const open = Layer.effect(
  Doorway,
  Effect.map(Locks, (locks) => ({ locks, guard: null, letsIn: () => Effect.succeed(true) }))
)

export const guarded = ({ id, oracle: { book }, rules, tally }: Watch) =>
  Layer.effect(
    Doorway,
    Effect.gen(function*() {
      const { access } = yield* RaftNode
      const hasKey = (yield* ClusterKeys) !== null
      const changes = () => access().changes
      const { locks, look } = yield* Rightful.watched({ id, book, rules, tally, changes }, yield* GuardedLocks.make)
      yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.sync(look), lookMillis)))
      const guard = yield* Guard
      // A client says its key only to a node that encrypts.
      const letsIn = (caller: Caller) =>
        caller.key !== null && !hasKey
          ? Effect.succeed(false)
          : inTime(Effect.map(Effect.exit(guard.meet(caller)), Exit.isSuccess))
      return { locks, guard, letsIn }
    })
  ).pipe(Layer.provide(Guard.layer))

const lookMillis = 50

/** A node that crashes never answers. */
const inTime = (met: Effect.Effect<boolean>) =>
  Effect.timeoutOrElse(met, { duration: meetingMillisMax, orElse: () => Effect.succeed(false) })

const meetingMillisMax = 3000

/** The keys that programs have by now, by account. */
export type Keyring = Map<string, string>

export const callerOf = (
  keyring: Keyring,
  { account, name }: { readonly account: string | null; readonly name: string }
) =>
  ({
    ...nobody,
    key: account === null ? null : keyring.get(account) ?? null,
    isPrivate: true,
    from: name
  }) satisfies Caller
