/** What a node tells systemd, by a `systemd-notify` that writes down what it is called with. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Systemd from "../../../src/cli/daemon/Systemd.ts"
import { until } from "../../e2e/harness/Until.ts"
import { directory } from "../support/Directory.ts"

/** An environment in which `systemd-notify` is this script. */
const environmentWith = (script: string) =>
  Effect.map(directory, (path) => {
    writeFileSync(join(path, "systemd-notify"), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    writeFileSync(join(path, "told"), "")
    return { PATH: `${path}:/usr/bin:/bin`, NOTIFY_SOCKET: "/run/systemd/notify", TOLD: join(path, "told") }
  })

describe("A node that systemd has started", () => {
  it.live("tells that it serves, and then that it lives, as often as the watchdog asks", () =>
    Effect.gen(function*() {
      const environment = yield* environmentWith("echo \"$1\" >> \"$TOLD\"")
      yield* Effect.forkScoped(Systemd.watch({ ...environment, WATCHDOG_USEC: "3000" }))
      const told = () => readFileSync(environment.TOLD, "utf8").split("\n")
      yield* until("two signs of life", Effect.sync(() => told().length > 3 || null))
      assert.deepStrictEqual(told().slice(0, 3), ["READY=1", "WATCHDOG=1", "WATCHDOG=1"])
    }))

  it.live("goes on with it after any signal to all processes of the unit", () =>
    Effect.gen(function*() {
      const environment = yield* environmentWith("echo \"$PPID $1\" >> \"$TOLD\"")
      yield* Effect.forkScoped(Systemd.watch({ ...environment, WATCHDOG_USEC: "30000" }))
      const told = () => readFileSync(environment.TOLD, "utf8").trim().split("\n").map((line) => line.split(" "))
      const untilTold = (count: number) =>
        until(`${count} messages`, Effect.sync(() => told().length >= count ? told() : null))
      const [[shell = ""] = []] = yield* untilTold(2)
      for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"]) process.kill(Number(shell), signal)
      const heard = yield* untilTold(told().length + 3)
      assert.deepStrictEqual(new Set(heard.map(([pid]) => pid)), new Set([shell]))
      process.kill(Number(shell), "SIGKILL")
      const isNext = ([pid, message]: ReadonlyArray<string>) => pid !== shell && message === "READY=1"
      yield* until("another shell begins anew", Effect.sync(() => told().some(isNext) || null))
    }))

  it.live("warns once if systemd cannot be told, and goes on trying", () => {
    const said: Array<string> = []
    const logger = Logger.make(({ message }) => void said.push(String(message)))
    return Effect.gen(function*() {
      const environment = yield* environmentWith("echo \"$1\" >> \"$TOLD\"; exit 1")
      yield* Effect.forkScoped(Systemd.watch({ ...environment, WATCHDOG_USEC: "3000" }))
      const told = () => readFileSync(environment.TOLD, "utf8").split("\n")
      yield* until("three attempts", Effect.sync(() => told().length > 3 || null))
      assert.deepStrictEqual(told().slice(0, 3), ["READY=1", "READY=1", "READY=1"])
      assert.match(said.join("\n"), /^systemd cannot be told that this node serves: [^\n]*$/)
    }).pipe(Effect.provide(Logger.layer([logger])))
  })

  it.live("is silent where systemd has not asked to be told", () =>
    Effect.gen(function*() {
      const watching = yield* Effect.forkScoped(Systemd.watch({ PATH: "/nowhere" }))
      assert.isUndefined(yield* Fiber.join(watching))
    }))
})
