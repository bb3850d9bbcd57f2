/**
 * A port of the connection manager in {@code src/client/manager}. Its specification is
 * {@code docs/internals/connection-manager.md}, and its tests replay {@code clients/transcripts}.
 */
@NullMarked
package holdfast.internal.manager;

import org.jspecify.annotations.NullMarked;
