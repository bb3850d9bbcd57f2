/**
 * Checks and builds the Go and Java programs of the etcd and Redis checks. Each function returns the command that runs
 * the program.
 */
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"

export type Command = readonly [program: string, ...args: ReadonlyArray<string>]

const run = async (cwd: string, program: string, ...args: ReadonlyArray<string>): Promise<string> => {
  try {
    return (await promisify(execFile)(program, args, { cwd })).stdout
  } catch (error) {
    // Maven reports its errors on stdout, which the message lacks.
    throw new Error(`${error}${(error as { readonly stdout?: string }).stdout ?? ""}`, { cause: error })
  }
}

/** Builds the Go module in `source`. */
export const buildGo = async (source: string, directory: string): Promise<Command> => {
  const unformatted = await run(source, "gofmt", "-l", ".")
  if (unformatted !== "") throw new Error(`gofmt would change ${unformatted}`)
  const program = join(directory, "go-clients")
  await run(source, "go", "build", "-o", program, ".")
  await run(source, "go", "vet", ".")
  return [program]
}

/** Builds `Clients.java` in `source`, with the libraries of its `pom.xml`. */
export const buildJava = async (source: string, directory: string): Promise<Command> => {
  const [libraries, classes] = [join(directory, "jars"), join(directory, "classes")]
  const copy = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies"
  await run(source, "mvn", "--quiet", "--batch-mode", copy, `-DoutputDirectory=${libraries}`)
  const lint = ["-Xlint:all,-classfile,-path", "-Werror"]
  await run(source, "javac", ...lint, "-cp", `${libraries}/*`, "-d", classes, "Clients.java")
  return ["java", "-XX:TieredStopAtLevel=1", "-cp", `${libraries}/*:${classes}`, "Clients"]
}
