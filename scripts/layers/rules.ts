/**
 * The allowed imports between layers, as dependency-cruiser rules. Imports point one way, from the command line down
 * to the pure cores, and never form a cycle at load time. All other imports are forbidden.
 */
import type { IForbiddenRuleType } from "dependency-cruiser"

interface Layer {
  readonly name: string
  /** Patterns for the parts of `src/` that the layer may import, besides itself. */
  readonly may: ReadonlyArray<string>
  readonly why: string
}

/** What a command needs to run a node in its own process. */
const assemblies = "^src/(assembly/\\w+|server/metrics/RuntimeProbe)\\.ts$"

const belowNode = "data|net|time|limiters|config|transport|storage|raft|lock|access"

const protocols = ["http", "rpc", "redis", "etcd"]

const layers: ReadonlyArray<Layer> = [
  { name: "data", may: [], why: "byte codecs and data structures are generic" },
  {
    name: "net",
    may: ["^src/(data|time|limiters)/"],
    why: "sockets, TLS and framing are independent of any protocol"
  },
  { name: "time", may: [], why: "timers depend only on the clock service" },
  { name: "limiters", may: ["^src/(data|time)/"], why: "budgets, semaphores and schedulers are generic" },
  { name: "raft", may: [], why: "consensus is independent of locks and I/O" },
  { name: "lock", may: ["^src/data/"], why: "the lock state machine is independent of consensus and I/O" },
  { name: "spec", may: [], why: "the specification is compared with the product, so it shares no code with it" },
  { name: "access", may: [], why: "accounts and permissions are independent of consensus, locks and I/O" },
  {
    name: "config",
    may: [
      "^src/(data|raft|lock)/",
      "^src/transport/(Transport|keys/(OperatorCertificate|PkiPeerAuthentication))\\.ts$"
    ],
    why: "settings import only the types of what they configure"
  },
  { name: "storage", may: ["^src/(data|raft|config)/"], why: "the stores are replaceable layers below the node" },
  {
    name: "transport",
    may: ["^src/(data|net|time|raft|config)/", "^src/storage/(PeerVersion|StoreHighWaterMark)\\.ts$"],
    why: "the transport is a replaceable layer below the node"
  },
  { name: "node", may: [`^src/(${belowNode})/`], why: "the node joins the two cores and is independent of clients" },
  {
    name: "api",
    may: ["^src/(data|raft|lock|access)/", "^src/net/(Framing|SchemaValidatedCodec)\\.ts$"],
    why: "clients import schemas and endpoints without a server"
  },
  {
    name: "client",
    may: ["^src/(data|net|api|access)/", "^src/config/(SpellingSuggestion|TextFile)\\.ts$"],
    why: "a client uses the API and includes no server"
  },
  { name: "fencing", may: [], why: "a fence needs neither a client nor a server" },
  { name: "dashboard", may: ["^src/api/"], why: "the dashboard talks to a node over HTTP, and imports only API types" },
  {
    name: "learn",
    may: ["^src/(data|raft|lock)/", "^src/node/time/LeaderClock\\.ts$", "^src/sim/Rng\\.ts$"],
    why: "the Raft tutorial runs the cores in a browser"
  },
  { name: "server", may: [`^src/(${belowNode}|api|node)/`], why: "the services are independent of any port" },
  { name: "ports", may: [`^src/(${belowNode}|api|node|server)/`], why: "ports translate protocols into service calls" },
  {
    name: "assembly",
    may: [`^src/(${belowNode}|api|node|server|ports)/`],
    why: "the composition root combines the layers of a node"
  },
  {
    name: "testing",
    may: ["^src/(data|client|server|api|node|lock|access|ports/rpc|transport/keys)/", "^src/net/ClientMemory\\.ts$"],
    why: "the in-memory cluster is assembled from the production parts"
  },
  {
    name: "cli",
    may: [
      "^src/(net|time|config|client|api|node|access|storage|transport/keys)/",
      "^src/data/Lazy\\.ts$",
      "^src/dashboard/LossCoverage\\.ts$",
      "^src/sim/DemoRun\\.ts$",
      assemblies
    ],
    why: "commands start assemblies and use clients"
  }
]

const layerRules = layers.map(({ may, name, why }): IForbiddenRuleType => ({
  name: `layer-${name}`,
  comment: why,
  severity: "error",
  from: { path: `^src/${name}/` },
  to: { path: "^src/", pathNot: [`^src/${name}/`, ...may] }
}))

