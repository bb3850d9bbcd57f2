/**
 * Detects an abandoned bootstrap. In the first release, a majority could bootstrap a cluster. A first leader that
 * crashed early may therefore hold the first entry of a cluster that no other node knows, while the others have
 * bootstrapped another. Such a log contains nothing of value, and is replaced by theirs.
 */
import type { Entry } from "../../raft/Entry.ts"

export const mayBeVain = ([first, second]: ReadonlyArray<Entry>): boolean =>
  first?.index === 1 && second === undefined && first.payload._tag === "Config" &&
  first.payload.membership.members.length > 1
