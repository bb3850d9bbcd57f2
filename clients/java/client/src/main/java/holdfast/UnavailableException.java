package holdfast;

/**
 * No node gave a definite response in time, so the outcome is unknown. After an acquire, the caller does not hold the
 * lock; if the cluster granted it anyway, the client releases it or lets it expire.
 */
public final class UnavailableException extends HoldfastException {
    private static final long serialVersionUID = 1L;

    /** Creates the exception. */
    public UnavailableException(String message) {
        super(message);
    }
}
