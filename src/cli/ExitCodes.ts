/**
 * The exit codes of all commands, so that scripts can see why a command has failed.
 */

/** The command failed, or could not continue. */
export const failed = 1
/** The call is wrong. */
export const usage = 64
/** No node answers, no node can say whether the request was done, or no lock is granted yet after a restore. */
export const noCluster = 69
/** A bug in Holdfast. */
export const bug = 70
/** The lock was lost, or is not held. */
export const lost = 74
/** The lock was not granted in time. A later attempt may succeed. */
export const notInTime = 75
/** The caller has no valid access key, or its key lacks the right. */
export const notAllowed = 77
/** The command of `holdfast run` cannot be run, or was not found. */
export const cannotRun = 126
export const notFound = 127
