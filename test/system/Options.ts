/** The options of the system tests. `main.ts` parses them, and a plain `vitest` run uses the defaults. */
import type { ParseArgsOptionDescriptor } from "node:util"

export interface Option extends ParseArgsOptionDescriptor {
  readonly description: string
}

const text = (description: string): Option => ({ type: "string", description })
const toggle = (description: string): Option => ({ type: "boolean", description })

const client = text("A comma-separated list of typescript, python, asyncio, go and java (default all)")
const release = text("The release of the nodes: current (default), previous, or a version such as 0.3.0")
const seed = text("The first seed (default 1)")
const sequences = text("The number of sequences in the differential test (default 10000)")
const sweep = { seeds: text("The number of seeds (default 500)"), from: seed }

/** The options of every suite. */
export const common = {
  only: { type: "string", multiple: true, description: "Run only the tests whose titles contain this text" },
  short: toggle("Omit the tests that run only in the nightly tier")
} as const

/** The further options of each suite. */
export const suites = {
  budgets: {
    inputs: text("A regular expression that selects inputs by name"),
    "pause-max": text("The CPU milliseconds for which an input may block a node (default 150)")
  },
  chaos: {
    minutes: text("The duration of the faults (default 10)"),
    seed: text("The seed of the faults (default: from the time)"),
    nodes: text("The number of nodes, from 3 (default) to 7"),
    gauges: toggle("Also check the nodes for leaks"),
    history: text("Save the history to this file, even if the run passes"),
    release
  },
  clients: {},
  conformance: {
    client,
    transport: text("stream (default), which uses HTTP only in the scenarios that are specific to it, or http"),
    release,
    waiters: text("The number of waiters that must share three connections (default 200)")
  },
  deploy: {},
  etcd: { sequences, seed },
  explorer: {},
  generated: {},
  identity: {},
  java: {},
  kubernetes: {},
  load: sweep,
  manual: {},
  mutants: {},
  mutation: {
    area: { ...text("Mutate only this area; repeatable. An unknown name lists the areas"), multiple: true },
    seed: text("Test another sample than the fixed one, and only report its score"),
    sample: text("The number of mutants of each area (default 10)")
  },
  once: {},
  package: { node: text("The Node binary that runs the package (default: this one)") },
  partitions: {},
  power: { cuts: text("The number of power cuts for each cluster (default 3)"), seed },
  quota: {
    minutes: text("The minimum duration (default 10). With 0, the result does not depend on timing"),
    heap: text("The node's heap in megabytes (default 400)")
  },
  random: {
    client,
    transport: text("stream or http (default both)"),
    seed,
    seeds: text("The number of seeds (default 1)"),
    seconds: text("The minimum duration of each run (default 40)"),
    nodes: text("The number of nodes, up to 3. By default, the proxy presents one node as three, which needs less CPU"),
    "tiny-window": toggle("Let each node admit only two requests at a time")
  },
  recipes: {},
  redis: { sequences, seed, newest: toggle("Install the latest releases of the npm lock libraries") },
  release: {},
  security: {},
  sim: { ...sweep, harness: text("The harness (default core). An unknown name lists the harnesses") },
  systemd: {},
  upgrade: {}
} satisfies Readonly<Record<string, Readonly<Record<string, Option>>>>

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
