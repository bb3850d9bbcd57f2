/**
 * Collects the metrics of the ports, the TLS files and the process for a scrape.
 */
import type { ClientMemory } from "../../net/ClientMemory.ts"
import type { FileState } from "../../transport/keys/WatchedKeyFiles.ts"
import type { Expiry } from "../access/ExpiryWarnings.ts"
import { permissionNames } from "../AuditAndMetricLabels.ts"
import type { Exposition } from "./Exposition.ts"
import type { RuntimeReading } from "./RuntimeProbe.ts"
import type { Traffic } from "./TrafficCounters.ts"

export const collectTraffic = (to: Exposition, traffic: Traffic): void => {
  to.gauge("http_requests_open", "HTTP requests in flight.", traffic.httpRequestsOpen)
  for (const { method, route, seconds, statuses } of traffic.http.values()) {
    for (const [status, count] of statuses) {
      const labels = { method, route, status: String(status) }
      to.counter("http_requests_total", "HTTP requests by route; status 499 is a client disconnect.", count, labels)
    }
    to.histogram(
      "http_request_duration_seconds",
      "Duration of an HTTP request, including the wait for a lock.",
      seconds,
      { method, route }
    )
  }
  for (const { count, reason, right } of traffic.refusals.values()) {
    to.counter("access_refusals_total", "Denied requests, by required permission and reason.", count, {
      right: permissionNames[right],
      reason
    })
  }
  if (traffic.backupMillis !== null) {
    to.gauge(
      "backup_timestamp_seconds",
      "When this node last sent a complete backup, in Unix time.",
      traffic.backupMillis / 1000
    )
  }
  to.gauge("rpc_connections", "Open client RPC connections.", traffic.rpcConnections)
  to.counter("rpc_requests_total", "RPC requests; each may carry many operations.", traffic.rpcRequests)
  collectStreams(to, traffic)
  collectConnections(to, traffic)
  collectRedis(to, traffic)
  collectEtcd(to, traffic)
}

export const collectClientMemory = (
  to: Exposition,
  { evictions, max, rejections, totalBytes }: ClientMemory
): void => {
  to.gauge("client_memory_bytes", "Estimated memory of HTTP, RPC and stream requests and buffers.", totalBytes)
  to.gauge("client_memory_max_bytes", "The memory budget for HTTP, RPC and stream clients.", max)
  to.counter("client_memory_rejections_total", "Requests rejected because the client memory was full.", rejections)
  to.counter("client_memory_evictions_total", "Connections closed to free their input or output buffers.", evictions)
}

const collectStreams = (to: Exposition, traffic: Traffic): void => {
  to.gauge("stream_connections", "Open connections of the streaming API.", traffic.streamConnections)
  to.counter("stream_requests_total", "Requests received over the streaming API.", traffic.streamRequests)
  for (const [op, { seconds, statuses }] of traffic.streamResponses) {
    for (const [status, count] of statuses) {
      const labels = { op, status: String(status) }
      to.counter("stream_responses_total", "Responses of the streaming API, by operation and status.", count, labels)
    }
    to.histogram(
      "stream_request_duration_seconds",
      "Duration of a request of the streaming API, including the wait for a lock.",
      seconds,
      { op }
    )
  }
}

const collectConnections = (to: Exposition, { ports }: Traffic): void => {
  for (const [protocol, { count, countMax, rejections }] of ports) {
    const labels = { protocol: protocol.toLowerCase() }
    to.gauge("connections", "Open connections of a client port, including those in a handshake.", count, labels)
    to.gauge("connections_max", "The connection limit of a client port, without its reserve.", countMax, labels)
    to.counter("connections_rejected_total", "Connections and streams rejected at the limit.", rejections, labels)
  }
}

const collectRedis = (to: Exposition, { redisCommands, redisConnections, redisRefusals }: Traffic): void => {
  to.gauge("redis_connections", "Open Redis client connections.", redisConnections)
  to.counter("redis_commands_total", "Redis commands received.", redisCommands)
  for (const [command, count] of redisRefusals) {
    to.counter("redis_refusals_total", "Rejected Redis commands.", count, { command })
  }
}

const collectEtcd = (to: Exposition, { etcdCalls, etcdConnections, etcdRefusals }: Traffic): void => {
  to.gauge("etcd_connections", "Open etcd client connections.", etcdConnections)
  to.counter("etcd_calls_total", "etcd calls received.", etcdCalls)
  for (const [call, count] of etcdRefusals) {
    to.counter("etcd_refusals_total", "etcd calls rejected as unsupported.", count, { call })
  }
}

export const collectFiles = (
  to: Exposition,
  files: ReadonlyMap<string, FileState>,
  expiries: ReadonlyArray<Expiry>
): void => {
  for (const [what, { isRefused }] of files) {
    to.gauge(
      "tls_files_refused",
      "1 while the TLS files on disk are invalid and the node uses the previous ones.",
      Number(isRefused),
      { what }
    )
  }
  for (const { endsAtMillis, what } of expiries) {
    to.gauge(
      "expiry_timestamp_seconds",
      "When your own certificate or the last key of an account expires, in Unix time.",
      endsAtMillis / 1000,
      { what }
    )
  }
}

export const collectRuntime = (to: Exposition, reading: RuntimeReading): void => {
  const { cpuSeconds, externalBytes, heapLimitBytes, heapTotalBytes, heapUsedBytes, lagSeconds } = reading
  to.gauge("process_start_time_seconds", "When the process started, in Unix time.", reading.startedAtSeconds)
  to.counter("process_cpu_seconds_total", "CPU time used by the process.", cpuSeconds)
  to.gauge("process_resident_memory_bytes", "Resident memory of the process.", reading.residentBytes)
  to.gauge("process_heap_used_bytes", "Used size of the JavaScript heap.", heapUsedBytes)
  to.gauge("process_heap_size_bytes", "Total size of the JavaScript heap.", heapTotalBytes)
  to.gauge("process_heap_limit_bytes", "Heap size at which the process runs out of memory.", heapLimitBytes)
  to.gauge("process_external_memory_bytes", "Off-heap memory referenced by JavaScript objects.", externalBytes)
  to.gauge(
    "process_event_loop_lag_p50_seconds",
    "Event loop lag over the last one to two minutes: median.",
    lagSeconds.p50
  )
  to.gauge(
    "process_event_loop_lag_p99_seconds",
    "Event loop lag over the last one to two minutes: 99th percentile.",
    lagSeconds.p99
  )
  to.gauge(
    "process_event_loop_lag_max_seconds",
    "Event loop lag over the last one to two minutes: maximum.",
    lagSeconds.max
  )
}
