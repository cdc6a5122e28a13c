# shellcheck shell=bash
# The functions of ./test, which sets $logs, defines run_job, and runs in the repository's root.
# shellcheck disable=SC2154

# Jobs that mostly compute, in virtual time. They run at a lower priority, so they fill the gaps while other jobs wait
# for timers and child processes. The longest jobs start first, so that none is left running alone at the end.
readonly batch_jobs=(
  Graft.Sqlite.Tests Graft.Simulation.Tests statement-replication Graft.Storage.Tests Graft.Pages.Tests
  Graft.Archive.Tests Graft.DatabasePages.Tests Graft.Coordination.Tests formatting Graft.Consensus.Tests
  Graft.Client.Tests Graft.Architecture.Tests
)
# The longest of the other jobs. The console's tests are last, to keep them apart from the end-to-end tests. Chromium
# runs in its own session, so Linux may give it as much CPU time as all other jobs together (autogroups in sched(7)).
readonly longest_jobs=(
  packages Graft.EndToEnd.Tests Graft.Server.Tests specification
  Graft.Supervisor.Tests Graft.Data.Tests Graft.Tests Graft.Cli.Tests Graft.Console.Tests
)

readonly times=artifacts/test-times.txt
readonly cli_output=artifacts/bin/Graft.Cli/release precompiled=artifacts/precompiled

# give_up MESSAGE
# A failure before the first test counts as a failed test, so that the last line never looks like success.
give_up() {
  echo "$1"
  echo "0 passed, 1 failed"
  exit 1
}

# project_named NAME
# Accepts Storage, Graft.Storage, Graft.Storage.Tests, and the folder or project file of the tests or the source.
project_named() {
  local name=${1%/} candidate
  name=${name##*/}
  name=${name%.csproj}
  for candidate in "$name" "$name.Tests" "Graft.$name" "Graft.$name.Tests"; do
    if [[ -f tests/$candidate/$candidate.csproj ]]; then
      echo "$candidate"
      return
    fi
  done
  echo "There is no test project '$1'. Choose from: $(projects_of_tier all)" >&2
  exit 2
}

# projects_of_tier TIER
# The console's tests need a browser, so the default tier leaves them out.
projects_of_tier() {
  local names=" " file name
  for file in tests/*/*.csproj; do
    name=${file##*/}
    names+="${name%.csproj} "
  done
  [[ $1 != default ]] || names=${names/ Graft.Console.Tests / }
  echo "${names# }"
}

