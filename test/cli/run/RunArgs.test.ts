/**
 * Which arguments of `holdfast run` belong to the command, with and without `--`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Command } from "effect/cli"
import { run } from "../../../src/cli/commands/Run.ts"
import { flagsFor } from "../../../src/cli/flags/Tokenizer.ts"
import { separateCommand } from "../../../src/cli/run/RunArgs.ts"

const flags = flagsFor(Command.make("holdfast").pipe(Command.withSubcommands([run])), ["run"])
const split = (call: string) => separateCommand(["run", ...call.split(" ")], flags)

describe("The command of `run`", () => {
  it.effect.each(
    [
      ["db ./job a", "db -- ./job a"],
      ["db ls -la", "db -- ls -la"],
      ["db ls -l", "db -- ls -l"],
      ["db head -5 a", "db -- head -5 a"],
      ["db rsync -av --quiet a b", "db -- rsync -av --quiet a b"],
      ["db make --version", "db -- make --version"],
      ["db grep -e a -- b", "db -- grep -e a -- b"],
      ["--wait 0 db --ttl 15s ./job a", "--wait=0 db --ttl=15s -- ./job a"],
      ["--label -x- db ./job", "--label=-x- db -- ./job"],
      ["-l a -ql b ./job a", "-l=a -ql=b -- ./job a"],
      ["--lock=a ./job a", "--lock=a -- ./job a"],
      ["db --quiet yes ./job", "db --quiet=yes -- ./job"],
      ["db --no-quiet ./job", "db --no-quiet -- ./job"],
      ["db ./job --wait 0 --shared", "db -- ./job --wait 0 --shared"],
      ["db ls -l /tmp", "db -- ls -l /tmp"],
      ["-E 0 db grep -E x", "-E=0 db -- grep -E x"]
    ] as const
  )("the command starts at the first argument after the lock name: %s", ([call, words]) =>
    Effect.gen(function*() {
      assert.strictEqual((yield* split(call)).join(" "), `run ${words}`)
    }))

  it.effect.each([
    "db -- ./job --shared -- a",
    "--lock=-db -- ./job",
    "db",
    "--help",
    "db --wait"
  ])(
    "arguments are left unchanged if the command follows -- or is missing: %s",
    (call) =>
      Effect.gen(function*() {
        assert.strictEqual((yield* split(call)).join(" "), `run ${call}`)
      })
  )

  it.effect.each([
    ["db --wiat 0 -- ./job", "db --wiat -- 0 -- ./job"],
    ["db --wiat 0 ./job --shared", "db --wiat -- 0 ./job --shared"],
    ["-x 0 db ./job -q", "-x 0 -- db ./job -q"]
  ])(
    "a misspelled flag before the command is passed to the parser: %s",
    ([call = "", words]) =>
      Effect.gen(function*() {
        assert.strictEqual((yield* split(call)).join(" "), `run ${words}`)
      })
  )

  it.effect.each(["-- nice job", "--wait 0 -- nice job", "--label db -q -- job", "--"])(
    "a missing lock name before -- is a usage error: %s",
    (call) =>
      Effect.gen(function*() {
        assert.include((yield* Effect.flip(split(call))).message, "the lock name is missing")
      })
  )
})
