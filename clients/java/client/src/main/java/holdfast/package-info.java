/** Distributed locks, semaphores and leader election. Start with {@link holdfast.HoldfastClient}. */
@NullMarked
package holdfast;

import org.jspecify.annotations.NullMarked;
