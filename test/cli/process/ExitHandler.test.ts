/**
 * The exit code and final message for each way in which a command can end.
 */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Exit } from "effect"
import { CliError } from "effect/cli"
import { NoLeader, OutcomeUnknown } from "../../../src/api/Problems.ts"
import { UsageError } from "../../../src/cli/CommandErrors.ts"
import { exitStatus } from "../../../src/cli/process/ExitHandler.ts"
import { NoNodeAnswers } from "../../../src/client/ClientErrors.ts"
import { SettingsError } from "../../../src/config/SettingsError.ts"

const help = (...errors: ReadonlyArray<CliError.NonShowHelpErrors>) =>
  new CliError.ShowHelp({ commandPath: ["holdfast"], errors })

describe("A command", () => {
  it("a command exits with 0 and no message on success", () => {
    assert.deepStrictEqual(exitStatus(Exit.succeed(1)), { message: null, code: 0 })
  })

  it("a command exits with 1 and a message without a stack trace on failure", () => {
    assert.deepStrictEqual(exitStatus(Exit.fail(SettingsError.about("the port is taken"))), {
      message: "the port is taken",
      code: 1
    })
  })

  it("a command exits with 64 and no second message after a parser error", () => {
    const wrong = new CliError.UnknownSubcommand({ subcommand: "x", parent: ["holdfast"], suggestions: [] })
    assert.deepStrictEqual(exitStatus(Exit.fail(help(wrong))), { message: null, code: 64 })
    assert.deepStrictEqual(exitStatus(Exit.fail(wrong)), { message: null, code: 64 })
  })

  it("a command exits with 64 and the message after a usage error", () => {
    assert.deepStrictEqual(exitStatus(Exit.fail(new UsageError({ message: "no" }))), { message: "no", code: 64 })
  })

  it("a command exits with 69 if the cluster is unreachable or has no leader", () => {
    const silent = new NoNodeAnswers({ message: "nobody" })
    assert.deepStrictEqual(exitStatus(Exit.fail(silent)), { message: "nobody", code: 69 })
    assert.strictEqual(exitStatus(Exit.fail(new NoLeader({}))).code, 69)
    assert.strictEqual(exitStatus(Exit.fail(new OutcomeUnknown({}))).code, 1)
  })

  it("a command exits with 0 after --help", () => {
    assert.deepStrictEqual(exitStatus(Exit.fail(help())), { message: null, code: 0 })
  })

  it("a command exits with 70 and a stack trace after a defect", () => {
    const { code, message } = exitStatus(Exit.failCause(Cause.die(new Error("broken invariant: x"))))
    assert.strictEqual(code, 70)
    assert.match(message ?? "", /^this is a bug: Error: broken invariant: x\n +at .*ExitHandler\.test\.ts/)
  })
})
