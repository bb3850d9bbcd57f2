/**
 * Runs every lease rule of the client with one lock and with many, with and without a wait, and with late, retried and
 * partly failed responses. After each step, a lock that the client reports as held must be held in the lock table.
 */
import { assert, describe, it } from "@effect/vitest"
import { Array, Redacted } from "effect"
import { OutcomeUnknown } from "../../src/api/Problems.ts"
import type { AcquireRequest } from "../../src/client/engine/AcquireRequestParams.ts"
import type { HeldLock } from "../../src/client/engine/HeldLock.ts"
import { makeManualEngine, type Sent } from "./ManualEngine.ts"

const ttlMillis = 12_000
const stepMillis = 250

/** The delay of a late response, which exceeds the safety margin of a lease. */
const lateMillis = 1_500

/** A competing acquire has a session of its own, which needs no renewal during a test. */
const competitor = { ttlMillis: 3_600_000 }

const variations = [1, 6].flatMap((count) =>
  [0, 15_000].flatMap((waitMillis) =>
    (["prompt", "late", "retried", "partly failed"] as const).map((responses) => ({ count, waitMillis, responses }))
  )
)

/** A client that has acquired its locks under the conditions of one variation. */
class Holder {
  readonly client = makeManualEngine()
  readonly locks: Array<HeldLock> = []
  readonly firstGrantAt: number
  /** The send time of the last renewal whose success the client has received. */
  renewedAt = 0
  isPartitioned = false
  readonly #responses: typeof variations[number]["responses"]
  readonly #attempted = new Set<string>()
  #appliedRenewalAt = 0
  #lastSentAt = 0
  #requestCount = 0

  constructor({ count, responses, waitMillis }: typeof variations[number], options: Partial<AcquireRequest> = {}) {
    this.#responses = responses
    const names = Array.makeBy(count, (at) => `lock${at}`)
    if (waitMillis > 0) {
      for (const name of names) this.client.acquire(name, { ...competitor, params: { maxHoldMs: waitMillis } })
      this.client.settle()
    }
    const acquires = names.map((name) => this.client.acquire(name, { ttlMillis, ...options }))
    this.runUntil(() => acquires.some(({ lock }) => lock !== null))
    this.firstGrantAt = this.now
    this.runUntil(() => acquires.every(({ lock }) => lock !== null))
    assert.isAtLeast(this.firstGrantAt, waitMillis)
    this.locks.push(...acquires.map(({ lock }) => lock!))
  }

  get now(): number {
    return this.client.calls.now
  }

  isGranted({ grant }: HeldLock): boolean {
    return this.client.holders(grant.name).includes(grant.token)
  }

  run(millis: number): void {
    const end = this.now + millis
    this.runUntil(() => this.now >= end)
  }

  runUntil(isDone: () => boolean): void {
    for (const deadline = this.now + 5 * ttlMillis; !isDone();) {
      if (this.now >= deadline) assert.fail("the condition was not met within five TTLs")
      this.step()
      const unsafe = this.locks.find((lock) => lock.state !== "lost" && !this.isGranted(lock))
      if (unsafe) assert.fail(`at ${this.now} ms, the client relies on ${unsafe.name}, whose grant has ended`)
    }
  }

  step(): void {
    const { client } = this
    client.pass(stepMillis)
    client.wake()
    client.calls.tick()
    if (this.isPartitioned) return
    for (const sent of client.take()) this.#send(sent)
    if (this.#responses === "late" && this.now < this.#lastSentAt + lateMillis) return
    client.deliver()
    this.renewedAt = this.#appliedRenewalAt
  }

  #send(sent: Sent): void {
    const { client } = this
    const { _tag } = sent.operation
    if (_tag === "Ping") return
    this.#lastSentAt = this.now
    if (this.#responses === "partly failed" && ++this.#requestCount % 2 === 1) {
      client.reject(sent, new OutcomeUnknown({}))
    } else if (this.#responses === "retried" && this.#isFirstAttempt(sent)) {
      client.deliver()
      client.perform(sent)
      client.dropResponses()
      client.reject(sent, new OutcomeUnknown({}))
    } else {
      client.perform(sent)
      if (_tag === "RenewSession") this.#appliedRenewalAt = this.now
    }
  }

  #isFirstAttempt({ group: { session }, operation }: Sent): boolean {
    const key = [session && Redacted.value(session), operation._tag, "seq" in operation && operation.seq].join()
    if (this.#attempted.delete(key)) return false
    this.#attempted.add(key)
    return true
  }
}

/** Asserts the state of each lock or, for a lost lock, the reason. */
const assertAll = (locks: ReadonlyArray<HeldLock>, expected: string) =>
  assert.deepStrictEqual<unknown>(locks.map((lock) => lock.loss?.reason ?? lock.state), locks.map(() => expected))

