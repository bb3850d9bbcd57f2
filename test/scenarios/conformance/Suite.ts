/**
 * The order of the conformance scenarios, and how a scenario runs against all client libraries at once.
 */
import { Cause, Effect, Exit } from "effect"
import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Adapter from "../../support/adapters/Adapter.ts"
import type { Prerequisite } from "../../support/Prerequisite.ts"
import type { Cluster } from "./Cluster.ts"
import { diagnosis, revokedAccount } from "./DiagnosisScenarios.ts"
import * as Errors from "./ErrorScenarios.ts"
import * as Failover from "./FailoverScenarios.ts"
import * as Faults from "./FaultScenarios.ts"
import * as Features from "./FeatureScenarios.ts"
import * as Identity from "./IdentityScenarios.ts"
import * as Load from "./LoadScenarios.ts"
import * as Locking from "./LockingScenarios.ts"
import * as Options from "./OptionScenarios.ts"
import * as Ownership from "./OwnershipScenarios.ts"
import * as Reentrancy from "./ReentrancyScenarios.ts"
import { type Context, cycle, type Scenario, type Step } from "./Scenario.ts"
import * as Stream from "./StreamScenarios.ts"
import * as Transports from "./TransportScenarios.ts"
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
export const stagesWith = (waiters: number): ReadonlyArray<ReadonlyArray<Scenario>> => [
  [Stream.twoCommits],
  [Locking.contention, Locking.modes, Locking.endedWaits, Locking.interruptedAcquires],
  [Locking.atLeast, Locking.shutdown, Faults.lostResponse, Identity.authentication, Identity.unverifiedNode],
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
  [Reentrancy.sameGrant, Reentrancy.ordinaryAcquire, Reentrancy.rejectedOptions, Reentrancy.release, Reentrancy.loss],
  [Stream.pushedNotice, Stream.abandonedWaits, Stream.sessionLimit],
  [Transports.noUpgrade],
  [Stream.resumedWait, Stream.lateResume, Stream.reusedSession, Stream.rejectedAcquire, Transports.movedWait],
  [Load.manyWaiters(waiters)],
  [Load.manyLocks],
  [Load.flatMemory],
  [Faults.blockedLog, Failover.slowNode, Failover.oneName, Features.maxHold, Features.progress],
  [
    Locking.renewal,
    Locking.election,
    Locking.forceRelease,
    Locking.ignoredNotice,
    Locking.stuckShutdown,
    Options.conflictingPairs,
    Faults.partition,
    Faults.impostor,
    Identity.rotation
  ],
  [Failover.deadConnection, Failover.deadWait, Failover.staleStream],
  [Ownership.rejectedRetry, Ownership.rejectedCleanup, Ownership.boundedRetries, Ownership.forbiddenCandidate],
  [Ownership.rejectedGroup, Ownership.surplusSessions, Ownership.closedConnections, Ownership.falseRenewal],
  [Ownership.rejectedRenewal, Ownership.releaseAfterOutage],
  // All proxies share this process, so the handshakes of one of these scenarios would delay the renewals of another.
  [Ownership.blockedBatch],
  [Failover.deadConnections],
  [Failover.deadPlaintextConnections],
  [Failover.staleConnections],
  [diagnosis],
  [revokedAccount, Features.observedOutage],
  [Locking.acquireAfterCancel],
  [Faults.wipedNode],
  [Failover.wipedBehindName],
  [Failover.orderedNodes],
  [Errors.revokedWithSilentNode],
  [Faults.pausedClient],
  [Faults.revokedKey],
  [Transports.expectedTransport],
  [Faults.frozenNode],
  [Transports.frozenBehindFront],
  [Faults.killedLeader]
]

export interface Running extends Subject {
  readonly context: Omit<Context, "name">
  /** A process that uses HTTP, for the scenarios that apply only to HTTP. */
  readonly overHttp: Adapter.Adapter
}

const concurrently = { concurrency: "unbounded" } as const

export const start = Effect.fnUntraced(
  function*(cluster: Cluster, transport: Adapter.Transport, subject: Subject, index: number) {
    const name = `subject${index}`
    const { id: keyId, key } = yield* cluster.createKey(name)
    const keyFile = join(cluster.directory, `${name}.key`)
    writeFileSync(keyFile, `${key}\n`)
    const program = yield* subject.program
    const spawn: Adapter.Spawn = (env, launcher = []) => {
      const [command = "", ...args] = [...launcher, program.command, ...program.args]
      return Adapter.start({ command, args, env: { ...Adapter.variablesOf(transport), ...env } })
    }
    const workload = yield* Workload.start(cluster, spawn, name)
    const env = { HOLDFAST_KEY_FILE: keyFile, HOLDFAST_CA_FILE: cluster.proxy.caFile }
    const adapter = yield* spawn(env)
    const overHttp = transport === "http" ? adapter : yield* spawn({ ...env, ...Adapter.variablesOf("http") })
    const client = yield* adapter.open(cluster.urls())
    // The first lock loads code and opens connections. That delay must not affect the scenarios.
    for (const each of [client, yield* overHttp.open(cluster.urls())]) yield* cycle(each, { name: `app/${name}` })
    const account = { name, keyId, keyFile }
    const context = { account, adapter, client, cluster, spawn, transport, workload }
    const running: Running = { ...subject, context: { ...context, library: subject.library }, overHttp }
    return running
  }
)

export const assertConforms = Effect.fnUntraced(
  function*(cluster: Cluster, scenario: Scenario, all: ReadonlyArray<Running>) {
    yield* cluster.refreshRoles
    const subjects = all.filter(({ library, mustFail }) =>
      mustFail === undefined ? library !== scenario.except : mustFail.scenario === scenario
    )
    const prepare = ({ context: shared, overHttp }: Running) => {
      const context: Context = {
        ...shared,
        ...scenario.transport === "http" && { adapter: overHttp, transport: "http" },
        // The name has spaces, slashes and characters that need escaping.
        name: `app/${shared.account.name}/é+&%/${scenario.title}`
      }
      return "run" in scenario ? Effect.succeed({ verify: scenario.run(context) }) : scenario.prepare(context)
    }
    const prepared = yield* Effect.forEach(subjects, (subject) => Effect.exit(prepare(subject)), concurrently)
    if ("fault" in scenario) yield* scenario.fault(cluster)
    const results = yield* Effect.forEach(
      prepared,
      (exit) => Effect.exit(Effect.flatMap(exit, ({ verify }) => verify)),
      { concurrency: scenario.isSerial ? 1 : "unbounded" }
    )
    const problems = subjects.flatMap((subject, index) => problemsOf(subject, results[index]!))
    if (problems.length > 0) assert.fail(problems.join("\n"))
  }
)

const problemsOf = ({ mustFail, name }: Subject, exit: Exit.Exit<unknown>): ReadonlyArray<string> => {
  if (Exit.isSuccess(exit)) return mustFail === undefined ? [] : [`${name}: the injected bug was not detected`]
  const error = Cause.pretty(exit.cause)
  return mustFail?.message.test(error) === true ? [] : [`${name}: ${error}`]
}
