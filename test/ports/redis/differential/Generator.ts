/**
 * Generates command sequences for the differential test. A sequence uses three connections and three keys.
 */
import { hash } from "node:crypto"
import { Rng } from "../../../../src/sim/Rng.ts"
import { luaProgram } from "./LuaGenerator.ts"

export type Words = ReadonlyArray<string>

/** Commands that one connection sends in a single write. */
export interface Step {
  readonly connection: number
  readonly commands: ReadonlyArray<Words>
}

export interface Sequence {
  readonly steps: ReadonlyArray<Step>
  /** False if it uses only what Holdfast has supported since its first Redis port, or has promised since. */
  readonly mayBeRejected: boolean
}

export const connectionCount = 3

/** Stands for the prefix that makes the keys of each run unique. */
export const prefixMarker = "§"

export const keys: Words = ["a", "b", "c"].map((name) => prefixMarker + name)

export interface Features {
  /** `SET IFEQ` and `DELEX`, which came with Redis 8.4. */
  readonly hasIfEq: boolean
}

const compare = "redis.call('get', KEYS[1]) == ARGV[1]"

/** Each script gets two keys, a value and a TTL in milliseconds. */
const scripts: Words = [
  `if ${compare} then return redis.call('del', KEYS[1]) end return 0`,
  `if ${compare} then return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0`,
  `local left = redis.call('pttl', KEYS[1])
   if ${compare} and left > 0 then return redis.call('pexpire', KEYS[1], left + 70000) end return 0`,
  `if ${compare} then redis.call('pexpire', KEYS[1], ARGV[2]) return true end
   if redis.call('exists', KEYS[1]) == 1 then return false end
   redis.call('set', KEYS[1], ARGV[1], 'PX', ARGV[2]) return true`,
  `for _, key in ipairs(KEYS) do if redis.call('exists', key) == 1 then return 0 end end
   for _, key in ipairs(KEYS) do redis.call('set', key, ARGV[1], 'PX', ARGV[2]) end return #KEYS`,
  `local count = 0 for _, key in ipairs(KEYS) do
   if redis.call('get', key) == ARGV[1] then count = count + redis.pcall('del', key) end end return count`,
  `if redis.call('exists', KEYS[2]) == 1 then return 'busy' end return redis.call('set', KEYS[1], ARGV[1], 'NX')`,
  `if redis.call('pttl', KEYS[1]) < ARGV[2] - 35000 then return redis.call('del', KEYS[1]) end return 0`,
  `if redis.call('msetnx', KEYS[1], ARGV[1], KEYS[2], ARGV[1]) == 0 then
   for _, key in ipairs(KEYS) do if redis.call('getrange', key, 0, 0) ~= ARGV[1]:sub(1, 1) then return false end end
   redis.call('mset', KEYS[1], ARGV[1], KEYS[2], ARGV[1]) end
   for _, key in ipairs(KEYS) do redis.call('pexpire', key, ARGV[2]) end return redis.status_reply('OK')`,
  `redis.setresp(3) if ${compare} then return redis.call('del', KEYS[1]) end return redis.call('get', KEYS[2]) == nil`,
  `redis.setresp(3) local set = redis.call('set', KEYS[1], ARGV[1], 'NX') local all = redis.call('mget', unpack(KEYS))
   return {type(set), type(all[1]), type(all[2]), false, true, set}`,
  `redis.call('setnx', KEYS[1], ARGV[1]) error('after a write')`,
  `redis.call('del', KEYS[2]) return redis.call('expire', KEYS[1], 'never')`,
  `return {redis.call('get', KEYS[1]), redis.call('ttl', KEYS[2]), redis.call('type', KEYS[1]), KEYS[2]}`
]

/** Runs up to three commands, each preceded by its number of words. */
const interpreter = `local at, replies = 1, {}
  while ARGV[at] do
    replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + ARGV[at] + 1
  end
  return replies`

const oddNumbers: Words = ["0", "-1", "-0", "+5", "007", "1.5", "1e3", "", " 1", "x", "-9223372036854775808"]

const hugeNumbers: Words = ["99999999999", "9223372036854775807", "9223372036854775808"]

class Generator {
  readonly #rng: Rng
  readonly #features: Features
  readonly #mayBeRejected: boolean
  /** The check for no-op writes under `WATCH` looks only at database 0. */
  readonly #usesWatch: boolean
  readonly #uniqueValues: Array<readonly [key: string, value: string]> = []
  #ttlCount = 0

  constructor(seed: number, features: Features) {
    this.#rng = new Rng(seed).fork()
    this.#features = features
    this.#mayBeRejected = this.#rng.chance(0.3)
    this.#usesWatch = this.#rng.chance(0.5)
  }

