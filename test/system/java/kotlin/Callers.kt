// Uses the client as Kotlin programs do. `withLockSuspending` is the recipe of the README.
import holdfast.LockLostException
import holdfast.LockOptions
import holdfast.OnceResult
import holdfast.testing.FakeCluster
import java.time.Duration
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.Job
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.joinAll
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import reactor.core.publisher.Mono

private val cluster = FakeCluster()
private val client = cluster.client("kotlin", Duration.ofHours(1))
private val options = LockOptions.defaults()

private fun lambdasCompileWithAndWithoutTypeArguments() {
    check(client.withLock("a") { it.name() } == "a")
    check(client.withLock("a", options) { it.notice().orElse(null)?.by() } == null)
    check(client.withLock<String, Exception>("a") { it.name() } == "a")
    check(client.withLocks(listOf("a", "b"), options) { it.size } == 2)
    client.runWithLock("a") { it.check() }
    client.runWithLock("a", options) { it.check() }
    client.lead("a", options) { it.check() }
    check(client.once("a", "first") { it.name() } == OnceResult.Ran("a"))
    check(client.once("a", "first", options) { it.name() } is OnceResult.AlreadyDone)
    check(client.runOnce("a", "second") { it.check() }.ran())
    check(!client.runOnce("a", "second", options) { it.check() }.ran())
}

private fun lazyResultsAreRejected() {
    for (result in listOf(Mono.just(1), flowOf(1), sequenceOf(1), Job())) {
        val error = runCatching { client.withLock("a") { result } }.exceptionOrNull()
        check(error is IllegalArgumentException) { "$result was accepted" }
    }
    check(client.withLock("a") { CompletableDeferred(1) }.isCompleted)
}

private suspend fun coroutinesOnOneThreadExcludeEachOther() = coroutineScope {
    var count = 0
    List(5) {
        launch {
            client.withLockSuspending("a") {
                val before = count
                delay(20)
                count = before + 1
            }
        }
    }.joinAll()
    check(count == 5)
}

private suspend fun cancellationReleasesTheLockAndALossCancelsTheWork() = coroutineScope {
    val started = Job()
    val holder = launch {
        client.withLockSuspending<Unit>("a") {
            started.complete()
            awaitCancellation()
        }
    }
    started.join()
    holder.cancelAndJoin()
    val outcome = runCatching {
        client.withLockSuspending<Unit>("a") {
            cluster.expire("a")
            awaitCancellation()
        }
    }
    check(outcome.exceptionOrNull() is LockLostException) { outcome }
}

fun main() = runBlocking {
    lambdasCompileWithAndWithoutTypeArguments()
    lazyResultsAreRejected()
    withTimeout(120_000) {
        coroutinesOnOneThreadExcludeEachOther()
        cancellationReleasesTheLockAndALossCancelsTheWork()
    }
}
