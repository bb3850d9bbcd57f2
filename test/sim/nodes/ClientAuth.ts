/**
 * The entry point of clients into a simulated node. In some runs the cluster has a key and its clients have accounts.
 * The production guard then protects the locks, and `AuthorizationOracle` checks its decisions.
 */
import { Context, Effect, Exit, Layer } from "effect"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import * as GuardedLocks from "../../../src/server/access/GuardedLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import * as AuthorizationOracle from "./AuthorizationOracle.ts"
import type { ProgramContext } from "./NodeHarness.ts"
import type { NodeScenario } from "./NodeScenario.ts"
import type { NodeStats } from "./NodeStats.ts"
import type { Oracle } from "./Oracle.ts"
import type { ViolationLog } from "./ViolationLog.ts"

/** Whether the cluster has a key, and its clients have accounts. */
export const isSecure = ({ scope, seed }: NodeScenario): boolean => seed % 4 === 2 && scope !== "single"

/**
 * Whether the cluster is bootstrapped with its key. Otherwise, every node restarts to receive the key.
 */
export const bootstrapsWithKey = (scenario: NodeScenario): boolean =>
  isSecure(scenario) && (scenario.seed % 8 === 2 || scenario.scope !== "all")

export class ClientAuth extends Context.Service<ClientAuth, {
  /** The lock service as exposed to clients. */
  readonly locks: Locks["Service"]
  /** The node's access guard, or null if every client is accepted. */
  readonly guard: Guard["Service"] | null
  /** Authenticates a caller, as the ports do before they serve it. */
  readonly authenticate: (caller: Caller) => Effect.Effect<boolean>
}>()("sim/nodes/ClientAuth") {}

interface GuardDeps {
  readonly id: string
  readonly oracle: Oracle
  readonly violations: ViolationLog
  readonly stats: NodeStats
}

export const open = Layer.effect(
  ClientAuth,
  Effect.map(Locks, (locks) => ({ locks, guard: null, authenticate: () => Effect.succeed(true) }))
)

export const guarded = ({ id, oracle: { accountModel }, violations, stats }: GuardDeps) =>
  Layer.effect(
    ClientAuth,
    Effect.gen(function*() {
      const { access } = yield* RaftNode
      const hasKey = (yield* ClusterKeys) !== null
      const changes = () => access().changes
      const { locks, poll } = yield* AuthorizationOracle.watched(
        { id, accountModel, violations, stats, changes },
        yield* GuardedLocks.make
      )
      yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.sync(poll), pollMillis)))
      const guard = yield* Guard
      // A client sends its key only over an encrypted connection.
      const authenticate = (caller: Caller) =>
        caller.key !== null && !hasKey
          ? Effect.succeed(false)
          : withTimeout(Effect.map(Effect.exit(guard.catchUpFor(caller)), Exit.isSuccess))
      return { locks, guard, authenticate }
    })
  )

const pollMillis = 50

/** Adds a timeout, because a crashed node never responds. */
const withTimeout = (met: Effect.Effect<boolean>) =>
  Effect.timeoutOrElse(met, { duration: authMillisMax, orElse: () => Effect.succeed(false) })

const authMillisMax = 3000

/** The current key of each account's client. */
export type Keyring = Map<string, string>

/** A program with an account starts once it has its key. */
export const awaitKey = Effect.fnUntraced(function*({ host: { account }, isClosing, keyring }: ProgramContext) {
  const hasKey = () => account === null || keyring.has(account)
  while (!hasKey() && !isClosing()) yield* Effect.sleep(100)
})

export const callerOf = (
  keyring: Keyring,
  { account, name }: { readonly account: string | null; readonly name: string }
) =>
  ({
    ...noCredentials,
    key: account === null ? null : keyring.get(account) ?? null,
    isPrivate: true,
    from: name
  }) satisfies Caller
