/**
 * Tests which client addresses a node advertises for each kind of listen address.
 */
import { assert, describe, it } from "@effect/vitest"
import { ownAddresses } from "../../src/config/AdvertisedAddresses.ts"
import { isWildcard } from "../../src/config/PeerList.ts"
import { NodeId } from "../../src/raft/Membership.ts"

const advertised = (host: string, reached: string) =>
  ownAddresses({
    host,
    httpPort: 8081,
    rpcPort: 7081,
    nodeId: NodeId.make("a"),
    peers: new Map([
      [NodeId.make("a"), { host: reached, port: 9081 }],
      [NodeId.make("b"), { host: "b.example", port: 9081 }]
    ])
  })

describe("Advertised addresses", () => {
  it("a node advertises its listen address, with brackets around an IPv6 address", () => {
    assert.deepStrictEqual(advertised("10.0.0.1", "a.example"), { http: "10.0.0.1:8081", rpc: "10.0.0.1:7081" })
    assert.deepStrictEqual(advertised("::1", "a.example"), { http: "[::1]:8081", rpc: "[::1]:7081" })
  })

  it.each(["0.0.0.0", "::", "0", "::0", "0:0:0:0:0:0:0:0"])(
    "a node that listens on the wildcard %s advertises its host from `peers`",
    (host) => {
      assert.isTrue(isWildcard(host))
      assert.deepStrictEqual(advertised(host, "a.example"), { http: "a.example:8081", rpc: "a.example:7081" })
      assert.deepStrictEqual(advertised(host, "fd00::2"), { http: "[fd00::2]:8081", rpc: "[fd00::2]:7081" })
    }
  )

  it.each(["10.0.0.0", "::1", "1::", "127.0.0.1", "a0.example"])(
    "%s is not a wildcard address",
    (host) => {
      assert.isFalse(isWildcard(host))
    }
  )
})
