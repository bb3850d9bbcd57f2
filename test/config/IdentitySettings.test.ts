/** The settings for workload identity: their defaults, their syntax, and the insecure values that they reject. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { errorsOf, loadNode1 } from "./reading.ts"

it.effect("By default, a node has no issuer, even inside a Kubernetes pod", () =>
  Effect.map(loadNode1({ KUBERNETES_SERVICE_HOST: "127.0.0.1" }), ({ config }) => assert.isNull(config.identity)))

it.effect("oidcIssuers accepts kubernetes, a URL, and a URL with its key set, with spaces after the commas", () =>
  Effect.gen(function*() {
    const issuers = "kubernetes, https://a.example/id/1/, https://b.example=https://c.example/keys?v=2"
    const { config } = yield* loadNode1({ HOLDFAST_OIDC_ISSUERS: issuers, HOLDFAST_OIDC_CA_FILE: "ca.pem" })
    const trust = { caFile: "ca.pem", trustsDefaultCas: true }
    assert.deepStrictEqual(config.identity, {
      issuers: [
        {
          _tag: "Kubernetes",
          name: "kubernetes",
          apiUrl: "https://kubernetes.default.svc",
          credentialsDir: "/var/run/secrets/kubernetes.io/serviceaccount"
        },
        { _tag: "Oidc", name: "https://a.example/id/1/", keysUrl: null, ...trust },
        { _tag: "Oidc", name: "https://b.example", keysUrl: "https://c.example/keys?v=2", ...trust }
      ],
      audiences: ["holdfast"],
      algorithms: ["RS256", "ES256"],
      keysAgeMillisMax: 3_600_000
    })
  }))

it.effect("With only one https:// issuer, oidcCaFile replaces the default CAs", () =>
  Effect.map(
    loadNode1({ HOLDFAST_OIDC_ISSUERS: "kubernetes,https://a.example", HOLDFAST_OIDC_CA_FILE: "ca.pem" }),
    ({ config }) => assert.propertyVal(config.identity?.issuers[1], "trustsDefaultCas", false)
  ))

it.effect.each([
  ["HOLDFAST_OIDC_ISSUERS", "http://a.example"],
  ["HOLDFAST_OIDC_ISSUERS", "https://a.example=http://b.example/keys"],
  ["HOLDFAST_OIDC_ISSUERS", "https://user@a.example"],
  ["HOLDFAST_OIDC_ISSUERS", "k8s"],
  ["HOLDFAST_OIDC_ALGORITHMS", "RS256,HS256"],
  ["HOLDFAST_OIDC_ALGORITHMS", "none"],
  ["HOLDFAST_KUBERNETES_API_URL", "http://127.0.0.1:8080"]
])(
  "The insecure or malformed setting %j is rejected",
  ([variable = "", value = ""]) =>
    Effect.map(
      errorsOf({ [variable]: value }),
      (errors) => assert.include(errors.join(), `(from ${variable}), but must be`)
    )
)
