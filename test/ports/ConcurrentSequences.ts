/**
 * Runs seeded lock operations from several clients at once, and checks their history for linearizability. The
 * differential tests run this on Holdfast and on the real server, which shows that the expectations are the server's.
 *
 * Any client may renew or release any grant that has been reported, so these requests race through different nodes.
 * Leases outlast the run, so a grant ends only by a release.
 */
/* oxlint-disable no-await-in-loop -- the operations of one client run in order */
import { setTimeout } from "node:timers/promises"
import { Rng } from "../../src/sim/Rng.ts"
import { check } from "../spec/history/Check.ts"
import type { Operation, Result } from "../spec/history/Operation.ts"
import { formatVerdict } from "../spec/history/Report.ts"
import { repeatFailures } from "./Repeats.ts"

export interface Claim {
  readonly name: string
  /** Unique in its sequence. */
  readonly owner: string
}

export interface Grant extends Claim {
  readonly token: number
}

/** The token of a grant, or why there is none. `withdrawn` was rejected, but may have held the lock for a moment. */
export type Acquired = number | "held" | "withdrawn" | "fail" | "unknown"

/** One connection. Each method picks one of the ways in which its protocol can perform the operation. */
export interface LockClient {
  readonly acquire: (rng: Rng, claim: Claim) => Promise<Acquired>
  readonly renew: (rng: Rng, grant: Grant) => Promise<Result>
  readonly release: (rng: Rng, grant: Grant) => Promise<Result>
  /** The holder's owner; null if the lock is free, and undefined if the read failed. */
  readonly read: (rng: Rng, name: string) => Promise<string | null | undefined>
}

export interface Protocol {
  /** The locks of a sequence, without its prefix. */
  readonly locks: ReadonlyArray<string>
  /** The number of clients in a sequence; 4 by default. */
  readonly clientCount?: number
  /** Opens the clients of one sequence. */
  readonly connect: (count: number) => { readonly clients: ReadonlyArray<LockClient>; readonly close: () => void }
  /** Whether a client's error means that the server was unavailable. The sequence is then repeated on new locks. */
  readonly isUnavailable?: (error: unknown) => boolean
}

const rounds = 5

const now = (): number => Math.round(performance.now() * 1e6)

let sequencesStarted = 0

class Sequence {
  readonly #names: ReadonlyArray<string>
  readonly #grants: Array<Grant> = []
  readonly #operations: Array<Operation> = []

  constructor(locks: ReadonlyArray<string>) {
    const prefix = `concurrent-${process.pid}-${sequencesStarted++}.`
    this.#names = locks.map((lock) => prefix + lock)
  }

  /** A read shows only the owner, so its token is that of the owner's grant. Unreported grants have none. */
  get history(): ReadonlyArray<Operation> {
    return this.#operations.flatMap((operation) => {
      if (operation.op !== "get" || operation.owner === "") return [operation]
      const grant = this.#grants.find(({ owner }) => owner === operation.owner)
      if (grant !== undefined) return [{ ...operation, token: grant.token }]
      const isUnreported = this.#operations.some(({ op, owner, result }) =>
        op === "acquire" && owner === operation.owner && result === "unknown"
      )
      // No grant has this token, so the checker reports a holder that cannot exist.
      return isUnreported ? [] : [{ ...operation, token: Number.MAX_SAFE_INTEGER }]
    })
  }

  /** A client holds at most one lock and always releases it, so every acquire that waits is granted. */
  async play(rng: Rng, id: string, client: LockClient): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      const grant = await this.#acquire(rng, id, client, { name: rng.pick(this.#names), owner: `${id}-${round}` })
      for (let left = rng.between(0, 3); left > 0; left--) {
        const recent = this.#grants.slice(-3)
        if (recent.length === 0 || rng.chance(0.4)) await this.#read(rng, id, client)
        else await this.#change(rng, id, client, rng.pick(["renew", "release"] as const), rng.pick(recent))
      }
      if (grant === null) continue
      while (await this.#change(rng, id, client, "release", grant) === "fail");
    }
  }

  async #acquire(rng: Rng, id: string, client: LockClient, claim: Claim): Promise<Grant | null> {
    const start = now()
    const acquired = await client.acquire(rng, claim)
    const operation = { ...claim, client: id, op: "acquire", token: null, start, end: now() } as const
    if (typeof acquired !== "number") {
      const results = acquired === "withdrawn" ? ["held", "unknown"] as const : [acquired]
      for (const result of results) this.#operations.push({ ...operation, result })
      return null
    }
    const grant = { ...claim, token: acquired }
    this.#operations.push({ ...operation, ...grant, result: "ok" })
    this.#grants.push(grant)
    return grant
  }

  async #change(rng: Rng, id: string, client: LockClient, op: "renew" | "release", grant: Grant): Promise<Result> {
    const start = now()
    const result = await client[op](rng, grant)
    this.#operations.push({ ...grant, client: id, op, result, start, end: now() })
    return result
  }

  async #read(rng: Rng, id: string, client: LockClient): Promise<void> {
    const [name, start] = [rng.pick(this.#names), now()]
    const owner = await client.read(rng, name)
    if (owner === undefined) return
    this.#operations.push({
      client: id,
      op: "get",
      name,
      owner: owner ?? "",
      token: null,
      result: "ok",
      start,
      end: now()
    })
  }
}

