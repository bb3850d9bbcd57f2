/** The listen address for a wildcard host, with and without IPv6. */
import { assert, it } from "@effect/vitest"
import type { NetworkInterfaceInfo } from "node:os"
import { listenHost } from "../../../src/cli/daemon/Ipv4Fallback.ts"

const at = (address: string, family: "IPv4" | "IPv6") => ({ address, family }) as NetworkInterfaceInfo

const withBoth = () => ({ lo: [at("127.0.0.1", "IPv4"), at("::1", "IPv6")] })

const withoutIpv6 = () => ({ lo: [at("127.0.0.1", "IPv4")], eth0: [at("10.0.0.1", "IPv4")] })

it.each([
  ["::", withBoth, "::"],
  ["::", withoutIpv6, "0.0.0.0"],
  ["0:0::0", withoutIpv6, "0.0.0.0"],
  ["0.0.0.0", withBoth, "0.0.0.0"],
  ["fd00::1", withoutIpv6, "fd00::1"]
])(
  "listenHost replaces %s with 0.0.0.0 only if it is the IPv6 wildcard and IPv6 is unavailable",
  (host, interfaces, expected) => {
    assert.strictEqual(listenHost(host, interfaces), expected)
  }
)

it("listenHost keeps the IPv6 wildcard if the network interfaces cannot be listed", () => {
  const denied = () => {
    throw new Error("uv_interface_addresses returned Unknown system error 97")
  }
  assert.strictEqual(listenHost("::", denied), "::")
})
