/** An in-memory cluster for tests. */
@NullMarked
package holdfast.testing;

import org.jspecify.annotations.NullMarked;
