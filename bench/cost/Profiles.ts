/**
 * Sums V8's CPU and allocation profiles by function.
 */
import { type CallFrame, type CpuProfile, selfTimes } from "../profile/CpuProfile.ts"

export interface AllocationProfile {
  readonly head: AllocationNode
}

interface AllocationNode {
  readonly callFrame: CallFrame
  readonly selfSize: number
  readonly children: ReadonlyArray<AllocationNode>
}

const nameOf = ({ functionName, lineNumber, url }: CallFrame): string =>
  `${functionName || "(anonymous)"}${url === "" ? "" : ` ${url.split("/").at(-1)}:${lineNumber + 1}`}`

const nameWithin = (frame: CallFrame, owner: CallFrame): string =>
  frame === owner ? nameOf(frame) : `${nameOf(frame)} in ${nameOf(owner)}`

const add = (sums: Map<string, number>, name: string, amount: number) => sums.set(name, (sums.get(name) ?? 0) + amount)

/** Nanoseconds by function, without the time that the party waits for its next step. */
export const nanosByFunction = (profile: CpuProfile): ReadonlyMap<string, number> => {
  const sums = new Map<string, number>()
  for (const { frame, micros, owner } of selfTimes(profile)) {
    if (owner.functionName !== "readSync") add(sums, nameWithin(frame, owner), micros * 1_000)
  }
  return sums
}

/** Allocated bytes by function. A built-in function is listed with its caller. */
export const bytesByFunction = ({ head }: AllocationProfile): ReadonlyMap<string, number> => {
  const sums = new Map<string, number>()
  const visit = ({ callFrame, children, selfSize }: AllocationNode, caller: CallFrame): void => {
    const owner = callFrame.url === "" ? caller : callFrame
    add(sums, nameWithin(callFrame, owner), selfSize)
    for (const child of children) visit(child, owner)
  }
  visit(head, head.callFrame)
  return sums
}
