/** The options of the system tests. `main.ts` parses them, and a plain `vitest` run uses the defaults. */
import type { ParseArgsOptionsConfig } from "node:util"

const [text, toggle] = [{ type: "string" }, { type: "boolean" }] as const

/** The options of each suite, besides `--only` and `--short`. */
export const suites = {
  budgets: { inputs: text, "pause-max": text },
  chaos: { minutes: text, seed: text, nodes: text, gauges: toggle, history: text, release: text },
  clients: {},
  conformance: { client: text, transport: text, release: text, waiters: text },
  deploy: {},
  etcd: { sequences: text, seed: text },
  explorer: {},
  identity: {},
  java: {},
  kubernetes: {},
  load: { seeds: text, from: text },
  manual: {},
  mutants: {},
  mutation: { area: { ...text, multiple: true }, seed: text, sample: text },
  package: { node: text },
  power: { cuts: text, seed: text },
  quota: { minutes: text, heap: text },
  random: { client: text, transport: text, seed: text, seeds: text, seconds: text, nodes: text, "tiny-window": toggle },
  recipes: {},
  redis: { sequences: text, seed: text, newest: toggle },
  release: {},
  security: {},
  sim: { seeds: text, from: text, harness: text },
  systemd: {},
  upgrade: {}
} satisfies Readonly<Record<string, ParseArgsOptionsConfig>>

export type Suite = keyof typeof suites

type Name = { [S in Suite]: keyof typeof suites[S] }[Suite] | "short"

/** The variable that passes the options to Vitest's workers, as JSON. */
export const optionsVariable = "TEST_OPTIONS"

type Value = string | true | ReadonlyArray<string>

const values: { readonly [N in Name]?: Value } = JSON.parse(process.env[optionsVariable] ?? "{}")

export const isSet = (name: Name): boolean => name in values

/** `.ci/run` passes `--short`, which omits the tests that run only in the nightly tier. */
export const isShort = isSet("short")

/** Defines tests that `--short` omits. They are not skipped, because CI counts a skip as a failure. */
export const nightly = (define: () => void): void => isShort ? undefined : define()

export const string = (name: Name, fallback = ""): string => String(values[name] ?? fallback)

export const number = (name: Name, fallback: number, min = 0, max = Number.MAX_SAFE_INTEGER): number => {
  const value = Number(values[name] ?? fallback)
  if (!(value >= min && value <= max)) throw new Error(`--${name} must be a number from ${min} to ${max}`)
  return value
}

export const integer = (name: Name, fallback: number, min = 1, max?: number): number => {
  const value = number(name, fallback, min, max)
  if (!Number.isInteger(value)) throw new Error(`--${name} must be an integer`)
  return value
}

/** The first choice is the default. */
export const oneOf = <const A extends string>(name: Name, choices: ReadonlyArray<A>): A => {
  const value = choices.find((choice) => choice === string(name, choices[0]))
  if (value === undefined) throw new Error(`--${name} must be ${choices.join(" or ")}`)
  return value
}

/** For an option that can be repeated. The default is all choices. */
export const someOf = (name: Name, choices: ReadonlyArray<string>): ReadonlyArray<string> => {
  const chosen = [values[name] ?? choices].flat().map(String)
  if (!chosen.every((value) => choices.includes(value))) throw new Error(`--${name} must be ${choices.join(" or ")}`)
  return chosen
}
