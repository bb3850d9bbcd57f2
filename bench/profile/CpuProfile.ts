/**
 * Computes self time per function from a V8 `.cpuprofile`. A native function has no source location, so it is
 * attributed to its caller.
 */

export interface CallFrame {
  readonly functionName: string
  /** The source URL, which is empty for native functions and V8 internals. */
  readonly url: string
  readonly lineNumber: number
}

interface ProfileNode {
  readonly id: number
  readonly callFrame: CallFrame
  readonly children?: ReadonlyArray<number>
}

export interface CpuProfile {
  readonly nodes: ReadonlyArray<ProfileNode>
  readonly samples: ReadonlyArray<number>
  /** The microseconds between each sample and the previous one. */
  readonly timeDeltas: ReadonlyArray<number>
}

export interface SelfTime {
  readonly frame: CallFrame
  /** The frame itself if it has a source location, otherwise the nearest caller that has one. */
  readonly owner: CallFrame
  readonly micros: number
}

/** Returns the self time of each function, longest first. Frames with the same function and owner are merged. */
export const selfTimes = ({ nodes, samples, timeDeltas }: CpuProfile): ReadonlyArray<SelfTime> => {
  const byId = new Map(nodes.map((node) => [node.id, node]))
  const parents = new Map(nodes.flatMap(({ children = [], id }) => children.map((child) => [child, id] as const)))
  const micros = new Map<number, number>()
  for (const [at, id] of samples.entries()) {
    // A sample lasts until the next one is taken.
    micros.set(id, (micros.get(id) ?? 0) + Math.max(0, timeDeltas[at + 1] ?? 0))
  }
  const ownerOf = (id: number): CallFrame => {
    const { callFrame } = byId.get(id)!
    const parent = parents.get(id)
    const hasLocation = callFrame.url !== "" || callFrame.functionName.startsWith("(")
    return hasLocation || parent === undefined ? callFrame : ownerOf(parent)
  }
  const sums = new Map<string, SelfTime>()
  for (const [id, spent] of micros) {
    const frame = byId.get(id)!.callFrame
    const owner = ownerOf(id)
    const key = [frame, owner].map((each) => `${each.functionName} ${each.url}:${each.lineNumber}`).join(" < ")
    sums.set(key, { frame, owner, micros: (sums.get(key)?.micros ?? 0) + spent })
  }
  return [...sums.values()].toSorted((a, b) => b.micros - a.micros)
}
