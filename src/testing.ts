/**
 * For tests of programs that use locks: the client with a cluster in memory, on the test's clock. A test can lose a
 * lock, an answer or a connection at any moment.
 */
export { TestClient } from "./testing/TestClient.ts"
export { TestCluster } from "./testing/TestCluster.ts"
export { loseAtEveryAwait, play } from "./testing/TestRunners.ts"
