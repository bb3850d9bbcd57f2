/**
 * Translates requests for a node of the first release. Fields that only help are left out. If a field changes the
 * meaning of the request, the request is refused here, with an error that names the node.
 */
import { NodeTooOld } from "../../api/Problems.ts"
import { type Group, laterFields, type Operation, type Outcome } from "../../api/rpc/Conversation.ts"

export const toLegacyBatch = (
  groups: ReadonlyArray<Group>,
  address: string,
  hear: (outcomes: ReadonlyArray<Outcome>) => void
): ReadonlyArray<Group> => {
  const refused: Array<Outcome> = []
  const older = groups.map((group) => ({
    ...group,
    operations: group.operations.flatMap((operation) => {
      const problem = tooOld(operation, address)
      if (problem === null) return [withoutHints(operation)]
      refused.push({ _tag: "Failed", id: operation.id, problem })
      return []
    })
  }))
  if (refused.length > 0) hear(refused)
  return older.filter(({ operations }) => operations.length > 0)
}

/** Without this field an acquire does the same, and only finds fewer deadlocks. */
const hint = "holding"

/** Null if such a node can do it. */
export const tooOld = (operation: Operation, node?: string): NodeTooOld | null => {
  const field = unknownTo(operation)
  return field === null ? null : unsupportedField(field, node)
}

export const unsupportedField = (field: string, node = "the URL"): NodeTooOld =>
  new NodeTooOld({
    node,
    detail: `The node at ${node} runs release 0.1, which does not know \`${field}\`. Nothing was done.`
  })

const unknownTo = (operation: Operation): string | null => {
  if (operation._tag === "Free") return "free"
  if (operation._tag === "RenewSession") return operation.ttlMs === undefined ? null : "ttlMs"
  if (operation._tag !== "Acquire") return null
  return laterFields.find((field) => field !== hint && operation[field] !== undefined) ?? null
}

const withoutHints = (operation: Operation): Operation => {
  if (operation._tag === "OpenSession" && operation.notices === true) {
    const { _tag, id, label, ttlMs } = operation
    return { _tag, id, label, ttlMs }
  }
  if (operation._tag !== "Acquire" || operation.holding === undefined) return operation
  const { holding: _, ...acquire } = operation
  return acquire
}
