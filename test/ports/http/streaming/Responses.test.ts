/** Tests how the responses of a stream are joined into messages of limited length. */
import { assert, it } from "@effect/vitest"
import { joinMessages } from "../../../../src/ports/http/streaming/Responses.ts"

it("responses beyond 256 KiB continue in the next message, and a longer response has a message of its own", () => {
  const items = [100, 100, 100, 300, 1, 1].map((kib, id) => JSON.stringify({ id, value: "x".repeat(kib * 1024) }))
  const messages: Array<ReadonlyArray<{ readonly id: number }>> = []
  joinMessages(items, (message) => messages.push(JSON.parse(message)))
  assert.deepStrictEqual(messages.map((responses) => responses.map(({ id }) => id)), [[0, 1], [2], [3], [4, 5]])
})
