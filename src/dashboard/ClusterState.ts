/**
 * Polls the cluster overview once for all pages, and accumulates its history.
 */
import { createContext } from "preact"
import { useEffect, useMemo, useRef, useState } from "preact/hooks"
import { queries } from "./Api.ts"
import { append, fromRecorded, type Sample } from "./ClusterHistory.ts"
import type { Polled } from "./Freshness.ts"
import { type Members, withStartTimes } from "./Health.ts"
import { usePolling } from "./Polling.ts"

export interface ClusterState {
  readonly overview: Polled<Members>
  readonly samples: ReadonlyArray<Sample>
}

/** All members, as the serving node last reported them. `isCurrent` is false if that report is stale. */
export const MembersContext = createContext<{ readonly nodes: Members; readonly isCurrent: boolean }>({
  nodes: [],
  isCurrent: false
})

/** Polls the cluster overview and records its history. Sends no requests unless `isPermitted` is true. */
export const useClusterState = (isPermitted: boolean): ClusterState => {
  const polled = usePolling(isPermitted ? queries.overview : null, 1000)
  const previous = useRef<Members>([])
  const nodes = useMemo(
    () => polled.data && (previous.current = withStartTimes(polled.data.nodes, polled.receivedAt, previous.current)),
    [polled.data]
  )
  const [samples, setSamples] = useState<ReadonlyArray<Sample>>([])
  useEffect(() => {
    if (!isPermitted) return
    const requestedAt = Date.now() / 1000
    queries.clusterHistory.load().then(
      // The first live sample is dropped because it has no rates.
      ({ data }) => setSamples((live) => [...fromRecorded(data.nodes, requestedAt), ...live.slice(1)]),
      // The banner reports an unreachable node.
      () => {}
    )
  }, [])
  useEffect(() => {
    if (nodes !== undefined) setSamples((before) => append(before, nodes, Date.now() / 1000))
  }, [nodes])
  return { overview: { ...polled, data: nodes }, samples }
}
