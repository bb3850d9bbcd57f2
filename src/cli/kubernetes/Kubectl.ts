/**
 * Runs kubectl in one namespace, with the operator's own configuration and credentials. Every call has a timeout.
 */
import { Effect, Schema } from "effect"
import { execFile } from "node:child_process"
import { duration } from "../output/Format.ts"
import { RestoreStopped, type Step } from "./Installation.ts"

export interface Options {
  readonly namespace: string
  readonly context: string | null
  readonly timeoutMillis: number
}

/** The name of the node's container in the chart and the plain manifests. */
export const container = "holdfast"

export class Kubectl {
  readonly #options: Options

  constructor(options: Options) {
    this.#options = options
  }

  /** Returns standard output. */
  run(args: ReadonlyArray<string>, input?: string | Uint8Array): Step<Buffer> {
    const { context, namespace, timeoutMillis } = this.#options
    const flags = ["--namespace", namespace, ...context === null ? [] : ["--context", context]]
    const summary = args.filter((arg) => !arg.startsWith("-")).slice(0, 2).join(" ")
    const fail = (reason: string) =>
      Effect.fail(
        new RestoreStopped({ message: `kubectl ${summary} failed: ${reason}\nTo resume, run the same command again.` })
      )
    return Effect.callback<Buffer, RestoreStopped>((resume, signal) => {
      const options = { encoding: "buffer", maxBuffer: Infinity, signal } as const
      const child = execFile("kubectl", [...flags, ...args], options, (error, stdout, stderr) => {
        resume(error === null ? Effect.succeed(stdout) : fail(String(stderr).trim() || error.message))
      })
      // kubectl may exit before it reads its input. The exit code reports that failure.
      child.stdin?.on("error", () => {}).end(input)
    }).pipe(
      Effect.timeoutOrElse({
        duration: timeoutMillis,
        orElse: () => fail(`timed out after ${duration(timeoutMillis)}`)
      })
    )
  }

  get<A>(schema: Schema.Codec<A, unknown>, ...args: ReadonlyArray<string>): Step<A> {
    return Effect.flatMap(this.run(["get", ...args, "--output=json"]), parse(schema))
  }

  /** Returns the object's new resource version. */
  write(verb: "create" | "replace", object: object): Step<string> {
    const args = [verb, "--filename=-", "--output=jsonpath={.metadata.resourceVersion}"]
    return Effect.map(this.run(args, JSON.stringify(object)), String)
  }

  wait(condition: string, ...objects: ReadonlyArray<string>): Step {
    return Effect.asVoid(
      this.run(["wait", ...objects, `--for=${condition}`, `--timeout=${this.#options.timeoutMillis}ms`])
    )
  }

  /** Runs a shell script in a pod. The script stops at its first failed command. */
  exec(pod: string, script: string, args: ReadonlyArray<string> = [], input?: Uint8Array): Step<Buffer> {
    const flags = [`--container=${container}`, `--stdin=${input !== undefined}`]
    return this.run(["exec", ...flags, pod, "--", "sh", "-euc", script, "sh", ...args], input)
  }
}

export const parse = <A>(schema: Schema.Codec<A, unknown>) => (json: Buffer): Step<A> =>
  Effect.mapError(
    Schema.decodeEffect(Schema.fromJsonString(schema))(String(json)),
    ({ message }) => new RestoreStopped({ message: `unexpected output from kubectl: ${message}` })
  )
