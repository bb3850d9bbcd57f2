/** Builds the programs of the use cases outside the checkout, with one build for each language. */
import { Effect, type Scope } from "effect"
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { jvmOptions, maven } from "../../../scripts/packages/maven.ts"
import { findPython, goPackage, pythonPackage } from "../../../scripts/packages/tools.ts"
import { javaClientJar } from "../../support/adapters/Programs.ts"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import type { Prerequisite } from "../../support/Prerequisite.ts"
import { type Command, type CommandFailed, runIn } from "../../support/Process.ts"
import { compileCache, launcher } from "../../support/Program.ts"
import { tsc } from "../package/projects.ts"
import { edit, folders, type Program, read, sourcesIn, type Syntax } from "./Programs.ts"

/** What the TypeScript and Effect programs import, besides `holdfast`. */
export const npmPackages = [
  "pg@8.23.1",
  "@types/node@26.6.13",
  "@types/pg@8.23.1",
  ...["effect", "@effect/platform-node", "@effect/platform-node-shared", "@effect/sql-pg"].map((name) =>
    `${name}@4.2.3`
  )
]

export interface Project {
  /** A directory in which `holdfast` and `npmPackages` are installed. */
  readonly directory: string
  /** Replaces the nodes' addresses in a program. */
  readonly connect: (source: string) => string
}

export interface Language extends Syntax {
  readonly name: string
  readonly needs: ReadonlyArray<Prerequisite>
  /** The exit code of a graceful shutdown after SIGTERM. */
  readonly stoppedCode: number
  /** Where a program reports its failure. The default is `stderr`. */
  readonly errorOutput?: "stdout"
  /** Returns the command that runs each program in the project's directory. */
  readonly build: (project: Project) => Effect.Effect<(program: Program) => Command, CommandFailed, Scope.Scope>
}