/** Splits the locks into every second one, which a test ends, and the others, which must stay held. */
const split = ({ locks }: Holder) => ({
  affected: locks.filter((_, at) => at % 2 === 0),
  others: locks.filter((_, at) => at % 2 === 1)
})

describe.each(variations)("$count locks after a wait of $waitMillis ms, with $responses responses", (variation) => {
  it("a lock is in jeopardy at two thirds of the TTL after its last renewal was sent, and is lost at 90%", () => {
    const holder = new Holder(variation)
    holder.run(ttlMillis)
    const states = [[7_999, "held"], [8_000, "jeopardy"], [10_799, "jeopardy"], [10_800, "expired"]] as const
    for (const [millis, state] of states) {
      holder.client.pass(holder.renewedAt + millis - holder.now)
      assertAll(holder.locks, state)
    }
    assert.isTrue(holder.locks.every((lock) => holder.isGranted(lock)))
  })

  it.each([{}, { atLeastMillis: 20_000 }])(
    "after a partition at the grant, a lock with %j is lost in time",
    (options) => {
      const holder = new Holder(variation, options)
      holder.isPartitioned = true
      holder.runUntil(() => !holder.locks.some((lock) => holder.isGranted(lock)))
      assertAll(holder.locks, "expired")
    }
  )

  it("a renewal that succeeds after the lease has ended revives no lock, and each holder is notified once", () => {
    const holder = new Holder(variation)
    const { client, locks, renewedAt } = holder
    const notified: Array<string> = []
    for (const lock of locks) lock.onLost(() => notified.push(lock.name))
    holder.runUntil(() => holder.renewedAt > renewedAt)
    client.pass(holder.renewedAt + 10_799 - holder.now)
    client.wake()
    client.perform(client.take().find(({ operation }) => operation._tag === "RenewSession")!)
    client.pass(1)
    client.deliver()
    assert.sameMembers(notified, locks.map(({ name }) => name))
    assertAll(locks, "expired")
  })

  it("all locks are lost at the next renewal if the cluster has ended their session", () => {
    const holder = new Holder(variation)
    const group = { session: holder.locks[0]!.grant.session.id!, operations: [] }
    holder.client.perform({ group, operation: { _tag: "EndSession", id: 0 } })
    for (let millis = 0; millis < ttlMillis / 3 + lateMillis; millis += stepMillis) holder.step()
    assertAll(holder.locks, "session-ended")
  })

  it("a lock with maxHold is lost before the cluster ends it, and the wait does not count", () => {
    const holder = new Holder(variation, { params: { maxHoldMs: 15_000 } })
    // A higher token would mean that the client has discarded a grant as too old.
    for (const { token } of holder.locks) assert.isAtMost(token, 2 * variation.count)
    holder.run(6_000)
    assertAll(holder.locks, "held")
    holder.runUntil(() => !holder.locks.some((lock) => holder.isGranted(lock)))
    assertAll(holder.locks, "max-hold")
  })

  it("a revoked lock gets a notice and is lost before the cluster ends it, and other locks are unaffected", () => {
    const holder = new Holder(variation)
    const { affected, others } = split(holder)
    for (const { name } of affected) holder.client.acquire(name, { ...competitor, params: { takeBackMs: 1_000 } })
    holder.runUntil(() => affected.every(({ notice }) => notice.aborted))
    assertAll(affected, "held")
    holder.isPartitioned = true
    holder.runUntil(() => !affected.some((lock) => holder.isGranted(lock)))
    assertAll(affected, "freed")
    assert.isTrue(others.every(({ loss, notice }) => loss === null && !notice.aborted))
  })

  it("a lock without progress is lost before the cluster ends it, and locks with progress stay held", () => {
    const holder = new Holder(variation, { progressMillis: 6_000 })
    const { affected, others } = split(holder)
    holder.runUntil(() => {
      for (const lock of others) lock.beat()
      return !affected.some((lock) => holder.isGranted(lock))
    })
    assertAll(affected, "no-progress")
    assertAll(others, "held")
  })

  it("a minimum hold keeps a finished lock beyond its TTL, and then ends", () => {
    const atLeastMillis = 20_000
    const holder = new Holder(variation, { atLeastMillis })
    for (const lock of holder.locks) lock.finish(() => {})
    holder.runUntil(() => holder.now >= holder.firstGrantAt + atLeastMillis - stepMillis)
    assert.isTrue(holder.locks.every((lock) => lock.isKept && holder.isGranted(lock)))
    holder.run(ttlMillis / 3)
    assert.isFalse(holder.locks.some((lock) => holder.isGranted(lock)))
  })

  it("a released lock becomes free, and other locks stay held beyond their TTL", () => {
    const holder = new Holder(variation)
    const { affected, others } = split(holder)
    for (const lock of affected) lock.release(() => {})
    holder.run(1_500)
    assert.isFalse(affected.some((lock) => holder.isGranted(lock)))
    holder.run(ttlMillis)
    assertAll(others, "held")
  })
})
