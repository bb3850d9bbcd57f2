package holdfast.internal;

import java.net.InetAddress;
import java.net.URI;
import org.jspecify.annotations.Nullable;

/**
 * A destination for requests, with its own connections.
 *
 * @param address the address to connect to, or null to let the JDK resolve the URL's host
 */
record Node(URI url, @Nullable InetAddress address) {

    boolean isEncrypted() {
        return url.getScheme().equals("https");
    }

    @Override
    public String toString() {
        return address == null ? url.toString() : url + " at " + address.getHostAddress();
    }
}
