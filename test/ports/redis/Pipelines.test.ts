/** The checker of the concurrent pipelines must reject replies that have no serial order. */
import { assert, describe, it } from "@effect/vitest"
import type { Reply } from "./differential/Link.ts"
import { type Call, type Command, commands, hasSerialOrder } from "./differential/Pipelines.ts"

const { acquire, extend, read, releaseIfExtended } = commands

const call = (command: Command, reply: Reply, start = 0): Call => ({ ...command, reply, start, end: start + 1 })

describe("hasSerialOrder", () => {
  it("two clients that each acquire one lock cannot both see the other lock free", () => {
    const first = [call(acquire("a", "x"), "+OK"), call(read("b"), "$-1")]
    assert.isTrue(hasSerialOrder([first, [call(acquire("b", "x"), "+OK"), call(read("a"), "$=x")]]))
    assert.isFalse(hasSerialOrder([first, [call(acquire("b", "x"), "+OK"), call(read("a"), "$-1")]]))
  })

  it("a read may miss a concurrent acquire, but not a completed one", () => {
    const acquired = [call(acquire("a", "x"), "+OK")]
    assert.isTrue(hasSerialOrder([acquired, [call(read("a"), "$-1")]]))
    assert.isFalse(hasSerialOrder([acquired, [call(read("a"), "$-1", 2)]]))
  })

  it("an extension that another client has seen cannot return 0", () => {
    const withReply = (reply: Reply) => [call(acquire("a", "x"), "+OK"), call(extend("a", "x"), reply)]
    assert.isTrue(hasSerialOrder([withReply(":1"), [call(releaseIfExtended("a"), ":1")]]))
    assert.isFalse(hasSerialOrder([withReply(":0"), [call(releaseIfExtended("a"), ":1")]]))
  })
})
