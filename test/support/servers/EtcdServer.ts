/** Real etcd servers, which stop when their scope closes. */
import { Effect } from "effect"
import { join } from "node:path"
import { loopback, type Site } from "../Cluster.ts"
import { freePorts } from "../FreePorts.ts"
import { request } from "../Http.ts"
import { keepOnFailure } from "../Logs.ts"
import { type Command, start } from "../Process.ts"
import { tempDir } from "../TempDir.ts"
import { until } from "../Until.ts"

/** A self-signed certificate and its private key. */
interface TlsFiles {
  readonly certFile: string
  readonly keyFile: string
}

interface Options {
  /** The program, with any additional flags. */
  readonly command?: Command
  /** Makes these ports reachable at the advertised hosts. */
  readonly expose?: (ports: ReadonlyArray<number>) => Effect.Effect<void>
  /** Enables TLS for clients and peers. */
  readonly tls?: TlsFiles
}

/** The position of the leader among the members with these client URLs, or null during an election. */
const leaderOf = (urls: ReadonlyArray<string>) =>
  Effect.promise(async () => {
    const metricsOf = (url: string) => fetch(`${url}/metrics`).then((response) => response.text())
    const metrics = await Promise.all(urls.map((url) => metricsOf(url).catch(() => "")))
    const leader = metrics.findIndex((text) => text.includes("\netcd_server_is_leader 1"))
    return leader < 0 ? null : leader
  })

/** `url` is a client URL without TLS. */
const startMember = Effect.fnUntraced(function*(name: string, command: Command, url: string) {
  const run = Effect.tap(start(command), ({ stderr }) => keepOnFailure(`etcd-${name}`, stderr))
  let running = yield* run
  const isHealthy = Effect.map(request("GET", `${url}/health`), ({ status }) => status === 200 || null)
  return {
    url,
    pid: () => running.pid,
    term: Effect.map(request("POST", `${url}/v3/maintenance/status`, {}), ({ body }) => Number(body["raftTerm"])),
    restart: Effect.gen(function*() {
      yield* Effect.andThen(running.kill("SIGTERM"), running.ended)
      running = yield* run
      yield* Effect.orDie(until(`${name} is healthy`, isHealthy))
    })
  }
})

const tlsSettings = ({ certFile, keyFile }: TlsFiles) => ({
  "cert-file": certFile,
  "key-file": keyFile,
  "peer-cert-file": certFile,
  "peer-key-file": keyFile,
  "peer-trusted-ca-file": certFile
})

/** Starts one member at each site, and waits for a leader. */
export const startEtcdCluster = Effect.fnUntraced(
  function*(sites: ReadonlyArray<Site>, { command = ["etcd"], expose = () => Effect.void, tls }: Options = {}) {
    const directory = yield* tempDir
    const ports = yield* freePorts(2 * sites.length)
    yield* expose(ports)
    const scheme = tls === undefined ? "http" : "https"
    const places = sites.map(({ host, advertisedHost = host, within }, at) => {
      return { name: `n${at}`, host, advertisedHost, within, client: ports[2 * at]!, peer: ports[2 * at + 1]! }
    })
    const peers = places.map(({ advertisedHost, name, peer }) => `${name}=${scheme}://${advertisedHost}:${peer}`)
    const members = yield* Effect.forEach(
      places,
      Effect.fnUntraced(function*({ advertisedHost, client, host, name, peer, within }) {
        const plainUrl = `http://${host}:${tls === undefined ? client : (yield* freePorts(1))[0]}`
        const settings = {
          name,
          "data-dir": join(directory, name),
          "listen-client-urls": tls === undefined ? plainUrl : `${plainUrl},https://${host}:${client}`,
          "advertise-client-urls": `${scheme}://${advertisedHost}:${client}`,
          "listen-peer-urls": `${scheme}://${host}:${peer}`,
          "initial-advertise-peer-urls": `${scheme}://${advertisedHost}:${peer}`,
          "initial-cluster": peers.join(","),
          ...tls && tlsSettings(tls)
        }
        const flags = Object.entries(settings).map(([setting, value]) => `--${setting}=${value}`)
        const member = yield* startMember(name, [...within, ...command, ...flags], plainUrl)
        return { ...member, address: `${advertisedHost}:${client}` }
      })
    )
    const leader = Effect.orDie(until("etcd has a leader", leaderOf(members.map(({ url }) => url)), 60_000))
    yield* leader
    return { members, leader, pids: members.map(({ pid }) => pid()), addresses: members.map(({ address }) => address) }
  }
)

/** Starts a single member that does not sync, and returns its client address. */
export const startEtcd = (program = "etcd") =>
  Effect.map(
    startEtcdCluster([loopback], { command: [program, "--unsafe-no-fsync"] }),
    ({ addresses }) => addresses[0]!
  )
