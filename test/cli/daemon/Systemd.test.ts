/** A node's notifications to systemd, observed through a fake `systemd-notify` that records its arguments. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Logger } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Systemd from "../../../src/cli/daemon/Systemd.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"

/** An environment in which `systemd-notify` is this script. */
const environmentWith = (script: string) =>
  Effect.map(tempDir, (path) => {
    writeFileSync(join(path, "systemd-notify"), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    writeFileSync(join(path, "told"), "")
    return { PATH: `${path}:/usr/bin:/bin`, NOTIFY_SOCKET: "/run/systemd/notify", TOLD: join(path, "told") }
  })

describe("The systemd notifier", () => {
  it.live("the systemd notifier sends READY=1 and then pings the watchdog", () =>
    Effect.gen(function*() {
      const environment = yield* environmentWith("echo \"$1\" >> \"$TOLD\"")
      yield* Effect.forkScoped(Systemd.watch({ ...environment, WATCHDOG_USEC: "3000" }))
      const recorded = () => readFileSync(environment.TOLD, "utf8").split("\n")
      yield* until("two watchdog pings", Effect.sync(() => recorded().length > 3 || null))
      assert.deepStrictEqual(recorded().slice(0, 3), ["READY=1", "WATCHDOG=1", "WATCHDOG=1"])
    }))

  it.live("the systemd notifier survives signals sent to the whole unit, and restarts its shell after SIGKILL", () =>
    Effect.gen(function*() {
      const environment = yield* environmentWith("echo \"$PPID $1\" >> \"$TOLD\"")
      yield* Effect.forkScoped(Systemd.watch({ ...environment, WATCHDOG_USEC: "30000" }))
      const recorded = () => readFileSync(environment.TOLD, "utf8").trim().split("\n").map((line) => line.split(" "))
      const untilRecorded = (count: number) =>
        until(`${count} messages`, Effect.sync(() => recorded().length >= count ? recorded() : null))
      const [[shell = ""] = []] = yield* untilRecorded(2)
      for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"]) process.kill(Number(shell), signal)
      const messages = yield* untilRecorded(recorded().length + 3)
      assert.deepStrictEqual(new Set(messages.map(([pid]) => pid)), new Set([shell]))
      process.kill(Number(shell), "SIGKILL")
      const isNext = ([pid, message]: ReadonlyArray<string>) => pid !== shell && message === "READY=1"
      yield* until("a new shell sends READY=1", Effect.sync(() => recorded().some(isNext) || null))
    }))

  it.live("the systemd notifier warns once and keeps retrying if systemd-notify fails", () => {
    const printed: Array<string> = []
    const logger = Logger.make(({ message }) => void printed.push(String(message)))
    return Effect.gen(function*() {
      const environment = yield* environmentWith("echo \"$1\" >> \"$TOLD\"; exit 1")
      yield* Effect.forkScoped(Systemd.watch({ ...environment, WATCHDOG_USEC: "3000" }))
      const recorded = () => readFileSync(environment.TOLD, "utf8").split("\n")
      yield* until("three attempts", Effect.sync(() => recorded().length > 3 || null))
      assert.deepStrictEqual(recorded().slice(0, 3), ["READY=1", "READY=1", "READY=1"])
      assert.match(printed.join("\n"), /^Cannot notify systemd that this node is ready: [^\n]*$/)
    }).pipe(Effect.provide(Logger.layer([logger])))
  })

  it.effect("the systemd notifier returns immediately without NOTIFY_SOCKET", () =>
    Effect.gen(function*() {
      const watching = yield* Effect.forkScoped(Systemd.watch({ PATH: "/nowhere" }))
      assert.isUndefined(yield* Fiber.join(watching))
    }))
})
