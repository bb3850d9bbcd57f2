package holdfast;

/**
 * The work of {@link HoldfastClient#once} returned normally, but its key may not be complete, so another call may repeat
 * the work. The cause is what stopped the work, or why the cluster did not confirm the completion.
 */
public final class CompletionUnconfirmedException extends HoldfastException {
    private static final long serialVersionUID = 1L;

    private final String name;
    private final String key;
    private final long token;

    /** Creates the exception. */
    public CompletionUnconfirmedException(String name, String key, long token, Throwable cause) {
        super("the work of lock \"" + name + "\" (token " + token + ") has returned, but key \"" + key
                + "\" may not be complete, so another call may repeat the work: " + cause.getMessage());
        initCause(cause);
        this.name = name;
        this.key = key;
        this.token = token;
    }

    /** Returns the name of the lock. */
    public String name() {
        return name;
    }

    /** Returns the run key. */
    public String key() {
        return key;
    }

    /** Returns the fencing token of the run. */
    public long token() {
        return token;
    }
}
