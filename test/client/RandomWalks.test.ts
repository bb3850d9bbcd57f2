/**
 * Seeded random walks of one client through acquires, cancellations, releases, lost links, late responses and elapsed
 * time. Every lock that the client reports as held is held in the cluster, and canceled acquires leave nothing behind,
 * not even a permit. Every third walk closes the client, which must keep the locks of its running work.
 */
import { assert, describe, it } from "@effect/vitest"
import { NoLeader, OutcomeUnknown, Overloaded } from "../../src/api/Problems.ts"
import { proxyRejection } from "../../src/client/ClientErrors.ts"
import type { AcquireRequest } from "../../src/client/engine/AcquireRequestParams.ts"
import { Rng } from "../../src/sim/Rng.ts"
import { type AcquireState, makeManualEngine, type Sent } from "./ManualEngine.ts"

const names = ["a", "b", "pool"]

interface Wanted {
  readonly name: string
  readonly attempt: AcquireState
  isOver: boolean
}

class Walk {
  readonly #rng: Rng
  readonly #client = makeManualEngine()
  readonly #wanted: Array<Wanted> = []
  /** Requests in flight. The walk applies them in any order, as if each had its own HTTP connection. */
  #underWay: Array<Sent> = []
  #isLinked = true

  constructor(seed: number) {
    this.#rng = new Rng(seed)
  }

