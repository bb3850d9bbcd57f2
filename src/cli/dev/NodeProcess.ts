/**
 * Runs one node of a local cluster as a child process, through the same launcher as this process.
 *
 * The node's stdin is a pipe that is never written to. If this process is killed, the kernel closes the pipe and the
 * node stops. The node has its own process group, so that Ctrl-C does not reach it and this process can shut it down
 * gracefully.
 */
import { Deferred, Effect, Fiber, type PlatformError, Stream } from "effect"
import { ChildProcess } from "effect/process"
import * as JoinVariable from "../../config/JoinVariable.ts"
import { isReadyLine } from "../daemon/ReadyLine.ts"
import type { PlannedNode } from "./NodeArguments.ts"

export interface NodeProcess {
  readonly node: PlannedNode
  readonly pid: number
  /** Succeeds once the node is serving. */
  readonly listening: Effect.Effect<void>
  readonly ended: Effect.Effect<Ended>
  readonly stop: Effect.Effect<void>
}

export interface Ended {
  /** A description of how the process ended, such as `was killed by SIGKILL`. */
  readonly how: string
  /** Whether the node exited with code 0, as it does on a requested stop. */
  readonly isClean: boolean
}

export interface SpawnOptions {
  readonly node: PlannedNode
  readonly env: Readonly<Record<string, string>>
  /** Called for each line that the node logs. */
  readonly onLine: (line: string) => Effect.Effect<void>
}

/** The delay before a stopping node is killed. It exceeds the node's shutdown timeout, so only hung nodes die. */
const killMillis = 12_000

export const spawn = Effect.fnUntraced(function*({ env, node, onLine }: SpawnOptions) {
  const handle = yield* ChildProcess.make(
    process.execPath,
    [process.argv[1] ?? "", ...node.args, "--until-stdin-ends"],
    {
      // If all nodes waited to join, none would bootstrap the cluster. A drain could outlast `killMillis`.
      env: { ...env, [JoinVariable.name]: "false", HOLDFAST_SHUTDOWN_DRAIN_MILLIS: "0" },
      extendEnv: true,
      forceKillAfter: killMillis
    }
  )
  const isListening = yield* Deferred.make<void>()
  const onOutput = (line: string) => isReadyLine(line) ? Deferred.succeed(isListening, undefined) : onLine(line)
  const finalMessage: Array<string> = []
  const onLog = (line: string) => {
    // Buffer the final error message, to report it together with the exit.
    if (finalMessage.length === 0 && !line.startsWith(finalMessagePrefix)) return onLine(line)
    finalMessage.push(line)
    return Effect.void
  }
  const output = yield* Effect.forkScoped(eachLine(handle.stdout, onOutput))
  const log = yield* Effect.forkScoped(eachLine(handle.stderr, onLog))
  const ended = yield* handle.exitCode.pipe(
    Effect.match({
      onSuccess: (code) => ({ how: `exited with code ${code}`, isClean: Number(code) === 0 }),
      onFailure: (error) => ({ how: killedBy(error), isClean: false })
    }),
    Effect.tap(Fiber.joinAll([output, log])),
    Effect.map(({ how, isClean }): Ended => {
      const detail = finalMessage.length === 0 ? "" : `: ${finalMessage.join("\n").slice(finalMessagePrefix.length)}`
      return { how: how + detail, isClean }
    }),
    Effect.forkScoped
  )
  return {
    node,
    pid: handle.pid,
    listening: Deferred.await(isListening),
    ended: Fiber.join(ended),
    stop: Effect.ignore(handle.kill())
  } satisfies NodeProcess
})

const finalMessagePrefix = "holdfast: "

const eachLine = <A>(
  bytes: Stream.Stream<Uint8Array, PlatformError.PlatformError>,
  f: (line: string) => Effect.Effect<A>
) => bytes.pipe(Stream.decodeText(), Stream.splitLines, Stream.runForEach(f), Effect.ignore)

// The error contains the signal only as text.
const killedBy = (error: PlatformError.PlatformError): string => {
  const signal = /SIG[A-Z0-9]+/.exec(String(error.reason.cause))?.[0]
  return signal === undefined ? `exited: ${error.message}` : `was killed by ${signal}`
}
