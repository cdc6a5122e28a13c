#!/usr/bin/env bash
# Runs the demo on a platform: crashes the leader, restarts it, and quits.
#   eng/platforms/demo.sh PLATFORM
set -euo pipefail

# shellcheck source=eng/platforms/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"

readonly program=$root/artifacts/bin/Graft.Cli/release/Graft.Cli.dll
coproc exec "$root/eng/platforms/run.sh" "$1" "$program" demo --port 0 --timeout 10m 2>&1
demo=$!
trap 'kill "$demo" 2>/dev/null || true' EXIT
# Bash closes its own descriptors as soon as the process exits, which may be before its last line is read.
exec {output}<&"${COPROC[0]}" {input}>&"${COPROC[1]}"

# expect TEXT
expect() {
  local line=
  until [[ $line == *"$1"* ]]; do
    read -r -t 600 -u "$output" line
    echo "$line"
  done
}

expect "Loaded sample data"
expect "q to quit"
echo k >&"$input"
expect "you crashed"
expect "is the leader"
echo h >&"$input"
expect "is back and has caught up"
echo q >&"$input"
expect "Data deleted"
wait "$demo"
echo "succeeded: 1"
