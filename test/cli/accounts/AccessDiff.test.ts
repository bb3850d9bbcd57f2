/** Which differences between two access tables widen access. */
import { assert, describe, it } from "@effect/vitest"
import { type Account, mappingOf } from "../../../src/access/AccessState.ts"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { allAccess, widerAccess } from "../../../src/cli/accounts/AccessDiff.ts"
import { key, secured } from "../kubernetes/Fixtures.ts"

const now = 1_000
const prefix = mappingOf({ issuer: "k8s", subjectPrefix: "billing:" })
const worker = { issuer: "k8s", subject: "billing:worker" }

type Accounts = ReadonlyArray<Partial<Account>>

const cases: ReadonlyArray<readonly [title: string, restored: Accounts, current: Accounts, wider: Array<string>]> = [
  ["lists a revoked key", [{ keys: [key("a"), key("b")] }], [{ keys: [key("b")] }], ["key a of account ci (admin)"]],
  ["lists the key of a removed account", [{ keys: [key("a")] }], [], ["key a of account ci (admin)"]],
  ["ignores a revoked key that has expired", [{ keys: [key("a", now)] }], [], []],
  ["ignores newer keys and accounts", [{}], [{ keys: [key("a")] }, { name: "new", identities: [worker] }], []],
  [
    "lists narrowed permissions",
    [{ may: ["operate", "acquire:a/*", "free:a/b", "look:a/b"] }],
    [{ may: ["see", "acquire:a/", "acquire:a/b*"] }],
    ["operate", "acquire:a/*", "free:a/b"].map((permission) => `permission ${permission} of account ci`)
  ],
  ["ignores permissions that a newer one implies", [{ may: ["see", "free:a/*"] }], [{ may: ["admin"] }], []],
  [
    "lists removed anonymous access",
    [{ name: "anonymous", may: ["see"] }],
    [],
    ["permission see of account anonymous"]
  ],
  ["ignores an identity that a newer prefix covers", [{ identities: [worker] }], [{ identities: [prefix] }], []],
  [
    "lists a narrowed identity prefix",
    [{ identities: [prefix] }],
    [{ identities: [worker] }],
    ["identity k8s billing:* of account ci (admin)"]
  ],
  [
    "lists an identity that was moved from a prefix to a weaker account",
    [{ identities: [prefix] }],
    [{ identities: [prefix] }, { name: "weak", may: ["see"], identities: [worker] }],
    ["identity k8s billing:worker of account ci (admin)"]
  ]
]

describe("widerAccess", () => {
  it.each(cases)("%s", (_, restored, current, wider) => {
    assert.deepStrictEqual(widerAccess(secured(1, ...restored), secured(2, ...current), now), wider)
  })

  it("lists disabled authentication only if the current cluster requires authentication", () => {
    assert.match(widerAccess(new AccessTable(), secured(0), now).join(), /authentication is disabled/)
    assert.isEmpty(widerAccess(new AccessTable(), new AccessTable(), now))
    assert.isEmpty(widerAccess(secured(1, { name: "anonymous" }), new AccessTable(), now))
  })
})

it("allAccess lists valid keys, identities and anonymous access", () => {
  const table = secured(1, { keys: [key("a"), key("b", now)], identities: [worker] }, { name: "anonymous" })
  assert.deepStrictEqual(allAccess(table, now), [
    "key a of account ci (admin)",
    "identity k8s billing:worker of account ci (admin)",
    "permission admin of account anonymous"
  ])
  assert.match(allAccess(new AccessTable(), now).join(), /authentication is disabled/)
})
