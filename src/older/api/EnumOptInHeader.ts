/**
 * The RPC header with which a client opts in to enum values that were added after the first release. The HTTP
 * equivalent is `?words=2`. If the header is absent, a node sends only the enum values of the first release. Nodes of
 * the first release ignore the header.
 */
export const latestWords = { words: "2" } as const

export const enumVersionOf = ({ headers }: { readonly headers: Readonly<Record<string, string>> }): 2 | undefined =>
  headers["words"] === latestWords.words ? 2 : undefined
