/** Uses the locks and elections of npm's `etcd3` and prints what happens. */
// @ts-nocheck: the library is installed only for the check.
import { Etcd3 } from "etcd3"
import { setTimeout } from "node:timers/promises"

const hosts = process.argv[2]
const [ours, theirs] = [new Etcd3({ hosts }), new Etcd3({ hosts })]

/** @param {...unknown} words */
const say = (...words) => console.log(...words)

const lock = ours.lock("invoice/17").ttl(5)
await lock.acquire()
say("another:", await theirs.lock("invoice/17").acquire().then(() => "TWO HOLDERS", ({ message }) => message))
await lock.release()
say("and when it is free:", await theirs.lock("invoice/17").do(() => "has it"))

const elections = [ours.election("npm chief", 5), theirs.election("npm chief", 5)]
const observer = await elections[1].observe()
say("at first the leader is", observer.leader())

/** The next leader that the observer reports. */
const next = () =>
  Promise.race([
    new Promise((resolve) => {
      const hear = (/** @type {string | undefined} */ leader) =>
        leader === undefined ? observer.once("change", hear) : resolve(leader)
      observer.once("change", hear)
    }),
    setTimeout(5000, "nobody")
  ])

let heard = next()
const ann = elections[0].campaign("ann")
await ann.wait()
say("then", await heard)
const bob = elections[1].campaign("bob")
let isElected = false
const elected = bob.wait().then(() => isElected = true)
await setTimeout(300)
say("both at once:", isElected, await elections[1].leader())
heard = next()
await ann.resign()
say("the second one is elected:", await elected, await heard)
heard = next()
await bob.proclaim("bob, again")
say("and proclaims:", await heard)
await observer.cancel()
await bob.resign()
say("in the end the leader is", await elections[0].leader())
ours.close()
theirs.close()
