/** Which clients' renewals are exempt from the routine pace. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { encoding } from "../../../src/ports/rpc/Outcomes.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { ClientRegistry } from "../../../src/server/clients/ClientRegistry.ts"
import { makePerform } from "../../../src/server/locks/SessionOperations.ts"
import { ClientStream } from "../../../src/server/streams/ClientStream.ts"
import { stub } from "../../support/Stub.ts"

const identity = "id=1&library=holdfast-go&version=0.5.0"

const makeNode = () => {
  const proposed: Array<boolean | undefined> = []
  const node: Pick<Parameters<typeof makePerform>[0], "propose"> = {
    propose: (_command, _wait, _settle, sender) => {
      proposed.push(sender?.isPrompt)
      return () => false
    }
  }
  return { proposed, perform: makePerform(stub(node), stub({ isDone: false, watch: () => {} }), () => {}) }
}

it.each([
  [undefined, true],
  ["curl/8.5.0", true],
  ["holdfast-go/0.4.0", true],
  ["id=1&library=billing&version=0.5.0", true],
  [identity, false]
])("a renewal with the agent %j is prompt: %j", (agent, expected) => {
  const { perform, proposed } = makeNode()
  perform({ _tag: "RenewSession" }, stub({ caller: { ...noCredentials, agent } }), () => {})
  assert.deepStrictEqual(proposed, [expected])
})

it("the renewals of an RPC client are prompt until it identifies itself as a package", () => {
  const { perform, proposed } = makeNode()
  const stream = new ClientStream({
    now: () => 0,
    registration: new ClientRegistry(stub({ now: () => 0 })).add("rpc", { caller: noCredentials }),
    encoding,
    caller: noCredentials,
    locks: stub({ perform, sessionOf: () => ({ session: "" }) }),
    budgetRead: (read) => read,
    waitMillisMax: 0,
    fork: Effect.runFork,
    onItems: () => {}
  })
  stream.start({ _tag: "RenewSession", id: 1 }, "session")
  stream.start({ _tag: "Ping", id: 2, client: identity })
  stream.start({ _tag: "RenewSession", id: 3 }, "session")
  assert.deepStrictEqual(proposed, [true, false])
})
