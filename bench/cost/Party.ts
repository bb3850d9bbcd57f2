/**
 * The benchmark's handle to one process in lockstep. The process is killed when the scope closes.
 */
import { Effect } from "effect"
import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync } from "node:fs"
import type { Duplex } from "node:stream"
import { controlFd, opcodes } from "./party/Protocol.ts"
import * as PinnedNode from "./PinnedNode.ts"

export interface Options {
  /** The working directory, which is created. */
  readonly directory: string
  /** A command prefix, such as Valgrind's. */
  readonly within: ReadonlyArray<string>
  /** Node's arguments: further V8 flags, the script, and the script's arguments. */
  readonly args: ReadonlyArray<string>
  readonly seed: number
}

const v8Flags = [
  "--single-threaded",
  "--predictable",
  "--expose-gc",
  // Both schedule their work by the real clock, so the heap's layout would depend on the machine's load.
  "--no-memory-reducer",
  "--no-incremental-marking",
  // The size at which a busy node's young generation settles.
  "--min-semi-space-size=16",
  "--max-semi-space-size=16",
  // A short run reaches the steady state only if V8 optimizes sooner than it does by default.
  "--invocation-count-for-maglev=100",
  "--invocation-count-for-turbofan=400",
  "--minimum-invocations-after-ic-update=100",
  // Keeps V8's built-in functions in the executable, where they have names.
  "--no-short-builtin-calls"
]

export class Party {
  readonly directory: string
  readonly #child: ChildProcess
  readonly #control: Duplex
  readonly #exited: Promise<unknown>
  #output = ""
  #request: { readonly resolve: (value: number) => void; readonly reject: (error: Error) => void } | null = null

  /** Starts the process, and waits until it prints its first line to stdout, which means that it is ready. */
  static readonly start = Effect.fnUntraced(function*(options: Options) {
    const party = yield* Effect.acquireRelease(
      Effect.sync(() => new Party(options)),
      (party) => Effect.promise(() => party.#kill())
    )
    yield* Effect.promise(() => party.#ready())
    return party
  })

  private constructor({ args, directory, seed, within }: Options) {
    mkdirSync(directory, { recursive: true })
    const [command, ...rest] = [...within, PinnedNode.executable(), ...v8Flags, `--random-seed=${seed}`, ...args]
    // Settings in the caller's environment must not reach the party.
    const env = { PATH: process.env["PATH"] }
    this.directory = directory
    this.#child = spawn(command!, rest, { cwd: directory, env, stdio: ["ignore", "pipe", "pipe", "pipe"] })
    this.#child.stderr!.on("data", (text) => this.#output += text)
    this.#control = this.#child.stdio[controlFd] as Duplex
    this.#control.on("data", (bytes: Buffer) => this.#request?.resolve(bytes.readDoubleLE())).on("error", () => {})
    this.#exited = once(this.#child, "close").catch((error) => this.#output += error)
    void this.#exited.then(() => this.#request?.reject(this.#exitError()))
  }

  get pid(): number {
    return this.#child.pid!
  }

  /** What the process has written to stderr. */
  get output(): string {
    return this.#output
  }

  /** Sends one command and waits for its response. */
  send(command: keyof typeof opcodes, argument = 0): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.#control.destroyed) return reject(this.#exitError())
      this.#request = { resolve, reject }
      this.#control.write(new Uint8Array(Float64Array.of(opcodes[command], argument).buffer))
    })
  }

  async #ready(): Promise<void> {
    await new Promise((resolve, reject) => {
      this.#request = { resolve, reject }
      this.#child.stdout!.once("data", resolve)
    })
    await this.send("step")
  }

  #kill(): Promise<unknown> {
    this.#child.kill("SIGKILL")
    return this.#exited
  }

  #exitError(): Error {
    return new Error(`the process in ${this.directory} exited:\n${this.#output}`)
  }
}
