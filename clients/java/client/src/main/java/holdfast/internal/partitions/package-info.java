/**
 * A port of the assignment and the planner in {@code src/client/partitions}. Its specification is
 * {@code docs/internals/partitions.md}, and its tests replay {@code clients/partition-vectors}.
 */
@NullMarked
package holdfast.internal.partitions;

import org.jspecify.annotations.NullMarked;
