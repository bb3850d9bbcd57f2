/**
 * Several connections send seeded pipelines at once. The replies must have a serial order that keeps each connection's
 * commands in order, and puts a command after every command that was answered before it was sent.
 */
/* oxlint-disable no-await-in-loop -- the pipelines of one connection run in order */
import { setTimeout } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import { Rng } from "../../../../src/sim/Rng.ts"
import { repeatFailures } from "../../Repeats.ts"
import type { Words } from "./Generator.ts"
import { Link, type Reply } from "./Link.ts"

/** The held locks. Both TTLs outlast the run, and a script can tell them apart. */
type State = Readonly<Record<string, { readonly value: string; readonly isExtended: boolean } | undefined>>

export interface Command {
  readonly words: Words
  /** The reply and the next state, as Redis defines them. */
  readonly model: (state: State) => readonly [Reply, State]
}

export interface Call extends Command {
  readonly reply: Reply
  readonly start: number
  readonly end: number
}

const ifValue = (action: string): string =>
  `if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call(${action}) end return 0`

const deleteIfExtended = "if redis.call('ttl', KEYS[1]) > 40000 then return redis.call('del', KEYS[1]) end return 0"

const valueIn = (state: State, key: string): Reply => state[key] === undefined ? "$-1" : `$=${state[key].value}`

const deleteIf = (key: string, words: Words, isMet: (lock: NonNullable<State[string]>) => boolean): Command => ({
  words,
  model: (state) => state[key] && isMet(state[key]) ? [":1", { ...state, [key]: undefined }] : [":0", state]
})

export const commands = {
  acquire: (key: string, value: string): Command => ({
    words: ["SET", key, value, "NX", "EX", "3600"],
    model: (state) => state[key] ? ["$-1", state] : ["+OK", { ...state, [key]: { value, isExtended: false } }]
  }),
  acquireBoth: (key: string, value: string, other: string): Command => ({
    words: ["MSETNX", key, value, other, value],
    model: (state) => {
      const lock = { value, isExtended: false }
      return state[key] || state[other] ? [":0", state] : [":1", { ...state, [key]: lock, [other]: lock }]
    }
  }),
  change: (key: string, value: string): Command => ({
    words: ["SET", key, value, "XX", "KEEPTTL"],
    model: (state) => state[key] ? ["+OK", { ...state, [key]: { ...state[key], value } }] : ["$-1", state]
  }),
  extend: (key: string, value: string): Command => ({
    words: ["EVAL", ifValue("'expire', KEYS[1], 80000"), "1", key, value],
    model: (state) =>
      state[key]?.value === value ? [":1", { ...state, [key]: { value, isExtended: true } }] : [":0", state]
  }),
  release: (key: string, value: string): Command =>
    deleteIf(key, ["EVAL", ifValue("'del', KEYS[1]"), "1", key, value], (lock) => lock.value === value),
  releaseIfExtended: (key: string): Command =>
    deleteIf(key, ["EVAL", deleteIfExtended, "1", key], ({ isExtended }) => isExtended),
  remove: (key: string): Command => deleteIf(key, ["DEL", key], () => true),
  read: (key: string): Command => ({ words: ["GET", key], model: (state) => [valueIn(state, key), state] }),
  readBoth: (key: string, _: string, other: string): Command => ({
    words: ["MGET", key, other],
    model: (state) => [[valueIn(state, key), valueIn(state, other)], state]
  })
} as const

/** Searches for a serial order of the calls, which are listed by connection. */
export const hasSerialOrder = (connections: ReadonlyArray<ReadonlyArray<Call>>): boolean => {
  const visited = new Set<string>()
  const search = (positions: ReadonlyArray<number>, state: State): boolean => {
    const next = positions.map((position, at) => connections[at]![position])
    if (next.every((call) => call === undefined)) return true
    const key = JSON.stringify([positions, state])
    if (visited.has(key)) return false
    visited.add(key)
    const firstEnd = Math.min(...next.map((call) => call?.end ?? Infinity))
    return next.some((call, at) => {
      if (call === undefined || call.start > firstEnd) return false
      const [reply, after] = `${call.reply}`.startsWith("-TRYAGAIN ") ? [call.reply, state] : call.model(state)
      return isDeepStrictEqual(reply, call.reply) && search(positions.with(at, positions[at]! + 1), after)
    })
  }
  return search(connections.map(() => 0), {})
}

const [connectionCount, pipelinesPerConnection, commandsPerPipelineMax] = [3, 4, 8]

const makers: ReadonlyArray<(key: string, value: string, other: string) => Command> = [
  ...Object.values(commands),
  commands.acquire,
  commands.extend
]

const play = async (link: Link, rng: Rng, keys: Words): Promise<ReadonlyArray<Call>> => {
  const calls: Array<Call> = []
  for (let count = 0; count < pipelinesPerConnection; count++) {
    const pipeline = Array.from({ length: rng.between(1, commandsPerPipelineMax) }, () => {
      const key = rng.pick(keys)
      return rng.pick(makers)(key, rng.pick(["x", "y"]), rng.pick(keys.filter((other) => other !== key)))
    })
    const start = performance.now()
    const replies = await link.send(pipeline.map(({ words }) => words))
    const end = performance.now()
    calls.push(...pipeline.map((command, at) => ({ ...command, reply: replies[at]!, start, end })))
  }
  return calls
}

const isUnavailable = ({ reply }: Call): boolean =>
  /^(-CLUSTERDOWN |-UNCERTAIN (?!Internal)|\(closed\)$)/.test(`${reply}`)

const format = (connections: ReadonlyArray<ReadonlyArray<Call>>): string =>
  connections.flatMap((calls, at) =>
    calls.map(({ end, reply, start, words }) =>
      `  connection ${at}, ${start.toFixed(1)} to ${end.toFixed(1)} ms: ${JSON.stringify(words)} ${
        JSON.stringify(reply)
      }`
    )
  ).join("\n")

let runCount = 0

const runOnce = async (ports: ReadonlyArray<number>, seed: number): Promise<ReadonlyArray<ReadonlyArray<Call>>> => {
  const rng = new Rng(seed).fork()
  const prefix = `pipelines/${process.pid}/${runCount += 1}/`
  const keys = ["a", "b", "c"].map((name) => prefix + name)
  const links = Array.from({ length: connectionCount }, (_, at) => new Link(ports[at % ports.length]!))
  const connections = await Promise.all(links.map((link) => play(link, rng.fork(), keys)))
  await links[0]!.send([["DEL", ...keys]])
  for (const link of links) link.close()
  return connections
}

export interface Options {
  readonly seed: number
  readonly sequences: number
  readonly concurrency: number
}

const attemptsMax = 5

/** Returns the problems. A sequence during which the server was unavailable is repeated. */
export const runPipelines = async (ports: ReadonlyArray<number>, options: Options): Promise<ReadonlyArray<string>> => {
  const problems: Array<string> = []
  let [started, repeated] = [0, 0]
  await Promise.all(Array.from({ length: options.concurrency }, async () => {
    while (started < options.sequences && problems.length === 0) {
      const seed = options.seed + started++
      let connections = await runOnce(ports, seed)
      for (let attempt = 1; attempt < attemptsMax && connections.flat().some(isUnavailable); attempt++) {
        if (attempt === 1) repeated += 1
        await setTimeout(2_000)
        connections = await runOnce(ports, seed)
      }
      if (!hasSerialOrder(connections)) problems.push(`seed ${seed} has no serial order:\n${format(connections)}`)
    }
  }))
  return [...problems, ...repeatFailures(repeated, options)]
}
