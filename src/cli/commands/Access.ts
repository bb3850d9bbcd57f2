/**
 * `holdfast access`: whether the cluster asks for keys, who comes without one, and who changed what.
 */
import { Effect, type Option } from "effect"
import { Command, Flag, Prompt } from "effect/cli"
import { anonymous } from "../../access/AccessState.ts"
import type { ActView } from "../../api/Access.ts"
import { ExitWith } from "../CommandErrors.ts"
import { failed } from "../ExitCodes.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { limitWords } from "../output/Format.ts"
import { localTimeOf } from "../output/LocalTime.ts"
import { show, warn } from "../output/Print.ts"
import { styleFor } from "../output/Style.ts"
import { table } from "../output/Table.ts"
import { askAccess as ask, askEach, firstOf, locksHeld } from "../requests/AccessRequests.ts"

const flags = { nodes: nodesFlag, json: jsonFlag }

/** Each member knows those who came to it. */
const everywhere = (nodes: Option.Option<string>) =>
  Effect.map(
    askEach(nodes, (client) => client.access.strangers()),
    (all) => all.map(({ answer, nodeId }) => ({ nodeId, access: answer }))
  )

type Seen = Effect.Success<ReturnType<typeof everywhere>>

const overview = ({ json, nodes }: { readonly json: boolean; readonly nodes: Option.Option<string> }) =>
  Effect.gen(function*() {
    const { closed } = yield* ask(nodes, (client) => client.access.strangers())
    const seen = yield* everywhere(nodes)
    yield* show(json, { closed, nodes: seen }, wordsOf(closed, seen))
  })

const wordsOf = (closed: boolean, seen: Seen): string => {
  const since = seen.map(({ access, nodeId }) =>
    access === null ? `${nodeId} does not answer.` : access.since === null
      ? `${nodeId} has no cluster key: start it with --cluster-key-file.`
      : `${nodeId} has noted callers without a key since ${localTimeOf(access.since)}.`
  )
  const state = closed ? "The cluster is closed: it asks everybody for a key." : "The cluster is open."
  return [state, ...since, "", callersTable(seen) ?? "Nobody has come without a key."].join("\n")
}

/** Who came without a key, and the key that each would need; null if nobody did. */
const callersTable = (seen: Seen): string | null => {
  const callers = seen.flatMap(({ access, nodeId }) => access?.callers.map((caller) => ({ nodeId, ...caller })) ?? [])
  return callers.length === 0 ? null : table(
    ["from", "node", "last", "a key for it"],
    callers.map(({ from, lastAt, may, nodeId }) => ({
      color: "yellow" as const,
      cells: [from, nodeId, lastAt ? localTimeOf(lastAt) : "-", newKeyFor(may)]
    })),
    styleFor(process.stdout)
  )
}

/** Locks of one folder are taken together, and who may acquire one may look at it. */
const newKeyFor = (may: ReadonlyArray<string>): string => {
  const grouped = new Set(may.map((right) => right.replace(/\/[^/]*$/, "/*")))
  const needed = [...grouped].filter((right) =>
    !right.startsWith("look:") || !grouped.has(right.replace("look:", "acquire:"))
  )
  return ["holdfast key new NAME", ...needed.map((right) => `--may '${right.replaceAll("'", "'\\''")}'`)].join(" ")
}

const heldByStrangers = (nodes: Option.Option<string>) =>
  locksHeld(nodes, (_, account = anonymous) => account === anonymous)

/** Tells whom the closing would stop, before it does. A person at a terminal may then leave it. */
const isMeant = Effect.fnUntraced(function*(seen: Seen, now: boolean) {
  const callers = seen.some(({ access }) => access?.closed) ? null : callersTable(seen)
  if (callers === null) return true
  yield* warn(`these have come without a key, and will be refused if they still do:\n${callers}`)
  if (now || !process.stdin.isTTY) return true
  return yield* Effect.orElseSucceed(
    Prompt.run(Prompt.Confirm({ message: "Close the cluster?", initial: false })),
    () => false
  )
})

const enable = (name: string) =>
  Command.make(
    name,
    {
      ...flags,
      wait: Flag.Boolean("wait").pipe(
        Flag.withDefault(false),
        Flag.withDescription("Wait until nobody without a key holds a lock any more")
      ),
      now: Flag.Boolean("now").pipe(
        Flag.withDefault(false),
        Flag.withDescription(
          "Close though locks are held without a key: their holders lose them when their sessions end"
        )
      )
    },
    ({ json, nodes, now, wait }) =>
      Effect.gen(function*() {
        let held = now ? [] : yield* heldByStrangers(nodes)
        const words = `held without a key: ${firstOf(held)}`
        if (held.length > 0 && !wait) {
          const message = `locks are ${words}. Their holders may lose them: wait with --wait, or close with --now`
          return yield* new ExitWith({ code: failed, message })
        }
        if (!(yield* isMeant(yield* everywhere(nodes), now))) return
        if (held.length > 0) yield* warn(`waits for locks that are ${words}`)
        while (held.length > 0) {
          yield* Effect.sleep("1 second")
          held = yield* heldByStrangers(nodes)
        }
        const closed = yield* ask(nodes, (client) => client.access.close())
        yield* show(json, closed, "The cluster is closed: from now on it asks everybody for a key.")
      })
  ).pipe(Command.withDescription("Require authentication from now on"))

const disable = (name: string) =>
  Command.make(name, flags, ({ json, nodes }) =>
    Effect.flatMap(
      ask(nodes, (client) => client.access.open()),
      (opened) => show(json, opened, "The cluster is open: it accepts requests without a key.")
    )).pipe(Command.withDescription("Accept requests without a key again; this needs the cluster key"))

const log = Command.make("log", flags, ({ json, nodes }) =>
  Effect.flatMap(
    ask(nodes, (client) => client.access.acts()),
    (found) => show(json, found, actsTable(found.acts))
  )).pipe(Command.withDescription("List the last 1,000 changes to accounts, keys and access"))

const actsTable = (acts: ReadonlyArray<ActView>): string =>
  table(
    ["at", "by", "from", "did", "account", "may", "keys"],
    acts.map(({ account, at, by, does, from, keys, limits, may }) => ({
      color: "cyan" as const,
      cells: [
        at ? localTimeOf(at) : "-",
        by,
        from,
        does,
        account ?? "-",
        may === null ? "-" : `${may.join(" ")}${limitWords(limits)}`,
        keys.join(" ") || "-"
      ]
    })),
    styleFor(process.stdout)
  )

const status = Command.make("status", flags, overview).pipe(
  Command.withDescription("Show whether authentication is required, and list unauthenticated clients")
)

export const auth = Command.make("auth", flags, overview).pipe(
  Command.withDescription("Enable, disable and inspect authentication"),
  Command.withSubcommands([status, enable("enable"), disable("disable"), log])
)

/** The spelling of release 0.1.0. */
export const access = Command.make("access", flags, overview).pipe(
  Command.withDescription("The same as auth: close enables authentication, and open disables it"),
  Command.withSubcommands([enable("close"), disable("open"), log])
)
