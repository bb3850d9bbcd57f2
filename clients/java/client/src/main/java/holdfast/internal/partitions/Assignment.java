package holdfast.internal.partitions;

import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Assigns partitions to workers. Shares differ by at most one, and a change of the workers moves few partitions.
 * Clients of every language and release must compute the same result.
 */
final class Assignment {
    private static final int NOBODY = -1;

    private Assignment() {}

    /**
     * Returns the index of each partition's worker. The workers' tokens are in ascending order, and there is at least
     * one. The partitions of suspended workers go to the others, which keep their own. If all are suspended, all keep
     * their partitions.
     */
    static int[] assign(int count, List<Long> workers, Set<Long> suspended) {
        int[] owners = new int[count];
        Arrays.fill(owners, NOBODY);
        int[] all = IntStream.range(0, workers.size()).toArray();
        fill(owners, workers, all);
        int[] active = Arrays.stream(all)
                .filter(worker -> !suspended.contains(workers.get(worker)))
                .toArray();
        if (active.length > 0) {
            Arrays.setAll(owners, i -> suspended.contains(workers.get(owners[i])) ? NOBODY : owners[i]);
            fill(owners, workers, active);
        }
        return owners;
    }

    /** In each round, every worker with capacity draws a partition, and takes it if it has no owner. */
    private static void fill(int[] owners, List<Long> tokens, int[] workers) {
        int quota = owners.length / workers.length;
        int[] loads = new int[tokens.size()];
        Arrays.stream(owners).filter(owner -> owner != NOBODY).forEach(owner -> loads[owner]++);
        int free = owners.length - Arrays.stream(loads).sum();
        // How many more workers may exceed the quota by one.
        long extras = owners.length % workers.length
                - Arrays.stream(loads).filter(load -> load > quota).count();
        for (int round = 0; free > 0; round++) {
            for (int worker : workers) {
                if (loads[worker] >= (extras > 0 ? quota + 1 : quota)) {
                    continue;
                }
                int partition = Integer.remainderUnsigned(draw(tokens.get(worker), round), owners.length);
                if (owners[partition] == NOBODY) {
                    owners[partition] = worker;
                    loads[worker]++;
                    extras -= loads[worker] > quota ? 1 : 0;
                    free--;
                }
            }
        }
    }

    /** A worker's pseudorandom sequence. It contains every 32-bit number, so every partition is eventually drawn. */
    private static int draw(long token, int round) {
        return mix(mix((int) token) + round * 0x9e3779b9);
    }

    /** The finalizer of MurmurHash3. */
    private static int mix(int value) {
        int first = (value ^ (value >>> 16)) * 0x85ebca6b;
        int second = (first ^ (first >>> 13)) * 0xc2b2ae35;
        return second ^ (second >>> 16);
    }
}
