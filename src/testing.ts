/**
 * The entry point for testing Effect programs that use locks: the real client with an in-memory cluster, on the test
 * clock. A test can make the client lose a lock, a response or its connection at any moment.
 */
export { TestClient } from "./testing/TestClient.ts"
export { TestCluster } from "./testing/TestCluster.ts"
export { loseAtEveryAwait, play } from "./testing/TestRunners.ts"