# projects_matching OPTION...
# The projects whose sources can contain a match for --filter-class or --filter-method. Other filters select all.
projects_matching() {
  local argument option="" name patterns=()
  for argument in "$@"; do
    if [[ $argument == -* ]]; then
      option=${argument%%[=:]*}
      [[ $argument != "$option" ]] || continue
      argument=${argument:${#option}+1}
    fi

    name=${argument##*[.+]}
    name=${name//\*/[A-Za-z0-9_.]*}
    case $option in
      --filter-class) patterns+=(-e "(class|namespace) $name([^A-Za-z0-9_]|\$)") ;;
      --filter-method) patterns+=(-e "(class|namespace|void|Task) $name([^A-Za-z0-9_]|\$)") ;;
    esac
  done

  for name in $(projects_of_tier all); do
    if ((${#patterns[@]} == 0)) || grep -r -q -i -E --include='*.cs' "${patterns[@]}" "tests/$name"; then
      printf '%s ' "$name"
    fi
  done
}

# write_solution PROJECT...
# Writes a solution with these test projects, and prints its path.
write_solution() {
  local name
  mkdir -p artifacts
  {
    echo "<Solution>"
    for name in "$@"; do
      echo "  <Project Path=\"../tests/$name/$name.csproj\" />"
    done
    echo "</Solution>"
  } >artifacts/tests.slnx
  echo artifacts/tests.slnx
}

# Installs the programs that ./test --all needs, with apt-get. That requires root; otherwise it prints the command.
# Some tests also download npm, conda-forge and Debian packages, which stay below artifacts/.
install_tools() {
  local missing=() each
  for each in strace shellcheck zsh chromium python3 curl openssl gcc make node:nodejs npm go:golang-go \
    pgrep:procps script:bsdutils systemd-analyze:systemd; do
    command -v "${each%:*}" >/dev/null || missing+=("${each#*:}")
  done
  if ((${#missing[@]} == 0)); then
    # The test of the container image downloads packages, which needs a current index.
    ((EUID != 0)) || apt-get update -qq </dev/null >"$logs/apt" 2>&1 || true
    return 0
  fi

  if ((EUID != 0)) || ! command -v apt-get >/dev/null; then
    echo "Some tests will fail without these Debian packages: sudo apt-get install ${missing[*]}"
    return 0
  fi

  echo "Installing with apt-get: ${missing[*]}"
  export DEBIAN_FRONTEND=noninteractive
  if ! { apt-get update -qq && apt-get install -y -qq --no-install-recommends "${missing[@]}"; } \
    </dev/null >"$logs/apt" 2>&1; then
    tail -n 5 "$logs/apt"
    echo "The installation failed, so the tests that need these packages will fail."
  fi
}

# Succeeds if the graft command hasn't been rebuilt since it was precompiled.
is_precompiled() {
  [[ -f $precompiled/.made && -z $(find $cli_output -maxdepth 1 -type f -newer $precompiled/.made -print -quit) ]]
}

# Compiles the assemblies of the graft command ahead of time (ReadyToRun), which include most of the libraries. The
# tests start more than a thousand processes, and JIT compilation dominates their startup time.
precompile() {
  local crossgen name
  rm -rf $precompiled
  crossgen=$(dotnet msbuild eng/precompile.proj -restore -t:WriteOptions -getProperty:Crossgen -p:NuGetAudit=false \
    -nodeReuse:false) || return

  # Largest first, several at a time: one compiler process can't keep two cores busy.
  # shellcheck disable=SC2012
  ls -S $cli_output | while read -r name; do
    case $name in
      # Few tests use these.
      AWSSDK.* | Google.* | Grpc.* | OpenTelemetry* | System.Numerics.* | YamlDotNet.* | Yarp.*) ;;
      *.dll) echo "$name" ;;
    esac
  done | xargs -P "$(core_count)" -I {} \
    "$crossgen" "$cli_output/{}" "-o:$precompiled/{}" "@$precompiled/options.rsp" >/dev/null || return
  touch $precompiled/.made
}

# Gives each built program a folder "precompiled" beside its "release": hard links to the same files, but to the
# precompiled version of an assembly where one exists. A test starts other programs from the folder with the same name
# as its own.
link_precompiled() {
  local built assembly original replacements
  for built in artifacts/bin/*/release; do
    compgen -G "$built/*.runtimeconfig.json" >/dev/null || continue
    rm -rf "${built%/*}/precompiled"
    cp -R -l "$built" "${built%/*}/precompiled" || return

    # MSBuild's copies keep their timestamp, so another timestamp means another version.
    replacements=()
    for assembly in "$precompiled"/*.dll; do
      original=$cli_output/${assembly##*/}
      if [[ ! $original -nt $built/${assembly##*/} && ! $original -ot $built/${assembly##*/} ]]; then
        replacements+=("$assembly")
      fi
    done
    ((${#replacements[@]} == 0)) || ln -f "${replacements[@]}" "${built%/*}/precompiled" || return
  done
}

# Prints a new directory in memory, or nothing if the user has set TMPDIR or /dev/shm is unsuitable. Containers often
# limit /dev/shm to 64 MB and mount it with noexec, for which the -x test fails.
make_memory_directory() {
  local directory available
  [[ -z ${TMPDIR:-} && -d /dev/shm ]] || return 0
  available=$(df -P -k /dev/shm | { read -r _ && read -r _ _ _ kilobytes _ && echo "$kilobytes"; }) || return 0
  ((available >= 4 * 1024 * 1024)) || return 0
  directory=$(mktemp -d /dev/shm/graft.XXXXXX 2>/dev/null) || return 0
  if touch "$directory/probe" && chmod +x "$directory/probe" && [[ -x $directory/probe ]]; then
    echo "$directory"
  else
    rm -rf "$directory"
  fi
}

# Starts a new table of times.
reset_times() {
  mkdir -p "${times%/*}"
  {
    echo "# Seconds. 'user' and 'system' omit orphaned processes, such as the compiler server. 'idle' is the idle time"
    echo "# of all $(core_count) cores while the step ran (Linux only). 'tests' is the total of the jobs."
    printf '%-34s %6s %6s %6s %6s %6s\n' step start wall user system idle
  } >"$times"
}

# timed NAME COMMAND...
# Runs a command, adds a row to the table of times, and returns the command's exit code.
timed() {
  local TIMEFORMAT='%0R %0U %0S' started=$SECONDS status=0 idle wall user system
  idle=$(idle_seconds)
  { time "${@:2}" 2>&4 4>&- || status=$?; } 4>&2 2>"$logs/$1.time"
  read -r wall user system < <(tail -n 1 "$logs/$1.time")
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

# run_jobs JOB...
# Runs each job once and stores its output in $logs. A single job prints its output as it runs.
run_jobs() {
  if (($# == 1)); then
    timed "$1" run_job "$1" </dev/null 2>&1 | tee "$logs/$1" || touch "$logs/$1.failed"
    return
  fi

  local job batch="" others="" cores extra=0
  for job in "${batch_jobs[@]}"; do
    ! is_among "$job" "$@" || batch+=" $job"
  done
  for job in "${longest_jobs[@]}" "$@"; do
    ! is_among "$job" "$@" || is_among "$job" "$batch" "$others" || others+=" $job"
  done

  # Each kind of job has one worker per core, which helps with the other kind once its own has run out. The package
  # tests would occupy a worker for most of the run.
  cores=$(core_count)
  ! is_among packages "$@" || extra=1
  # shellcheck disable=SC2086 # Split into job names.
  { run_workers $((cores + extra)) $others $batch | run_workers "$cores" $batch $others; } 3>&1
}

# run_workers COUNT JOB...
# The workers form a pipeline because Ctrl+C stops a pipeline, whereas bash makes background jobs ignore it.
run_workers() {
  if (($1 > 0)); then
    run_worker "${@:2}" >&3 | run_workers $(($1 - 1)) "${@:2}"
  fi
}

# run_worker JOB...
# Runs the jobs that no other worker has claimed. Prints a line for each, and the whole output of one that failed.
run_worker() {
  local job started
  for job in "$@"; do
    mkdir "$logs/$job.claimed" 2>/dev/null || continue
    started=$SECONDS
    if timed "$job" run_job "$job" </dev/null >"$logs/$job" 2>&1 3>&-; then
      grep -A 1 '^skipped ' "$logs/$job" | grep -v '^--$' || true
    else
      touch "$logs/$job.failed"
      cat "$logs/$job"
    fi
    printf '%-34s %5d s  %s\n' "$job" $((SECONDS - started)) "$(totals "$job")"
    touch "$logs/$job.claimed/reported"
  done
}

# Prints the latest output of the jobs that were running when the run was interrupted, for example by CI's time limit.
report_unfinished() {
  local claim log
  for claim in "$logs"/*.claimed; do
    log=${claim%.claimed}
    if [[ -f $log && ! -f $claim/reported ]]; then
      echo "${log##*/} didn't finish. Its latest output:"
      tail -n 40 "$log"
    fi
  done
}

# count NAME JOB
# The number in the last "NAME: NUMBER" line of a job's output, or 0.
count() {
  local found
  found=$(sed -n "s/^ *$1: *\([0-9][0-9]*\) *$/\1/p" "$logs/$2" | tail -n 1)
  echo "${found:-0}"
}

# totals JOB...
# A job that exited with an error but reported no failed test, for example after a crash, counts as one failure.
totals() {
  local job passed=0 failed=0 skipped=0 failures
  for job in "$@"; do
    failures=$(count failed "$job")
    [[ ! -f $logs/$job.failed ]] || ((failures > 0)) || failures=1
    failed=$((failed + failures))
    passed=$((passed + $(count succeeded "$job")))
    skipped=$((skipped + $(count skipped "$job")))
  done
  printf '%d passed, %d failed' "$passed" "$failed"
  ((skipped == 0)) || printf ', %d skipped' "$skipped"
}

# summarize JOB...
# Repeats the failures, for readers who see only the end of the output, prints the totals, and exits.
summarize() {
  local job summary
  for job in "$@"; do
    if [[ -f $logs/$job.failed ]]; then
      grep -A 1 '^failed ' "$logs/$job" | cut -c 1-300 ||
        echo "$job exited with an error but reported no failed test. It crashed, or rejected an option."
    fi
  done

  summary=$(totals "$@")
  [[ $summary != "0 passed, 0 failed" ]] || give_up "No test ran."
  echo "Finished in $((SECONDS / 60)) min $((SECONDS % 60)) s. The time of each job is in $times"
  echo "$summary"
  [[ $summary == *", 0 failed"* ]]
}