// dependency-cruiser sees only files, so `.oxlintrc.json` restricts the names that a pure core imports from these.
const effectData = "(^|/)node_modules/effect/dist/(index|[A-Z]\\w+|encoding/(index|Crc32|SchemaBinary))\\.js$"

const otherRules: ReadonlyArray<IForbiddenRuleType> = [
  {
    name: "separate-ports",
    comment: "a port reaches the node through the guarded services, and never imports another port",
    severity: "error",
    from: { path: `^src/ports/(${protocols.join("|")})/` },
    to: {
      path: [`^src/ports/(${protocols.join("|")})/`, "^src/node/RaftNode\\.ts$"],
      pathNot: "^src/ports/$1/"
    }
  },
  {
    name: "one-inbox",
    comment: "only the modules of the node's main loop step the Raft core, so no event bypasses the inbox",
    severity: "error",
    from: {
      path: "^src/(node|server|ports|assembly|transport|storage)/",
      pathNot: "^src/node/(Turn|Proposer|Administration|requests/Reads)\\.ts$"
    },
    to: { path: "^src/raft/RaftCore\\.ts$" }
  },
  {
    name: "pure-core",
    comment: "data, raft, lock and spec reach no disk, clock, randomness or socket",
    severity: "error",
    from: { path: "^src/(data|raft|lock|spec)/" },
    to: { pathNot: ["^src/", effectData] }
  },
  {
    name: "entries",
    comment: "the package's entry points include no server",
    severity: "error",
    from: { path: "^src/[^/]+$", pathNot: "^src/testing\\.ts$" },
    to: { path: "^src/", pathNot: ["^src/(index|promise|fencing)\\.ts$", "^src/(client|api|fencing)/"] }
  },
  {
    name: "no-testing",
    comment: "only the testing entry points import the in-memory cluster",
    severity: "error",
    from: { path: "^src/", pathNot: "^src/(promise/)?testing(/|\\.ts$)" },
    to: { path: "^src/testing(/|\\.ts$)" }
  },
  {
    name: "no-sim",
    comment: "of the product, only the simulate command and the tutorial import the simulator",
    severity: "error",
    from: { path: "^src/", pathNot: ["^src/(sim|learn)/", "^src/cli/commands/Simulate\\.ts$"] },
    to: { path: "^src/sim/" }
  },
  {
    name: "no-spec",
    comment: "only simulators, tests and tools import the specification",
    severity: "error",
    from: { path: "^src/", pathNot: "^src/(spec|sim)/" },
    to: { path: "^src/spec/" }
  },
  {
    name: "no-tools",
    comment: "the product imports nothing but itself and its declared dependencies",
    severity: "error",
    from: { path: "^src/" },
    // The supervisor of `holdfast run` must be JavaScript, and shares one module with the command.
    to: { pathNot: ["^src/", "^bin/job\\.js$", "(^|/)node_modules/"], dependencyTypesNot: ["core", "unknown"] }
  },
  {
    name: "no-dev-dependency",
    comment: "a new dependency needs an ADR. The build replaces the two exempt files with static assets",
    severity: "error",
    from: { path: "^src/", pathNot: "^src/ports/http/(TutorialHtmlBuilder|DashboardFiles)\\.ts$" },
    to: {
      dependencyTypes: ["npm-dev", "npm-no-pkg", "npm-unknown"],
      pathNot: [
        "(^|/)node_modules/(effect|@effect/platform-node|@peculiar/asn1-(schema|x509)|htm|jose|preact|uplot|yaml)/",
        "(^|/)node_modules/(@exodus/bytes|fastest-levenshtein|https-proxy-agent)/"
      ]
    }
  },
  {
    name: "no-circle",
    comment: "no import cycle at load time. A cycle of type imports is allowed",
    severity: "error",
    from: {},
    to: { circular: true, viaOnly: { dependencyTypesNot: ["type-only"] } }
  },
  {
    name: "no-engine-cycle",
    comment: "the client's engine has no import cycle, even through types: move the shared type down",
    severity: "error",
    from: { path: "^src/client/engine/" },
    to: { circular: true }
  },
  {
    name: "no-unresolved",
    comment: "an unresolved import cannot be checked",
    severity: "error",
    from: {},
    to: { couldNotResolve: true }
  }
]

export const rules: ReadonlyArray<IForbiddenRuleType> = [...layerRules, ...otherRules]
