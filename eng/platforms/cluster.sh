#!/usr/bin/env bash
# Forms a cluster of one Linux x64 node and one node of each given platform, writes under each node as the leader, and
# compares the data of all nodes:
#   eng/platforms/cluster.sh PLATFORM...
set -euo pipefail

# shellcheck source=eng/platforms/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"

readonly program=$root/artifacts/bin/Graft.Cli/release/Graft.Cli.dll
export GRAFT_CONFIG=none GRAFT_NO_INPUT=1
names=(linux-x64 "$@")
addresses=()
processes=()
cd "$(mktemp -d /tmp/graft-cluster.XXXXXX)"

clean_up() {
  (($? == 0)) || tail -n 20 ./*.log
  kill -KILL "${processes[@]}" 2>/dev/null || true
  wait 2>/dev/null
  rm -rf "$PWD"
}
trap clean_up EXIT

graft() {
  dotnet "$program" "$@" --timeout 5m
}

# start PLATFORM OPTION...
# Starts a node, and waits for the line in which it reports its address.
start() {
  local command=("$root/eng/platforms/run.sh" "$1") output line pattern='"address": *"([^"]*)"'
  [[ $1 != linux-x64 ]] || command=(dotnet)
  exec {output}< <(
    exec "${command[@]}" "$program" start 127.0.0.1:0 --name "$1" --data "$1" --json --election-timeout 5s "${@:2}" \
      2>"$1.log"
  )
  processes+=($!)
  read -r -t 600 -u "$output" line
  [[ $line =~ $pattern ]]
  addresses+=("${BASH_REMATCH[1]}")
}

start linux-x64 --bootstrap --time-zone Europe/Berlin
for platform in "$@"; do
  start "$platform" -c "${addresses[0]}"
done
graft status -c "${addresses[0]}" --check --wait 10m

# The first node already leads, so its turn comes last.
for name in "$@" linux-x64; do
  graft leader -c "${addresses[0]}" "$name"
  written=$(graft command -c "${addresses[0]}" "CREATE TABLE IF NOT EXISTS t(leader, text, number, time);
    INSERT INTO t VALUES ('$name', 'Grüße', random() / 7.0, datetime('now', 'localtime'))" 2>&1 | tee -a writes.log)
  graft leader -c "${addresses[0]}" | grep -F -w "$name"
done

pattern='committed at index ([0-9]+)'
[[ $written =~ $pattern ]]
index=${BASH_REMATCH[1]}
for i in "${!names[@]}"; do
  graft query -c "${addresses[i]}" --at-least "$index" --csv "SELECT * FROM t" >"$i.csv"
  [[ $(grep -c Grüße "$i.csv") == "${#names[@]}" ]]
  diff 0.csv "$i.csv"
done
echo "succeeded: 1"
