# shellcheck shell=bash
# The functions of ./test, which sets $logs, defines run_job, and runs in the repository's root.
# shellcheck disable=SC2154

# The projects that take longest start first, so that none is left running alone at the end.
readonly slowest=(EndToEnd Server Sqlite Simulation Storage Console Supervisor)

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
  for name in "${slowest[@]}"; do
    names+="Graft.$name.Tests "
  done
  for file in tests/*/*.csproj; do
    name=${file##*/}
    [[ $names == *" ${name%.csproj} "* ]] || names+="${name%.csproj} "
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
    script:bsdutils systemd-analyze:systemd; do
    command -v "${each%:*}" >/dev/null || missing+=("${each#*:}")
  done
  ((${#missing[@]} > 0)) || return 0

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
      AWSSDK.* | Google.* | Grpc.* | OpenTelemetry* | YamlDotNet.* | Yarp.*) ;; # Few tests use these.
      *.dll) echo "$name" ;;
    esac
  done | xargs -P "$(getconf _NPROCESSORS_ONLN)" -I {} \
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

# run_jobs JOB...
# Runs each job once and stores its output in $logs. A single job prints its output as it runs.
run_jobs() {
  if (($# == 1)); then
    run_job "$1" </dev/null 2>&1 | tee "$logs/$1" || touch "$logs/$1.failed"
  else
    # One worker more than there are cores, because many tests wait for child processes or for the disk.
    run_workers $(($(getconf _NPROCESSORS_ONLN) + 1)) "$@" 3>&1
  fi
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
    if run_job "$job" </dev/null >"$logs/$job" 2>&1 3>&-; then
      grep -A 1 '^skipped ' "$logs/$job" | grep -v '^--$' || true
    else
      touch "$logs/$job.failed"
      cat "$logs/$job"
    fi
    printf '%-34s %5d s  %s\n' "$job" $((SECONDS - started)) "$(totals "$job")"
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
  echo "Finished in $((SECONDS / 60)) min $((SECONDS % 60)) s"
  echo "$summary"
  [[ $summary == *", 0 failed"* ]]
}
