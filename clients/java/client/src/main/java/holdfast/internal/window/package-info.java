/**
 * A port of the acquire window in {@code src/client/window}. Its specification is
 * {@code docs/internals/connection-manager.md}, and its tests replay {@code clients/window-transcripts}.
 */
@NullMarked
package holdfast.internal.window;

import org.jspecify.annotations.NullMarked;
