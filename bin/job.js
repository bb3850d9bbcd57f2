/**
 * Finds and signals the processes of a `holdfast run` command. They are those in the command's process session and, on
 * Linux, its descendants in other sessions, as under `su`.
 *
 * Node cannot adopt orphans. A descendant is therefore found by its parent or its session, and remembered before a
 * signal can end that parent. One that was orphaned earlier is found by the job's ID in its environment.
 */
import { readdirSync, readFileSync, readlinkSync } from "node:fs"
import { setTimeout as sleep } from "node:timers/promises"

/** The variable that lists the ID of the job and those of the enclosing jobs, separated by spaces. */
export const jobsVariable = "HOLDFAST_JOBS"

/** The supervisor's process name. Linux shows at most 15 characters. */
export const supervisorName = "holdfast-run"

/** A process survives SIGKILL only if it is stuck in the kernel, or if this user may not signal it. */
const killMillisMax = 5000

/** @typedef {{ pid: number, name: string, parent: number, group: number, session: number, started: number }} Process */

export class Job {
  /** Whether descendants in other sessions belong to the job. A command that ends normally may leave a daemon. */
  includesDescendants = true
  #group
  #id
  /** The start time of each process that the last scan found, because a PID can be reused. */
  #known = /** @type {Map<number, number>} */ (new Map())
  /** The sessions that descendants have created. */
  #sessions = /** @type {Set<number>} */ (new Set())

  /** `group` is the command's PID, which is also its process group ID and session ID. */
  constructor(/** @type {number} */ group, /** @type {string} */ id) {
    this.#group = group
    this.#id = id
  }

  /**
   * Sends a signal to the command's session, and SIGTERM also to the other descendants, except to a nested job, whose
   * own `run` forwards it. Stopped processes are resumed so that they can terminate.
   */
  signal(/** @type {NodeJS.Signals} */ signal) {
    const members = this.members()
    const supervisors = members.filter(({ name }) => name === supervisorName)
    const nested = withDescendants(members, supervisors)
    const targets = members.filter((member) =>
      member.session === this.#group || (signal === "SIGTERM" && !nested.has(member))
    )
    this.#send(signal, targets)
    if (signal === "SIGTERM" || signal === "SIGHUP") this.#send("SIGCONT", targets)
  }

  /** Kills all processes, and resolves to the names of those that survive for five seconds. */
  async kill() {
    // The deadline is strict, and a scan is slow on a busy machine. Unlike SIGKILL, SIGSTOP orphans no process.
    trySend(-this.#group, "SIGSTOP")
    this.#send("SIGKILL", this.members())
    const timeoutAt = performance.now() + killMillisMax
    for (;;) {
      const members = this.members({ withOrphans: true })
      if (members.length === 0) return []
      this.#send("SIGKILL", members)
      if (performance.now() > timeoutAt) return members.map(({ name, pid }) => `${name} (PID ${pid})`)
      // oxlint-disable-next-line no-await-in-loop -- it polls
      await sleep(10)
    }
  }

  /**
   * The live processes. `withOrphans` reads the environment of other processes, which can block, so it must not precede
   * the signals that enforce a deadline.
   * @returns {Process[]}
   */
  members({ withOrphans = false } = {}) {
    const group = this.#group
    const all = processes()
    if (all === null) {
      return trySend(-group, 0)
        ? [{ pid: group, name: "process group", parent: 0, group, session: group, started: 0 }]
        : []
    }
    if (!this.includesDescendants) return all.filter(({ session }) => session === group)
    this.forgetEndedSessions()
    const since = all.find(({ pid }) => pid === process.pid)?.started ?? 0
    const roots = all.filter(({ pid, session, started }) =>
      session === group || this.#sessions.has(session) || this.#known.get(pid) === started ||
      (withOrphans && started >= since && this.#hasId(pid))
    )
    const members = [...withDescendants(all, roots)]
    this.#known = new Map(members.map(({ pid, started }) => [pid, started]))
    for (const { pid, session } of members) if (pid === session) this.#sessions.add(session)
    return members
  }

  /** Must be called periodically, because an unrelated process can reuse the ID of a session that has ended. */
  forgetEndedSessions() {
    for (const session of this.#sessions) if (!trySend(-session, 0)) this.#sessions.delete(session)
  }

  #hasId(/** @type {number} */ pid) {
    return read(pid, "environ").split("\0").some((entry) =>
      entry.startsWith(`${jobsVariable}=`) && entry.includes(this.#id)
    )
  }

  #send(/** @type {NodeJS.Signals} */ signal, /** @type {Process[]} */ targets) {
    trySend(-this.#group, signal)
    for (const { group, pid } of targets) if (group !== this.#group) trySend(pid, signal)
  }
}

/** The roots and, transitively, their children and the processes in the sessions that they lead. */
const withDescendants = (/** @type {Process[]} */ all, /** @type {Process[]} */ roots) => {
  const byParent = Map.groupBy(all, ({ parent }) => parent)
  const bySession = Map.groupBy(all, ({ session }) => session)
  const found = new Set(roots)
  for (const { pid } of found) {
    for (const next of [...byParent.get(pid) ?? [], ...bySession.get(pid) ?? []]) found.add(next)
  }
  return found
}

const trySend = (/** @type {number} */ pid, /** @type {NodeJS.Signals | 0} */ signal) => {
  try {
    return process.kill(pid, signal)
  } catch {
    return false
  }
}

/** All processes except zombies. Null if /proc is absent, empty or belongs to another PID namespace. */
const processes = () => {
  try {
    if (readlinkSync("/proc/self") !== String(process.pid)) return null
    return readdirSync("/proc").map(Number).filter((pid) => pid > 0).flatMap((pid) => processOf(pid) ?? [])
  } catch {
    return null
  }
}

/** Parses `/proc/PID/stat`, in which the name may contain any character. @returns {Process | null} */
const processOf = (/** @type {number} */ pid) => {
  const [, name = "", rest = "Z"] = /\((.*)\) (.*)/s.exec(read(pid, "stat")) ?? []
  if (/^[ZXx]/.test(rest)) return null
  const field = rest.split(" ").map(Number)
  const [, parent = 0, group = 0, session = 0] = field
  return { pid, name, parent, group, session, started: field[19] ?? 0 }
}

/** Empty if the process has exited, or if this user may not read the file. */
const read = (/** @type {number} */ pid, /** @type {string} */ file) => {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8")
  } catch {
    return ""
  }
}
