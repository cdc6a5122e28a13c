#!/usr/bin/env bash
# Profiles a node under load, and generates the profiles that are used to precompile the graft command:
#   eng/profile/record.sh
# Run this after large changes to the write or read path. An outdated profile works, but reduces throughput.
set -euo pipefail

# shellcheck source=eng/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/../common.sh"

publish_if_stale src/cli/Graft.Cli "$root/artifacts/published/Graft.Cli" "${for_this_machine[@]}"
graft=(dotnet "$root/artifacts/published/Graft.Cli/Graft.Cli.dll")
work=$(mktemp -d)
nodes=()
trap 'kill "${nodes[@]}" 2>/dev/null || true; wait; rm -rf "$work"' EXIT

# start_node NAME [VARIABLE=VALUE]... [OPTION]...
# Starts a node on a free port, and sets address.
start_node() {
  local name=$1 variables=()
  shift
  while [[ ${1:-} == DOTNET_*=* ]]; do
    variables+=("$1")
    shift
  done
  env "${variables[@]}" "${graft[@]}" start 127.0.0.1:0 --json --log-level warn --data "$work/$name" "$@" >"$work/$name.json" &
  nodes+=($!)
  until [[ -s $work/$name.json ]]; do
    kill -0 "${nodes[-1]}"
    sleep 0.2
  done
  address=$(sed -n '1s/.*"address":"\([^"]*\)".*/\1/p' "$work/$name.json")
}

# This node JIT-compiles all code with instrumentation and never recompiles it. The event keywords select modules,
# compiled methods, types, method details and instrumentation counts.
start_node recorded DOTNET_ReadyToRun=0 DOTNET_TieredPGO=1 DOTNET_TieredPGO_InstrumentOnlyHotCode=0 DOTNET_TC_CallCounting=0 \
  DOTNET_EnableEventPipe=1 DOTNET_EventPipeOutputPath="$work/node.nettrace" DOTNET_EventPipeCircularMB=512 \
  DOTNET_EventPipeConfig=Microsoft-Windows-DotNETRuntime:0x1F000080018:5 --bootstrap
recorded=$address
start_node second -c "$recorded"
second=$address
start_node third -c "$recorded"

# run_transactions BEGIN CLIENTS
# The queries make the shell send each statement separately, as an ORM does.
run_transactions() {
  local client clients=()
  for client in $(seq "$2"); do
    for _ in {1..150}; do
      echo "$1; SELECT text FROM recorded WHERE id = $client;"
      echo "UPDATE recorded SET text = length(text) + 1 WHERE id = $client; SELECT 1;"
      echo "INSERT INTO recorded(text) VALUES ('history'); SELECT 1; COMMIT;"
    done | "${graft[@]}" sql --timeout 60s -c "$recorded" >/dev/null &
    clients+=($!)
  done
  for client in "${clients[@]}"; do
    wait "$client"
  done
}

load() {
  for workload in write read mixed; do
    "${graft[@]}" bench --workload "$workload" --clients 8 --duration 5s --timeout 60s -c "$recorded" >"$work/bench"
  done
  curl -sS --fail -o /dev/null -d '["INSERT INTO recorded(text) VALUES (hex(randomblob(100)))"]' \
    "http://$recorded/db/execute#[1-3000]"
  curl -sS --fail -o /dev/null -d '["SELECT * FROM recorded ORDER BY id DESC LIMIT 5"]' "http://$recorded/db/query#[1-2000]"
}

"${graft[@]}" command "CREATE TABLE recorded(id INTEGER PRIMARY KEY, text TEXT)" -c "$recorded"
load
run_transactions "BEGIN IMMEDIATE" 6
run_transactions "BEGIN CONCURRENT" 4
run_transactions BEGIN 1
{ echo .consistency lease && seq -f "SELECT * FROM recorded WHERE id = %g;" 3000; } |
  "${graft[@]}" sql -c "$recorded" >/dev/null
"${graft[@]}" leader "$second" -c "$recorded"
load

# The counts are written when the process exits.
kill "${nodes[0]}"
wait "${nodes[0]}" || true
dotnet run --project "$root/eng/profile" --configuration Release -p:RunAnalyzers=false -- \
  "$work/node.nettrace" "$root/eng/profile/methods.mibc" "$root/eng/profile/generics.mibc"
