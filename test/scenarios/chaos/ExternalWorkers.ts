/**
 * Chaos workers whose client library runs in another process, behind an adapter (`test/support/adapters/Adapter.ts`).
 *
 * The worker takes all timestamps itself, before it sends a command and after it reads the event, so the history needs
 * no clock of another process. It records the library's guarantee: while a lock is reported as held, no other client
 * has it.
 */
import { Effect, Random, type Scope } from "effect"
import type { Client, Program, Run } from "../../support/adapters/Adapter.ts"
import type { Prerequisite } from "../../support/Prerequisite.ts"
import type { ChaosContext } from "./load/HttpClient.ts"
import type { Recorder } from "./load/Recorder.ts"
import { contended, oneOf, within } from "./load/Workers.ts"

/** The addresses of the nodes, by protocol. */
export interface Endpoints {
  /** Base URLs. */
  readonly http: ReadonlyArray<string>
  /** `host:port`. */
  readonly etcd: ReadonlyArray<string>
}

export interface ExternalClient {
  /** The name of its workers in the history. It must not end in a digit. */
  readonly kind: string
  readonly protocol: keyof Endpoints
  readonly needs: ReadonlyArray<Prerequisite>
  /** The errors with which the library reports an outage, in addition to those of all libraries. */
  readonly outageErrors?: ReadonlyArray<string | null>
  /** Builds the adapter. */
  readonly program: Effect.Effect<Program, never, Scope.Scope>
  /**
   * The lock owner that readers see, given the adapter's `session` event. Without this function the client must use
   * the `owner` of the run, or have no owner and set the lock's value to the `value` of the run.
   */
  readonly ownerOf?: (session: string) => string
}

const ttlMillis = 3_000
const waitMillisMax = 1_000
const holdMillisMax = 60
/** Clients send another attempt when a request has had no response for this long. */
const attemptMillis = ttlMillis / 6

interface Identity {
  readonly client: string
  readonly name: string
  readonly owner: string
}

export const externalWorker = Effect.fnUntraced(function*(
  context: ChaosContext,
  client: string,
  library: Client,
  external: ExternalClient
) {
  for (let count = 1; !context.isOver; count += 1) {
    const name = yield* oneOf(contended)
    yield* holdOnce(context.recorder, library, { client, name, owner: `${client}/${count}` }, external)
    yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
  }
})

const holdOnce = Effect.fnUntraced(function*(
  recorder: Recorder,
  library: Client,
  requested: Identity,
  { outageErrors = [], ownerOf }: ExternalClient
) {
  const waitMs = (yield* Random.nextBoolean) ? 0 : yield* Random.nextIntBetween(1, waitMillisMax)
  const start = recorder.now()
  const { name, owner } = requested
  const run = yield* library.run({ name, ttlMs: ttlMillis, waitMs, owner, value: owner })
  const outcome = yield* run.events.next("granted", "done")
  const end = recorder.now()
  const session = run.events.poll("session")?.session
  const identity = session === undefined || ownerOf === undefined
    ? requested
    : { ...requested, owner: ownerOf(session) }
  const acquire = { ...identity, op: "acquire", token: null, start, end } as const
  // Each attempt that the library abandoned may have been granted and then withdrawn.
  const attempts = 1 + Math.floor((end - start) / (attemptMillis * 1e6))
  for (let attempt = 0; attempt < attempts; attempt += 1) recorder.note({ ...acquire, result: "unknown" })
  if (outcome.event === "done") {
    if (outcome.error === "lock-held") recorder.note({ ...acquire, result: "held" })
    else if (!expectedErrors.has(outcome.error) && !outageErrors.includes(outcome.error)) {
      recorder.fault("unexpected answer", `acquire by ${identity.client}: ${outcome.error}`)
    }
    return
  }
  const grant = { ...identity, token: outcome.token }
  // The lease is unknown here. The checks that follow show for how long the library relied on it.
  recorder.note({ ...acquire, ...grant, result: "ok", leaseMs: 0 })
  yield* use(recorder, run, grant)
  const releaseStart = recorder.now()
  yield* run.finish
  recorder.note({ ...grant, op: "release", result: "unknown", start: releaseStart, end: recorder.now() })
})

const expectedErrors: ReadonlySet<string | null> = new Set(["wait-timeout", "unavailable", "lock-lost"])

/** Checks the lock repeatedly. Occasionally holds it for long enough that the library has to renew it. */
const use = Effect.fnUntraced(function*(recorder: Recorder, run: Run, grant: Identity & { readonly token: number }) {
  // The hold is a duration and not a number of checks, because some libraries send a request for each check.
  const holdMillis = (yield* within(0.03)) ? ttlMillis : yield* Random.nextIntBetween(0, 2 * holdMillisMax)
  const releaseAt = recorder.now() + holdMillis * 1e6
  do {
    const start = recorder.now()
    if (!(yield* run.isHeld)) return
    recorder.note({ ...grant, op: "renew", result: "ok", start, end: recorder.now(), leaseMs: 0 })
    yield* Effect.sleep(yield* Random.nextIntBetween(0, holdMillisMax))
  } while (recorder.now() < releaseAt)
})
