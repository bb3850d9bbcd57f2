/**
 * The supervisor of `holdfast run`: a small process that starts the command in a new session and process group, and
 * kills all its processes at the deadline or when the CLI exits. It uses its own clock, is out of reach of signals
 * sent to the CLI's process group, and writes only to its pipe.
 *
 * It is JavaScript because Node does not strip types inside `node_modules`, and stripping would double its memory.
 *
 * Its argument is the descriptor of a pipe that carries JSON lines. It receives `{"deadline": {monotonicMs, uptimeMs,
 * graceMs}}` first and after every renewal, `{"start": {command, args, env, descriptors, ignored, id}}` once,
 * `{"signal": NAME, "stops": BOOLEAN}` and `{"kill": true}`. It sends `{"ready": true}`, `{"started": PID}`, and finally
 * `{"ended": {code, signal, cause}}`, `{"survivors": [NAME]}` or `{"cannot": ERRNO}`.
 */
import { spawn } from "node:child_process"
import { Socket } from "node:net"
import { constants, uptime } from "node:os"
import { Job, supervisorName } from "./job.js"

/** The longest interval between deadline checks. Timers do not advance while the machine is suspended. */
const checkMillisMax = 250

/** How long leftover processes get to exit after the command, and again after SIGTERM. */
const lingerMillis = 1000

/** @typedef {{ monotonicMs: number, uptimeMs: number, graceMs: number }} Deadline */
/** @typedef {{ command: string, args: string[], env: Record<string, string>, descriptors: number[],
 * ignored?: NodeJS.Signals[], id: string }} Start */

const cli = new Socket({ fd: Number(process.argv[2]) })

/** @type {Deadline | null} */
let deadline = null
/** @type {Job | null} */
let job = null
/** @type {{ code: number | null, signal: string | null } | null} */
let commandEnd = null
/** Why the command was stopped early. @type {"deadline" | "end-of-file" | "told" | null} */
let cause = null
/** A signal has told the command to stop. Resumed renewals do not take that back. */
let isToldToStop = false
let isWarned = false
let isKilling = false
/** The final message has been sent. */
let isOver = false
/** @type {NodeJS.Timeout | undefined} */
let nextCheck

const monotonicMillis = () => Number(process.hrtime.bigint()) / 1e6

/** On other systems, uptime has a resolution of seconds and the monotonic clock keeps running during suspend. */
const usesUptime = process.platform === "linux" || process.platform === "win32"

/** Uses the clock that has advanced further, because the other may have stopped during suspend. */
const millisLeft = () => {
  if (deadline === null) return 0
  const left = deadline.monotonicMs - monotonicMillis()
  return usesUptime ? Math.min(left, deadline.uptimeMs - uptime() * 1000) : left
}

const checkDeadline = () => {
  clearTimeout(nextCheck)
  if (job === null || isKilling || isOver) return
  job.forgetEndedSessions()
  const left = millisLeft()
  const grace = deadline === null ? 0 : deadline.graceMs
  if (left <= 0) return kill("deadline")
  if (left > grace && isWarned) clearWarning()
  if (left <= grace && !isWarned) warn()
  nextCheck = setTimeout(checkDeadline, Math.min(checkMillisMax, left > grace ? left - grace : left))
}

/** Renewals have stopped. The command can clean up until the deadline. */
const warn = () => {
  isWarned = true
  isToldToStop = true
  if (commandEnd === null) cause = "deadline"
  job?.signal("SIGTERM")
}

/** Renewals have resumed and the command is still running. Its exit code counts again, and it can be warned again. */
const clearWarning = () => {
  isWarned = false
  if (commandEnd === null) cause = null
}

const kill = (/** @type {typeof cause} */ why) => {
  if (isKilling) return
  isKilling = true
  cause ??= why
  clearTimeout(nextCheck)
  // The command's exit status may arrive after its process has ended.
  const reportExit = () => commandEnd === null ? setTimeout(reportExit, 10) : report()
  void job?.kill().then((survivors) => survivors.length > 0 ? end({ survivors }) : reportExit())
}

