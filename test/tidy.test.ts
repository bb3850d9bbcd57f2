/**
 * Tests the source rules and the linter configuration of `npm run check`. A rule that reports nothing may be broken, so
 * each is given examples that it must reject and examples that it must accept.
 */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import type { Rule } from "../scripts/tidy/Rule.ts"
import { findings, readProject, rules } from "../scripts/tidy/rules.ts"
import { parse } from "../scripts/tidy/Source.ts"
import { runSync } from "./support/Process.ts"

const project = readProject(join(import.meta.dirname, ".."))

it("The tidy check reads all source files", () => {
  const paths = project.map(({ path }) => path)
  for (const path of ["bin/holdfast.js", "scripts/tidy/rules.ts", "test/tidy.test.ts", "vitest.config.ts"]) {
    assert.include(paths, path)
  }
  assert.isTrue(paths.some((path) => path.startsWith("src/raft/")))
})

interface Example {
  readonly rule: string
  readonly path: string
  readonly bad: ReadonlyArray<string>
  readonly good: ReadonlyArray<string>
}

const lines = (count: number, text: string) => `${text}\n`.repeat(count)
const body = (count: number) => `{\n${lines(count - 2, "  1")}}`
const comment = (count: number) => `/**\n${lines(count, " * This is what it is, and no more.")} */`

const examples: ReadonlyArray<Example> = [
  {
    rule: "module comment",
    path: "src/a.ts",
    bad: ["", "const x = 1", "// A comment.\n// And more.", "/* One. */", `\n${comment(3)}`],
    good: [comment(2), comment(12)]
  },
  {
    rule: "asserts something",
    path: "test/a.test.ts",
    bad: [
      `it("a", () => { f() })`,
      `it.effect("a", () => Effect.gen(function*() { yield* f }))`,
      `it.each([1])("a", () => f())`,
      `const check = () => 1; it("a", () => { check() })`,
      `it("a", () => { x.assert(1) })`
    ],
    good: [
      `it("a", () => { assert.isTrue(f()) })`,
      `it.effect("a", () => Effect.gen(function*() { assertHeld(yield* f) }))`,
      `it("a", () => { expect(f()).toBe(1) })`,
      `const same = assert.deepStrictEqual; const check = () => same(1, 1); it("a", () => { check() })`,
      `it.layer(Live)("a", (it) => { f() })`,
      `describe("a", () => { f() })`
    ]
  }
]

const ruleNamed = (name: string): Rule => {
  const rule = rules.find((candidate) => candidate.name === name)
  if (rule === undefined) throw new Error(`no rule is named ${name}`)
  return rule
}

const complaints = (rule: string, path: string, text: string) => findings(ruleNamed(rule), [parse(path, text)])

const title = (text: string) => {
  const [first = "", ...rest] = text.split("\n")
  return rest.length === 0 ? `\`${first.slice(0, 60)}\`` : `\`${first}\` and ${rest.length} lines`
}

describe("the tidy rules", () => {
  it("every tidy rule has an example that it must reject", () => {
    const shown = examples.filter(({ bad }) => bad.length > 0).map(({ rule }) => rule)
    assert.sameMembers(shown, rules.map(({ name }) => name))
  })

  for (const { bad, good, path, rule } of examples) {
    for (const text of bad) {
      it(`${rule}: rejects ${title(text)} in ${path}`, () => assert.isNotEmpty(complaints(rule, path, text)))
    }
    for (const text of good) {
      it(`${rule}: accepts ${title(text)} in ${path}`, () => assert.isEmpty(complaints(rule, path, text)))
    }
  }
})

