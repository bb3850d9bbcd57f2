/**
 * Generates `docs/reference/settings.md` from the setting definitions.
 */
import { flagName, type Setting, variableName } from "../../src/config/SettingDefinition.ts"
import { sections } from "../../src/config/Settings.ts"

const head = `# Settings

This page lists every configuration setting of a node. Each can be set with a flag of \`holdfast start\`, an
environment variable, or a key in the JSON file that \`--config\` specifies:

\`\`\`jsonc
{
  // comments are allowed
  "nodeId": "node1",
  "peers": ["node1@10.0.0.1:9081", "node2@10.0.0.2:9081", "node3@10.0.0.3:9081"],
  "httpPort": 8081
}
\`\`\`

The order of precedence is flags, environment variables, the file, then \`--profile\`. An empty variable or a \`null\`
in the file counts as unset. An invalid value prevents the node from starting, and the error names the setting, its
value, its source and the allowed values. The file may be in UTF-8, or in UTF-16 with a byte order mark.

Use the same values on all nodes of a cluster, except for names, addresses and directories. Separate environment
variables enable [tracing](../operate/monitoring.md#traces) and
[joining](../operate/membership.md#bootstrap-a-cluster) (\`HOLDFAST_JOIN\`).
`

const tail = `
<!-- Made from src/config/Settings.ts by \`npm run docs:reference\`. -->
`

/** The separator in a setting's description before the explanation of a computed default. */
const derived = "; by default "

const rowOf = ({ about, allowed, fallback, key }: Setting<unknown>): string => {
  const [sentence, otherwise = "required without a profile"] = about.split(derived)
  const value = fallback === null ? otherwise : `\`${String(fallback)}\``
  return `| \`${key}\` | \`--${flagName(key)}\` | \`${variableName(key)}\` | ${value} | ${allowed} | ${sentence} |`
}

const tableOf = ([title, settings]: readonly [string, Readonly<Record<string, Setting<unknown>>>]): string =>
  [
    `\n## ${title}\n`,
    "| key | flag | variable | default | allowed | what it is |",
    "| --- | --- | --- | --- | --- | --- |",
    ...Object.values(settings).map(rowOf)
  ].join("\n") + "\n"

export const settingsPage = (): string => head + Object.entries(sections).map(tableOf).join("") + tail
