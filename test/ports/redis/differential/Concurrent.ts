/**
 * The ways in which Redis clients acquire, renew, release and read a lock, for concurrent sequences. A lock's value is
 * its owner, optionally followed by `+` after a value change.
 */
import type { Rng } from "../../../../src/sim/Rng.ts"
import type { Result } from "../../../spec/history/Operation.ts"
import type { Acquired, Claim, LockClient, Protocol } from "../../ConcurrentSequences.ts"
import type { Words } from "./Generator.ts"
import { Link, type Reply } from "./Link.ts"

const ttlMillis = "600000"

/** Redis has no fencing tokens, so a holder draws one from a counter. */
const tokenSources = {
  holdfast: "tonumber(redis.call('get', 'holdfast:token:' .. KEYS[1]))",
  redis: "redis.call('incr', 'concurrent-token')"
}

const ifOwner = (action: string): string => `local value = redis.call('get', KEYS[1])
   if value == ARGV[1] or value == ARGV[1] .. '+' then return ${action} end return 0`

const acquireScripts = [
  `if redis.call('exists', KEYS[1]) == 1 then return 0 end redis.call('set', KEYS[1], ARGV[1], 'PX', ARGV[2]) return 1`,
  // Reading a second key makes Holdfast commit a transaction.
  `redis.call('get', KEYS[1] .. '.other') return redis.call('msetnx', KEYS[1], ARGV[1])`
]

const renewScripts = [
  "redis.call('pexpire', KEYS[1], ARGV[2])",
  "redis.call('pexpire', KEYS[1], math.max(redis.call('pttl', KEYS[1]), ARGV[2]) + 1)",
  "redis.call('set', KEYS[1], ARGV[1] .. '+', 'XX', 'KEEPTTL') and 1"
].map(ifOwner)

const releaseScript = ifOwner("redis.call('del', KEYS[1])")

const evalOn = (script: string, { name, owner }: Claim): Words => ["EVAL", script, "1", name, owner, ttlMillis]

/** Undefined if the reply is neither a string nor nil. */
const ownerIn = (reply: Reply | undefined): string | null | undefined =>
  reply === "$-1" ? null : /^\$=([^+]*)/.exec(String(reply))?.[1]

/** Throws for a reply that no server should give to these commands. */
const resultOf = (reply: Reply): Result => {
  if (reply === ":1" || reply === "+OK") return "ok"
  if (reply === ":0" || reply === "$-1") return "not_holder"
  if (reply === "*-1" || /^-(TRYAGAIN|CLUSTERDOWN) /.test(String(reply))) return "fail"
  if (reply === "(closed)" || /^-UNCERTAIN (?!Internal error)/.test(String(reply))) return "unknown"
  throw new Error(`unexpected reply ${JSON.stringify(reply)}`)
}

class RedisClient implements LockClient {
  readonly #link: Link
  readonly #tokenScript: string

  constructor(link: Link, tokenSource: string) {
    this.#link = link
    this.#tokenScript = ifOwner(tokenSource)
  }

  async acquire(rng: Rng, claim: Claim): Promise<Acquired> {
    const { name, owner } = claim
    const result = await rng.pick([
      () => this.#run(["SET", name, owner, "NX", "PX", ttlMillis]),
      () => this.#run(["SETNX", name, owner]),
      () => this.#run(evalOn(rng.pick(acquireScripts), claim)),
      () => this.#runIfOwner(name, null, ["SET", name, owner, "PX", ttlMillis])
    ])()
    if (result !== "ok") return result === "not_holder" ? "held" : result
    const [token = ""] = await this.#link.send([evalOn(this.#tokenScript, claim)])
    if (token === ":0") throw new Error(`${owner} lost ${name} before any client could release it`)
    return token[0] === ":" ? Number(token.slice(1)) : "unknown"
  }

  renew(rng: Rng, grant: Claim): Promise<Result> {
    return rng.chance(0.25)
      ? this.#runIfOwner(grant.name, grant.owner, ["PEXPIRE", grant.name, ttlMillis])
      : this.#run(evalOn(rng.pick(renewScripts), grant))
  }

  release(rng: Rng, grant: Claim): Promise<Result> {
    return rng.pick([
      () => this.#run(evalOn(releaseScript, grant)),
      () => this.#run(evalOn(releaseScript, grant), ["QUIT"]),
      () => this.#runIfOwner(grant.name, grant.owner, ["DEL", grant.name])
    ])()
  }

  async read(rng: Rng, name: string): Promise<string | null | undefined> {
    const replies = await this.#link.send(rng.pick<ReadonlyArray<Words>>([
      [["GET", name]],
      [["MGET", name, `${name}.other`]],
      [["MULTI"], ["GET", name], ["PTTL", name], ["EXEC"]]
    ]))
    return ownerIn([replies.at(-1)].flat()[0])
  }

  /** The result of the first command. */
  async #run(...commands: ReadonlyArray<Words>): Promise<Result> {
    return resultOf((await this.#link.send(commands))[0]!)
  }

  /** Runs the command in a transaction, if the lock has this owner or, for null, none. */
  async #runIfOwner(name: string, expected: string | null, command: Words): Promise<Result> {
    const [watched, value] = await this.#link.send([["WATCH", name], ["GET", name]])
    const owner = watched === "+OK" ? ownerIn(value) : undefined
    if (owner !== expected) {
      await this.#link.send([["UNWATCH"]])
      return owner === undefined ? "fail" : "not_holder"
    }
    const [, , executed = ""] = await this.#link.send([["MULTI"], command, ["EXEC"]])
    return resultOf([executed].flat()[0]!)
  }
}

/** The clients of a sequence connect to different ports. */
export const redisProtocol = (server: keyof typeof tokenSources, ports: ReadonlyArray<number>): Protocol => ({
  locks: ["a", "b"],
  connect: (count) => {
    const links = Array.from({ length: count }, (_, at) => new Link(ports[at % ports.length]!))
    return {
      clients: links.map((link) => new RedisClient(link, tokenSources[server])),
      close: () => links.forEach((link) => link.close())
    }
  }
})
