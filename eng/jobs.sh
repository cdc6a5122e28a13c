# shellcheck shell=bash
# Runs the jobs of ./test with deadlines, and reports their results. The caller defines run_job.
#
# Each run has a directory, $logs. JOB.log is a job's output, and JOB.tsv has a line for the start and for the result of
# each of its tests (TestWatchdog.cs). $logs/state has the files through which the workers communicate.

# Creates the run's directory and sets its deadlines, which grow with the hang limit of a test.
begin_run() {
  local limit
  limit=$(awk -v minutes="${GRAFT_TEST_TIMEOUT_MINUTES:-5}" 'BEGIN { print (minutes > 5 ? int(minutes) : 5) }')
  job_minutes=$((6 * limit))
  # CI ends a run after 90 minutes, without the report of the unfinished tests.
  run_minutes=$((17 * limit + 3))
  logs=$PWD/artifacts/test-results/$(date -u +%Y%m%d-%H%M%S)-$$
  state=$logs/state
  times=$logs/times.txt
  mkdir -p "$state"
  {
    echo "# Seconds. 'user' and 'system' omit orphaned processes, such as the compiler server. 'idle' is the idle time"
    echo "# of all $(core_count) cores while the job ran (Linux only)."
    printf '%-34s %6s %6s %6s %6s %6s\n' job start wall user system idle
  } >"$times"
}

# For the EXIT trap. If the run was interrupted, names the running tests and ends their processes.
end_run() {
  local running job
  touch "$state/stopped"
  for running in "$state"/*.pid; do
    [[ -f $running ]] || continue
    job=$(basename "$running" .pid)
    echo "$job was interrupted. Its output is in $logs/$job.log"
    unfinished_tests "$job"
    end_processes "$job"
  done
}

# The seconds since the run began.
elapsed() {
  echo "$SECONDS"
}

# give_up MESSAGE
# A failure before the first test counts as a failed test, so that the last line never looks like success.
give_up() {
  echo "$1"
  echo "0 passed, 1 failed"
  exit 1
}

# timed NAME COMMAND...
# Runs a command, adds a row to the table of times, and returns the command's exit code.
timed() {
  local TIMEFORMAT='%0R %0U %0S' started=$SECONDS status=0 idle wall user system
  idle=$(idle_seconds)
  { time "${@:2}" 2>&4 4>&- || status=$?; } 4>&2 2>"$state/$1.time"
  read -r wall user system < <(tail -n 1 "$state/$1.time")
  printf '%-34s %6d %6s %6s %6s %6d\n' "$1" "$started" "$wall" "$user" "$system" $(($(idle_seconds) - idle)) \
    >>"$times"
  return "$status"
}

# The idle and I/O wait time of all cores since boot. /proc/stat counts hundredths of a second (proc_stat(5)).
idle_seconds() {
  local idle=0 waiting=0
  [[ ! -r /proc/stat ]] || read -r _ _ _ _ idle waiting _ </proc/stat
  echo $(((idle + ${waiting:-0}) / 100))
}

core_count() {
  getconf _NPROCESSORS_ONLN
}

# is_among WORD [CANDIDATE]...
is_among() {
  [[ " ${*:2} " == *" $1 "* ]]
}

# run_jobs COUNT [JOB]...
# Runs each job once, in order, with COUNT workers. The workers form a pipeline because Ctrl+C stops a pipeline, whereas
# bash makes background jobs and their children ignore it.
run_jobs() {
  run_workers "$@" 3>&1
}

run_workers() {
  if (($1 > 0)); then
    run_worker "${@:2}" >&3 | run_workers $(($1 - 1)) "${@:2}"
  fi
}

# run_worker [JOB]...
# Runs the jobs that no other worker has claimed. Prints a line for each, and the whole output of one that failed. The
# job that $live_job names prints its output as it runs.
run_worker() {
  local job started
  for job in "$@"; do
    [[ ! -f $state/stopped ]] || break
    mkdir "$state/$job.claimed" 2>/dev/null || continue
    touch "$logs/$job.log" "$logs/$job.tsv"
    started=$(elapsed)
    if ((started >= run_minutes * 60)); then
      echo "$job didn't start before the run's deadline of $run_minutes minutes." >"$state/$job.failed"
      continue
    fi

    watch_job "$job" "$started" 3>&- &
    if [[ $job == "${live_job:-}" ]]; then
      supervise_job "$job" 2>&1 | tee "$logs/$job.log"
    else
      supervise_job "$job" >"$logs/$job.log" 2>&1
      if [[ -f $state/$job.failed ]]; then
        cat "$logs/$job.log"
      else
        grep -a -A 1 '^skipped ' "$logs/$job.log" | grep -v '^--$' || true
      fi
    fi
    printf '%-34s %5d s  %s\n' "$job" $(($(elapsed) - started)) "$(totals "$job" | sed 's/^0 passed, 0 failed$/done/')"
  done
}

# supervise_job JOB
supervise_job() {
  timed "$1" start_job "$1" </dev/null 3>&- || touch "$state/$1.failed"
  rm -f "$state/$1.pid"
  touch "$state/$1.done"
  # A test process that crashed or was ended leaves its nodes behind. A build's compiler server must survive.
  [[ ! -s $logs/$1.tsv ]] || end_processes "$1"
}

start_job() (
  # Bash 3.2 has no BASHPID.
  sh -c 'echo $PPID' >"$state/$1.pid"
  GRAFT_TEST_JOB=$logs/$1 run_job "$1"
)

# watch_job JOB START
# Names each failed test at once, because its job may run for much longer, and ends the job at a deadline.
watch_job() {
  local reported=0 failures now expired=
  while [[ -z $expired ]] && sleep 1 && [[ -d $state && ! -f $state/$1.done && ! -f $state/stopped ]]; do
    failures=$(grep -a -c '^failed' "$logs/$1.tsv") || true
    ((failures == reported)) ||
      awk -F '\t' -v skip="$reported" '$1 == "failed" && ++seen > skip { print "failed " $3 }' "$logs/$1.tsv"
    reported=$failures
    now=$(elapsed)
    ((now - $2 < job_minutes * 60)) || expired="the job's deadline of $job_minutes minutes"
    ((now < run_minutes * 60)) || expired="the run's deadline of $run_minutes minutes"
  done
  if [[ -n $expired ]]; then
    echo "$1 exceeded $expired." >"$state/$1.failed"
    end_processes "$1"
  fi
}

# end_processes JOB
# Kills the job's process tree. On Linux, the variable that they inherited also identifies its orphaned processes.
end_processes() {
  local pid
  for pid in $(cat "$state/$1.pid" 2>/dev/null || true) \
    $(grep -l -s -z -x -F "GRAFT_TEST_JOB=$logs/$1" /proc/[0-9]*/environ | cut -d / -f 3); do
    end_tree "$pid" 2>/dev/null
  done
}

