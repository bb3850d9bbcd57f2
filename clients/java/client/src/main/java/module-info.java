/** The Holdfast client. Start with {@link holdfast.HoldfastClient}. */
module holdfast.client {
    requires java.net.http;
    requires static transitive org.jspecify;
    requires static com.google.gson; // The jar contains a relocated copy.
    requires static kotlin.stdlib; // Only the Kotlin compiler reads its annotation.

    exports holdfast;
    exports holdfast.testing;
}
