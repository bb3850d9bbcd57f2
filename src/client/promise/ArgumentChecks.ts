/**
 * Runtime checks for mistakes that TypeScript would catch but JavaScript does not: options that are not an object,
 * unknown options, and missing work.
 *
 * An invalid call rejects with `InvalidRequest`. An unknown option is ignored, with one warning per name.
 */
import { InvalidRequest } from "../../api/Problems.ts"
import { nearestOf } from "../../config/SpellingSuggestion.ts"
import { warn } from "./Environment.ts"
import type { ClientOptions } from "./PromiseClientOptions.ts"
import type { FreeOptions, WorkOptions } from "./Types.ts"

/** Makes the compiler check that each list has all options of its type. */
type Known<Options> = Readonly<Record<keyof Options, true>>

export const clientOptionNames: Known<ClientOptions> = {
  nodes: true,
  headers: true,
  streaming: true,
  spare: true,
  nodesOrdered: true,
  renewalThread: true,
  key: true,
  ca: true,
  ttl: true,
  label: true
}

/** The known lock options. A call that does not support `atLeast` or `reentrant` rejects it later. */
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
  reentrant: true,
  signal: true
}

export const freeOptionNames: Known<FreeOptions> = { token: true, within: true, reason: true, scope: true }

/** Option names from other libraries and their equivalents, as in docs/develop/migrate.md. */
const equivalents: Readonly<Record<string, string>> = {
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

/** Separates the last arguments of a call whose options may be omitted. The results are not validated yet. */
export const optionsAndWork = <Options, Work>(given: Options | Work, last: Work | undefined): [Options, Work] =>
  (typeof given === "function" && last === undefined ? [{}, given] : [given ?? {}, last]) as [Options, Work]

/** Rejects with the validation error if there is one, and otherwise makes the call. */
export const ifValid = <A>(invalid: InvalidRequest | null, call: () => Promise<A>): Promise<A> =>
  invalid === null ? call() : Promise.reject(invalid)

/** Validates an options object, and warns about unknown options. Returns null if the options are valid. */
export const checkOptions = (given: unknown, known: Readonly<Record<string, true>>): InvalidRequest | null => {
  if (given === undefined) return null
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    const example = typeof given === "number" ? `{ ttl: ${given} }` : `{ ttl: "10 seconds" }`
    return invalidArgument("options", `must be an object, such as ${example}`)
  }
  for (const name of Object.keys(given)) if (!Object.hasOwn(known, name)) warnUnknown(name, Object.keys(known))
  return "signal" in given && !isSignal(given.signal) ? invalidArgument("signal", "must be an AbortSignal") : null
}

/** Also accepts signals from other packages. */
const isSignal = (signal: unknown): boolean =>
  signal === undefined || signal === null || typeof (signal as Partial<AbortSignal>).addEventListener === "function"

export const checkWork = (work: unknown): InvalidRequest | null =>
  typeof work === "function"
    ? null
    : invalidArgument("work", "must be a function and the last argument: it runs while the lock is held")

export const checkNames = (names: unknown): InvalidRequest | null =>
  Array.isArray(names) ? null : invalidArgument("names", "must be an array of lock names")

const invalidArgument = (field: string, must: string) => new InvalidRequest({ field, detail: `\`${field}\` ${must}.` })

const warned = new Set<string>()

/** The maximum number of unknown options to warn about. Bounds memory use if an application generates option names. */
const warnedMax = 100

const warnUnknown = (name: string, known: ReadonlyArray<string>): void => {
  if (warned.has(name) || warned.size === warnedMax) return
  warned.add(name)
  const suggestion = equivalents[name] ?? nearestOf(name, known)
  warn(`unknown option \`${name}\` is ignored${suggestion === undefined ? "" : `: did you mean \`${suggestion}\`?`}`)
}
