package holdfast.internal.window;

import org.jspecify.annotations.Nullable;

/**
 * An output of the window. The specification says how a driver performs each.
 *
 * @param <A> an acquire
 */
public sealed interface Action<A> {
    record Start<A>(A acquire) implements Action<A> {}

    record Fail<A>(A acquire) implements Action<A> {}

    record Ping<A>(@Nullable Report report) implements Action<A> {}

    /** The acquires that are held back, and those that have failed in the client since the previous report. */
    record Report(int heldBack, int failed) {}
}