/** Snippets that the linter must reject with a given rule, or accept. */
const linted: ReadonlyArray<readonly [path: string, rule: string | null, texts: ReadonlyArray<string>]> = [
  ["test", "max-lines", [lines(601, "f()")]],
  ["test", "max-lines-per-function", [
    `function f() ${body(61)}`,
    `export const f = () => ${body(61)}`,
    `Effect.gen(function*() ${body(61)})`,
    `class A { method() ${body(61)} }`
  ]],
  ["test", null, [lines(600, "f()"), `function f() ${body(60)}`]],
  ["test", "no-warning-comments", ["// TODO: later", "/* a FIXME */", "const x = 1 // XXX", "// HACK"]],
  ["bench/a", "no-restricted-imports", [`import "../../test/sim/A.ts"`, `import "../../scripts/clients/A.ts"`]],
  ["bench/a", null, [`import "../../test/support/servers/A.ts"`, `import "../../scripts/build/A.ts"`]],
  ["test", "no-restricted-imports", [`import "../bench/A.ts"`]],
  ["scripts", "no-restricted-imports", [`import "../bench/A.ts"`, `import "../test/support/A.ts"`]],
  ["src/node", "no-restricted-globals", [
    "const now = Date.now()",
    "const now = new Date()",
    "const now = performance.now()",
    "setTimeout(f, 10)",
    "const id = setInterval",
    `console.log("x")`,
    "const { env } = process",
    "const id = { process }",
    "const id = crypto.randomUUID()"
  ]],
  ["src/node", "no-restricted-properties", ["const x = Math.random()"]],
  ["src/node", "no-async-await", ["const f = async () => 1", "const f = { async g() {} }", "async function f() {}"]],
  ["src/node", "no-top-level-await", ["await f()"]],
  ["src/node", "no-restricted-imports", [
    `import { argv } from "node:process"`,
    `import { setTimeout as sleep } from "node:timers/promises"`,
    `import { createHash, randomBytes } from "node:crypto"`
  ]],
  ["src/node", null, [
    "const x = Math.max(1, clock.Date)",
    "const x = { process: 1, console: 2 }",
    "interface A { readonly date: Date; process(): void }",
    "class A { process() {} }",
    `import { createHash } from "node:crypto"`,
    `import { Effect } from "effect"`
  ]],
  ["src/cli", null, ["process.exit(await f())"]],
  ["src/raft", "no-restricted-imports", [
    `import { Effect } from "effect"`,
    `import { Option, Clock } from "effect"`,
    `import { type Queue } from "effect"`,
    `import type { Layer } from "effect"`,
    `import { Effect as Schema } from "effect"`,
    `import * as All from "effect"`,
    `import * as Random from "effect/Random"`,
    `import { Csv } from "effect/encoding"`
  ]],
  ["src/lock", null, [
    `import { Data, Option, Schema } from "effect"`,
    `import { SchemaBinary } from "effect/encoding"`,
    `import { Term } from "./Term.ts"`
  ]]
]

describe("the linter", () => {
  const found = new Map<string, ReadonlyArray<string>>()
  const nameOf = (path: string, rule: string | null, at: number) => `${path}/${rule ?? "good"}-${at}.ts`

  beforeAll(() => {
    const root = mkdtempSync(join(tmpdir(), "holdfast-lint-"))
    cpSync(".oxlintrc.json", join(root, ".oxlintrc.json"))
    for (const [path, rule, texts] of linted) {
      mkdirSync(join(root, path), { recursive: true })
      for (const [at, text] of texts.entries()) writeFileSync(join(root, nameOf(path, rule, at)), text)
    }
    const { stdout } = runSync(resolve("node_modules/.bin/oxlint"), ["--format=json"], {
      cwd: root
    })
    const { diagnostics }: Report = JSON.parse(stdout)
    for (const [file, of] of Map.groupBy(diagnostics, ({ filename }) => filename)) {
      found.set(file, of.map(({ code }) => code))
    }
    rmSync(root, { recursive: true })
  })

  const ours = new RegExp(linted.flatMap(([, rule]) => rule ?? []).join("|"))

  for (const [path, rule, texts] of linted) {
    for (const [at, text] of texts.entries()) {
      it(`the linter ${rule === null ? "accepts" : "rejects"} ${title(text)} in ${path}`, () => {
        const codes = (found.get(nameOf(path, rule, at)) ?? []).filter((code) => ours.test(code))
        if (rule === null) assert.isEmpty(codes)
        else assert.include(codes.join(), `(${rule})`)
      })
    }
  }
})

interface Report {
  readonly diagnostics: ReadonlyArray<{ readonly code: string; readonly filename: string }>
}
