/**
 * Bugs that delay a holder's notice of a force-release until its next routine renewal. They violate no invariant of the
 * simulator.
 */
import type { Mutant } from "../Mutant.ts"

export const noticeMutants: ReadonlyArray<Mutant> = [
  {
    name: "a renewal from before a notice completes the renewal that fetches it",
    file: "client/engine/PendingCalls.ts",
    from: "this.#repeat(call)\n    call.validFromId = call.id",
    to: "call.validFromId = call.id\n    this.#repeat(call)",
    test: "test/client/Resends.test.ts"
  },
  {
    name: "a notice is announced only on the first stream that has used its session",
    file: "server/streams/StreamSet.ts",
    from: "streams.forEach((_, stream) => stream.notify(session))",
    to: "[...streams.keys()].some((stream) => (flush(), stream.notify(session), pending.length > 0))",
    test: "test/server/streams/StreamSet.test.ts"
  }
]