const historyOf = async (
  protocol: Protocol,
  clients: ReadonlyArray<LockClient>,
  seed: number,
  onRepeat: () => void,
  retries = 5
): Promise<ReadonlyArray<Operation>> => {
  const [rng, sequence] = [new Rng(seed), new Sequence(protocol.locks)]
  try {
    await Promise.all(clients.map((client, at) => sequence.play(rng.fork(), `c${at}`, client)))
    return sequence.history
  } catch (error) {
    if (retries === 0 || protocol.isUnavailable?.(error) !== true) throw error
    onRepeat()
    await setTimeout(2_000)
    return await historyOf(protocol, clients, seed, onRepeat, retries - 1)
  }
}

/** Checks each lock separately, because etcd can report the same revision to the new holders of two locks. */
const faultsIn = (history: ReadonlyArray<Operation>): ReadonlyArray<string> =>
  [...Map.groupBy(history, ({ name }) => name).values()].flatMap((operations) => {
    const verdict = check(operations)
    if (verdict.faults.length + verdict.undecided.length > 0) return [formatVerdict(verdict)]
    // The checker allows this, because a native release is idempotent. A Redis or etcd release is not.
    const released = operations.filter(({ op, result }) => op === "release" && result === "ok")
    return released.filter(({ token }, at) => released.findIndex((other) => other.token === token) < at)
      .map(({ name, token }) => `Lock ${JSON.stringify(name)}: two releases of token ${token} succeeded`)
  })

export interface ConcurrentReport {
  /** The number of operations by kind and result, such as `acquire held`. */
  readonly counts: Map<string, number>
  readonly failures: Array<string>
}

const failuresMax = 3

export const runConcurrently = async (
  protocol: Protocol,
  options: { readonly seed: number; readonly sequences: number; readonly concurrency: number }
): Promise<ConcurrentReport> => {
  const { counts, failures }: ConcurrentReport = { counts: new Map(), failures: [] }
  let [started, repeats] = [0, 0]
  const onRepeat = () => repeats++
  await Promise.all(Array.from({ length: options.concurrency }, async () => {
    const { clients, close } = protocol.connect(protocol.clientCount ?? 4)
    while (started < options.sequences && failures.length < failuresMax) {
      const seed = options.seed + started++
      const history = await historyOf(protocol, clients, seed, onRepeat)
      for (const { op, result } of history) counts.set(`${op} ${result}`, (counts.get(`${op} ${result}`) ?? 0) + 1)
      failures.push(...faultsIn(history).map((fault) => `seed ${seed}: ${fault}`))
    }
    close()
  }))
  return { counts, failures: [...failures, ...repeatFailures(repeats, options)] }
}

const requiredOutcomes = ["acquire ok", "acquire held", "get ok"]
  .concat(["renew", "release"].flatMap((op) => [`${op} ok`, `${op} not_holder`]))

/** The failures, and the outcomes without which a run proves little. */
export const problemsOf = ({ counts, failures }: ConcurrentReport): ReadonlyArray<string> => [
  ...failures,
  ...requiredOutcomes.filter((outcome) => !counts.has(outcome)).map((outcome) => `no outcome "${outcome}" occurred`)
]

export const summaryOf = ({ counts }: ConcurrentReport): string =>
  [...counts].toSorted().map(([outcome, count]) => `${count} ${outcome}`).join(", ")
