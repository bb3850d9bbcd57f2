/**
 * SIGHUP leaves a node running if it has files to reload, or runs under systemd.
 */
import { assert, describe, it } from "@effect/vitest"
import { make } from "../../../src/cli/daemon/ReloadSignal.ts"

const systemd = { NOTIFY_SOCKET: "/run/systemd/notify" }

describe("A node", () => {
  it.each([
    ["with key files reloads them", true, {}, true],
    ["without key files stops, so that its service manager restarts it", false, {}, false],
    ["under systemd keeps running even without key files", false, systemd, true]
  ])("on SIGHUP, a node %s", (_, hasFiles, environment, isHandled) => {
    const { handles } = make(hasFiles, environment)
    assert.deepStrictEqual([handles("SIGHUP"), handles("SIGTERM"), handles("SIGINT")], [isHandled, false, false])
  })
})
