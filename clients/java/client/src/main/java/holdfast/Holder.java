package holdfast;

import java.io.Serializable;

/**
 * A current holder of a lock.
 *
 * @param label the display name of the holder's client
 * @param token the fencing token
 * @param value the string that the holder has attached, or an empty string
 */
public record Holder(String label, long token, String value) implements Serializable {}
