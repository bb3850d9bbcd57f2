/**
 * `holdfast key`: creates, lists and revokes access keys, and sets the permissions and limits of their accounts.
 */
import { Console, Effect, FileSystem, Option, Result, Schema, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { checked, words } from "../../access/Permissions.ts"
import type { AccountView, KeyMade, WhoAmI } from "../../api/AccessEndpoints.ts"
import { describeConstraints, makeFields } from "../../api/FieldSchemas.ts"
import { defaults } from "../../api/Limits.ts"
import { writeAtomically } from "../AtomicFile.ts"
import { durationFlag } from "../flags/DurationFlag.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { limitsSuffix } from "../output/Format.ts"
import { localTimeOf } from "../output/LocalTime.ts"
import { show } from "../output/Print.ts"
import { styleFor } from "../output/Style.ts"
import { table } from "../output/Table.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { accessRequest, requestFromEach, warnOfLocksStillHeld } from "../requests/AccessRequests.ts"

const flags = { nodes: nodesFlag, json: jsonFlag }

const fields = makeFields(defaults)
const constraints = describeConstraints(defaults)

const account = Argument.String("account").pipe(
  Argument.filter(Schema.is(fields.account), () => constraints.account),
  Argument.withDescription("The account, typically named after the program that uses it")
)

const permissionSyntax = `${words}; NAME may end in *`

const isPermission = (text: string): boolean => Result.isSuccess(checked(text))

const limit = (name: string, what: string) =>
  Flag.Int(name).pipe(
    Flag.filter((max) => max >= 0, () => "a whole number, 0 or more"),
    Flag.withDescription(`Maximum number of ${what}; 0 means unlimited`),
    Flag.withMetavar("number"),
    Flag.optional
  )

const limitFlags = {
  sessions: limit("sessions", "sessions"),
  locks: limit("locks", "locks held or waited for"),
  waiters: limit("waiters", "waiting acquires"),
  rate: limit("rate", "acquires per second on each node")
}

type Limits = { readonly [Name in keyof typeof limitFlags]: Option.Option<number> }

/** Collects the account limits given on the command line. Returns undefined if no limit was given. */
const limitsOf = ({ locks, rate, sessions, waiters }: Limits) => {
  const given = Object.entries({ sessions, locks, waiters, rate })
    .flatMap(([name, max]) => Option.isSome(max) ? [[name, max.value] as const] : [])
  return given.length === 0 ? undefined : { limits: Object.fromEntries(given) }
}

const make = Command.make(
  "new",
  {
    ...flags,
    account,
    may: Flag.String("allow").pipe(
      Flag.filter(isPermission, () => permissionSyntax),
      Flag.withDescription(`A permission for a new account: ${permissionSyntax}. Repeatable`),
      Flag.withMetavar("permission"),
      Flag.atLeast(0)
    ),
    file: Flag.String("file").pipe(
      Flag.withDescription("Write the key to a new file that only you can read (default: print the key)"),
      Flag.withMetavar("file"),
      Flag.optional
    ),
    expires: durationFlag("expires").pipe(
      Flag.withDescription("Time until the key expires (default: never)"),
      Flag.optional
    ),
    ...limitFlags
  },
  ({ account, expires, file, json, may, nodes, ...limits }) =>
    Effect.gen(function*() {
      const payload = {
        account,
        ...may.length === 0 ? {} : { may },
        ...Option.isNone(expires) ? {} : { expiresInMs: expires.value },
        ...limitsOf(limits)
      }
      const created = accessRequest(nodes, (client) => client.access.makeKey({ payload }))
      const { endsAt, id, key } = Option.isNone(file) ? yield* created : yield* intoFile(file.value, created)
      const place = Option.match(file, { onNone: () => ({ key }), onSome: (file) => ({ file }) })
      yield* show(json, { account, id, endsAt, ...place }, Option.getOrElse(file, () => key))
      // The note goes to stderr, so that stdout can be redirected to a key file.
      const end = endsAt === null ? "" : ` It expires at ${localTimeOf(endsAt)}.`
      const advice = Option.isNone(file) ? "Store it now: it cannot be shown again." : "The file is its only copy."
      if (!json) yield* Console.error(`Created key ${id} for ${account}. ${advice}${end}`)
    })
).pipe(Command.withDescription("Create an access key, and its account if necessary; the key is shown only once"))

/** Creates an access key and saves it. The file is created first, because a key that cannot be saved would be lost. */
const intoFile = Effect.fnUntraced(function*<E, R>(file: string, make: Effect.Effect<KeyMade, E, R>) {
  const fs = yield* FileSystem.FileSystem
  const write = (text: string, replaces: boolean) =>
    writeAtomically(file, Stream.make(Buffer.from(text)), () => Effect.void, { replaces })
  yield* write("", false)
  const created = yield* Effect.onError(make, () => Effect.ignore(fs.remove(file)))
  yield* write(`${created.key}\n`, true)
  return created
})

/** `holdfast key list`. It queries every member, because each node records only the key uses that it has seen. */
const list = Command.make("list", flags, ({ json, nodes }) =>
  Effect.gen(function*() {
    const { accounts } = yield* accessRequest(nodes, (client) => client.access.accounts())
    const each = accounts.length === 0 ? [] : yield* requestFromEach(nodes, (client) => client.access.accounts())
    const found = latestUses(accounts, each.flatMap(({ response }) => response?.accounts ?? []))
    const unreachable = each.flatMap(({ response, nodeId }) => response === null ? [nodeId] : [])
    yield* show(json, { accounts: found }, found.length === 0 ? noAccount : accountsTable(found))
    if (!json && found.length > 0) yield* Console.error(lastUseNote(unreachable))
  })).pipe(Command.withDescription("List accounts with their permissions and keys, and when each key was last used"))

const latestUses = (accounts: ReadonlyArray<AccountView>, fromAllMembers: ReadonlyArray<AccountView>) => {
  const latest = new Map<string, string>()
  for (const { account, keys } of [...accounts, ...fromAllMembers]) {
    for (const { id, lastUsedAt } of keys) {
      const key = `${account} ${id}`
      if (lastUsedAt && lastUsedAt > (latest.get(key) ?? "")) latest.set(key, lastUsedAt)
    }
  }
  return accounts.map((one): AccountView => ({
    ...one,
    keys: one.keys.map((key) => ({ ...key, lastUsedAt: latest.get(`${one.account} ${key.id}`) ?? null }))
  }))
}

const lastUseNote = (unreachable: ReadonlyArray<string>): string =>
  "Nodes record the last use of a key only since they started." +
  (unreachable.length === 0 ? "" : ` No response from: ${unreachable.join(", ")}.`)

const whoAmI = Command.make(
  "whoami",
  flags,
  ({ json, nodes }) =>
    Effect.flatMap(
      accessRequest(nodes, (client) => client.access.whoAmI()),
      (identity) => show(json, identity, identityText(identity))
    )
).pipe(
  Command.withDescription("Show the current key's account and permissions")
)

const setPermissions = Command.make(
  "set-permissions",
  {
    ...flags,
    account,
    permissions: Argument.String("permission").pipe(
      Argument.filter(isPermission, () => permissionSyntax),
      Argument.withDescription(permissionSyntax),
      Argument.atLeast(1)
    ),
    ...limitFlags
  },
  ({ account, json, nodes, permissions, ...limits }) =>
    Effect.gen(function*() {
      const payload = { may: permissions, ...limitsOf(limits) }
      const set = yield* accessRequest(nodes, (client) => client.access.setRights({ params: { account }, payload }))
      yield* show(json, set, `Permissions of ${account}: ${set.may.join(" ")}${limitsSuffix(set.limits)}`)
      yield* warnOfLocksStillHeld(nodes, [set])
    })
).pipe(Command.withDescription("Replace an account's permissions, effective immediately"))

const revoke = Command.make(
  "revoke",
  {
    ...flags,
    account,
    id: Argument.String("id").pipe(
      Argument.filter(Schema.is(fields.key), () => constraints.key),
      Argument.withDescription("A key ID from `key list` (default: the account and all its keys)"),
      Argument.optional
    ),
    now: Flag.Boolean("now").pipe(
      Flag.withDescription(
        "Force-release the account's locks immediately; only fencing tokens then protect the resources"
      ),
      Flag.withDefault(false)
    )
  },
  ({ account, id, json, nodes, now }) => {
    const key = Option.getOrNull(id)
    const query = now ? { now: "true" } as const : {}
    return Effect.andThen(
      accessRequest(nodes, (client) =>
        key === null
          ? client.access.revoke({ params: { account }, query })
          : client.access.revokeKey({ params: { account, key }, query })),
      show(
        json,
        { account, id: key, revoked: true },
        `Revoked ${key === null ? account : `key ${key} of ${account}`}.`
      )
    )
  }
).pipe(Command.withDescription("Revoke one key, or an account and all its keys"))

const noAccount = "There are no accounts. Create one with `holdfast key new`."

const noKey: AccountView["keys"][number] = { id: "-", madeAt: null, endsAt: null, pin: null }

const accountsTable = (accounts: ReadonlyArray<AccountView>): string =>
  table(
    ["account", "permissions", "key", "created", "expires", "last used"],
    accounts.flatMap(({ account, keys, limits, may }) =>
      (keys.length === 0 ? [noKey] : keys).map(({ endsAt, id, lastUsedAt, madeAt }) => ({
        color: "cyan" as const,
        cells: [
          account,
          `${may.join(" ")}${limitsSuffix(limits)}`,
          id,
          madeAt ? dayOf(madeAt) : "-",
          endsAt ? dayOf(endsAt) : "never",
          lastUsedAt ? localTimeOf(lastUsedAt) : "-"
        ]
      }))
    ),
    styleFor(process.stdout)
  )

const dayOf = (iso: string): string => localTimeOf(iso).slice(0, "2026-01-31".length)

const identityText = ({ account, endsAt, id, issuer, limits, may, subject }: WhoAmI): string =>
  account === null
    ? `Not authenticated. Permissions: ${may.join(" ")}`
    : `${account}${id === null ? "" : `, key ${id}`}${
      subject === undefined ? "" : `, subject ${escapeForTerminal(subject)} of ${issuer}`
    }${endsAt === null ? "" : `, expires ${localTimeOf(endsAt)}`}. Permissions: ${may.join(" ")}${limitsSuffix(limits)}`

export const key = Command.make("key").pipe(
  Command.withDescription("Manage access keys and their permissions"),
  Command.withSubcommands([make, list, whoAmI, setPermissions, revoke])
)
