#!/usr/bin/env bash
# Runs the checks that are too slow for CI, and records each result and its commit in docs/proof.md. Requires Linux x64,
# and root for network faults and emulation. A step that takes more than an hour fails.
#
#   eng/release-check.sh STEP...     runs these steps
#   eng/release-check.sh --pending   runs the steps that haven't passed since the previous release
#   eng/release-check.sh --verify    lists those steps, and fails if there are any
#   eng/release-check.sh --list      prints each step's command
#   eng/release-check.sh --table     only updates the table's rows after a change to eng/release-steps.sh
set -euo pipefail

# shellcheck source=eng/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"
# shellcheck source=eng/testing.sh
source "$root/eng/testing.sh"
cd "$root"

readonly page=docs/proof.md header='| Step | Covers | Result | Commit |'
readonly deadline=${GRAFT_STEP_TIMEOUT:-60m}
names=()
declare -A descriptions commands results commits
running=

# step NAME DESCRIPTION COMMAND...
step() {
  names+=("$1")
  descriptions[$1]=$2
  commands[$1]=$(printf '%q ' "${@:3}")
}

refuse() {
  echo "$1" >&2
  exit 2
}

# cell STEP COLUMN
cell() {
  awk -F ' *[|] *' -v step="\`$1\`" -v column="$2" '$2 == step { print $(column + 1) }' $page
}

# A step that this run has no result for keeps the result on the page.
write_table() {
  local name result commit text table=$header$'\n|---|---|---|---|'
  for name in "${names[@]}"; do
    result=${results[$name]:-$(cell "$name" 3)}
    commit=${commits[$name]:-$(cell "$name" 4)}
    table+=$'\n'"| \`$name\` | ${descriptions[$name]} | ${result:-Not run} | ${commit:-None} |"
  done
  text=$(TABLE=$table awk -v header="$header" '
    $0 == header { print ENVIRON["TABLE"]; inside = 1 }
    !/^[|]/ { inside = 0 }
    !inside' $page)
  printf '%s\n' "$text" >$page
}

pending_steps() {
  local name commit recent
  recent=$(git rev-list "$(<tests/Releases/commits.txt)..HEAD") || return
  for name in "${names[@]}"; do
    commit=$(cell "$name" 4)
    [[ -n $commit && $'\n'$recent == *$'\n'"$commit"* && $(cell "$name" 3) != '**Failed'* ]] || echo "$name"
  done
}

is_committed() {
  [[ -z $(git status --porcelain -- . ":!$page") ]]
}

# describe LOG EXIT_CODE
# Prints the result, from the summary line of ./test, ./swarm, ./chaos, ./specification, pytest or tools/models/check.
describe() {
  local summary missed score='^planted ([0-9]+), found ([0-9]+), survived ([0-9]+)$'
  summary=$(sed -n -E -e '/^([0-9]+ passed, |planted [0-9]+, )/p' -e 's/^(passed|FAILED): ([^;]*).*/\2/p' \
    -e 's/^seeds ([0-9]+), .*, failures ([0-9]+)$/\1 seeds, \2 failed/p' \
    -e 's/^([0-9]+ (passed|failed).*) in [0-9.]+s.*/\1/p' \
    -e 's/^ +succeeded: ([0-9]+)$/\1 passed/p' "$1" | tail -n 1)
  if (($2 == 124)); then
    echo "**Failed:** exceeded the deadline of $deadline"
  elif [[ $summary =~ $score ]] && (($2 <= 1)); then
    # Random seeds are expected to miss some bugs. The score also counts crashes and real bugs as survivors.
    missed=$(awk '/^[|].*[*]survived[*]/ { printf "%s%s", (count++ ? ", " : ""), $2 }' "$1")
    (($(wc -w <<<"$missed") == BASH_REMATCH[3])) || printf '**Failed:** a run crashed, or failed without its bug. '
    echo "Detects ${BASH_REMATCH[2]} of ${BASH_REMATCH[1]} planted bugs${missed:+. Misses $missed}"
  elif (($2 != 0)) || [[ -z $summary ]]; then
    echo "**Failed:** exit code $2, ${summary:-no summary}"
  else
    echo "Passed: $summary"
  fi
}

run_step() {
  local commit log started=$SECONDS status=0
  commit=$(git rev-parse --short=10 HEAD)
  log=artifacts/release-check/$1-$commit-$(date -u +%Y%m%d-%H%M%S).log
  mkdir -p "${log%/*}"
  echo "Running $1. Its output is in $log"
  # timeout creates a process group, which Ctrl+C doesn't reach, so finish has to end it.
  timeout --kill-after 30 "$deadline" bash -c "${commands[$1]}" </dev/null >"$log" 2>&1 &
  running=$!
  wait $running || status=$?
  running=
  if ! is_committed || ! git diff --quiet "$commit" HEAD -- . ":!$page"; then
    refuse "The sources changed while $1 ran, so its result wasn't recorded. Run the check in a clone of its own."
  fi
  results[$1]=$(describe "$log" $status)
  commits[$1]=$commit
  echo "$1, after $(((SECONDS - started) / 60)) min: ${results[$1]}"
}

# The graft command embeds the page, so writing it after each step would make the next step rebuild that command.
finish() {
  [[ -z $running ]] || kill "$running" || true
  write_table
}

# shellcheck source=eng/release-steps.sh
source eng/release-steps.sh
grep -q -x -F "$header" $page || refuse "$page has no results table. Restore its header: $header"

selected=("$@")
case $* in
  --list)
    for name in "${names[@]}"; do
      printf '%-22s %s\n' "$name" "${commands[$name]}"
    done
    exit
    ;;
  --table)
    write_table
    exit
    ;;
  --pending | --verify)
    pending=$(pending_steps)
    if [[ -z $pending ]]; then
      echo "Every step has passed since the previous release."
      exit
    elif [[ $1 == --verify ]]; then
      echo "These steps haven't passed since the previous release: ${pending//$'\n'/ }"
      exit 1
    fi
    mapfile -t selected <<<"$pending"
    ;;
  '' | -*)
    sed -n '2,9s/^# \{0,1\}//p' eng/release-check.sh
    [[ $* == -h || $* == --help ]] && exit 0
    exit 2
    ;;
esac

for name in "${selected[@]}"; do
  [[ -n ${commands[$name]:-} ]] || refuse "There is no step '$name'. eng/release-check.sh --list lists the steps."
done
is_committed || refuse "Each result names its commit, so commit or remove your changes first."

trap finish EXIT
for name in "${selected[@]}"; do
  run_step "$name"
done
[[ ${results[*]} != *'**Failed'* ]]
