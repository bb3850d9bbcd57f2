/** The client options that select each transport to a real node. */
export const transports = ["rpc", "streaming", "http"] as const

export const optionsFor = (
  transport: typeof transports[number],
  { http, rpc }: { readonly http: string; readonly rpc: string }
) => transport === "rpc" ? { nodes: [rpc] } : { nodes: [`http://${http}`], streaming: transport === "streaming" }
