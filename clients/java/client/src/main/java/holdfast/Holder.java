package holdfast;

/** A current holder of a lock. Holders with equal properties are equal. */
public interface Holder {
    /** Returns the display name of the holder's client. */
    String label();

    /** Returns the fencing token. */
    long token();

    /** Returns the string that the holder has attached, or an empty string. */
    String value();
}
