/**
 * The entry point for testing programs that use `holdfast/promise`: the real client with an in-memory cluster, for
 * Jest, Vitest or any other test runner. A test can make a client lose a lock at any moment, and can inspect the queue.
 */
export { createTestCluster } from "../testing/promise/TestCluster.ts"
export type { TestClient, TestCluster, TestLockInfo } from "../testing/promise/TestCluster.ts"
