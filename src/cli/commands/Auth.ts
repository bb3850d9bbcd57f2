/**
 * `holdfast auth`: enables and disables authentication, and lists unauthenticated clients and the access log.
 */
import { Effect, type Option } from "effect"
import { Command, Flag, Prompt } from "effect/cli"
import { anonymous } from "../../access/AccessState.ts"
import type { ActView } from "../../api/AccessEndpoints.ts"
import { ExitWith } from "../CommandErrors.ts"
import { failed } from "../ExitCodes.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { limitsSuffix } from "../output/Format.ts"
import { localTimeOf } from "../output/LocalTime.ts"
import { show, warn } from "../output/Print.ts"
import { styleFor } from "../output/Style.ts"
import { table } from "../output/Table.ts"
import { accessRequest, locksHeld, requestFromEach, truncatedList } from "../requests/AccessRequests.ts"

const flags = { nodes: nodesFlag, json: jsonFlag }

/** Queries every member for its unauthenticated clients, because each member tracks only its own. */
const fromAllMembers = (nodes: Option.Option<string>) =>
  Effect.map(
    requestFromEach(nodes, (client) => client.access.strangers()),
    (all) => all.map(({ response, nodeId }) => ({ nodeId, access: response }))
  )

type MemberReports = Effect.Success<ReturnType<typeof fromAllMembers>>

const overview = ({ json, nodes }: { readonly json: boolean; readonly nodes: Option.Option<string> }) =>
  Effect.gen(function*() {
    const { closed } = yield* accessRequest(nodes, (client) => client.access.strangers())
    const reports = yield* fromAllMembers(nodes)
    yield* show(json, { closed, nodes: reports }, textOf(closed, reports))
  })

const textOf = (closed: boolean, reports: MemberReports): string => {
  const since = reports.map(({ access, nodeId }) =>
    access === null ? `${nodeId} did not respond.` : access.since === null
      ? `${nodeId} has no cluster key: start it with --cluster-key-file.`
      : `${nodeId} started to record unauthenticated clients at ${localTimeOf(access.since)}.`
  )
  const state = `Authentication is ${closed ? "enabled: every client needs a key" : "disabled"}.`
  return [state, ...since, "", callersTable(reports) ?? "No unauthenticated clients were recorded."].join("\n")
}

/** Renders a table of unauthenticated clients with a suggested access key for each. Returns null if there are none. */
const callersTable = (reports: MemberReports): string | null => {
  const callers = reports.flatMap(({ access, nodeId }) =>
    access?.callers.map((caller) => ({ nodeId, ...caller })) ?? []
  )
  return callers.length === 0 ? null : table(
    ["from", "node", "last seen", "suggested key"],
    callers.map(({ from, lastAt, may, nodeId }) => ({
      color: "yellow" as const,
      cells: [from, nodeId, lastAt ? localTimeOf(lastAt) : "-", newKeyFor(may)]
    })),
    styleFor(process.stdout)
  )
}

/** Suggests a `key new` command. Locks are grouped by prefix, and `look:` is omitted where `acquire:` implies it. */
const newKeyFor = (may: ReadonlyArray<string>): string => {
  const grouped = new Set(may.map((permission) => permission.replace(/\/[^/]*$/, "/*")))
  const needed = [...grouped].filter((permission) =>
    !permission.startsWith("look:") || !grouped.has(permission.replace("look:", "acquire:"))
  )
  return ["holdfast key new NAME", ...needed.map((permission) => `--allow '${permission.replaceAll("'", "'\\''")}'`)]
    .join(" ")
}

const heldUnauthenticated = (nodes: Option.Option<string>) =>
  locksHeld(nodes, (_, account = anonymous) => account === anonymous)

/** Lists the clients that enabling authentication would lock out and, on a terminal, asks for confirmation. */
const confirm = Effect.fnUntraced(function*(reports: MemberReports, now: boolean) {
  const callers = reports.some(({ access }) => access?.closed) ? null : callersTable(reports)
  if (callers === null) return true
  yield* warn(`these clients have connected without a key, and will be rejected until they have one:\n${callers}`)
  if (now || !process.stdin.isTTY) return true
  return yield* Effect.orElseSucceed(
    Prompt.run(Prompt.Confirm({ message: "Enable authentication?", initial: false })),
    () => false
  )
})

const enable = Command.make(
  "enable",
  {
    ...flags,
    wait: Flag.Boolean("wait").pipe(
      Flag.withDefault(false),
      Flag.withDescription("Wait until unauthenticated clients hold no locks")
    ),
    now: Flag.Boolean("now").pipe(
      Flag.withDefault(false),
      Flag.withDescription(
        "Proceed even if unauthenticated clients hold locks; they lose them when their sessions end"
      )
    )
  },
  ({ json, nodes, now, wait }) =>
    Effect.gen(function*() {
      let held = now ? [] : yield* heldUnauthenticated(nodes)
      const description = `held by unauthenticated clients: ${truncatedList(held)}`
      if (held.length > 0 && !wait) {
        const message =
          `locks are ${description}. Their holders could lose them: wait with --wait, or proceed with --now`
        return yield* new ExitWith({ code: failed, message })
      }
      if (!(yield* confirm(yield* fromAllMembers(nodes), now))) return
      if (held.length > 0) yield* warn(`waiting for locks ${description}`)
      while (held.length > 0) {
        yield* Effect.sleep("1 second")
        held = yield* heldUnauthenticated(nodes)
      }
      const closed = yield* accessRequest(nodes, (client) => client.access.close())
      yield* show(json, closed, "Authentication is enabled: every client now needs a key.")
    })
).pipe(Command.withDescription("Require authentication from now on"))

const disable = Command.make("disable", flags, ({ json, nodes }) =>
  Effect.flatMap(
    accessRequest(nodes, (client) => client.access.open()),
    (opened) => show(json, opened, "Authentication is disabled: requests without a key are accepted.")
  )).pipe(Command.withDescription("Accept requests without a key again (requires the cluster key)"))

const log = Command.make("log", flags, ({ json, nodes }) =>
  Effect.flatMap(
    accessRequest(nodes, (client) => client.access.acts()),
    (found) => show(json, found, logTable(found.acts))
  )).pipe(Command.withDescription("List the last 1,000 changes to accounts, keys and authentication"))

const logTable = (acts: ReadonlyArray<ActView>): string =>
  table(
    ["time", "by", "from", "action", "account", "permissions", "keys and subjects"],
    acts.map(({ account, at, by, does, from, identities = [], keys, limits, may }) => ({
      color: "cyan" as const,
      cells: [
        at ? localTimeOf(at) : "-",
        by,
        from,
        does,
        account ?? "-",
        may === null ? "-" : `${may.join(" ")}${limitsSuffix(limits)}`,
        [...keys, ...identities.map(({ subject }) => subject)].join(" ") || "-"
      ]
    })),
    styleFor(process.stdout)
  )

const status = Command.make("status", flags, overview).pipe(
  Command.withDescription("Show whether authentication is required, and list unauthenticated clients")
)

export const auth = Command.make("auth", flags, overview).pipe(
  Command.withDescription("Enable, disable and inspect authentication"),
  Command.withSubcommands([status, enable, disable, log])
)
