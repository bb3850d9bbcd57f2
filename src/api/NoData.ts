/**
 * What a node that waits for `holdfast init` or a restore reports to a caller that it cannot authenticate yet. Commands
 * compare the text, to distinguish such a node from a network fault.
 */
export const noData = "This node has no data, and waits for `holdfast init`, a restore or its cluster."