const save = ({ connect, directory }: Project, syntax: Syntax, pathOf: (program: Program) => string) =>
  Effect.sync(() =>
    sourcesIn(syntax).map(([program, source]) => {
      const path = join(directory, pathOf(program))
      mkdirSync(dirname(path), { recursive: true })
      // Java's variants need their own class names.
      writeFileSync(path, connect(source).replace(/(?<=^class )\w+(?= {)|\bScheduler(?=::)/gm, program))
      return path
    })
  )

const buildTypeScript = Effect.fnUntraced(function*(project: Project, language: Language) {
  const pathOf = (program: Program) => `${language.name}/${program}.mts`
  const sources = yield* save(project, language, pathOf)
  const options = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"]
  yield* runIn(project.directory)(process.execPath, tsc, ...options, ...sources)
  return (program: Program) => [process.execPath, pathOf(program)]
})

const stuckPromise = `new Promise((resolve) => (console.log("stuck"), process.stdin.resume().once("end", resolve)))`

const typescript: Language = {
  name: "TypeScript",
  fileOf: (example) => `${example.toLowerCase()}.ts`,
  validation: `if (customer === "invalid") throw new Error("invalid customer")`,
  stuckStep: `await ${stuckPromise}`,
  needs: [],
  stoppedCode: 0,
  build: (project) => buildTypeScript(project, typescript)
}

const effect: Language = {
  name: "Effect",
  fileOf: (example) => `${example.toLowerCase()}-effect.ts`,
  validation: typescript.validation,
  stuckStep: `yield* Effect.uninterruptible(Effect.promise(() => ${stuckPromise}))`,
  needs: [],
  stoppedCode: 130,
  errorOutput: "stdout",
  build: (project) => buildTypeScript(project, effect)
}

const pythonModules = [...Toolchains.pythonDependencies, "psycopg"]

const python: Language = {
  name: "Python",
  fileOf: (example) => `${example.toLowerCase()}.py`,
  validation: `assert customer != "invalid", "invalid customer"`,
  stuckStep: `print("stuck"); sys.stdin.read()`,
  needs: [Toolchains.pythonWith(...pythonModules)],
  stoppedCode: 0,
  build: Effect.fnUntraced(function*(project) {
    yield* save(project, python, (name) => `${name}.py`)
    const interpreter = ["env", `PYTHONPATH=${join(pythonPackage, "src")}`, findPython(...pythonModules)!, "-u"]
    return (name) => [...interpreter, `${name}.py`]
  })
}

const go: Language = {
  name: "Go",
  fileOf: (example) => `${example.toLowerCase()}.go`,
  validation: `if customer == "invalid" { return fmt.Errorf("invalid customer") }`,
  stuckStep: `fmt.Println("stuck"); os.Stdin.Read(make([]byte, 1))`,
  // The PostgreSQL driver needs a later version than the client.
  needs: [Toolchains.go],
  stoppedCode: 0,
  build: Effect.fnUntraced(function*(project) {
    // A variant may have lost its only use of this import.
    const connect = (source: string) => project.connect(source) + (source.includes(`"time"`) ? "var _ time.Time\n" : "")
    yield* save({ ...project, connect }, go, (name) => `go/${name}/main.go`)
    const run = runIn(join(project.directory, "go"))
    yield* run("go", "mod", "init", "example")
    yield* run("go", "mod", "edit", "-require=holdfast@v0.0.0", `-replace=holdfast=${goPackage}`)
    yield* run("go", "mod", "edit", "-require=github.com/lib/pq@v1.12.3")
    yield* run("go", "mod", "tidy")
    yield* run("go", "vet", "-buildvcs=false", ...Object.keys(folders).map((example) => `./${example}`))
    yield* run("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", "bin/", "./...")
    return (name) => [`go/bin/${name}`]
  })
}

const java: Language = {
  name: "Java",
  fileOf: (example) => `${example}.java`,
  validation: `if (customer.equals("invalid")) throw new IllegalArgumentException("invalid customer");`,
  stuckStep: `System.out.println("stuck"); new java.util.Scanner(System.in).hasNext();`,
  needs: [Toolchains.java],
  stoppedCode: 143,
  build: Effect.fnUntraced(function*(project) {
    const { directory } = project
    const sources = yield* save(project, java, (name) => `${name}.java`)
    const classPath = `${yield* javaClientJar}:lib/*:.`
    const copy = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy"
    yield* maven(directory, copy, "-Dartifact=org.postgresql:postgresql:42.7.15", `-DoutputDirectory=${directory}/lib`)
    const options = [...jvmOptions.map((option) => `-J${option}`), "-Xlint:all,-path", "-Werror"]
    yield* runIn(directory)("javac", ...options, "-cp", classPath, ...sources)
    return (name) => ["java", ...jvmOptions, "-cp", classPath, name]
  })
}

/** Has only `Invoices` and its variant, which are `cron.sh` with the key as the first argument. */
export const commandLine: Language = {
  name: "Command line",
  fileOf: () => "../cron.sh",
  validation: `[ "$customer" != invalid ] || { echo invalid customer >&2; exit 1; }`,
  stuckStep: `trap "" TERM; echo stuck; cat`,
  needs: [],
  stoppedCode: 143,
  build: ({ directory }) =>
    Effect.sync(() => {
      const bin = join(directory, "bin")
      const source = edit(read("Invoices", commandLine), /\$\(date \+%F\)/, "$$key")
      const running = (job: string) => `key=$1; shift; set -- invoices ${job} "$@"\n${source}`
      mkdirSync(bin)
      const scripts = {
        "bin/holdfast": `NODE_COMPILE_CACHE="${compileCache}" exec "${process.execPath}" "${launcher}" "$@"`,
        "bin/Invoices": running("./invoices.sh"),
        "bin/StuckInvoices": running("./stuck.sh"),
        "stuck.sh": commandLine.stuckStep,
        "invoices.sh": `for customer; do ${commandLine.validation}; echo "invoicing $customer"; sleep 1; done`
      }
      for (const [path, script] of Object.entries(scripts)) {
        writeFileSync(join(directory, path), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
      }
      return (name) => ["env", `PATH=${bin}:${process.env["PATH"]}`, name]
    })
}

export const languages = [typescript, effect, python, go, java]
