/**
 * The order of the conformance scenarios, and how a scenario runs against all client libraries at once.
 */
import { Cause, Effect, Exit } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Prerequisite } from "../support/Prerequisite.ts"
import * as Adapter from "./Adapter.ts"
import type { Cluster } from "./Cluster.ts"
import * as Errors from "./ErrorScenarios.ts"
import * as Failover from "./FailoverScenarios.ts"
import * as Faults from "./FaultScenarios.ts"
import * as Features from "./FeatureScenarios.ts"
import * as Identity from "./IdentityScenarios.ts"
import * as Load from "./LoadScenarios.ts"
import * as Locking from "./LockingScenarios.ts"
import * as Ownership from "./OwnershipScenarios.ts"
import { type Context, finish, hold, type Scenario, type Step } from "./Scenario.ts"
import * as Workload from "./Workload.ts"

export interface Subject {
  readonly name: string
  /** The value of `--client` that selects this subject. */
  readonly library: string
  readonly needs: ReadonlyArray<Prerequisite>
  readonly program: Step<Adapter.Program>
  /** For a client with an injected bug: the only scenario that it runs, and the assertion that has to fail. */
  readonly mustFail?: { readonly scenario: Scenario; readonly message: RegExp }
}

/** The scenarios of a stage run concurrently. A scenario that affects a whole process or node runs alone. */
export const stages: ReadonlyArray<ReadonlyArray<Scenario>> = [
  [
    Locking.contention,
    Locking.modes,
    Locking.endedWaits,
    Locking.interruptedAcquires
  ],
  [
    Locking.atLeast,
    Locking.shutdown,
    Faults.lostResponse,
    Identity.authentication,
    Identity.unverifiedNode
  ],
  [
    Identity.openCluster,
    Errors.accountLimit,
    Errors.timeoutAfterFailover,
    Errors.ttlWithoutUnit,
    Features.severalLocks,
    Features.deadlock,
    Features.observe,
    Features.watch,
    Features.check
  ],
  [Load.manyLocks],
  [Load.flatMemory],
  [
    Faults.blockedLog,
    Failover.slowNode,
    Failover.oneName,
    Features.maxHold,
    Features.progress
  ],
  [
    Locking.renewal,
    Locking.election,
    Locking.forceRelease,
    Locking.ignoredNotice,
    Locking.stuckShutdown,
    Faults.partition,
    Faults.impostor,
    Identity.rotation
  ],
  [Failover.deadConnection, Failover.deadConnections, Failover.deadPlaintextConnections, Failover.deadWait],
  [Ownership.rejectedRetry, Ownership.rejectedCleanup, Ownership.boundedRetries, Ownership.forbiddenCandidate],
  [Ownership.rejectedGroup, Ownership.surplusSessions, Ownership.closedConnections, Ownership.falseRenewal],
  [Ownership.rejectedRenewal, Ownership.releaseAfterOutage],
  // All proxies share this process, so the handshakes of one of these scenarios would delay the renewals of another.
  [Ownership.blockedBatch],
  [Failover.staleConnections],
  [Faults.pausedClient],
  [Faults.revokedKey],
  [Faults.frozenNode],
  [Faults.killedLeader]
]

export type Running = Subject & Pick<Context, "account" | "adapter" | "client" | "spawn" | "workload">

const concurrently = { concurrency: "unbounded" } as const

export const start = Effect.fnUntraced(function*(cluster: Cluster, subject: Subject, index: number) {
  const name = `subject${index}`
  const { id: keyId, key } = yield* cluster.createKey(name)
  const keyFile = join(cluster.directory, `${name}.key`)
  writeFileSync(keyFile, `${key}\n`)
  const program = yield* subject.program
  const workload = yield* Workload.start(cluster, program, name)
  const spawn: Context["spawn"] = (env, launcher = []) => {
    const [command = "", ...args] = [...launcher, program.command, ...program.args]
    return Adapter.start({ command, args, env })
  }
  const adapter = yield* spawn({ HOLDFAST_KEY_FILE: keyFile, HOLDFAST_CA_FILE: cluster.proxy.caFile })
  const client = yield* adapter.open(cluster.urls())
  // The first lock loads code and opens connections. That delay must not affect the scenarios.
  yield* finish(yield* hold(client, { name: `app/${name}` }))
  const running: Running = { ...subject, adapter, client, spawn, workload, account: { name, keyId, keyFile } }
  return running
})

export const assertConforms = Effect.fnUntraced(
  function*(cluster: Cluster, scenario: Scenario, all: ReadonlyArray<Running>) {
    yield* cluster.refreshRoles
    const subjects = all.filter(({ mustFail }) => mustFail === undefined || mustFail.scenario === scenario)
    const prepare = Effect.fnUntraced(function*({ account, adapter, client, spawn, workload }: Running) {
      // The name has spaces, slashes and characters that need escaping.
      const name = `app/${account.name}/é+&%/${scenario.title}`
      const context: Context = { account, adapter, client, cluster, name, spawn, workload }
      return "run" in scenario ? scenario.run(context) : yield* scenario.prepare(context)
    })
    const prepared = yield* Effect.forEach(subjects, (subject) => Effect.exit(prepare(subject)), concurrently)
    if ("fault" in scenario) yield* scenario.fault(cluster)
    const results = yield* Effect.forEach(prepared, (step) => Effect.exit(Effect.flatten(step)), concurrently)
    const problems = subjects.flatMap((subject, index) => problemsOf(subject, results[index]!))
    if (problems.length > 0) assert.fail(problems.join("\n"))
  }
)

const problemsOf = ({ mustFail, name }: Subject, exit: Exit.Exit<unknown>): ReadonlyArray<string> => {
  if (Exit.isSuccess(exit)) return mustFail === undefined ? [] : [`${name}: the injected bug was not detected`]
  const error = Cause.pretty(exit.cause)
  return mustFail?.message.test(error) === true ? [] : [`${name}: ${error}`]
}
