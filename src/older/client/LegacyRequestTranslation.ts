/**
 * Translates requests for a node of the first release. Fields that are only hints are dropped. A request with a field
 * that changes its meaning is rejected locally, with an error that names the node.
 */
import { NodeTooOld } from "../../api/Problems.ts"
import { type Group, newerParamNames, type Operation, type Outcome } from "../../api/rpc/StreamProtocol.ts"

export const toLegacyBatch = (
  groups: ReadonlyArray<Group>,
  address: string,
  onOutcomes: (outcomes: ReadonlyArray<Outcome>) => void
): ReadonlyArray<Group> => {
  const rejected: Array<Outcome> = []
  const older = groups.map((group) => ({
    ...group,
    operations: group.operations.flatMap((operation) => {
      const problem = tooOld(operation, address)
      if (problem === null) return [withoutHints(operation)]
      rejected.push({ _tag: "Failed", id: operation.id, problem })
      return []
    })
  }))
  if (rejected.length > 0) onOutcomes(rejected)
  return older.filter(({ operations }) => operations.length > 0)
}

/** An acquire field that is safe to omit for an older node. Without it, the node only detects fewer deadlocks. */
const hint = "holding"

/** Returns a `NodeTooOld` error if the first release does not support the operation, and null otherwise. */
export const tooOld = (operation: Operation, node?: string): NodeTooOld | null => {
  const field = unknownTo(operation)
  return field === null ? null : unsupportedField(field, node)
}

export const unsupportedField = (field: string, node = "the URL"): NodeTooOld =>
  new NodeTooOld({
    node,
    detail: `The node at ${node} runs release 0.1, which does not support \`${field}\`. Nothing was changed.`
  })

const unknownTo = (operation: Operation): string | null => {
  if (operation._tag === "Free") return "free"
  if (operation._tag === "RenewSession") return operation.ttlMs === undefined ? null : "ttlMs"
  if (operation._tag !== "Acquire") return null
  return newerParamNames.find((field) => field !== hint && operation[field] !== undefined) ?? null
}

const withoutHints = (operation: Operation): Operation => {
  if (operation._tag === "Ping") return { _tag: "Ping", id: operation.id }
  if (operation._tag === "OpenSession" && operation.notices === true) {
    const { _tag, id, label, ttlMs } = operation
    return { _tag, id, label, ttlMs }
  }
  if (operation._tag !== "Acquire" || operation.holding === undefined) return operation
  const { holding: _, ...acquire } = operation
  return acquire
}
