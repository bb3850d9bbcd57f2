/**
 * What a program in JavaScript may get wrong in a call, and a compiler would tell one in TypeScript: something that is
 * no options, an option that does not exist, or no work.
 *
 * A wrong call rejects with `InvalidRequest`. An unknown option does nothing, so there is only a warning, once for
 * each.
 */
import { InvalidRequest } from "../../api/Problems.ts"
import { nearestOf } from "../../node/config/Nearest.ts"
import { warn } from "./Environment.ts"
import type { ClientOptions } from "./PromiseClientOptions.ts"
import type { FreeOptions, WorkOptions } from "./Types.ts"

/** The compiler sees to it that each lists all options of its type. */
type Known<Options> = Readonly<Record<keyof Options, true>>

export const clientOptionNames: Known<ClientOptions> = {
  nodes: true,
  headers: true,
  key: true,
  ca: true,
  ttl: true,
  label: true
}

/** `atLeast` is refused where it cannot be kept. */
export const lockOptionNames: Known<WorkOptions> = {
  ttl: true,
  wait: true,
  owner: true,
  mode: true,
  permits: true,
  lockDelay: true,
  maxHold: true,
  value: true,
  take: true,
  resize: true,
  takeBack: true,
  holding: true,
  progress: true,
  atLeast: true,
  signal: true
}

export const freeOptionNames: Known<FreeOptions> = { token: true, within: true, reason: true, scope: true }

/** What other libraries call them, as in docs/migrate.md. */
const elsewhere: Readonly<Record<string, string>> = {
  retryCount: "wait",
  retryDelay: "wait",
  retryJitter: "wait",
  acquireTimeout: "wait",
  timeout: "wait",
  lockTimeout: "ttl",
  lockAtLeastFor: "atLeast",
  duration: "ttl",
  externallyAcquiredIdentifier: "owner"
}

/** The promise of the call, unless something is wrong with it. */
export const ifValid = <A>(wrong: InvalidRequest | null, call: () => Promise<A>): Promise<A> =>
  wrong === null ? call() : Promise.reject(wrong)

/** What is wrong with these options; null if nothing is. */
export const checkOptions = (given: unknown, known: Readonly<Record<string, true>>): InvalidRequest | null => {
  if (given === undefined) return null
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    const example = typeof given === "number" ? `{ ttl: ${given} }` : `{ ttl: "10 seconds" }`
    return wrong("options", `must be an object, such as ${example}`)
  }
  for (const name of Object.keys(given)) if (!Object.hasOwn(known, name)) tellUnknown(name, Object.keys(known))
  return "signal" in given && !isSignal(given.signal) ? wrong("signal", "must be an AbortSignal") : null
}

/** Other packages have such signals too. */
const isSignal = (signal: unknown): boolean =>
  signal === undefined || signal === null || typeof (signal as Partial<AbortSignal>).addEventListener === "function"

export const checkWork = (work: unknown): InvalidRequest | null =>
  typeof work === "function"
    ? null
    : wrong("work", "must be a function, and comes last: it runs while the lock is held")

export const checkNames = (names: unknown): InvalidRequest | null =>
  Array.isArray(names) ? null : wrong("names", "must be a list of names of locks")

const wrong = (field: string, must: string) => new InvalidRequest({ field, detail: `\`${field}\` ${must}.` })

const told = new Set<string>()

/** A program that makes up names would else fill the memory. */
const toldMax = 100

const tellUnknown = (name: string, known: ReadonlyArray<string>): void => {
  if (told.has(name) || told.size === toldMax) return
  told.add(name)
  const meant = elsewhere[name] ?? nearestOf(name, known)
  warn(`there is no option \`${name}\`, so it does nothing${meant === undefined ? "" : `: did you mean \`${meant}\`?`}`)
}
