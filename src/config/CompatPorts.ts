/**
 * The compatibility ports, which serve Redis and etcd clients. Each port is disabled unless it is configured.
 */
import { formatAddress } from "./PeerList.ts"

export const compatPortSettings = [
  { setting: "redisPort", name: "Redis" },
  { setting: "etcdPort", name: "etcd" }
] as const

export type CompatPortConfig = { readonly [Setting in (typeof compatPortSettings)[number]["setting"]]: number | null }

export interface EnabledCompatPort {
  readonly setting: keyof CompatPortConfig
  readonly name: string
  readonly port: number
  readonly address: string
}

export const enabledCompatPorts = (
  config: CompatPortConfig & { readonly host: string }
): ReadonlyArray<EnabledCompatPort> =>
  compatPortSettings.flatMap((compatPort) => {
    const port = config[compatPort.setting]
    return port === null ? [] : [{ ...compatPort, port, address: formatAddress({ host: config.host, port }) }]
  })
