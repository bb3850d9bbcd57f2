/**
 * `holdfast accounts`: applies a file of accounts, permissions, limits and identities, and exports such a file.
 */
import { Console, Effect, Result } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import type { Buffer } from "node:buffer"
import { readFile } from "node:fs/promises"
import { buffer } from "node:stream/consumers"
import { stringify } from "yaml"
import { declaredAs } from "../../access/AccessState.ts"
import { InvalidRequest, TooLarge } from "../../api/Problems.ts"
import { describeReadError } from "../../config/KeyFileErrors.ts"
import { diffOf } from "../accounts/AccountsDiff.ts"
import { type FileError, parse } from "../accounts/AccountsFile.ts"
import { ExitWith } from "../CommandErrors.ts"
import { failed } from "../ExitCodes.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show, warn } from "../output/Print.ts"
import { styleFor } from "../output/Style.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { accessRequest, warnOfLocksStillHeld } from "../requests/AccessRequests.ts"

const apply = Command.make(
  "apply",
  {
    nodes: nodesFlag,
    json: jsonFlag,
    file: Argument.String("file").pipe(Argument.withDescription("A YAML or JSON file of accounts, or - for stdin")),
    dryRun: Flag.Boolean("dry-run").pipe(
      Flag.withDescription("Show the differences and change nothing"),
      Flag.withDefault(false)
    ),
    prune: Flag.Boolean("prune").pipe(
      Flag.withDescription("Remove the accounts that are not in the file, and revoke their keys"),
      Flag.withDefault(false)
    )
  },
  ({ dryRun, file, json, nodes, prune }) =>
    Effect.gen(function*() {
      const declared = yield* readAccounts(file)
      const accounts = declared.map(({ identities = [], ...rest }) => ({
        ...rest,
        identities: identities.map(declaredAs)
      }))
      const payload = { accounts, dryRun, prune }
      const applied = yield* accessRequest(
        nodes,
        (client) => Effect.mapError(client.access.applyAccounts({ payload }), explained)
      )
      yield* show(json, applied, diffOf(applied, styleFor(process.stdout)))
      for (const issuer of applied.unknownIssuers) {
        yield* warn(
          `the issuer ${escapeForTerminal(issuer)} is not in the node's oidcIssuers, so its tokens are rejected`
        )
      }
      const reduced = applied.changes.flatMap(({ after, before }) =>
        after !== null && before?.may.some((permission) => !after.may.includes(permission)) ? [after] : []
      )
      if (!dryRun) yield* warnOfLocksStillHeld(nodes, reduced)
    })
).pipe(Command.withDescription("Create and update accounts from a file, all at once or not at all"))

const readAccounts = Effect.fnUntraced(function*(file: string) {
  const name = file === "-" ? "stdin" : file
  const bytes = yield* Effect.tryPromise({
    try: (): Promise<Buffer> => file === "-" ? buffer(process.stdin) : readFile(file),
    catch: (thrown) =>
      new ExitWith({
        code: failed,
        message: `the accounts file ${name} cannot be read: ${describeReadError(file, thrown)}`
      })
  })
  const warnings: Array<FileError> = []
  const parsed = parse(bytes, (warning) => warnings.push(warning))
  for (const { line, message } of warnings) yield* warn(escapeForTerminal(`${name}:${line}: ${message}`))
  if (Result.isSuccess(parsed)) return parsed.success
  for (const { line, message } of parsed.failure) yield* Console.error(escapeForTerminal(`${name}:${line}: ${message}`))
  return yield* new ExitWith({ code: failed, message: `the accounts file ${name} is invalid. Nothing was changed` })
})

const explained = <E>(error: E): E | ExitWith => {
  const fail = (cause: string) => new ExitWith({ code: failed, message: `cannot apply the accounts: ${cause}` })
  if (error instanceof TooLarge) return fail("they exceed the node's bodyBytesMax: raise that setting")
  return error instanceof InvalidRequest ? fail(error.detail) : error
}

const exportAll = Command.make(
  "export",
  { nodes: nodesFlag },
  ({ nodes }) =>
    Effect.flatMap(accessRequest(nodes, (client) => client.access.accounts()), ({ accounts }) => {
      const entries = accounts.map(({ account, identities, limits, may }) =>
        [account, { permissions: may, limits, identities: identities?.map(declaredAs) }] as const
      )
      return Console.log(stringify({ accounts: new Map(entries) }, { lineWidth: 0 }).trimEnd())
    })
).pipe(Command.withDescription("Print the current accounts as a file for `accounts apply`, without their keys"))

export const accounts = Command.make("accounts").pipe(
  Command.withDescription("Manage accounts declaratively, with a file"),
  Command.withSubcommands([apply, exportAll])
)