/** The command has exited. Other processes in its group, such as the end of a pipeline, may be about to exit too. */
const drain = () => {
  const endedAt = monotonicMillis()
  let isSignaled = false
  const again = () => {
    if (isKilling) return
    const since = monotonicMillis() - endedAt
    if (job?.members({ withOrphans: true }).length === 0) return report()
    if (since > 2 * lingerMillis) return kill(null)
    if (since > lingerMillis && !isSignaled) {
      isSignaled = true
      job?.signal("SIGTERM")
    }
    setTimeout(again, 20)
  }
  again()
}

const notify = (/** @type {object} */ message) => cli.write(`${JSON.stringify(message)}\n`)

const report = () => end({ ended: { ...commandEnd, cause } })

/**
 * Sends the final message, and stays alive until the CLI closes the pipe or exits. If the CLI wrote to a closed pipe,
 * it would lose its unread input, including this message.
 */
const end = (/** @type {object} */ message) => {
  if (!cli.writable) process.exit(0)
  isOver = true
  cli.end(`${JSON.stringify(message)}\n`)
}

const cannot = (/** @type {unknown} */ error) =>
  end({ cannot: error instanceof Error && "code" in error ? error.code : "EACCES" })

/** Descriptors are passed by number, because Node marks all others close-on-exec. */
const stdioOf = (/** @type {number[]} */ descriptors) =>
  Array.from(
    { length: Math.max(2, ...descriptors) + 1 },
    (_, fd) => fd <= 2 || descriptors.includes(fd) ? fd : "ignore"
  )

/**
 * Node resets signal dispositions in child processes, so a shell ignores the signals and then executes the command.
 * Signals are given by number, because not every shell knows all the names.
 */
const ignoring = (/** @type {Start} */ { args, command, ignored = [] }) =>
  ignored.length === 0
    ? { command, args }
    : {
      command: "/bin/sh",
      args: [
        "-c",
        `trap '' ${ignored.map((name) => constants.signals[name]).join(" ")}; exec "$@"`,
        "holdfast",
        command,
        ...args
      ]
    }

/** `spawn` throws some errors and emits others as events. */
const trySpawn = (/** @type {Start} */ start) => {
  const { args, command } = ignoring(start)
  try {
    return spawn(command, args, { detached: true, env: start.env, stdio: stdioOf(start.descriptors) })
  } catch (error) {
    cannot(error)
    return null
  }
}

const start = (/** @type {Start} */ command) => {
  if (job !== null) return
  if (millisLeft() <= 0) return end({ ended: { code: null, signal: null, cause: "deadline" } })
  const child = trySpawn(command)
  if (child === null) return
  child.on("error", (error) => {
    if (child.pid === undefined) cannot(error)
  })
  if (child.pid === undefined) return
  job = new Job(child.pid, command.id)
  child.on("exit", onExit)
  notify({ started: child.pid })
  checkDeadline()
}

const onExit = (/** @type {number | null} */ code, /** @type {string | null} */ signal) => {
  commandEnd = { code, signal }
  if (job === null || isKilling) return
  job.includesDescendants = isToldToStop || cause !== null || signal !== null
  drain()
}

const onMessage = (/** @type {any} */ { deadline: later, kill: isKill, signal, start: command, stops }) => {
  if (isOver) return
  if (later !== undefined) {
    deadline = later
    checkDeadline()
  }
  if (command !== undefined) start(command)
  if (stops === true) isToldToStop = true
  if (signal !== undefined) job?.signal(signal)
  if (isKill === true) shutDown("told")
}

const shutDown = (/** @type {NonNullable<typeof cause>} */ why) => isOver || job === null ? process.exit(0) : kill(why)

let unread = ""
cli.setEncoding("utf8")
cli.on("data", (/** @type {string} */ text) => {
  const lines = (unread + text).split("\n")
  unread = lines.pop() ?? ""
  for (const line of lines) onMessage(JSON.parse(line))
})
cli.on("error", () => shutDown("end-of-file"))
cli.on("close", () => shutDown("end-of-file"))

// A service manager signals every process of a service that it stops. The CLI forwards the signal to the command.
for (const signal of /** @type {const} */ (["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"])) {
  process.on(signal, () => {})
}

// After a crash here, nothing would enforce the deadline.
process.on("uncaughtException", () => shutDown("told"))

process.title = supervisorName
notify({ ready: true })
