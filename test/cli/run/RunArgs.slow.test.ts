/**
 * Which arguments of `holdfast run` belong to the command, with and without `--`, compared with release 0.1.0.
 */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it, layer } from "@effect/vitest"
import { Arbitrary, Effect, Layer, Schema } from "effect"
import { CliConfig, CliOutput, Command } from "effect/cli"
import { TestConsole } from "effect/testing"
import { run } from "../../../src/cli/commands/Run.ts"
import { builtIns, flagsFor } from "../../../src/cli/flags/Tokenizer.ts"
import { separateCommand } from "../../../src/cli/run/RunArgs.ts"

const flags = flagsFor(Command.make("holdfast").pipe(Command.withSubcommands([run])), ["run"])
const split = (call: string) => separateCommand(["run", ...call.split(" ")], flags)

let given: unknown = null
const noting = Command.withHandler(run, (all) => Effect.sync(() => void (given = all)))
const parse = Command.runWith(Command.make("holdfast").pipe(Command.withSubcommands([noting])), { version: "0" })

/** The values that the parser passes to `run`, or null if it rejects the call. */
const givenBy = (words: ReadonlyArray<string>) =>
  Effect.suspend(() => {
    given = null
    return Effect.map(Effect.ignore(parse(words)), () => given)
  })

const silent = CliOutput.layerPresenter({ present: () => Effect.void })
const parser = Layer.mergeAll(NodeServices.layer, CliConfig.layer({ builtIns }), silent)

const word = Schema.Literals([
  "db",
  "./job",
  "yes",
  "-5",
  "--=",
  "-q",
  "-la",
  "-l",
  "--shared",
  "--label",
  "--lock=a",
  "--"
])
const anyWords = Arbitrary.array(Arbitrary.schema(word), { maxLength: 6 })

layer(parser)("The command of `run`", (it) => {
  it.effect.prop(
    "arguments of `run` are either parsed as in release 0.1.0 or rejected",
    [anyWords],
    ([words]) =>
      Effect.gen(function*() {
        const before = yield* givenBy(["run", ...words])
        const apart = yield* Effect.option(separateCommand(["run", ...words], flags))
        if (before !== null && apart._tag === "Some") assert.deepStrictEqual(yield* givenBy(apart.value), before)
      }),
    { arbitrary: { runs: 1_000 } }
  )
})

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
      // `-E` was added after 0.1.0, so it belongs to `run` only before the command.
      ["db grep -E x", "db -- grep -E x"],
      ["db grep -qE x", "db -- grep -qE x"],
      ["db grep -q -E x", "db -- grep -q -E x"],
      ["db ./job --conflict-exit-code 0", "db -- ./job --conflict-exit-code 0"],
      ["--label -E db ./job", "--label=-E db -- ./job"],
      ["-E 0 db grep -E x", "-E=0 db -- grep -E x"]
    ] as const
  )("the command starts at the first argument after the lock name: %s", ([call, words]) =>
    Effect.gen(function*() {
      assert.strictEqual((yield* split(call)).join(" "), `run ${words}`)
    }))

  it.effect.each([
    "db -- ./job --shared -- a",
    "-- db ./job --shared",
    "-q -- db ./job -q",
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

  it.effect.each(
    [
      ["db", "./job a --shared", "--shared", "--shared db -- ./job a"],
      ["db", "./job --ttl 1m --permits=2", "--ttl 1m --permits=2", "--ttl 1m --permits=2 db -- ./job"],
      ["db", "./job --take-back 0", "--take-back 0", "--take-back 0 db -- ./job"],
      ["db", "./job --resize", "--resize", "--resize db -- ./job"],
      ["db", "ls -l /tmp", "-l /tmp", "-l /tmp --lock db -- ls"]
    ] as const
  )(
    "a trailing flag that would weaken mutual exclusion is a usage error: %s %s",
    ([own, command, taken, earlier]) =>
      Effect.gen(function*() {
        const [question = "", ...lines] = (yield* Effect.flip(split(`${own} ${command}`))).message.split("\n")
        assert.isTrue(question.startsWith(`is ${taken} meant for holdfast or for `), question)
        assert.deepStrictEqual(lines, [`  holdfast run ${earlier}`, `  holdfast run ${own} -- ${command}`])
        yield* Effect.forEach([earlier, `${own} -- ${command}`], split)
        assert.deepStrictEqual(yield* TestConsole.errorLines, [])
      })
  )

  it.effect.each(
    [
      ["--wait 0 db", "./job --label me a -q", "--label me -q", "--label me -q --wait 0 db -- ./job a"],
      ["-l a", "./job -l b", "-l b", "-l b -l a -- ./job"],
      ["db", "./job --no-shared --ttl=1m", "--no-shared --ttl=1m", "--no-shared --ttl=1m db -- ./job"],
      ["db", "npm test -- --grep a", "--", "db -- npm test --grep a"],
      ["db", "./job -q -- -q", "-q --", "-q db -- ./job -q"]
    ] as const
  )(
    "other trailing flags still go to holdfast as in release 0.1.0, with a warning: %s %s",
    ([own, command, taken, earlier]) =>
      Effect.gen(function*() {
        const parsed = (call: string) => Effect.flatMap(split(call), givenBy).pipe(Effect.provide(parser))
        const given = yield* parsed(`${own} ${command}`)
        assert.deepStrictEqual(given, yield* Effect.provide(givenBy(`run ${own} ${command}`.split(" ")), parser))
        assert.isNotNull(given)
        yield* Effect.forEach([earlier, `${own} -- ${command}`], split)
        const [warning = "", ...lines] = (yield* TestConsole.errorLines).join("\n").split("\n")
        assert.isTrue(warning.startsWith(`holdfast: warning: ${taken} applies to holdfast, not to `), warning)
        assert.deepStrictEqual(lines, [`  holdfast run ${earlier}`, `  holdfast run ${own} -- ${command}`])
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

  it.effect("arguments are quoted and escaped in the suggested command lines", () =>
    Effect.gen(function*() {
      const { message } = yield* Effect.flip(
        separateCommand(["run", "my db", "./job", "it's\u001b[2J", "--shared"], flags)
      )
      assert.include(message, String.raw`holdfast run --shared 'my db' -- ./job 'it'\''s\u001b[2J'`)
    }))
})

it.effect.each(
  [
    ["-- env job", true],
    ["--wait=0 -- env job", true],
    ["db -- env job", false],
    ["--lock=db -- env job", false],
    ["-- -db job", false]
  ] as const
)("`run %s` keeps its meaning, and warns of a missing lock name: %s", ([call, warns]) =>
  Effect.gen(function*() {
    assert.strictEqual((yield* split(call)).join(" "), `run ${call}`)
    assert.match((yield* TestConsole.errorLines).join(), warns ? /the lock is env and the command is job/ : /^$/)
  }))
