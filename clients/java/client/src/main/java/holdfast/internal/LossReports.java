package holdfast.internal;

import holdfast.Diagnosis;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;

/** Reports lost locks to the cluster. A report is not a call: it causes no dial, no retry and no delay. */
final class LossReports {
    private static final int MAX_QUEUED = 1_000;
    private static final int BATCH_SIZE = 16;
    private static final int MAX_DETAIL_LENGTH = 500;

    record Loss(String name, long token, Diagnosis diagnosis, long lostAt) {
        Json encode(long now) {
            String detail = diagnosis.detail();
            int length = Math.min(detail.length(), MAX_DETAIL_LENGTH);
            length -= Character.isHighSurrogate(detail.charAt(length - 1)) ? 1 : 0;
            return new Json()
                    .with("name", name)
                    .with("token", token)
                    .with("cause", diagnosis.cause())
                    .with("detail", detail.substring(0, length))
                    .with("agoMs", now - lostAt);
        }
    }

    private final Cluster cluster;
    /** A loss stays here until its report has a response. Nodes ignore duplicates. */
    private final Queue<Loss> queue = new ArrayDeque<>();

    LossReports(Cluster cluster) {
        this.cluster = cluster;
    }

    /** Reports the loss at once if there is a connection, because a program often exits or idles after a loss. */
    void add(Loss loss) {
        if (queue.size() < MAX_QUEUED) {
            queue.add(loss);
            cluster.scheduler.execute(this::send); // Losses that are already due share the batch.
        }
    }

    /** Sends a batch if a node's response shows that the active connection works. */
    void onResponse(Connection connection, long status) {
        if (showsService(status) && connection == cluster.driver.active()) {
            send(true);
        }
    }

    private static boolean showsService(long status) {
        return status != 401 && status != 429 && status < 500;
    }

    void send() {
        send(false);
    }

    /**
     * Unless the node has just served this client, the fault that caused the loss may still last, and so only a
     * definite response removes the batch from the queue.
     */
    private void send(boolean wasServed) {
        Connection active = cluster.driver.active();
        if (queue.isEmpty() || active == null || !active.report.isDone()) {
            return;
        }
        List<Loss> batch = queue.stream().limit(BATCH_SIZE).toList();
        var losses = batch.stream().map(loss -> loss.encode(cluster.scheduler.now()));
        active.report = active.sendReport(new Request(Op.REPORT, new Json().with("losses", losses.toList())));
        cluster.scheduler.whenOnLoop(active.report, (status, error) -> {
            if (error == null && (wasServed || showsService(status))) {
                queue.removeAll(batch);
                onResponse(active, status);
            }
        });
    }
}
