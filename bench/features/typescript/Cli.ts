/**
 * The command line, with one process for each request. It cannot attach a value to a lock.
 */
import assert from "node:assert"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { createInterface } from "node:readline"
import { text } from "node:stream/consumers"
import type { Client, Reply, Work } from "./Client.ts"

/** Prints the token, and runs until its input ends. */
const job = ["sh", "-c", "echo $HOLDFAST_TOKEN; exec cat"]

export const connect = (launcher: string, address: string): Client => {
  const start = (command: string, ...args: ReadonlyArray<string>) =>
    spawn(process.execPath, [launcher, command, `--nodes=${address}`, ...args])
  const json = async (command: string, ...args: ReadonlyArray<string>): Promise<Reply> => {
    const child = start(command, "--json", ...args)
    const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")])
    return JSON.parse(output || assert.fail(errors))
  }
  /** Returns the command's messages. */
  const run = async (names: ReadonlyArray<string>, flags: ReadonlyArray<string>, work: Work): Promise<string> => {
    const child = start("run", ...names.map((name) => `--lock=${name}`), ...flags, "--", ...job)
    const exited = Promise.all([text(child.stderr), once(child, "exit")])
    for await (const token of createInterface(child.stdout)) {
      await work(Number(token))
      child.stdin.end()
    }
    const [errors] = await exited
    assert.equal(child.exitCode, 0, errors)
    return errors
  }
  const holdAll: NonNullable<Client["holdAll"]> = async (names, { mode, permits }, work) => {
    await run(names, [...mode ? ["--shared"] : [], ...permits ? [`--permits=${permits}`] : []], work)
  }
  const hold: Client["hold"] = (name, claim, work) => holdAll([name], claim, work)
  return {
    hold,
    share: hold,
    holdAll,
    async once(name, key, _, work) {
      const skip = /skipped: .*?\(token (\d+)\)/.exec(await run([name], [`--once=${key}`], work))
      return skip === null ? undefined : Number(skip[1])
    },
    free: (name, token) => json("free", name, `--token=${token}`, "--now"),
    check: async (name, token) => (await json("check", name, `${token}`)).valid,
    async *watch(prefix) {
      const child = start("watch", "--json", prefix)
      await using _ = { [Symbol.asyncDispose]: async () => void (child.kill() && await once(child, "exit")) }
      for await (const line of createInterface(child.stdout)) yield JSON.parse(line)
    },
    explain: async (name) => (await json("explain", name)).holders,
    history: async (name) => (await json("history", name)).history,
    list: async (prefix) => (await json("locks", prefix)).locks.flatMap((lock) => lock.holders)
  }
}
