package integrations;

import holdfast.HoldfastClient;
import org.springframework.stereotype.Service;

@Service
class Payments {
    private final HoldfastClient client;
    private final Ledger ledger;

    Payments(HoldfastClient client, Ledger ledger) {
        this.client = client;
        this.ledger = ledger;
    }

    public void pay(long amount) throws InterruptedException {
        client.runWithLock("app/ledger", lock -> ledger.add(amount, lock));
    }
}
