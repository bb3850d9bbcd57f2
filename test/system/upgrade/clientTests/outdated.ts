/**
 * The titles of released tests that a later release has outdated. Add a test only if it compares human-readable text,
 * observes private code, or expects a result that the changelog describes as wrong.
 */
import { type Released, released } from "../../../support/Release.ts"

/** These compare the text of an error or a warning. The tests of 0.2.0 cover the same cases with the new text. */
const reworded = [
  "says so, where there is no other",
  "says at which addresses nobody has answered, and why",
  "says which addresses have not answered, and why",
  "is given those of the URL",
  "goes on by the real timers while a test has fake ones"
]

export const outdatedTests: ReadonlyMap<Released, ReadonlyArray<string>> = new Map([
  [released["0.1.0+3bde2ce"], [
    ...reworded,
    // Since fbe002c, the token of a released lock stays readable.
    "releases as often as it is asked to, and holds no more then",
    // Since fbe002c, the fencing middleware waits for a handler whose client has disconnected, as it may still write.
    "counts a client that has gone as done"
  ]],
  [released["0.1.0+fbe002c"], reworded],
  [released["0.1.0+5a4fc2e"], [
    ...reworded,
    // These three compare text too.
    "is not taken back, and the error names it",
    "is told how a lock is used that it wants in another way",
    "is warned of each option that does not exist, once, and told which one does",
    // Since 0.2.0, a rejected release returns, and the client retries it in the background.
    "of the key is not taken for a release, which is done as soon as there is a valid one"
  ]],
  // These two spy on the release's own copy of a private class, which the current library never calls. The current
  // tests include them unchanged.
  [released["0.7.0"], ["client needs ten times the work for ten times the locks"]]
])
