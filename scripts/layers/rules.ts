/**
 * Which layers may import which others, as rules of dependency-cruiser. Imports go in one direction, from the command
 * line down to the two pure cores, and never in a circle. All other imports are forbidden.
 */
import type { IForbiddenRuleType } from "dependency-cruiser"

interface Layer {
  readonly name: string
  /** Patterns of what it may import of `src/` besides itself. */
  readonly may: ReadonlyArray<string>
  readonly why: string
}

// What a command gives to a node of its own process, beside the assembly.
const assemblies = "^src/server/((SingleNode|DevNode)|metrics/RuntimeProbe)\\.ts$"

const layers: ReadonlyArray<Layer> = [
  { name: "data", may: [], why: "bytes and tables know nothing of what they hold" },
  { name: "net", may: [], why: "connections prove who is at their other end, whatever is said on them" },
  { name: "raft", may: [], why: "consensus knows nothing of locks, nodes or the world" },
  { name: "lock", may: ["^src/data/"], why: "the lock state machine knows nothing of consensus, nodes or the world" },
  { name: "spec", may: [], why: "the specification is compared with the product, so it shares nothing with it" },
  { name: "access", may: [], why: "who may do what is known without consensus, locks or the world" },
  {
    name: "node",
    may: ["^src/(data|net|raft|lock|access)/"],
    why: "the shell joins the two cores and knows nobody above it"
  },
  {
    name: "api",
    may: ["^src/(data|raft|lock|access)/", "^src/net/(Framing|WireSchema)\\.ts$"],
    why: "schemas and endpoints, which clients import without a server"
  },
  {
    name: "client",
    may: ["^src/(data|net|api|access)/", "^src/node/config/(ConfigFile|FileFault|Nearest|ReadFault)\\.ts$"],
    why: "a client speaks the API and carries no server with it"
  },
  { name: "fencing", may: [], why: "what refuses a stale token needs no client and no server" },
  { name: "dashboard", may: ["^src/api/"], why: "the dashboard talks to a node over HTTP, and imports only API types" },
  {
    name: "learn",
    may: ["^src/(data|raft|lock)/", "^src/node/time/LeaderClock\\.ts$", "^src/sim/Rng\\.ts$"],
    why: "the page that teaches Raft runs the cores in a browser, and nothing that needs a machine"
  },
  { name: "server", may: ["^src/(data|net|api|node|raft|lock|access)/"], why: "handlers turn requests into proposals" },
  {
    name: "testing",
    may: ["^src/(data|client|server|api|node|lock|access)/"],
    why: "a cluster in memory is made of what is there"
  },
  {
    name: "cli",
    may: ["^src/(net|client|api|node|access)/", "^src/sim/Show\\.ts$", assemblies],
    why: "commands start assemblies and use clients"
  }
]

/** What a layer has for older releases stands together in `src/older/`, in a folder of its name. */
const withOlder = (pattern: string): string => pattern.replace("^src/", "^src/(older/)?")

const layerRules = layers.map(({ may, name, why }): IForbiddenRuleType => ({
  name: `layer-${name}`,
  comment: why,
  severity: "error",
  from: { path: withOlder(`^src/${name}/`) },
  to: { path: "^src/", pathNot: [`^src/${name}/`, ...may].map(withOlder) }
}))

// Which names a pure core may take from these modules is a rule of `.oxlintrc.json`: dependency-cruiser
// sees files, and not names.
const effectData = "(^|/)node_modules/effect/dist/(index|[A-Z]\\w+|encoding/(index|SchemaBinary))\\.js$"

const otherRules: ReadonlyArray<IForbiddenRuleType> = [
  {
    name: "pure-core",
    comment: "data, raft, lock and spec reach no disk, clock, randomness or socket",
    severity: "error",
    from: { path: "^src/(data|raft|lock|spec)/" },
    to: { pathNot: ["^src/", effectData] }
  },
  {
    name: "entries",
    comment: "what a program imports from the package is the client's side and carries no server",
    severity: "error",
    from: { path: "^src/[^/]+$", pathNot: "^src/testing\\.ts$" },
    to: { path: "^src/", pathNot: ["^src/(index|promise|fencing)\\.ts$", "^src/(older/)?(client|api|fencing)/"] }
  },
  {
    name: "no-testing",
    comment: "only the tests of programs take the cluster in memory, by its own entry",
    severity: "error",
    from: { path: "^src/", pathNot: "^src/(promise/)?testing(/|\\.ts$)" },
    to: { path: "^src/testing(/|\\.ts$)" }
  },
  {
    name: "no-sim",
    comment: "the simulators import the product, and of that only the command that shows one imports them",
    severity: "error",
    from: { path: "^src/", pathNot: ["^src/(sim|learn)/", "^src/cli/commands/Simulate\\.ts$"] },
    to: { path: "^src/sim/" }
  },
  {
    name: "no-spec",
    comment: "the specification judges the product; only a simulator, a test or a tool asks it",
    severity: "error",
    from: { path: "^src/", pathNot: "^src/(spec|sim)/" },
    to: { path: "^src/spec/" }
  },
  {
    name: "no-tools",
    comment: "the product imports nothing but itself and its declared dependencies",
    severity: "error",
    from: { path: "^src/" },
    to: { pathNot: ["^src/", "(^|/)node_modules/"], dependencyTypesNot: ["core", "unknown"] }
  },
  {
    name: "no-dev-dependency",
    comment:
      "what the product imports is in the package; a further one needs an ADR. The build puts a page for that file",
    severity: "error",
    from: { path: "^src/", pathNot: "^src/server/http/(LearnFile|DashboardFiles)\\.ts$" },
    to: {
      dependencyTypes: ["npm-dev", "npm-no-pkg", "npm-unknown"],
      pathNot: "(^|/)node_modules/(effect|@effect/platform-node|@peculiar/asn1-(schema|x509)|htm|preact|uplot)/"
    }
  },
  {
    name: "no-circle",
    comment: "files that need each other to be loaded; a circle of types alone, as of a lock and its claims, is none",
    severity: "error",
    from: {},
    to: { circular: true, viaOnly: { dependencyTypesNot: ["type-only"] } }
  },
  {
    name: "no-unresolved",
    comment: "an import that leads nowhere hides the layer it belongs to",
    severity: "error",
    from: {},
    to: { couldNotResolve: true }
  }
]

export const rules: ReadonlyArray<IForbiddenRuleType> = [...layerRules, ...otherRules]