  readonly #steps: ReadonlyArray<readonly [share: number, step: () => void]> = [
    [22, () => this.#acquire()],
    [10, () => this.#cancel()],
    [12, () => this.#release()],
    [16, () => void this.#underWay.push(...this.#isLinked ? this.#client.take() : [])],
    [14, () => this.#perform()],
    [8, () => this.#isLinked ? this.#unlink() : this.#link()],
    [2, () => this.#outage()],
    [12, () => this.#pass(this.#rng.pick([10, 100, 600, 1500, 4600, 13_600]))],
    [4, () => this.#isLinked ? this.#client.settle() : undefined]
  ]

  step(): void {
    let at = this.#rng.between(0, 99)
    for (const [share, step] of this.#steps) {
      if (at < share) return step()
      at -= share
    }
  }

  /** The locks that the client reports as held but that the cluster does not. */
  get lies(): ReadonlyArray<string> {
    return this.#held.filter(({ attempt: { lock }, name }) =>
      lock!.state !== "lost" && !this.#client.holders(name).includes(lock!.grant.token)
    ).map(({ attempt, name }) => `${name} ${attempt.lock!.grant.token}`)
  }

  /** Closes the client under work. Returns the locks of that work which the cluster has lost three TTLs later. */
  close(): ReadonlyArray<string> {
    this.#recover(1_000)
    // `maxHold` still ends a lock.
    const working = this.#held.filter(({ attempt: { lock } }) =>
      lock!.state === "held" && lock!.grant.holdLostAt === Infinity && lock!.grant.claim === null
    )
    for (const { attempt } of working) attempt.lock!.beginWork()
    this.#client.close()
    for (let round = 0; round < (working.length > 0 ? 15 : 0); round++) this.#recover(3_000)
    return working.filter(({ attempt, name }) => !this.#client.holders(name).includes(attempt.lock!.grant.token))
      .map(({ name }) => name)
  }

  /** Cancels all callers and restores the connection. */
  end(): void {
    this.#unlink()
    this.#link()
    for (const one of this.#undecided) this.#giveUp(one)
    for (const one of this.#held) this.#letGo(one)
    this.#live(12_000)
  }

  /** The locks that have holders or waiters in the cluster. */
  get left(): ReadonlyArray<string> {
    return names.filter((name) => this.#client.holders(name).length + this.#client.queueLength(name) > 0)
  }

  get #undecided(): ReadonlyArray<Wanted> {
    return this.#wanted.filter(({ attempt, isOver }) => !isOver && attempt.lock === null && attempt.error === null)
  }

  get #held(): ReadonlyArray<Wanted> {
    return this.#wanted.filter(({ attempt, isOver }) => attempt.lock !== null && !isOver)
  }

  #recover(millis: number): void {
    this.#unlink()
    this.#link()
    this.#live(millis)
  }

  #live(millis: number): void {
    for (let left = millis; left > 0; left -= 100) {
      this.#client.live(100)
      this.#client.wake()
    }
  }

  #acquire(): void {
    const name = this.#rng.pick(names)
    const params: Partial<AcquireRequest> = {
      ttlMillis: this.#rng.pick([5000, 15_000]),
      owner: this.#rng.pick([null, "me", "me", "you"]),
      waitMillis: this.#rng.pick([null, 500, 3000, 20_000, Infinity]),
      params: {
        ...(name === "pool" ? { permits: 3 } : this.#rng.chance(0.15) ? { mode: "shared" } : undefined),
        ...(this.#rng.chance(0.15) ? { maxHoldMs: this.#rng.pick([1000, 4000]) } : undefined)
      }
    }
    this.#wanted.push({ name, attempt: this.#client.acquire(name, params), isOver: false })
  }

  #giveUp(one: Wanted): void {
    one.isOver = true
    one.attempt.acquisition.cancel()
  }

  #cancel(): void {
    for (const one of this.#undecided) if (this.#rng.chance(0.4)) this.#giveUp(one)
  }

  #letGo(one: Wanted, then: () => void = () => {}): void {
    one.isOver = true
    if (this.#rng.chance(0.2)) one.attempt.lock!.discard()
    else one.attempt.lock!.release(then)
  }

  /** The result of one call may cause another to be canceled. */
  #release(): void {
    if (this.#held.length === 0) return
    this.#letGo(this.#rng.pick(this.#held), () => this.#rng.chance(0.3) ? this.#cancel() : undefined)
  }

  #perform(): void {
    if (this.#rng.chance(0.3)) this.#underWay = this.#underWay.toSorted(() => this.#rng.next() - 0.5)
    for (const sent of this.#underWay.splice(0, this.#rng.between(0, this.#underWay.length))) {
      const isRejected = this.#rng.chance(0.12)
      const problems = [new NoLeader({}), new OutcomeUnknown({}), new Overloaded({}), proxyRejection(404)]
      if (isRejected) this.#client.reject(sent, this.#rng.pick(problems))
      if (!isRejected || this.#rng.chance(0.3)) this.#client.perform(sent)
    }
    if (this.#rng.chance(0.15) && this.#isLinked) this.#unlink()
    else if (this.#rng.chance(0.8)) this.#client.deliver()
  }

  /** Undelivered responses are lost. Requests in flight are either lost or applied late. */
  #unlink(): void {
    if (this.#isLinked) this.#client.calls.disconnected()
    this.#isLinked = false
    if (this.#rng.chance(0.5)) this.#client.deliver()
    this.#client.dropResponses()
    this.#underWay = this.#underWay.filter(() => this.#rng.chance(0.5))
  }

  #outage(): void {
    this.#unlink()
    this.#client.outage(this.#rng.pick([6_000, 40_000]))
    this.#link()
  }

  #link(): void {
    this.#isLinked = true
    this.#client.reconnect()
  }

  #pass(millis: number): void {
    this.#client.pass(millis)
    this.#client.calls.tick()
    this.#client.wake()
  }
}

const walk = (seed: number): void => {
  const one = new Walk(seed)
  for (let step = 0; step < 20 + seed % 60; step++) {
    one.step()
    assert.deepStrictEqual(one.lies, [], `seed ${seed}, after step ${step}`)
  }
  if (seed % 3 === 0) assert.deepStrictEqual(one.close(), [], `seed ${seed}, after the close`)
  one.end()
  assert.deepStrictEqual(one.left, [], `seed ${seed}`)
}

describe("A client on a random walk", () => {
  it("under random faults, every lock reported as held is held, and nothing is left behind", () => {
    for (let seed = 1; seed <= 1000; seed++) walk(seed)
  })
})
