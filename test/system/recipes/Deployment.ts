/**
 * Runs the replicas of an application. Their work is a request to this process, so a test sees when and where each task
 * starts and whether it is aborted, and decides when it ends.
 */
import { Effect } from "effect"
import { createServer } from "node:http"
import { listen } from "../../support/Listener.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import { type Command, type Process, start } from "../../support/Process.ts"
import { until } from "../../support/Until.ts"
import { Applications } from "./Applications.ts"
import { Node } from "./Node.ts"

export interface Task {
  readonly name: string
  readonly replica: Process
  /** The fencing token that the recipe passed to the work. */
  readonly token: number
  /** On the clock of `performance.now`. */
  readonly startedAt: number
  readonly isAborted: () => boolean
  /** Ends the work, whose result is "done". */
  readonly finish: Effect.Effect<void>
  /** Makes the work throw "NAME has failed". */
  readonly fail: Effect.Effect<void>
}

export const outputOf = ({ stderr, stdout }: Process): string => stdout() + stderr()

export const untilLogs = (replica: Process, pattern: RegExp) =>
  until(`the output matches ${pattern}`, Effect.sync(() => pattern.exec(outputOf(replica))))

export const untilAborted = ({ isAborted, name }: Task) =>
  until(`the task ${name} is aborted`, Effect.sync(() => isAborted() || null))

export const terminate = ({ ended, kill }: Process) => Effect.andThen(kill("SIGTERM"), ended)

export const deploy = Effect.fnUntraced(function*(variables: NodeJS.ProcessEnv = {}) {
  const applications = yield* Applications
  const { rpcPort } = yield* Node
  const replicas: Array<Process> = []
  const tasks: Array<Task> = []
  const { port } = yield* listen(createServer(({ url = "" }, response) => {
    const [, replica, name = "", token] = url.split("/")
    tasks.push({
      name,
      replica: replicas[Number(replica)]!,
      token: Number(token),
      startedAt: performance.now(),
      isAborted: () => response.closed && !response.writableEnded,
      finish: Effect.sync(() => void response.end("done")),
      fail: Effect.sync(() => void response.writeHead(500).end())
    })
  }))
  const tasksOf = (name: string) => tasks.filter((task) => task.name === name)
  return {
    launch: Effect.fnUntraced(function*(...command: Command) {
      const own = { HOLDFAST_NODES: `127.0.0.1:${rpcPort}`, WORK_URL: `http://127.0.0.1:${port}/${replicas.length}` }
      const env = { ...process.env, ...applications.variables, ...variables, ...own }
      const replica = yield* start(command, { cwd: applications.directory, env, timeoutMillis: 600_000 })
      replicas.push(replica)
      yield* keepOnFailure("replica", () => outputOf(replica))
      return replica
    }),
    tasksOf,
    /** Waits until the task with this name has started for the nth time. */
    task: (name: string, nth: number) =>
      until(`the task ${name} has started ${nth} times`, Effect.sync(() => tasksOf(name)[nth - 1] ?? null))
  }
})

export type Deployment = Effect.Success<ReturnType<typeof deploy>>
