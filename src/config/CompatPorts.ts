/**
 * The compatibility ports, which serve Redis and etcd clients. Each port is disabled unless it is configured.
 */
import { formatAddress } from "./PeerList.ts"

export const doors = [{ setting: "redisPort", name: "Redis" }, { setting: "etcdPort", name: "etcd" }] as const

export type DoorPorts = { readonly [Door in (typeof doors)[number]["setting"]]: number | null }

export interface OpenDoor {
  readonly setting: keyof DoorPorts
  readonly name: string
  readonly port: number
  readonly address: string
}

export const openDoors = (config: DoorPorts & { readonly host: string }): ReadonlyArray<OpenDoor> =>
  doors.flatMap((door) => {
    const port = config[door.setting]
    return port === null ? [] : [{ ...door, port, address: formatAddress({ host: config.host, port }) }]
  })
