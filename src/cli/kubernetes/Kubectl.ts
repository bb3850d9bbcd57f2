/**
 * Runs kubectl in one context and namespace, with the operator's own credentials. Every call has a timeout.
 */
import { Effect, Schema } from "effect"
import { execFile } from "node:child_process"
import { duration } from "../output/Format.ts"
import { quoteIfNeeded } from "../output/ShellQuoting.ts"
import { fail, RestoreStopped, type Step } from "./Installation.ts"

export interface Options {
  readonly namespace: string
  readonly context: string | null
  readonly timeoutMillis: number
}

/** The name of the node's container in the chart and the plain manifests. */
export const container = "holdfast"

/** Resolves the current context once, because another terminal can switch it at any time. */
export const connect = Effect.fnUntraced(function*(options: Options) {
  if (options.context) return new Kubectl(options)
  const current = yield* new Kubectl(options).run(["config", "view", "--output=jsonpath={.current-context}"])
  return new Kubectl({ ...options, context: String(current).trim() || null })
})

export class Kubectl {
  readonly options: Options
  readonly #precondition: Step<unknown>

  constructor(options: Options, precondition: Step<unknown> = Effect.void) {
    this.options = options
    this.#precondition = precondition
  }

  /** Returns a copy that checks a precondition before every call. */
  requiring(precondition: Step<unknown>): Kubectl {
    return new Kubectl(this.options, precondition)
  }

  /** Returns a copy whose timeout is at most `millis`. */
  within(millis: number): Kubectl {
    const timeoutMillis = Math.min(millis, this.options.timeoutMillis)
    return new Kubectl({ ...this.options, timeoutMillis }, this.#precondition)
  }

  /** Formats a call for the operator's shell. */
  commandLine(args: ReadonlyArray<string>): string {
    return ["kubectl", ...this.#flags, ...args].map(quoteIfNeeded).join(" ")
  }

  get #flags(): ReadonlyArray<string> {
    const { context, namespace } = this.options
    return ["--namespace", namespace, ...context === null ? [] : ["--context", context]]
  }

  /** Returns standard output. */
  run(args: ReadonlyArray<string>, input?: string | Uint8Array): Step<Buffer> {
    const { timeoutMillis } = this.options
    const summary = args.filter((arg) => !arg.startsWith("-")).slice(0, 2).join(" ")
    const failed = (reason: string) => fail(`kubectl ${summary} failed: ${reason}`)
    const call = Effect.callback<Buffer, RestoreStopped>((resume, signal) => {
      // Preferences can change the defaults of flags, for example so that a deletion needs a confirmation.
      const env = { ...process.env, KUBERC: "off" }
      const options = { encoding: "buffer", env, maxBuffer: Infinity, signal } as const
      const child = execFile("kubectl", [...this.#flags, ...args], options, (error, stdout, stderr) => {
        resume(error === null ? Effect.succeed(stdout) : failed(String(stderr).trim() || error.message))
      })
      // kubectl may exit before it reads its input. The exit code reports that failure.
      child.stdin?.on("error", () => {}).end(input)
    })
    return Effect.andThen(this.#precondition, call).pipe(
      Effect.timeoutOrElse({
        duration: timeoutMillis,
        orElse: () => failed(`timed out after ${duration(timeoutMillis)}`)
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
      this.run(["wait", ...objects, `--for=${condition}`, `--timeout=${this.options.timeoutMillis}ms`])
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
