/**
 * Describes and classifies file system errors, such as `ENOENT: no such file or directory, open 'x'`.
 */
import type { PlatformError } from "effect"
import { constants } from "node:os"

export const describeFileError = ({ message, reason: { cause } }: PlatformError.PlatformError): string =>
  cause instanceof Error ? describeError(cause) : message

// Node has no name for EDQUOT: its `code` is "Unknown system error -122".
export const isQuotaExceeded = (thrown: unknown): boolean =>
  thrown instanceof Error && (thrown as NodeJS.ErrnoException).errno === -constants.errno.EDQUOT

export const describeError = (thrown: Error): string =>
  isQuotaExceeded(thrown) ? "EDQUOT: disk quota exceeded" : thrown.message

/**
 * Whether an fsync failed because the file system cannot sync directories, as with VirtualBox shared folders. Such a
 * file system decides by itself when directory entries become durable. The error is tolerated because there is no
 * alternative.
 */
export const isUnsyncable = (thrown: unknown): boolean =>
  ["EINVAL", "ENOTSUP", "EOPNOTSUPP", "ENOSYS"].includes(String((thrown as NodeJS.ErrnoException).code))
