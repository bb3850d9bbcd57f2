/**
 * The watchdog of `holdfast run`: a shell that kills the command's process group if the supervisor dies. Its command
 * line does not contain "holdfast", so a kill by that name, which reaches both `run` and its supervisor, misses it. For
 * the same reason, a SIGTERM that reaches it shows that the sender is signaling every process.
 */
import { spawn } from "node:child_process"

/**
 * Reads the group's ID, and an empty line after a regular end. A trap interrupts `read`. The pause before SIGKILL lets
 * a surviving `run` find the descendants in other sessions while they still have their parents.
 */
const script = `trap '' HUP INT QUIT USR1 USR2 PIPE; trap 'trapped=1; echo' TERM
read -r group && [ "$group" ] || exit
while trapped=; read -r _ && exit; [ "$trapped" ]; do :; done
kill -s STOP -- "-$group" && sleep 1; kill -s KILL -- "-$group"`

/** Starts the watchdog. On a system without `/bin/sh`, it does nothing. */
export const startWatchdog = (/** @type {() => void} */ onSigterm) => {
  const shell = spawn("/bin/sh", ["-c", script], { detached: true, stdio: ["pipe", "pipe", "ignore"] })
  shell.on("error", () => {})
  // The pipes are missing if this process has run out of descriptors.
  shell.stdin?.on("error", () => {})
  shell.stdout?.on("data", onSigterm)
  return {
    watch: (/** @type {number} */ group) => void shell.stdin?.write(`${group}\n`),
    dismiss: () => void shell.stdin?.end("\n")
  }
}
