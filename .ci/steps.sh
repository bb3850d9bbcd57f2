# Runs the steps of a CI job and counts their tests. Source this file, call `step` for each step, and end with `summary`.
# shellcheck shell=bash
set -uo pipefail

ci=$(dirname "${BASH_SOURCE[0]}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
touch "$work"/{results,durations,failures}

forward_signals() { trap 'kill $(jobs -p); exit 130' INT TERM; }

# Usage: step MINUTES COMMAND...
#
# Vitest reports each of its tests, and any other command counts as one test. A command reports that it cannot run with
# exit code 77, and that one of its parts cannot run with a line that starts with "skip ".
step() {
  local minutes=$1 started=$SECONDS code=0 results command output
  shift
  command=$(printf '%q ' "$@")
  output=$(mktemp "$work/output.XXXXXX")
  results=$output.results
  printf '\n=== %s\n' "$*"
  : >"$results"
  # The output goes through a file, because a leaked process would keep a pipe open after the timeout.
  TEST_RESULTS_FILE=$results ${wrapper-} timeout --verbose --kill-after 30 "${minutes}m" "$@" >>"$output" 2>&1 </dev/null &
  local pid=$!
  forward_signals
  tail -n +1 -s 0.1 -f --pid $pid "$output" &
  wait $pid || code=$?
  wait $!
  case $code in
    0) [ -s "$results" ] || echo "passed $*" >>"$results" ;;
    77) grep -q '^skipped ' "$results" || echo "skipped $*" >>"$results" ;;
    *)
      grep -q '^failed ' "$results" || echo "failed $*" >>"$results"
      {
        printf '\n=== Exit code %s. To replay: %s\n' $code "$command"
        grep -av '^ok ' "$output" | tail -n 60 | cut -c -300
      } >>"$work/failures"
      ;;
  esac
  sed -n 's/^skip  */skipped /p' "$output" | sort -u | cat "$results" - >>"$work/results"
  printf '%5d s  exit %-3d  %s\n' $((SECONDS - started)) $code "$*" | tee -a "$work/durations"
}

# Usage: concurrent_step MINUTES COMMAND...
#
# Starts a step as soon as fewer steps than CPUs are running, and prints its output when it ends. Linux divides the CPU
# time equally among sessions, so a step with many busy processes does not starve one that holds short leases.
concurrent_step() {
  forward_signals
  while [ "$(jobs -pr | wc -l)" -ge "$(nproc)" ]; do wait -n; done
  printf '\n--- Starting after %d s: %s\n' $SECONDS "${*:2}"
  {
    wrapper=setsid step "$@" >"$work/log.$BASHPID"
    cat "$work/log.$BASHPID"
  } &
}

# Repeats the failures, because a viewer may keep only the end of the log. Fails if a test has failed, or was skipped
# without an entry in allowed-skips.
summary() {
  wait
  cat "$work/failures"
  printf '\n%s\n%5d s  in total\n\n' "$(cat "$work/durations")" $SECONDS
  awk -v platform="$(uname -s)-$(uname -m)" '
    FILENAME == ARGV[1] {
      if (NF > 1 && index(platform, $1) == 1) { sub(/^[^ ]+ +/, ""); allowed[$0] }
      next
    }
    $1 == "skipped" {
      verdict = "failed (this test may not be skipped on " platform ")"
      for (prefix in allowed) if (index($0, "skipped " prefix) == 1) verdict = "skipped"
      sub(/^skipped/, verdict)
    }
    { count[$1]++ }
    $1 != "passed" { print }
    END {
      printf "%d passed, %d failed, %d skipped\n", count["passed"], count["failed"], count["skipped"]
      exit (count["failed"] > 0)
    }
  ' "$ci/allowed-skips" "$work/results"
}
