/**
 * Records seeded request sequences, and compares the responses of another node with the recording. The recording uses
 * the in-memory node, which is fast. `Replay.slow.test.ts` checks that a real node responds alike.
 *
 * Each client package ships an in-memory node for its users' tests, and its own lease tests use the same node. `npm run
 * check -- clients --only fake` compares those of Python and Go, and `npm run check -- java --only fake` that of Java.
 * Each response must arrive in the same step, with the same outcome, tokens, notices and holders, and its remaining
 * times must agree within 3 ms. A failure prints the sequence up to the first difference, and `HOLDFAST_TEST_SEED` sets
 * the first seed.
 *
 * Events, and the times of completions, listed holders and 202 responses, are not compared. The sequences omit what the
 * Python, Go and Java nodes do not model: lock delays, invalid requests, the withdrawal of an acquire whose connection
 * closes, and the extension of a grace period to the rest of the TTL.
 *
 * Do not test a lease rule with the scripted nodes of the transport tests, which return fixed responses and have no
 * leases, or under the manual clock of Go's `harness`, where no session expires.
 */
import { Effect, Layer, Predicate } from "effect"
import { SecureRandom } from "effect/crypto"
import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import * as PatientClock from "../../support/PatientClock.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { tempDir } from "../../support/TempDir.ts"
import { runSteps } from "./HttpNode.ts"
import { type Exchange, type Json, stepMillis, Workload } from "./Workload.ts"

export type Recording = ReadonlyArray<ReadonlyArray<Exchange>>

const sequenceCount = 52
/** The last sequences use run keys. */
const plainSequenceCount = 40
const firstSeed = Number(process.env["HOLDFAST_TEST_SEED"] ?? 1)

const memoryNode = ClusterLocks.layer.pipe(
  Layer.provide([MemoryNode.layer, SecureRandom.layerWebCrypto, serverDefaults]),
  Layer.provideMerge(PatientClock.layer())
)

const recordSequence = Effect.fnUntraced(function*(seed: number) {
  const workload = new Workload(new Rng(seed), seed - firstSeed >= plainSequenceCount)
  yield* runSteps(yield* Locks, () => workload.next())
  return workload.exchanges
}, Effect.provide(Layer.fresh(memoryNode)))

export const record: Effect.Effect<Recording> = Effect.all(
  Array.from({ length: sequenceCount }, (_, index) => recordSequence(firstSeed + index))
)

/** The fields from which a client derives its leases and results. */
const comparedFields = [
  ["step", "status", "type", "results"],
  ["token", "expiresInMs", "holdEndsInMs", "released", "valid", "runKey", "completed"],
  ["notices", "lock", "endsInMs", "holders", "label"]
].flat()

/** A cluster ends a lease a millisecond after its deadline, and the next grant's maximum hold starts then. */
const toleranceMillis = 3

const project = (response: Json | null | undefined): unknown =>
  JSON.parse(JSON.stringify(response ?? null, comparedFields), (key, value) => {
    // A node reports a waiter's lease as of the last log entry. No client relies on that value.
    if (value?.status === 202) return { ...value, expiresInMs: 0 }
    if (key === "holders") return value.map(({ label, token }: Json) => ({ label, token }))
    return key === "notices" && value.length === 0 ? undefined : value
  })

const matches = (actual: unknown, expected: unknown, field = ""): boolean => {
  if (field.endsWith("Ms")) return Math.abs(Number(actual) - Number(expected)) <= toleranceMillis
  if (!Predicate.isObjectOrArray(actual) || !Predicate.isObjectOrArray(expected)) return actual === expected
  const keys = [...Object.keys(actual), ...Object.keys(expected)]
  return keys.every((key) => matches(Reflect.get(actual, key), Reflect.get(expected, key), key))
}

const describe = ({ body, path, response }: Exchange, step: number): string =>
  `${step} ${path} ${JSON.stringify(body)} -> ${JSON.stringify(project(response))}`

export const assertSameResponses = (recording: Recording, responses: ReadonlyArray<ReadonlyArray<Json | null>>): void =>
  recording.forEach((exchanges, index) => {
    const actual = exchanges.map((_, step) => project(responses[index]?.[step]))
    const step = exchanges.findIndex(({ response }, at) => !matches(actual[at], project(response)))
    if (step === -1) return
    const history = exchanges.slice(0, step + 1).map(describe).join("\n")
    assert.fail(`seed ${firstSeed + index}:\n${history}\nbut the replay returned ${JSON.stringify(actual[step])}`)
  })

/**
 * Checks a fake in another language. Its program reads `{stepMs, sequences: [{requests}]}` from the first file, sends
 * each sequence to a new fake in virtual time, and writes the responses of each sequence to the second file.
 */
export const assertFakeMatches = Effect.fnUntraced(function*<E, R>(
  run: (requestsFile: string, responsesFile: string) => Effect.Effect<unknown, E, R>
) {
  const [recording, directory] = [yield* record, yield* tempDir]
  const [requestsFile, responsesFile] = [join(directory, "requests.json"), join(directory, "responses.json")]
  const sequences = recording.map((exchanges) => ({ requests: exchanges.map(({ body, path }) => ({ path, body })) }))
  writeFileSync(requestsFile, JSON.stringify({ stepMs: stepMillis, sequences }))
  yield* run(requestsFile, responsesFile)
  assertSameResponses(recording, JSON.parse(readFileSync(responsesFile, "utf8")))
})
