package holdfast.spring;

import holdfast.HoldfastClient;

/** A bean that changes the auto-configured client after the properties are applied, such as to set a key function. */
@FunctionalInterface
public interface HoldfastClientCustomizer {
    /** Changes the settings of the builder. */
    void customize(HoldfastClient.Builder builder);
}
