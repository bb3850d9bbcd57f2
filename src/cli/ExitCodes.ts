/**
 * The exit codes of all commands. They are part of the public interface: scripts branch on them.
 */

/** The exit code for a failure that has no more specific code. */
export const failed = 1
/** The exit code for invalid flags or arguments. */
export const usage = 64
/** No node is reachable, the request's outcome is unknown, or a restored cluster is not granting locks yet. */
export const noCluster = 69
/** The exit code for an internal error, which indicates a bug in Holdfast. */
export const bug = 70
/** The lock was lost, or is not held. */
export const lost = 74
/** The lock was not granted in time. A retry may succeed. */
export const notInTime = 75
/** The command of `run --once` exited with 0, but its key may not be complete. Another host may repeat the job. */
export const unconfirmed = 76
/** The access key is missing or invalid, or lacks a permission. */
export const notAllowed = 77
/** The exit codes for a `holdfast run` command that is not executable (126) or was not found (127). */
export const cannotRun = 126
export const notFound = 127
