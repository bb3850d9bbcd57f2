/**
 * Formats the result of `holdfast accounts apply` as a diff: `+` adds, `-` removes, and `~` marks a changed account.
 */
import type { DeclaredAccount } from "../../access/AccessState.ts"
import type { AccountsApplied } from "../../api/AccessEndpoints.ts"
import type { Style } from "../output/Style.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { truncatedList } from "../requests/AccessRequests.ts"

type Change = AccountsApplied["changes"][number]

const colors = { "+": "green", "-": "red", "~": "yellow" } as const

export const diffOf = ({ changes, dryRun, unlisted }: AccountsApplied, style: Style): string => {
  const line = (indent: string, sign: keyof typeof colors, text: string) =>
    indent + style(colors[sign], `${sign} ${escapeForTerminal(text)}`)
  const lines = changes.flatMap((change) => {
    const [before, after] = [factsOf(change.before), factsOf(change.after)]
    const keys = change.revokedKeys === 0
      ? []
      : [`${change.revokedKeys} access key${change.revokedKeys > 1 ? "s" : ""}`]
    return [
      line("", signOf(change), `account ${change.account}`),
      ...[...before.filter((fact) => !after.includes(fact)), ...keys].map((fact) => line("    ", "-", fact)),
      ...after.filter((fact) => !before.includes(fact)).map((fact) => line("    ", "+", fact))
    ]
  })
  const kept = unlisted.length === 0 ? [] : [`Not in the file, and kept without --prune: ${truncatedList(unlisted)}`]
  return [...lines, ...lines.length > 0 ? [""] : [], summaryOf(changes, dryRun), ...kept].join("\n")
}

const signOf = ({ after, before }: Change): keyof typeof colors => before === null ? "+" : after === null ? "-" : "~"

const factsOf = (account: DeclaredAccount | null): ReadonlyArray<string> =>
  account === null ? [] : [
    ...account.may.map((permission) => `permission ${permission}`),
    ...Object.entries(account.limits ?? {}).map(([name, max]) => `limit ${name} ${max}`),
    ...(account.identities ?? []).map(({ issuer, subject }) => `identity ${issuer} ${subject}`)
  ]

const summaryOf = (changes: ReadonlyArray<Change>, dryRun: boolean): string => {
  if (changes.length === 0) return "No changes."
  const [created, changed, removed] = ["+", "~", "-"].map((sign) =>
    changes.filter((one) => signOf(one) === sign).length
  )
  return dryRun
    ? `Dry run: ${created} to create, ${changed} to change, ${removed} to remove. Nothing was changed.`
    : `Applied: ${created} created, ${changed} changed, ${removed} removed.`
}
