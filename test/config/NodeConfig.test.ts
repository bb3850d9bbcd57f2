/**
 * Tests the precedence of sources, the defaults, and that an invalid setting is reported with its name, source, value
 * and allowed values.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { defaults as apiDefaults } from "../../src/api/Limits.ts"
import * as Source from "../../src/config/ConfigSource.ts"
import { profile, profileNames } from "../../src/config/LocalNodeProfiles.ts"
import { NodeConfig, ProcessConfig } from "../../src/config/NodeConfig.ts"
import { flagName, type Setting, variableName } from "../../src/config/SettingDefinition.ts"
import { settings } from "../../src/config/Settings.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { errorsOf, loadNode1 } from "./reading.ts"

const address = (port: number) => ({ host: "127.0.0.1", port })

describe("A profile", () => {
  it.effect.each(profileNames)("the profile %s configures one of three local nodes", (name) =>
    Effect.gen(function*() {
      const { config, warnings } = yield* NodeConfig.load([profile(name)])
      const number = Number(name.slice(-1))
      assert.strictEqual(config.nodeId, NodeId.make(name))
      assert.strictEqual(config.host, "127.0.0.1")
      assert.deepStrictEqual(
        [config.httpPort, config.raftPort, config.rpcPort],
        [8080 + number, 9080 + number, 7080 + number]
      )
      assert.strictEqual(config.dataDir, `.holdfast/${name}`)
      assert.deepStrictEqual([...config.peers], profileNames.map((id, i) => [NodeId.make(id), address(9081 + i)]))
      assert.deepStrictEqual(warnings, [])
    }))

  it.effect("a profile keeps the documented default timings and limits", () =>
    Effect.gen(function*() {
      const { config, logging } = yield* loadNode1()
      assert.deepStrictEqual(config.timings, {
        heartbeatMillis: 60,
        electionMillisMin: 300,
        electionMillisMax: 600,
        lostLeaderMillisMin: 5,
        lostLeaderMillisMax: 40,
        clockStepMillisMax: 300,
        clockTickMillis: 250,
        leaderWaitMillis: 2_000
      })
      assert.deepStrictEqual(config.limits, apiDefaults)
      assert.deepStrictEqual(logging, { level: "info", format: "auto" })
    }))
})

describe("An HTTP port that browsers and fetch block", () => {
  it.effect("an HTTP port that browsers block is accepted with a warning", () =>
    Effect.gen(function*() {
      const { config, warnings } = yield* loadNode1({ HOLDFAST_HTTP_PORT: "10080" })
      assert.strictEqual(config.httpPort, 10_080)
      assert.deepStrictEqual(warnings, [
        `httpPort is "10080" (from HOLDFAST_HTTP_PORT): browsers and fetch block this port, so the dashboard ` +
        "and JavaScript clients cannot reach it. Choose another, such as 8081"
      ])
      // Node's fetch uses the same list, and sends nothing.
      const rejected = yield* Effect.promise(() => fetch("http://127.0.0.1:10080").catch(({ cause }) => String(cause)))
      assert.strictEqual(rejected, "Error: bad port")
      assert.deepStrictEqual((yield* loadNode1({ HOLDFAST_RPC_PORT: "10080" })).warnings, [])
    }))
})

describe("A setting's value", () => {
  const all = [
    Source.flags({ httpPort: "1001" }),
    Source.environment({ HOLDFAST_HTTP_PORT: "1002", HOLDFAST_RPC_PORT: "2002" }),
    { values: { httpPort: 1003, rpcPort: 2003, raftPort: 3003 }, place: () => "x.json", unknownNames: [] },
    profile("node1")
  ]

  it.effect("a flag overrides the environment, which overrides a file, a profile and the default", () =>
    Effect.gen(function*() {
      const { config } = yield* NodeConfig.load(all)
      assert.deepStrictEqual([config.httpPort, config.rpcPort, config.raftPort], [1001, 2002, 3003])
      assert.strictEqual(config.nodeId, NodeId.make("node1"))
      assert.strictEqual(config.timings.heartbeatMillis, 60)
    }))

  it.effect("an invalid value is an error even if a source of lower precedence has a valid value", () =>
    Effect.gen(function*() {
      const error = yield* Effect.flip(NodeConfig.load([Source.flags({ httpPort: "0" }), ...all.slice(1)]))
      assert.strictEqual(error.message, `httpPort is "0" (from --http-port), but must be a port, from 1 to 65535`)
    }))

  it.effect("an empty environment variable counts as unset", () =>
    Effect.gen(function*() {
      const { config, warnings } = yield* loadNode1({ HOLDFAST_HTTP_PORT: "", HOLDFAST_SOMETHING: "" })
      assert.strictEqual(config.httpPort, 8081)
      assert.deepStrictEqual(warnings, [])
    }))
})

describe("Every setting", () => {
  const numbers = Object.values<Setting<unknown>>(settings).filter(({ allowed }) => / from \d+ to \d+$/.test(allowed))

  it("every setting has a key, a flag and a variable with the same name", () => {
    assert.strictEqual(variableName("electionMillisMin"), "HOLDFAST_ELECTION_MILLIS_MIN")
    assert.strictEqual(flagName("electionMillisMin"), "election-millis-min")
    for (const [key, setting] of Object.entries(settings)) assert.strictEqual(setting.key, key)
    assert.isAbove(numbers.length, 20)
  })

  it.effect.each(numbers.map(({ key }) => key))(
    "%s is read from its variable and validated",
    (key) =>
      Effect.gen(function*() {
        for (const invalid of ["-1", "1.5", "1e999", "NaN", "0x10", "99999999999999999999", "ten"]) {
          const [errorText] = yield* errorsOf({ [variableName(key)]: invalid })
          assert.match(
            errorText ?? "",
            new RegExp(`^${key} is "${invalid}" \\(from ${variableName(key)}\\), but must be `)
          )
        }
      })
  )
})

describe("A node with missing settings", () => {
  it.effect("loading the configuration fails without a node ID and peers", () =>
    Effect.gen(function*() {
      const { message } = yield* Effect.flip(NodeConfig.load([]))
      assert.strictEqual(
        message,
        [
          "2 settings are wrong:",
          `  nodeId is not set: use --node-id, HOLDFAST_NODE_ID, "nodeId" in a config file, or a profile`,
          `  peers is not set: use --peers, HOLDFAST_PEERS, "peers" in a config file, or a profile`
        ].join("\n")
      )
    }))

  it.effect("the default Raft port and data directory are derived from the node ID and peers", () =>
    Effect.gen(function*() {
      const { config } = yield* NodeConfig.load([Source.flags({ nodeId: "a", peers: "a@127.0.0.1:4000" })])
      assert.deepStrictEqual(
        [config.httpPort, config.raftPort, config.rpcPort, config.dataDir],
        [8081, 4000, 7081, ".holdfast/a"]
      )
    }))
})

describe("Configuration errors", () => {
  it.effect("all configuration errors are reported at once", () =>
    Effect.gen(function*() {
      const errors = yield* errorsOf({
        HOLDFAST_NODE_ID: "-",
        HOLDFAST_HOST: "a b",
        HOLDFAST_RAFT_PORT: "65536",
        HOLDFAST_LOG_LEVEL: "loud",
        HOLDFAST_HEARTBEAT_MILLIS: "150"
      })
      assert.deepStrictEqual(errors, [
        `nodeId is "-" (from HOLDFAST_NODE_ID), but must be 1 to 64 letters, digits, dots, dashes or underscores, ` +
        "starting with a letter or digit",
        `host is "a b" (from HOLDFAST_HOST), but must be a host name or an IP address`,
        `raftPort is "65536" (from HOLDFAST_RAFT_PORT), but must be a port, from 1 to 65535`,
        `logLevel is "loud" (from HOLDFAST_LOG_LEVEL), but must be one of trace, debug, info, warn, error, none`,
        `heartbeatMillis is "150" (from HOLDFAST_HEARTBEAT_MILLIS), but must be less than half of electionMillisMin, ` +
        "which is 300 (by default)"
      ])
    }))

  it.effect("the error for a missing setting mentions an unknown variable that may be a misspelling", () =>
    Effect.gen(function*() {
      const { errors } = yield* Effect.flip(NodeConfig.load([
        Source.environment({ HOLDFAST_NODEID: "node1", HOLDFAST_PEERS: "node1@h:1" })
      ]))
      assert.deepStrictEqual(errors.map((line) => line.slice(0, 17)), ["nodeId is not set", "\"HOLDFAST_NODEID\""])
      assert.match(errors[1] ?? "", /did you mean HOLDFAST_NODE_ID\?$/)
    }))

  it.effect("configuration errors truncate long values", () =>
    Effect.gen(function*() {
      const [errorText] = yield* errorsOf({ HOLDFAST_HTTP_PORT: "9".repeat(10_000) })
      assert.isBelow(errorText?.length ?? Infinity, 250)
    }))
})

describe("A node that listens beyond loopback", () => {
  it.effect.each([{}, { HOLDFAST_INSECURE: "false" }, { HOLDFAST_CLUSTER_KEY_FILE: "" }])(
    "is refused without a key, with both remedies: %o",
    (variables) =>
      Effect.map(errorsOf({ HOLDFAST_HOST: "::", ...variables }), (errors) => {
        assert.match(errors.join(), /HOLDFAST_CLUSTER_KEY_FILE.*HOLDFAST_INSECURE=true/)
      })
  )
})

describe("Configuration warnings", () => {
  it.effect("the layer provides the configuration with the address to listen on, and the warnings", () =>
    Effect.gen(function*() {
      const sources = [Source.environment({ HOLDFAST_HOST: "::", HOLDFAST_INSECURE: "true" }), profile("node1")]
      const [{ host, joins }, { warnings }] = yield* Effect.provide(
        Effect.all([NodeConfig, ProcessConfig]),
        NodeConfig.layer(sources, { joins: true, listenHost: () => "0.0.0.0" })
      )
      assert.deepStrictEqual([host, joins], ["0.0.0.0", true])
      assert.deepStrictEqual(warnings, [
        `host is "::" (from HOLDFAST_HOST): anyone who can reach these ports can use the locks. ` +
        "A cluster key (--cluster-key-file) enables authentication"
      ])
    }))

  it.effect.each(["127.0.0.1", "127.9.9.9", "localhost", "::1"])(
    "listening on the loopback host %s causes no warning",
    (host) =>
      Effect.gen(function*() {
        assert.deepStrictEqual((yield* loadNode1({ HOLDFAST_HOST: host })).warnings, [])
      })
  )

  it.effect("listening on a public host causes no warning if the node has a cluster key", () =>
    Effect.gen(function*() {
      const secure = { HOLDFAST_HOST: "0.0.0.0", HOLDFAST_CLUSTER_KEY_FILE: "cluster.pem" }
      assert.deepStrictEqual((yield* loadNode1(secure)).warnings, [])
    }))

  it.effect("an even number of nodes, or a raftPort that differs from `peers`, causes a warning", () =>
    Effect.gen(function*() {
      const { warnings } = yield* loadNode1({
        HOLDFAST_CLUSTER_KEY_FILE: "cluster.pem",
        HOLDFAST_HOST: "h",
        HOLDFAST_PEERS: "node1@h:1,b@h:2",
        HOLDFAST_RAFT_PORT: "9"
      })
      assert.deepStrictEqual(warnings, [
        "a cluster of 2 nodes tolerates no more failures than one of 1",
        `raftPort is "9" (from HOLDFAST_RAFT_PORT), but peers connect to h:1: ` +
        "this works only if that address is forwarded here"
      ])
    }))
})

describe("A loopback host", () => {
  const peers = "node1@10.0.0.1:9081,node2@10.0.0.2:9081,node3@10.0.0.3:9081"

  it.effect("a loopback host causes a warning if peers lists another address for the node", () =>
    Effect.gen(function*() {
      const { warnings } = yield* NodeConfig.load([Source.flags({ nodeId: "node1", peers })])
      assert.deepStrictEqual(warnings, [
        `host is "127.0.0.1" (by default), which other machines cannot reach, but peers connect to 10.0.0.1:9081: ` +
        "this works only if that address is forwarded here. To accept remote connections, use --host ::"
      ])
    }))

  it.effect.each([
    { found: ["127.0.1.1", "10.0.0.1"], warns: true },
    { found: ["10.0.0.1"], warns: false },
    { found: null, warns: false }
  ])("a host name that resolves to $found causes a warning: $warns", ({ found, warns }) =>
    Effect.gen(function*() {
      const flags = { nodeId: "node1", peers: "node1@host1:9081", host: "host1", clusterKeyFile: "cluster.pem" }
      const resolve = () => Effect.fromNullishOr(found)
      const { warnings } = yield* NodeConfig.load([Source.flags(flags)], false, resolve)
      const warning = `host is "host1" (from --host) and resolves to 127.0.1.1, which other machines cannot reach, ` +
        "but peers connect to host1:9081: this works only if that address is forwarded here. To accept remote " +
        "connections, use --host ::"
      assert.deepStrictEqual(warnings, warns ? [warning] : [])
    }))

  it.effect("a node that listens on its address from `peers` gets no warning", () =>
    Effect.gen(function*() {
      const flags = { nodeId: "node1", peers, host: "10.0.0.1", clusterKeyFile: "cluster.pem" }
      assert.deepStrictEqual((yield* NodeConfig.load([Source.flags(flags)])).warnings, [])
    }))
})

it.effect.each(["", "\r"])(
  "variables that are joined by %j are reported as a file with CR line endings",
  (separator) =>
    Effect.gen(function*() {
      const [first] = yield* errorsOf({ HOLDFAST_HTTP_PORT: `8081${separator}HOLDFAST_HOST=::` })
      assert.match(first!, /^HOLDFAST_HTTP_PORT contains other variables: .* line endings/)
    })
)

describe("ownOrigins", () => {
  it.effect("ownOrigins accepts origins in the form that browsers send", () =>
    Effect.gen(function*() {
      const origins = "https://locks.example.com,http://localhost.example:8081"
      const { config } = yield* loadNode1({ HOLDFAST_OWN_ORIGINS: origins })
      assert.deepStrictEqual(config.ownOrigins, origins.split(","))
      assert.deepStrictEqual((yield* loadNode1()).config.ownOrigins, [])
    }))

  it.effect.each([
    "locks.example.com",
    "https://locks.example.com/",
    "https://Locks.example.com",
    "https://locks.example.com:443",
    "ftp://locks.example.com"
  ])("ownOrigins rejects %s", (origin) =>
    Effect.gen(function*() {
      const [errorText] = yield* errorsOf({ HOLDFAST_OWN_ORIGINS: origin })
      assert.include(errorText, "ownOrigins")
      assert.include(errorText, "must be origins as browsers send them, such as https://locks.example.com")
    }))
})
