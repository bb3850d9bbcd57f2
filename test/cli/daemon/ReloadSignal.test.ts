/**
 * Which signals leave a node running: SIGHUP, where there is something to read again, or where systemd reloads it.
 */
import { assert, describe, it } from "@effect/vitest"
import { make } from "../../../src/cli/daemon/ReloadSignal.ts"

const systemd = { NOTIFY_SOCKET: "/run/systemd/notify" }

describe("A node", () => {
  it.each([
    ["with keys in files reads them again", true, {}, true],
    ["without such files stops, so that whoever looks after it starts it anew", false, {}, false],
    ["under systemd goes on, because a reload is no stop", false, systemd, true]
  ])("%s, on SIGHUP", (_, hasFiles, environment, isTaken) => {
    const { takes } = make(hasFiles, environment)
    assert.deepStrictEqual([takes("SIGHUP"), takes("SIGTERM"), takes("SIGINT")], [isTaken, false, false])
  })
})
