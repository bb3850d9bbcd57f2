/** The accounts file: the forms in which people save it, and the line of each error. */
import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import { parse } from "../../src/cli/accounts/AccountsFile.ts"

const sample = `accounts:
  billing:
    permissions:
      - acquire:billing/*
    limits:
      locks: 10
    identities:
      - issuer: kubernetes
        subject: system:serviceaccount:billing:worker
`

const identities = [{ issuer: "kubernetes", subject: "system:serviceaccount:billing:worker" }]
const content = { permissions: ["acquire:billing/*"], limits: { locks: 10 }, identities }

const errorsIn = (text: string | Buffer): ReadonlyArray<string> =>
  Result.match(parse(Buffer.from(text)), {
    onSuccess: () => [],
    onFailure: (errors) => errors.map(({ line, message }) => `${line}: ${message}`)
  })

const forms: ReadonlyArray<readonly [string, (text: string) => Buffer]> = [
  ["LF", (text) => Buffer.from(text)],
  ["CRLF and a byte order mark", (text) => Buffer.from(`\uFEFF${text.replaceAll("\n", "\r\n")}`)],
  ["CR", (text) => Buffer.from(text.replaceAll("\n", "\r"))]
]

it.each(forms)("A file with %s has the same accounts and the same line numbers", (_, save) => {
  assert.deepStrictEqual(Result.getOrThrow(parse(save(sample))), [
    { account: "billing", may: content.permissions, limits: content.limits, identities }
  ])
  assert.match(errorsIn(save(sample.replace("10", "-1"))).join(), /^6: `locks` must be a whole number/)
})

it("A JSON file that is indented with tabs has the same accounts as its YAML form", () => {
  const json = JSON.stringify({ accounts: { billing: content } }, null, "\t")
  assert.deepStrictEqual(parse(Buffer.from(json)), parse(Buffer.from(sample)))
})

it("Anchors and merge keys are resolved, and a numeric account name is kept as written", () => {
  const text = "accounts:\n  007: &base\n    permissions: [see]\n  b:\n    <<: *base\n    limits:\n"
  const accounts = Result.getOrThrow(parse(Buffer.from(text)))
  assert.deepStrictEqual(accounts.map(({ account, may }) => [account, may]), [["007", ["see"]], ["b", ["see"]]])
})

it.each<readonly [string, string | Buffer, string]>([
  ["no content", "", "1: `accounts` must be a map"],
  ["nothing under accounts", "# none\naccounts:\n", "2: `accounts` must be a map"],
  ["a list of accounts", "accounts:\n  - name: a\n", "1: `accounts` must be a map"],
  ["a tab as indentation", sample.replace("    limits", "\tlimits"), "5: Tabs are not allowed"],
  ["a second document", `${sample}---\n${sample}`, "10: the file must contain only one YAML document"],
  ["a repeated account", `${sample}  billing: {}\n`, "10: Map keys must be unique"],
  ["a misspelled field", sample.replace("limits", "limit"), "5: unknown field `limit`: did you mean `limits`?"],
  ["an unknown limit", sample.replace("locks", "memory"), "6: unknown field `memory`: use `sessions`"],
  ["a quoted limit", sample.replace("10", "\"10\""), "6: `locks` must be a whole number"],
  ["an unknown permission", sample.replace("acquire", "take"), "4: \"take:billing/*\" is not a permission"],
  ["a space in a permission", sample.replace("acquire:", "acquire: "), "4: a permission must be a string"],
  ["a space in a quoted permission", sample.replace(/acquire.*/, "'acquire: x/*'"), "4: a permission must be a string"],
  ["misspelled permissions", sample.replace("permissions", "permission"), "3: unknown field `permission`: did you"],
  ["an unquoted star", sample.replace("acquire:billing/*", "*all"), "4: *all refers to no anchor"],
  ["no permissions", "accounts:\n  a: {}\n", "2: `permissions` must be a list of 1 to 64"],
  ["a reserved name", sample.replace("billing", "operator"), "2: \"operator\" must be"],
  ["an issuer without TLS", sample.replace("kubernetes", "http://a"), "8: `issuer` must be kubernetes or an https://"],
  ["a wildcard subject", sample.replace("worker", "*"), "9: `subject` must be"],
  ["a prefix without a separator", sample.replace("subject", "subjectPrefix"), "9: `subjectPrefix` must be"],
  ["a prefix that is only a separator", sample.replace(/subject.*/, "subjectPrefix: /"), "9: `subjectPrefix` must be"],
  ["a subject and a prefix", `${sample}        subjectPrefix: "a:"\n`, "8: an identity has either"],
  ["a subject with a lone surrogate", sample.replace(/system:.*/, String.raw`"a\ud800"`), "9: `subject` must be"],
  ["a numeric subject", sample.replace(/system.*/, "104729384756102938475"), "9: `subject` must be"],
  ["an identity of anonymous", sample.replace("billing", "anonymous"), "8: anonymous stands for"],
  ["an identity in two accounts", sample + sample.replace("accounts:\n  billing", "  other"), "16: the subject"],
  ["UTF-16", Buffer.from(`\uFEFF${sample}`, "utf16le"), "1: the accounts file is not in UTF-8: save it in UTF-8"],
  ["Latin-1 text", Buffer.from(`${sample}# Büro\n`, "latin1"), "10: the accounts file is not in UTF-8"]
])("A file with %s is rejected with the line and the cause", (_, text, error) => {
  assert.strictEqual(errorsIn(text)[0]?.slice(0, error.length), error)
})

it("All errors of a file are reported at once, in line order", () => {
  const text = sample.replace("worker", "*").replace("10", "ten").replace("acquire", "take")
  assert.deepStrictEqual(errorsIn(text).map((error) => Number.parseInt(error)), [4, 6, 9])
})

const ofGitHub = (field: string) => sample.replace("kubernetes", "https://github.example").replace(/subject.*/, field)

it.each<readonly [string, string, string | undefined]>([
  ["a service account", sample, undefined],
  ["a namespace", sample.replace(/subject.*/, `subjectPrefix: "system:serviceaccount:billing:"`), undefined],
  ["an organization", ofGitHub("subjectPrefix: repo:acme/"), undefined],
  ["a thousands separator", sample.replace("10", "1.000"), "6: 1.000 is read as 1:"],
  ["a leading zero", sample.replace("10", "010"), "6: 010 is read as 10:"],
  ["a short Kubernetes subject", sample.replace("system:serviceaccount:", ""), `8: "billing:worker" can never match`],
  ["a short Kubernetes prefix", sample.replace(/subject.*/, "subjectPrefix: billing/"), `8: "billing/" can never`],
  ["typographic quotes", ofGitHub("subject: “a”"), `8: "“a”" will probably never match`],
  ["a trailing space", ofGitHub(`subject: "a "`), `8: "a " will probably never match`],
  ["a prefix for all repositories", ofGitHub(`subjectPrefix: "repo:"`), `8: the prefix "repo:" may match every token`]
])("A file with %s is accepted, with a warning only if that is probably a mistake", (_, text, expected) => {
  const warnings: Array<string> = []
  Result.getOrThrow(parse(Buffer.from(text), ({ line, message }) => warnings.push(`${line}: ${message}`)))
  assert.deepStrictEqual(warnings.map((one) => one.slice(0, expected?.length)), expected ? [expected] : [])
})
