/**
 * Runs generated sequences against a real Redis and a Holdfast cluster, and compares the replies and the final state.
 *
 * A sequence runs on Holdfast first. Redis then gets the same commands, except that each one that Holdfast rejected is
 * replaced by one without effect. So a rejection with a side effect shows up as a difference too. The servers and
 * connections live for the whole run, and each sequence has fresh keys, so many sequences can run concurrently.
 */
/* oxlint-disable no-await-in-loop -- the steps of a sequence must run in order */
import { setTimeout } from "node:timers/promises"
import { repeatFailures } from "../../Repeats.ts"
import {
  connectionCount,
  type Features,
  generate,
  keys,
  prefixMarker,
  type Sequence,
  type Step,
  type Words
} from "./Generator.ts"
import { Link, type Reply } from "./Link.ts"

export interface Servers {
  readonly redis: number
  /** The connections of a sequence go to different nodes. */
  readonly holdfast: ReadonlyArray<number>
  /** A node of an earlier release: what it answered correctly must not be rejected now. */
  readonly released?: number
}

export interface Report {
  sequences: number
  commands: number
  /** How often each kind of rejection, and each listed difference, occurred. */
  readonly counts: Map<string, number>
  readonly failures: Array<string>
}

const isError = (reply: Reply | undefined): reply is string => typeof reply === "string" && reply.startsWith("-")

const isRejection = (reply: Reply | undefined): reply is string =>
  isError(reply) && /^-(REJECTED|UNCERTAIN|TRYAGAIN|CLUSTERDOWN) |Holdfast/.test(reply)

const isInternalError = (reply: Reply): boolean => isError(reply) && reply.includes("Internal error")

/** A node that has lost its leader also closes its connections. */
const isUnavailable = (reply: Reply): boolean =>
  /^(-CLUSTERDOWN |-UNCERTAIN |\(closed\)$)/.test(`${reply}`) && !isInternalError(reply)

const repeated = "repeated, because the machine was overloaded"

/** The only rejection that depends on the state instead of the command. Earlier releases rejected it too. */
const replacesHolder = /replacing the holder/

/** Less than half of the smallest distance between two TTLs. */
const toleranceSeconds = 30

/** Error texts and elapsed time may differ. Small integers are counts, and generated TTLs are at least 1,000 s. */
const isEqual = (ours: Reply, theirs: Reply, isExact: boolean): boolean => {
  if (typeof ours !== "string" || typeof theirs !== "string") {
    return Array.isArray(ours) && Array.isArray(theirs) && ours.length === theirs.length &&
      ours.every((item, at) => isEqual(item, theirs[at], isExact))
  }
  if (isError(ours)) return !isRejection(ours) && `${ours}`.split(" ")[0] === theirs.split(" ")[0]
  if (ours === theirs || isExact || !/^:\d+$/.test(ours) || !/^:\d+$/.test(theirs)) return ours === theirs
  const [a, b] = [Number(`${ours}`.slice(1)), Number(theirs.slice(1))]
  return Math.min(a, b) >= 40 && Math.abs(a - b) <= (a > 100_000 || b > 100_000 ? 1_000 : 1) * toleranceSeconds
}

const isLua = (words: Words): boolean => words[0] === "EVAL" && words.length === 3

/** Reads the keys in both databases, and deletes them. */
const finalSteps: ReadonlyArray<Step> = [
  ...Array.from({ length: connectionCount }, (_, connection) => ({ connection, commands: [["RESET"]] })),
  {
    connection: 0,
    commands: ["1", "0"].flatMap((database) => [
      ["SELECT", database],
      ["MULTI"],
      ["MGET", ...keys],
      ...keys.map((key) => ["TTL", key]),
      ["DEL", ...keys],
      ["EXEC"]
    ])
  }
]

const snapshotScript = "return {redis.call('get', KEYS[1]), redis.call('pexpiretime', KEYS[1])}"

let runCount = 0

const withFreshKeys = (steps: ReadonlyArray<Step>): ReadonlyArray<Step> => {
  const prefix = `diff/${process.pid}/${runCount += 1}/`
  return [...steps, ...finalSteps].map(({ commands, connection }) => ({
    connection,
    commands: commands.map((words) => words.map((word) => word.replace(prefixMarker, prefix)))
  }))
}

/** By step and command. */
type Replies = ReadonlyArray<ReadonlyArray<Reply>>

