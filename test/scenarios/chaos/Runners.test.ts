/** The chaos run's check of run keys, on recorded responses. */
import { assert, describe, it } from "@effect/vitest"
import { Runs } from "./load/Runners.ts"

const findingsOf = (granted: Array<number>, succeeded: Array<number>, completed: Array<number>) => {
  const runs = new Runs()
  for (const token of granted) runs.of(0).granted.add(token)
  for (const token of succeeded) runs.of(0).succeeded.add(token)
  for (const token of completed) runs.completed(0, token)
  return runs.findings().map(({ message }) => message).join()
}

describe("The check of run keys", () => {
  it("accepts failed and expired runs before the one that completes the key", () => {
    assert.strictEqual(findingsOf([1, 2, 3], [2, 3], [3]), "")
  })

  it("reports a grant after the completion, a second completion, an unrequested one, and none at all", () => {
    assert.match(findingsOf([1, 2], [1], [1]), /granted with token 2 after token 1/)
    assert.match(findingsOf([1, 2], [1, 2], [1, 2]), /by the tokens 1 and 2/)
    assert.match(findingsOf([1], [], [1]), /did not request/)
    assert.match(findingsOf([1], [1], []), /no run key was completed/)
  })
})
