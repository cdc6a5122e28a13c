#!/usr/bin/env bash
# ./test --platforms: runs one build of the tests on the .NET runtimes of Windows (Wine), musl, and ARM64 (QEMU).
set -euo pipefail

# shellcheck source=eng/platforms/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"
# shellcheck source=eng/testing.sh
source "$root/eng/testing.sh"
cd "$root"

# The classes that use the real disk.
readonly disk_classes=(
  '*.FileDiskContractTests' '*.FileDiskTests' '*.FileLogTests' '*.FileSegmentTests' '*.DirectAppenderTests'
  '*.DiskSelfTestTests' '*.LostFileTests' '*.SharingRetryTests' '*.SystemCallsTests'
)

# run_job PLATFORM:SUITE
run_job() {
  local platform=${1%:*}
  case $1 in
    cluster) eng/platforms/cluster.sh win-x64 linux-arm64 ;;
    *:Storage) run_xunit "$platform" Graft.Storage.Tests --filter-class "${disk_classes[@]}" ;;
    *:Sqlite) run_xunit "$platform" Graft.Sqlite.Tests --filter-class '*.TimeZoneTests' '*.LoadedFilesTests' ;;
  esac
}

# run_xunit PLATFORM PROJECT [OPTION]...
run_xunit() {
  eng/platforms/run.sh "$1" "artifacts/bin/$2/release/$2.dll" --no-progress --no-ansi --filter-not-trait Tier=All \
    "${@:3}" | tr -d '\r'
}

require_sdk
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
reset_times
timed setup eng/platforms/setup.sh || give_up "The set-up failed, so no test ran."

echo "Building"
export DOTNET_TieredPGO=0
solution=$(write_solution Graft.{Storage,Sqlite,Cli}.Tests)
timed build dotnet msbuild "$solution" -restore -p:Configuration=Release \
  -verbosity:quiet -nologo -maxCpuCount -nodeReuse:false -p:UseSharedCompilation=true -p:EnableSourceLink=false \
  -p:CreateHardLinksForCopyLocalIfPossible=true -p:NuGetAudit=false -p:RunAnalyzers=false \
  -p:ShouldUnsetParentConfigurationAndPlatform=false </dev/null || give_up "The build failed, so no test ran."

echo "Testing (built in $SECONDS s)"
jobs=(cluster {win-x64,linux-musl-x64,linux-arm64}:Storage {win-x64,linux-musl-x64}:Sqlite)
timed tests run_jobs "${jobs[@]}"
summarize "${jobs[@]}"
