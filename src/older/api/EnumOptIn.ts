/**
 * The RPC header with which a client opts in to the enum values added after the first release, like `?words=2` over
 * HTTP. Nodes of the first release ignore it. Without it, a node sends only the values of that release.
 */
export const latestWords = { words: "2" } as const

export const enumVersionOf = ({ headers }: { readonly headers: Readonly<Record<string, string>> }): 2 | undefined =>
  headers["words"] === latestWords.words ? 2 : undefined
