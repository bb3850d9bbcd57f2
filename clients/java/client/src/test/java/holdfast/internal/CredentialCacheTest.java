package holdfast.internal;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class CredentialCacheTest {
    private static final Credentials KEY = new Credentials("first", false, List.of());
    private static final Credentials ROTATED_KEY = new Credentials("second", false, List.of());
    private static final Credentials TOKEN = new Credentials("token", true, List.of());

    private final Scheduler scheduler = new ThreadScheduler();

    @Test
    void accessKeyIsCurrentUntilAReloadReplacesIt() throws IOException {
        var cache = new CredentialCache(scheduler, KEY, () -> ROTATED_KEY, false);
        assertThat(cache.isCurrent(KEY)).isTrue();
        cache.reload();
        assertThat(cache.isCurrent(KEY)).isFalse();
        assertThat(cache.isCurrent(ROTATED_KEY)).isTrue();
    }

    @Test
    void identityTokenIsNeverAssumedToBeCurrent() {
        var cache = new CredentialCache(scheduler, TOKEN, () -> TOKEN, false);
        assertThat(cache.isCurrent(TOKEN)).isFalse();
    }

    @Test
    void accessKeyThatATokenCanReplaceIsNeverAssumedToBeCurrent() {
        var cache = new CredentialCache(scheduler, KEY, () -> TOKEN, true);
        assertThat(cache.isCurrent(KEY)).isFalse();
    }
}
