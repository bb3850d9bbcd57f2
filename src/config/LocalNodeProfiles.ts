/**
 * Profiles for three local nodes with fixed names, ports and directories, so that a fresh checkout runs without
 * configuration. A profile is a set of defaults that every other source overrides.
 */
import { type ConfigSource, preset } from "./ConfigSource.ts"

export const profileNames = ["node1", "node2", "node3"] as const

export type ProfileName = typeof profileNames[number]

export const profile = (name: ProfileName): ConfigSource => {
  const position = profileNames.indexOf(name)
  return preset(`profile ${name}`, {
    nodeId: name,
    bootstrap: "auto",
    httpPort: 8081 + position,
    rpcPort: 7081 + position,
    peers: profileNames.map((peer, index) => `${peer}@127.0.0.1:${9081 + index}`)
  })
}
