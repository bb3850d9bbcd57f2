/** Detects the JavaScript runtime. */

/** Whether this is workerd, the runtime of Cloudflare Workers, which implements only a part of Node's network APIs. */
export const isWorkerd: boolean = globalThis.navigator?.userAgent === "Cloudflare-Workers"
