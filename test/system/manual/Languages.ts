/** Builds the programs of the use cases outside the checkout, with one build for each language. */
import { assert } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { buildClientJar, copyJavaSources, jvmOptions, maven } from "../../../scripts/packages/maven.ts"
import { findPython, goPackage, pythonPackage } from "../../../scripts/packages/tools.ts"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import type { Prerequisite } from "../../support/Prerequisite.ts"
import { type Command, type CommandFailed, runIn } from "../../support/Process.ts"
import { compileCache, launcher } from "../../support/Program.ts"
import { tsc } from "../package/projects.ts"

/** The page of each program. */
export const pages = {
  Invoices: "develop/scheduled-job",
  Statements: "develop/job-takeover",
  Scheduler: "develop/leader-election",
  Report: "develop/database-write",
  Export: "develop/limit-concurrency"
}

export type Program = keyof typeof pages

const programs = Object.keys(pages) as ReadonlyArray<Program>

/** What the TypeScript and Effect programs import, besides `holdfast`. */
export const npmPackages = [
  "pg@8.23.1",
  "@types/node@24.19.2",
  ...["effect", "@effect/platform-node", "@effect/platform-node-shared", "@effect/sql-pg"].map((name) =>
    `${name}@4.2.2`
  )
]

export interface Project {
  /** A directory in which `holdfast` and `npmPackages` are installed. */
  readonly directory: string
  readonly sourceOf: (program: Program) => string
}

export interface Language {
  /** The heading of the language's section on each page. */
  readonly name: string
  readonly needs: ReadonlyArray<Prerequisite>
  /** The exit code of a graceful shutdown after SIGTERM. */
  readonly stoppedCode: number
  /** A statement that fails if the variable `customer` is "invalid". */
  readonly validation: string
  /** Where a program reports its failure. The default is `stderr`. */
  readonly errorOutput?: "stdout"
  /** Returns the command that runs each program in the project's directory. */
  readonly build: (project: Project) => Effect.Effect<(program: Program) => Command, CommandFailed, Scope.Scope>
}

const save = ({ directory, sourceOf }: Project, pathOf: (program: Program) => string) =>
  Effect.sync(() =>
    programs.map((program) => {
      const path = join(directory, pathOf(program))
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, sourceOf(program))
      return path
    })
  )

const typescript: Language = {
  name: "TypeScript",
  validation: `if (customer === "invalid") throw new Error("invalid customer")`,
  needs: [],
  stoppedCode: 0,
  build: (project) => Effect.as(save(project, (name) => `${name}.mts`), (name) => [process.execPath, `${name}.mts`])
}

const effect: Language = {
  name: "Effect",
  validation: typescript.validation,
  needs: [],
  stoppedCode: 130,
  errorOutput: "stdout",
  build: Effect.fnUntraced(function*(project) {
    const sources = yield* save(project, (name) => `effect/${name}.mts`)
    const options = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"]
    yield* runIn(project.directory)(process.execPath, tsc, ...options, ...sources)
    return (name) => [process.execPath, `effect/${name}.mts`]
  })
}

const pythonModules = [...Toolchains.pythonDependencies, "psycopg"]

const python: Language = {
  name: "Python",
  validation: `assert customer != "invalid", "invalid customer"`,
  needs: [Toolchains.pythonWith(...pythonModules)],
  stoppedCode: 0,
  build: Effect.fnUntraced(function*(project) {
    yield* save(project, (name) => `${name}.py`)
    const interpreter = ["env", `PYTHONPATH=${join(pythonPackage, "src")}`, findPython(...pythonModules)!, "-u"]
    return (name) => [...interpreter, `${name}.py`]
  })
}

const go: Language = {
  name: "Go",
  validation: `if customer == "invalid" {\n\treturn fmt.Errorf("invalid customer")\n}`,
  // The PostgreSQL driver needs a later version than the client.
  needs: [Toolchains.goFrom(21)],
  stoppedCode: 0,
  build: Effect.fnUntraced(function*(project) {
    yield* save(project, (name) => `go/${name}/main.go`)
    const run = runIn(join(project.directory, "go"))
    assert.strictEqual(yield* run("gofmt", "-d", "."), "")
    yield* run("go", "mod", "init", "example")
    yield* run("go", "mod", "edit", "-require=holdfast@v0.0.0", `-replace=holdfast=${goPackage}`)
    yield* run("go", "mod", "edit", "-require=github.com/lib/pq@v1.12.3")
    yield* run("go", "mod", "tidy")
    yield* run("go", "build", "-buildvcs=false", "-o", "bin/", "./...")
    return (name) => [`go/bin/${name}`]
  })
}

const java: Language = {
  name: "Java",
  validation: `if (customer.equals("invalid")) throw new IllegalArgumentException("invalid customer");`,
  needs: [Toolchains.java],
  stoppedCode: 143,
  build: Effect.fnUntraced(function*(project) {
    const { directory } = project
    const sources = yield* save(project, (name) => `${name}.java`)
    const classPath = `${yield* buildClientJar(copyJavaSources(directory))}:lib/*:.`
    const copy = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy"
    yield* maven(directory, copy, "-Dartifact=org.postgresql:postgresql:42.7.15", `-DoutputDirectory=${directory}/lib`)
    yield* runIn(directory)("javac", ...jvmOptions.map((option) => `-J${option}`), "-cp", classPath, ...sources)
    return (name) => ["java", ...jvmOptions, "-cp", classPath, name]
  })
}

/** Has only the program `Statements`. */
export const commandLine: Language = {
  name: "Command line",
  validation: `[ "$customer" != invalid ] || { echo invalid customer >&2; exit 1; }`,
  needs: [],
  stoppedCode: 143,
  build: ({ directory, sourceOf }) =>
    Effect.sync(() => {
      const bin = join(directory, "bin")
      mkdirSync(bin)
      const scripts = {
        "bin/holdfast": `NODE_COMPILE_CACHE="${compileCache}" exec "${process.execPath}" "${launcher}" "$@"`,
        "bin/Statements": sourceOf("Statements"),
        "send-statements.sh": `for customer; do ${commandLine.validation}; echo "mailing $customer"; sleep 1; done`
      }
      for (const [path, script] of Object.entries(scripts)) {
        writeFileSync(join(directory, path), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
      }
      return (name) => ["env", `PATH=${bin}:${process.env["PATH"]}`, name]
    })
}

export const languages = [typescript, effect, python, go, java]
