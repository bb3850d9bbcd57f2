/**
 * The implementation, which can change in any release.
 *
 * <p>All times are milliseconds on the clock of the {@link holdfast.internal.Scheduler}. Unless a class says that it is
 * thread-safe, only the scheduler's event loop uses it.
 */
@NullMarked
package holdfast.internal;

import org.jspecify.annotations.NullMarked;