# end_tree PID
# A stopped process can't start another child.
end_tree() {
  local child
  kill -STOP "$1" || return 0
  for child in $(pgrep -P "$1"); do
    end_tree "$child"
  done
  kill -KILL "$1" || true
}

# Succeeds if any job so far has failed.
has_failures() {
  compgen -G "$state/*.failed" >/dev/null
}

# unfinished_tests JOB
unfinished_tests() {
  awk -F '\t' '{ running[$3] += $1 == "started" ? 1 : -1 }
    END { for (name in running) if (running[name] > 0) print "unfinished " name }' "$logs/$1.tsv"
}

# count NAME JOB
# The number in the last "NAME: NUMBER" line of a job's output. A job that was ended has only its tests' results.
count() {
  local found
  found=$(sed -n "s/^ *$1: *\([0-9][0-9]*\) *$/\1/p" "$logs/$2.log" | tail -n 1)
  echo "${found:-$(grep -a -c "^${1/succeeded/passed}" "$logs/$2.tsv")}"
}

# totals JOB...
# A job that exited with an error but reported no failed test, for example after a crash, counts as one failure.
totals() {
  local job passed=0 failed=0 skipped=0 failures
  for job in "$@"; do
    [[ -d $state/$job.claimed ]] || continue
    failures=$(count failed "$job")
    [[ ! -f $state/$job.failed ]] || ((failures > 0)) || failures=1
    failed=$((failed + failures))
    passed=$((passed + $(count succeeded "$job")))
    skipped=$((skipped + $(count skipped "$job")))
  done
  printf '%d passed, %d failed' "$passed" "$failed"
  ((skipped == 0)) || printf ', %d skipped' "$skipped"
}

print_slowest_classes() {
  echo "The slowest classes:"
  awk -F '\t' '{ sub(/\(.*/, "", $3); sub(/\.[^.]*$/, "", $3); total[$3] += $2 }
    END { for (name in total) printf "%6d s  %s\n", total[name] / 1000, name }' "$logs"/*.tsv |
    sort -r -n | sed -n 1,10p
}

# summarize JOB...
# Repeats the failures, for readers who see only the end of the output, and prints the totals. Fails if a job did.
summarize() {
  local job summary
  echo "Finished in $((SECONDS / 60)) min $((SECONDS % 60)) s. Logs, results and times are in ${logs#"$PWD"/}"
  for job in "$@"; do
    if [[ -f $state/$job.failed ]]; then
      cat "$state/$job.failed"
      grep -a -A 1 '^failed ' "$logs/$job.log" | cut -c 1-300 || [[ -s $state/$job.failed ]] ||
        echo "$job exited with an error but reported no failed test. Its output is in $job.log."
      unfinished_tests "$job"
    fi
  done

  summary=$(totals "$@")
  [[ $summary != "0 passed, 0 failed" ]] || give_up "No test ran."
  echo "$summary"
  [[ $summary == *", 0 failed"* ]]
}
