/**
 * Refuses a client whose stream version is too old. Such a client would take a renewal with a revocation notice for a
 * success, and keep working on a lock that has passed to another holder. None of its operations reaches the cluster.
 *
 * Each operation fails with `InvalidRequest`, because that is the only text that such a client shows to its user.
 */
import { Effect } from "effect"
import { InvalidRequest } from "../../api/Problems.ts"
import * as BatchCodec from "../../api/rpc/BatchCodec.ts"
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
import { oldestSupportedRelease } from "../../data/Releases.ts"
import type { CheckedGroup } from "./BatchSchema.ts"
import type { StreamConnection } from "./ClientStreams.ts"

const problem = new InvalidRequest({
  field: "client",
  detail: `This client is from a release before ${oldestSupportedRelease.name}, the oldest that the node supports. ` +
    "Upgrade the client."
})

export const refuse = (connection: StreamConnection): Effect.Effect<(batch: ReadonlyArray<CheckedGroup>) => void> =>
  Effect.sync(() => {
    const send = (outcome: Outcome) => connection.send(BatchCodec.outcomes.encode([outcome]))
    // A client sends no operation before it has received an outcome.
    send({ _tag: "Leader", address: null })
    return (batch) => {
      for (const { id } of batch.flatMap(({ operations }) => operations)) send({ _tag: "Failed", id, problem })
    }
  })
