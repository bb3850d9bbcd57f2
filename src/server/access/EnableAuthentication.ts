/**
 * Enables authentication on a running cluster in two phases. First, every member durably records that it accepts only
 * peers with the cluster key. Then the cluster starts requiring keys from clients. This order ensures that a member
 * that was offline cannot be used to bypass authentication. Also checks whether it may be disabled again.
 */
import { Effect } from "effect"
import { AccessRefused } from "../../api/Problems.ts"
import type { KeyHolder } from "../../node/peers/MembersRequiringClusterKey.ts"
import type { RaftNode } from "../../node/RaftNode.ts"

type Step = { readonly _tag: "RequireKey"; readonly isRequired: boolean } | { readonly _tag: "Close" }

/**
 * Enables authentication in two phases. The `change` callback must run one command and wait until this node has applied
 * it.
 */
export const enableAuthentication = Effect.fnUntraced(function*<E>(
  node: Pick<RaftNode["Service"], "access" | "keyHolders" | "status">,
  hasKey: boolean,
  change: (step: Step) => Effect.Effect<void, E>
) {
  if (node.access().requiresAuthentication) return
  if (!hasKey) {
    const { nodeId } = yield* node.status
    return yield* notReady([`${nodeId} ${noKey}`])
  }
  const obstacles = node.keyHolders().flatMap((member) => obstacleOf(member) ?? [])
  if (obstacles.length > 0) return yield* notReady(obstacles)
  // A member that has stored the second entry knows that the first is committed, and has applied it.
  yield* change({ _tag: "RequireKey", isRequired: true })
  yield* change({ _tag: "RequireKey", isRequired: true })
  const { lastApplied } = yield* node.status
  const late = yield* awaitReplication(node, lastApplied)
  if (late.length > 0) {
    yield* change({ _tag: "RequireKey", isRequired: false })
    return yield* notReady(late)
  }
  yield* change({ _tag: "Close" })
}, Effect.uninterruptible)

const notReady = (obstacles: ReadonlyArray<string>) =>
  new AccessRefused({
    reason: "not-ready",
    detail: `Authentication cannot be enabled yet, and nothing has changed. ${obstacles.join(". ")}.`
  })

const noKey = "has no cluster key: start it with --cluster-key-file"

const down = "is down: start it, or remove it from the cluster"

const obstacleOf = ({ hasKey, isLinked, nodeId }: KeyHolder): string | null => {
  if (!isLinked) return `${nodeId} ${down}`
  return hasKey ? null : `${nodeId} ${noKey}`
}

/** Fails unless every member is known to serve clients without a key once authentication is disabled. */
export const checkDisabling = (members: ReadonlyArray<KeyHolder>): Effect.Effect<void, AccessRefused> => {
  const obstacles = members.flatMap(({ isLinked, nodeId, rejectsGuests }) => {
    if (!isLinked) return `${nodeId} ${down}`
    return rejectsGuests ? `${nodeId} listens beyond loopback: restart it with --insecure` : []
  })
  const detail = "Authentication cannot be disabled unless every member allows it, and nothing has changed. " +
    `${obstacles.join(". ")}.`
  return obstacles.length === 0 ? Effect.void : Effect.fail(new AccessRefused({ reason: "not-ready", detail }))
}

/**
 * Waits until all members have stored the log up to `index`. Returns an error message for each member that has not done
 * so in time.
 */
const awaitReplication = Effect.fnUntraced(function*(node: Pick<RaftNode["Service"], "keyHolders">, index: number) {
  for (let left = pollsMax;; left--) {
    const late = node.keyHolders().flatMap((member) =>
      obstacleOf(member) ?? (member.matchIndex < index ? `${member.nodeId} has not confirmed in time: retry` : [])
    )
    if (late.length === 0 || left === 0) return late
    yield* Effect.sleep(pollMillis)
  }
})

const pollMillis = 50
const pollsMax = 200
