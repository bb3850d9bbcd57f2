package holdfast;

/** The superclass of the client's exceptions. */
public abstract class HoldfastException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    HoldfastException(String message) {
        super(message);
    }
}
