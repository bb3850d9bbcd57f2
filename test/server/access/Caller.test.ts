/** Tests which connections count as private, and how credentials map to an account. */
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as AccessKeyFormat from "../../../src/access/AccessKeyFormat.ts"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import * as Caller from "../../../src/server/access/Caller.ts"
import { PresentedToken } from "../../../src/server/identity/PresentedToken.ts"
import { stub } from "../../support/Stub.ts"

const jwt = "e30.e30.c2ln"

it("Only a complete loopback address counts as this machine", () => {
  const local = ["::1", "127.0.0.1", "127.10.20.30", "::ffff:127.0.0.1"]
  const remote = ["", "::10", "fd00::1", "10.0.0.1", "64:ff9b::127.0.0.1", "127.0.0.1.example"]
  expect([...local, ...remote].filter(Caller.isOnThisMachine)).toEqual(local)
})

it.effect.each([
  { from: "10.0.0.1", isEncrypted: true, isPrivate: true },
  { from: "10.0.0.1", isPrivate: false },
  { from: "10.0.0.1", isProxied: true, isPrivate: true },
  { from: "::1", isPrivate: true },
  { from: "::1", wasPlaintext: true, isPrivate: false }
])("A connection is private only with TLS, a trusted proxy or loopback: %j", (connection) =>
  Effect.gen(function*() {
    const { from, isEncrypted = false, isPrivate, isProxied, wasPlaintext } = connection
    const setting = isProxied ? "proxied" : "loopback"
    const callerOf = yield* Effect.provideService(Caller.makeCallerOf, Caller.PlainHttp, setting)
    const token = new PresentedToken(jwt)
    expect(["hash", token].map((credential) => callerOf(stub({ from, isEncrypted }), credential, wasPlaintext)))
      .toEqual([{ key: "hash", from, isPrivate }, { key: null, token, from, isPrivate }])
  }))

it.effect("A credential is the hash of a key, or a token without the surrounding white space", () =>
  Effect.gen(function*() {
    const key = AccessKeyFormat.make(new Uint8Array(16), "0".repeat(64))
    expect([AccessKeyFormat.format(key), "password"].map(Caller.credentialIn)).toEqual([
      AccessKeyFormat.hashOf(key),
      null
    ])
    const token = Caller.credentialIn(` ${jwt}\n`)
    assert(token instanceof PresentedToken)
    const verify = (detail: string) => Effect.succeed({ _tag: "Foreign", detail } as const)
    yield* token.verify({ issuers: [], verify }, () => new AccessTable(), Effect.void)
    assert.strictEqual(token.ignoredBecause, jwt)
  }))

it("A new credential replaces both the key and the token", () => {
  const token = new PresentedToken(jwt)
  const caller = { ...Caller.noCredentials, key: "old", token }
  const connection = { isOperator: false, isPrivate: false, from: "" }
  expect(Caller.withCredential(caller, "new")).toEqual({ ...connection, key: "new" })
  expect(Caller.withCredential(caller, token)).toEqual({ ...connection, key: null, token })
})

it.each(
  [
    ["the node itself", "operator", Caller.internalCaller],
    ["an unknown key", "", { key: "unknown" }],
    ["an unmapped token", "", { token: { ignoredBecause: null, account: null } }],
    ["a mapped token", "worker", { token: { ignoredBecause: null, account: "worker" } }],
    ["a token of an unknown issuer", null, { token: { ignoredBecause: "unknown issuer", account: null } }]
  ] as const
)("The sessions of %s belong to the account %j", (_, account, credentials) => {
  assert.strictEqual(Caller.accountOf(new AccessTable(), stub({ ...Caller.noCredentials, ...credentials })), account)
})
