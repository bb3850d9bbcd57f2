package integrations;

import holdfast.HoldfastLock;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
class Ledger {
    private final JdbcClient jdbc;

    Ledger(JdbcClient jdbc) {
        this.jdbc = jdbc;
    }

    @Transactional(rollbackFor = Exception.class)
    public void add(long amount, HoldfastLock lock) {
        long balance = jdbc.sql("select balance from ledger").query(Long.class).single();
        jdbc.sql("update ledger set balance = ?").param(balance + amount).update();
        lock.check(); // Rolls the transaction back if the lock was lost.
    }
}