type Outcome = { readonly failure: string } | { readonly notes: ReadonlyArray<string> }

/** Runs one sequence at a time on its own connections. */
class Worker {
  readonly #holdfast: ReadonlyArray<Link>
  readonly #redis: ReadonlyArray<Link>
  readonly #released: ReadonlyArray<Link> | null
  readonly #observer: Link

  constructor({ holdfast, redis, released }: Servers) {
    const links = (portAt: (at: number) => number) =>
      Array.from({ length: connectionCount }, (_, at) => new Link(portAt(at)))
    this.#holdfast = links((at) => holdfast[at % holdfast.length]!)
    this.#redis = links(() => redis)
    this.#released = released === undefined ? null : links(() => released)
    this.#observer = new Link(redis)
  }

  close(): void {
    for (const link of [...this.#holdfast, ...this.#redis, ...this.#released ?? [], this.#observer]) link.close()
  }

  /** On an overloaded machine, TTLs drift apart or the cluster loses its leader. Such an attempt is repeated. */
  async check(sequence: Sequence, retries = 5): Promise<Outcome> {
    const [steps, began] = [withFreshKeys(sequence.steps), performance.now()]
    const ours = await play(this.#holdfast, steps)
    const internalError = ours.flat().find(isInternalError)
    if (internalError !== undefined) {
      this.close()
      return { failure: `Holdfast ${internalError}` }
    }
    const unavailableAt = ours.findIndex((replies) => replies.some(isUnavailable))
    const onRedis = await this.#playOnRedis(steps, ours)
    const isSlow = performance.now() - began > toleranceSeconds * 1_000
    // A difference before the cluster became unavailable counts.
    const served = unavailableAt < 0 ? steps : steps.slice(0, unavailableAt)
    const compared = await this.#compare(sequence, served, ours, onRedis)
    if ("failure" in compared ? !isSlow : unavailableAt < 0) return compared
    if (retries === 0) {
      return "failure" in compared ? compared : { failure: `Holdfast ${JSON.stringify(ours[unavailableAt])}` }
    }
    this.close()
    await setTimeout(2_000)
    const again = await this.check(sequence, retries - 1)
    return "failure" in again ? again : { notes: [...again.notes, repeated] }
  }

  async #compare(
    sequence: Sequence,
    steps: ReadonlyArray<Step>,
    ours: Replies,
    { replies: theirs, unchangedAt }: { readonly replies: Replies; readonly unchangedAt: ReadonlySet<number> }
  ): Promise<Outcome> {
    const notes: Array<string> = []
    for (const [at, { commands }] of steps.entries()) {
      for (const [index, words] of commands.entries()) {
        const [our, their] = [ours[at]![index]!, theirs[at]![index]!]
        const where = `step ${at}, command ${index}: Holdfast ${JSON.stringify(our)}`
        if (isRejection(our)) {
          const isAllowed = sequence.mayBeRejected || replacesHolder.test(our)
          if (!isAllowed || at >= sequence.steps.length) return { failure: `${where} must be accepted` }
          if (notes.length === 0 && await this.#wasAccepted(sequence.steps, at, index)) {
            return { failure: `${where}, but the earlier release answered it correctly` }
          }
          notes.push(`rejected: ${our.replace(/"[^"]*"/, "NAME").slice(1, 72)}`)
        } else if (their === "*-1" && Array.isArray(our) && unchangedAt.has(at)) {
          return { notes: [...notes, "listed difference: WATCH ignores writes that change nothing"] }
        } else if (!isEqual(our, their, isLua(words))) return { failure: `${where}, Redis ${JSON.stringify(their)}` }
      }
    }
    return { notes }
  }

  /** `unchangedAt` has the steps before which all keys that their connection watched were as at the `WATCH`. */
  async #playOnRedis(steps: ReadonlyArray<Step>, ours: Replies) {
    const replies: Array<ReadonlyArray<Reply>> = []
    const unchangedAt = new Set<number>()
    const watched = this.#redis.map(() => new Map<string, string>())
    const snapshot = async (key: string) =>
      JSON.stringify(await this.#observer.send([["EVAL", snapshotScript, "1", key]]))
    for (const [at, { commands, connection }] of steps.entries()) {
      const own = watched[connection]!
      const now = await Promise.all([...own.keys()].map(snapshot))
      if (own.size > 0 && [...own.values()].every((before, index) => before === now[index])) unchangedAt.add(at)
      const sent = commands.map((words, index) =>
        isRejection(ours[at]![index]) ? [words[0] === "EXEC" ? "DISCARD" : "NOSUCHCOMMAND"] : words
      )
      replies.push(await this.#redis[connection]!.send(sent))
      for (const [index, [name = "", ...args]] of sent.entries()) {
        const reply = replies[at]![index]!
        if (name === "WATCH" && reply === "+OK") {
          for (const key of args) own.set(key, own.get(key) ?? await snapshot(key))
        } else if (/^(EXEC|DISCARD|UNWATCH|RESET|QUIT)$/.test(name) && !/^\+QUEUED|without MULTI/.test(`${reply}`)) {
          own.clear()
        }
      }
    }
    return { replies, unchangedAt }
  }

  /** Whether the earlier release agrees with Redis up to this command and the end of its transaction. */
  async #wasAccepted(steps: ReadonlyArray<Step>, at: number, index: number): Promise<boolean> {
    const links = this.#released
    if (links === null) return false
    const { commands, connection } = steps[at]!
    const playFirst = (count: number) => {
      const last = { connection, commands: [...commands.slice(0, count), ["EXEC"]] }
      const prefix = withFreshKeys([...steps.slice(0, at), last])
      return Promise.all([play(links, prefix), play(this.#redis, prefix)])
    }
    // If the state was wrong before the command, a correct reply is a coincidence.
    if (!isEqual(...await playFirst(index), false)) return false
    const [released, theirs] = await playFirst(index + 1)
    const [reply, exec] = theirs[at]!.slice(index)
    const outcomes: ReadonlyArray<Reply> = reply === "+QUEUED" ? [exec!].flat() : [reply!]
    const isFailed = outcomes.some((one) => one === "*-1" || isError(one))
    return !isFailed && isEqual(released, theirs, false)
  }

  /** Removes steps and commands for as long as the sequence still fails. */
  async shrink(sequence: Sequence, failure: string): Promise<string> {
    const { steps } = sequence
    const candidates = [
      ...steps.map((_, at) => steps.toSpliced(at, 1)),
      ...steps.flatMap(({ commands, connection }, at) =>
        commands.length === 1
          ? []
          : commands.map((_, index) => steps.with(at, { connection, commands: commands.toSpliced(index, 1) }))
      )
    ]
    for (const smaller of candidates) {
      const outcome = await this.check({ ...sequence, steps: smaller })
      if ("failure" in outcome) return this.shrink({ ...sequence, steps: smaller }, outcome.failure)
    }
    const lines = steps.map(({ commands, connection }) => `  connection ${connection}: ${JSON.stringify(commands)}`)
    return [failure, ...lines].join("\n")
  }
}

const play = async (links: ReadonlyArray<Link>, steps: ReadonlyArray<Step>) => {
  const replies: Array<ReadonlyArray<Reply>> = []
  for (const { commands, connection } of steps) replies.push(await links[connection]!.send(commands))
  return replies
}

const featuresOf = async (port: number): Promise<Features> => {
  const link = new Link(port)
  const [reply] = await link.send([["DELEX", "diff/probe"]])
  link.close()
  return { hasIfEq: !isError(reply) }
}

const failuresMax = 5

export interface Options {
  readonly firstSeed: number
  readonly sequences: number
  readonly concurrency: number
}

export const runDifferential = async (servers: Servers, options: Options): Promise<Report> => {
  const features = await featuresOf(servers.redis)
  const report: Report = { sequences: 0, commands: 0, counts: new Map(), failures: [] }
  let failed = 0
  await Promise.all(Array.from({ length: options.concurrency }, async () => {
    const worker = new Worker(servers)
    while (report.sequences < options.sequences && failed < failuresMax) {
      const seed = options.firstSeed + report.sequences++
      const sequence = generate(seed, features)
      report.commands += sequence.steps.flatMap(({ commands }) => commands).length
      const outcome = await worker.check(sequence)
      if ("notes" in outcome) {
        for (const note of outcome.notes) report.counts.set(note, (report.counts.get(note) ?? 0) + 1)
      } else if (failed++ < failuresMax) {
        report.failures.push(`seed ${seed}, ${await worker.shrink(sequence, outcome.failure)}`)
      }
    }
    worker.close()
  }))
  report.failures.push(...repeatFailures(report.counts.get(repeated) ?? 0, options))
  return report
}
