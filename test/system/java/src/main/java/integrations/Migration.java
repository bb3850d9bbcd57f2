package integrations;

import holdfast.HoldfastClient;
import holdfast.spring.HoldfastLockProvider;
import java.util.Optional;
import javax.sql.DataSource;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

@Configuration
class Migration {
    @Bean
    LockProvider lockProvider(DataSource dataSource, HoldfastClient client) {
        var oldProvider = new JdbcTemplateLockProvider(dataSource);
        var newProvider = new HoldfastLockProvider(client, "", true);
        return job -> oldProvider.lock(job).flatMap(oldLock -> {
            Optional<SimpleLock> newLock = Optional.empty();
            try {
                newLock = newProvider.lock(job);
            } finally {
                if (newLock.isEmpty()) {
                    oldLock.unlock();
                }
            }
            return newLock.map(lock -> () -> {
                lock.unlock();
                oldLock.unlock();
            });
        });
    }
}
