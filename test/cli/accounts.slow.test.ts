/** `holdfast accounts` against a real node with authentication. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { tempDir } from "../support/TempDir.ts"
import * as KeyedNode from "./support/KeyedNode.ts"
import { holdfastWith } from "./support/running.ts"

const billing = `accounts:
  billing:
    permissions:
      - acquire:billing/*
    limits:
      locks: 10
    identities:
      - issuer: kubernetes
        subject: worker
`

const start = Effect.gen(function*() {
  const { rpc } = yield* KeyedNode.start
  const file = join(yield* tempDir, "accounts.yaml")
  const as = (key: string) => {
    const run = (...args: ReadonlyArray<string>) => holdfastWith({ HOLDFAST_KEY: key }, ...args, `--nodes=${rpc}`)
    const apply = (text: string, ...flags: ReadonlyArray<string>) =>
      Effect.andThen(Effect.sync(() => writeFileSync(file, text)), run("accounts", "apply", file, ...flags))
    return { run, apply }
  }
  const operator = as("")
  const stdoutOf = (...args: ReadonlyArray<string>) => Effect.map(operator.run(...args), ({ stdout }) => stdout)
  return { ...operator, as, file, stdoutOf, exported: stdoutOf("accounts", "export") }
})

it.live("apply shows a diff in a dry run, changes the accounts without it, and does nothing when repeated", () =>
  Effect.gen(function*() {
    const { apply, exported, stdoutOf } = yield* start
    const dry = yield* apply(billing, "--dry-run")
    assert.deepStrictEqual(dry.stdout.split("\n"), [
      "+ account billing",
      "    + permission acquire:billing/*",
      "    + limit locks 10",
      "    + identity kubernetes worker",
      "",
      "Dry run: 1 to create, 0 to change, 0 to remove. Nothing was changed."
    ])
    assert.include(dry.stderr, "the issuer kubernetes is not in the node's oidcIssuers")
    assert.strictEqual(yield* exported, "accounts: {}")

    assert.include((yield* apply(billing)).stdout, "Applied: 1 created, 0 changed, 0 removed.")
    assert.strictEqual(`${yield* exported}\n`, billing)
    const log = yield* stdoutOf("auth", "log", "--json")
    assert.deepInclude(yield* apply(billing, "--prune"), { code: 0, stdout: "No changes." })
    assert.strictEqual(yield* stdoutOf("auth", "log", "--json"), log)
    assert.include(
      (yield* apply(billing.replace("10", "20"))).stdout,
      "~ account billing\n    - limit locks 10\n    + limit locks 20"
    )
  }))

it.live("apply keeps an unlisted account and its key, unless --prune is given", () =>
  Effect.gen(function*() {
    const { apply, as, stdoutOf } = yield* start
    const legacy = as(yield* stdoutOf("key", "new", "legacy", "--allow", "see"))
    assert.include((yield* apply(billing)).stdout, "kept without --prune: legacy")
    assert.include(
      (yield* apply(billing, "--prune", "--dry-run")).stdout,
      "- account legacy\n    - permission see\n    - 1 access key"
    )
    assert.strictEqual((yield* legacy.run("key", "whoami")).code, 0)
    yield* apply(billing, "--prune")
    assert.include((yield* legacy.run("key", "whoami")).stderr, "this key of legacy was revoked")
  }))

it.live("apply changes nothing if any account is invalid, or conflicts with an account that is kept", () =>
  Effect.gen(function*() {
    const { apply, exported, file } = yield* start
    yield* apply(billing)
    const valid = "  valid:\n    permissions: [see]\n"
    const invalid = yield* apply(`${billing}${valid}  broken:\n    permissions: [everything]\n`)
    assert.strictEqual(invalid.code, 1)
    assert.include(invalid.stderr, `${file}:13: "everything" is not a permission`)
    const conflicting = yield* apply(billing.replace("billing", "other") + valid)
    assert.strictEqual(conflicting.code, 1)
    assert.include(conflicting.stderr, "is already mapped to the account billing")
    assert.include(
      (yield* apply(billing + valid.replace("valid", "Operator"))).stderr,
      "could be mistaken for operator"
    )
    const many = Array.from({ length: 2_000 }, (_, at) => valid.replace("valid", `account-${at}`)).join("")
    assert.include((yield* apply(billing + many)).stderr, "exceed the node's bodyBytesMax")
    assert.strictEqual(`${yield* exported}\n`, billing)
  }))

it.live("apply requires the admin permission, and never removes it from the caller", () =>
  Effect.gen(function*() {
    const { as, stdoutOf } = yield* start
    const viewer = as(yield* stdoutOf("key", "new", "viewer", "--allow", "operate"))
    assert.strictEqual((yield* viewer.apply(billing, "--dry-run")).code, 77)
    const ann = as(yield* stdoutOf("key", "new", "ann", "--allow", "admin"))
    const annWith = (permissions: string) => `${billing}  ann:\n    permissions: [${permissions}]\n`
    assert.include(
      (yield* ann.apply(billing, "--prune")).stderr,
      "would remove your own admin access, as the account ann. List the account in the file with admin, or unset " +
        "HOLDFAST_KEY and HOLDFAST_KEY_FILE and use the cluster key."
    )
    assert.include((yield* ann.apply(annWith("see"))).stderr, "would remove your own admin access")
    assert.include((yield* ann.apply(annWith("admin, see"), "--prune")).stdout, "1 created, 1 changed, 1 removed")
  }))

it.live("an account that is applied without permissions keeps its key, and the command lists its locks", () =>
  Effect.gen(function*() {
    const { apply, as, exported, stdoutOf } = yield* start
    yield* apply(billing)
    const acquire = as(yield* stdoutOf("key", "new", "billing")).run("acquire", "billing/a", "--ttl=1m")
    assert.strictEqual((yield* acquire).code, 0)

    const { code, stderr } = yield* apply("accounts: { billing: { permissions: [] } }")
    assert.strictEqual(code, 0)
    assert.match(stderr, /billing can no longer acquire .*: billing\/a\. .*holdfast key revoke billing --now/)
    assert.include(yield* exported, "permissions: []")
    assert.strictEqual((yield* acquire).code, 77)

    assert.notInclude((yield* apply(billing)).stderr, "no longer")
    yield* stdoutOf("free", "billing/a", "--now")
    assert.strictEqual((yield* acquire).code, 0)
  }))