  sequence(): Sequence {
    const steps = this.#times(3, 10, () => this.#steps()).flat()
    return { steps, mayBeRejected: this.#mayBeRejected }
  }

  #steps(): ReadonlyArray<Step> {
    const rng = this.#rng
    const connection = rng.between(0, connectionCount - 1)
    const step = (commands: ReadonlyArray<Words>): Step => ({ connection, commands })
    const commands = (max: number) => this.#times(1, max, () => this.#commands()).flat()
    const roll = rng.next()
    if (roll < 0.45) return [step(commands(1))]
    if (roll < 0.7) return [step(commands(5))]
    if (roll < 0.73) return [step([...commands(3), ["QUIT"]])]
    if (roll < 0.78) return [step([rng.pick<Words>([["MULTI"], ["EXEC"], ["DISCARD"], ["RESET"], ["EXEC", "x"]])])]
    const transaction = step([["MULTI"], ...commands(4), [rng.chance(0.9) ? "EXEC" : "DISCARD"]])
    if (!this.#usesWatch) return [transaction]
    const other = { connection: rng.between(0, connectionCount - 1), commands: commands(2) }
    return [step([["WATCH", ...this.#keys()]]), ...rng.chance(0.7) ? [other] : [], transaction]
  }

  #commands(): ReadonlyArray<Words> {
    const rng = this.#rng
    const roll = rng.next()
    if (roll < 0.62) return [this.#keyCommand(false)]
    if (roll < 0.68) return [this.#serverCommand()]
    if (roll < 0.74) return [["EVAL", luaProgram(rng.fork()), "0"]]
    if (roll < 0.82) {
      const calls = this.#times(1, 3, () => this.#keyCommand(true)).flatMap((words) => [`${words.length}`, ...words])
      return [[rng.chance(0.9) ? "EVAL" : "EVAL_RO", interpreter, "0", ...calls]]
    }
    if (roll < 0.86 && this.#mayBeRejected) return [this.#unsupported()]
    if (roll > 0.96 && this.#uniqueValues.length > 0) {
      const [key, value] = rng.pick(this.#uniqueValues)
      return [["EVAL", rng.pick(scripts.slice(0, 3)), "1", key, value, this.#ttl(1)]]
    }
    const source = rng.pick(scripts)
    const rest = [rng.chance(0.97) ? "2" : rng.pick(["9", "-1", "02", "x"]), this.#key(), this.#key(), this.#value()]
    rest.push(this.#ttl(1))
    if (rng.chance(0.8)) return [["EVAL", source, ...rest]]
    const sha = rng.chance(0.9) ? hash("sha1", source, "hex") : rng.pick(["0".repeat(40), "short"])
    return [["SCRIPT", "LOAD", source], ["EVALSHA", sha, ...rest]]
  }

  #keyCommand(isInScript: boolean): Words {
    const rng = this.#rng
    const key = this.#key()
    const index = () => rng.pick(["0", "1", "2", "-1", "-2", "-9", "9", "x"])
    const choices: Array<() => Words> = [
      ...Array.from({ length: 5 }, () => () => this.#set(key, isInScript)),
      () => [rng.pick(["GET", "get", "TTL", "PTTL", "TYPE", "GETDEL", "PERSIST"]), key],
      () => [rng.pick(["GET", "TTL", "PTTL", "GETDEL", "PERSIST"]), key],
      () => [rng.pick(["MGET", "EXISTS", "DEL", "DEL", "UNLINK"]), ...this.#keys()],
      () => ["DEL", key],
      () => ["SETNX", key, this.#value()],
      () => ["MSETNX", ...this.#keys().flatMap((one) => [one, this.#value()])],
      () => ["GETRANGE", key, index(), index()],
      () => ["GETEX", key, ...rng.pick([() => [], () => ["PERSIST"], () => this.#expiry()])()],
      () => this.#expire(key),
      () => this.#expire(key)
    ]
    if (this.#features.hasIfEq) choices.push(() => ["DELEX", key, ...rng.chance(0.8) ? ["IFEQ", this.#value()] : []])
    if (isInScript || this.#mayBeRejected) {
      choices.push(
        () => ["SETEX", key, this.#ttl(1_000), this.#value()],
        () => ["PSETEX", key, this.#ttl(1), this.#value()],
        () => ["MSET", ...this.#keys().flatMap((one) => [one, this.#value()])]
      )
    }
    const words = rng.pick(choices)()
    if (words[0] === "SET" || rng.chance(0.96)) return words
    return rng.chance(0.5) ? words.slice(0, -1) : [...words, key]
  }

  #set(key: string, isInScript: boolean): Words {
    const rng = this.#rng
    const conditions: Array<Words> = [["NX"], ["NX"], ["nx"], ["XX"]]
    if (isInScript || this.#mayBeRejected) conditions.push([])
    const options = [this.#features.hasIfEq && rng.chance(0.15) ? ["IFEQ", this.#value()] : rng.pick(conditions)]
    if (rng.chance(0.8)) options.push(rng.chance(0.85) ? this.#expiry() : ["KEEPTTL"])
    if (rng.chance(0.15)) options.push(["GET"])
    const mayRepeat = this.#mayBeRejected || options[0]![0] !== "IFEQ"
    if (mayRepeat && rng.chance(0.08)) {
      options.push(rng.chance(0.3) ? this.#expiry() : [rng.pick(["NX", "XX", "KEEPTTL", "AB"])])
    }
    if (rng.chance(0.5)) options.reverse()
    const words = ["SET", key, this.#value(), ...options.flat(), ...rng.chance(0.02) ? ["PX"] : []]
    if (rng.chance(0.4)) words[2] = this.#uniqueValue(key)
    return words
  }

  #expire(key: string): Words {
    const rng = this.#rng
    const flags = this.#times(0, rng.chance(0.6) ? 0 : 2, () => rng.pick(["NX", "XX", "GT", "gt", "LT", "LT", "AB"]))
    return rng.chance(0.5) ? ["EXPIRE", key, this.#ttl(1_000), ...flags] : ["PEXPIRE", key, this.#ttl(1), ...flags]
  }

  #serverCommand(): Words {
    const commands: Array<Words> = [
      ["PING"],
      ["PING", "x"],
      ["PING", "x", "y"],
      ["ECHO", "\xff\r\n"],
      ["ECHO"],
      ["UNWATCH"],
      ["MULTI"],
      ["CLIENT"],
      ["CLIENT", "GETNAME"],
      ["CLIENT", "SETNAME", this.#rng.pick(["one", "two", "", "a b"])],
      ["SCRIPT", "EXISTS", "0".repeat(40)],
      ["SCRIPT", "LOAD", "return )"],
      ["SCRIPT", "LOAD"],
      ["SELECT", this.#rng.pick(["x", "-1", "00"])]
    ]
    if (!this.#usesWatch) commands.push(["SELECT", "1"], ["SELECT", "1"], ["SELECT", "0"])
    return this.#rng.pick(commands)
  }

  #unsupported(): Words {
    const key = this.#key()
    const script = (source: string) => ["EVAL", source, "1", key]
    return this.#rng.pick<Words>([
      ["NOSUCHCOMMAND"],
      ["INCR", key],
      ["GETSET", key, "x"],
      ["PEXPIREAT", key, "1"],
      ["SET", key, "x", "NX", "PXAT", "99999999999999"],
      ["SET", key, "x".repeat(5_000), "NX"],
      ["SET", key + "x".repeat(600), "x", "NX"],
      ["GET", `${key}\xff`],
      ["CLIENT", "GETREDIR"],
      script("redis.call('del', KEYS[1]) return redis.call('strlen', KEYS[1])"),
      script("redis.call('del', KEYS[1]) return cjson.encode({})"),
      script("return pcall(function() return string.find('a', 'a') end)"),
      script("#!lua\nreturn 1"),
      script("return {double = 1.5}")
    ])
  }

  #expiry(): Words {
    return this.#rng.chance(0.5) ? ["EX", this.#ttl(1_000)] : ["PX", this.#ttl(1)]
  }

  /** TTLs are distinct and far apart, so that no reply depends on how long the run takes. */
  #ttl(unitMs: number): string {
    if (this.#rng.chance(0.06)) {
      return this.#rng.pick(this.#mayBeRejected ? [...oddNumbers, ...hugeNumbers] : oddNumbers)
    }
    this.#ttlCount += 1
    const seconds = 1_000 + ((this.#ttlCount * 37) % 211) * 400
    return `${seconds * 1_000 / unitMs}`
  }

  #value(): string {
    return this.#rng.pick(["x", "x", "y", "xy", "", "\xff\x00", "base64:eA=="])
  }

  /** Written only once, like the random values of lock libraries. */
  #uniqueValue(key: string): string {
    const value = `unique-value-${this.#uniqueValues.length}-0123456789`
    this.#uniqueValues.push([key, value])
    return value
  }

  #key(): string {
    return this.#rng.chance(0.5) ? keys[0]! : this.#rng.pick(keys)
  }

  #keys(): Words {
    return this.#times(1, 3, () => this.#key())
  }

  #times<A>(min: number, max: number, make: () => A): Array<A> {
    return Array.from({ length: this.#rng.between(min, max) }, make)
  }
}

export const generate = (seed: number, features: Features): Sequence => new Generator(seed, features).sequence()
