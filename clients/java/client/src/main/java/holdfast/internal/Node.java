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

    /** Returns the host, or the IP address if there is one, with the URL's port. */
    String authority() {
        if (address == null) {
            return url.getAuthority();
        }
        String ip = address.getHostAddress();
        return (ip.contains(":") ? "[" + ip + "]" : ip) + (url.getPort() < 0 ? "" : ":" + url.getPort());
    }

    @Override
    public String toString() {
        return address == null ? url.toString() : url + " at " + address.getHostAddress();
    }
}
