package holdfast;

/** The client or the watch was closed. */
public final class ClosedException extends HoldfastException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception. */
    public ClosedException(String message) {
        super(message);
    }
}
