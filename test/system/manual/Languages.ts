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

/** The page of each program. */
export const pages = {
  Invoices: "develop/scheduled-job",
  Scheduler: "develop/leader-election",
  Report: "develop/database-write",
  Export: "develop/limit-concurrency"
}

export type Program = keyof typeof pages

const programs = Object.keys(pages) as ReadonlyArray<Program>

export interface Project {
  /** A directory in which the npm package and `pg` are installed. */
  readonly directory: string
  readonly sourceOf: (program: Program) => string
}

export interface Language {
  /** The language's name on a code block. */
  readonly name: string
  readonly needs: ReadonlyArray<Prerequisite>
  /** The exit code of a graceful shutdown after SIGTERM. */
  readonly stoppedCode: number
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
  name: "ts",
  needs: [],
  stoppedCode: 0,
  build: (project) => Effect.as(save(project, (name) => `${name}.mts`), (name) => [process.execPath, `${name}.mts`])
}

const pythonModules = [...Toolchains.pythonDependencies, "psycopg"]

const python: Language = {
  name: "python",
  needs: [Toolchains.pythonWith(...pythonModules)],
  stoppedCode: 0,
  build: Effect.fnUntraced(function*(project) {
    yield* save(project, (name) => `${name}.py`)
    const interpreter = ["env", `PYTHONPATH=${join(pythonPackage, "src")}`, findPython(...pythonModules)!, "-u"]
    return (name) => [...interpreter, `${name}.py`]
  })
}

const go: Language = {
  name: "go",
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
  name: "java",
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

export const languages = [typescript, python, go, java]
