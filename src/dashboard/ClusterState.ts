/**
 * Polls the cluster overview once for all pages, and accumulates its history.
 */
import { createContext } from "preact"
import { useEffect, useMemo, useRef, useState } from "preact/hooks"
import { queries } from "./Api.ts"
import { append, fromRecorded, type Sample } from "./ClusterHistory.ts"
import { type Members, withStartTimes } from "./Health.ts"
import { type Polled, usePolling } from "./Polling.ts"

export interface ClusterState {
  readonly overview: Polled<Members>
  readonly samples: ReadonlyArray<Sample>
}

/** All members, as the serving node last reported them. */
export const MembersContext = createContext<Members>([])

/** The age at which the overview counts as stale. It is polled every second, and normally arrives at once. */
const freshMsMax = 5000

/** Whether the overview still describes the cluster. If not, the page must not claim any state of health. */
export const isCurrent = ({ error, receivedAt }: Polled<Members>, now: number): boolean =>
  error === undefined && now - receivedAt <= freshMsMax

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
