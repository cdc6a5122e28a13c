#!/usr/bin/env bash
# ./test --platforms: runs one build of the tests on the .NET runtimes of Windows (Wine), musl, and ARM64 (QEMU).
set -euo pipefail

# shellcheck source=eng/platforms/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"
# shellcheck source=eng/testing.sh
source "$root/eng/testing.sh"
# shellcheck source=eng/jobs.sh
source "$root/eng/jobs.sh"
cd "$root"

# The classes that use the real disk.
readonly disk_classes=(
  '*.FileDiskContractTests' '*.FileDiskTests' '*.FileLogTests' '*.FileSegmentTests' '*.DirectAppenderTests'
  '*.DiskSelfTestTests' '*.LostFileTests' '*.SharingRetryTests' '*.SystemCallsTests'
)

# Windows and musl run the default tier of these projects. ARM64 is ten times slower, and runs only the disk classes.
readonly projects=(Graft.Sqlite.Tests Graft.Cli.Tests Graft.Tests Graft.Storage.Tests Graft.Client.Tests)

# run_job PLATFORM:SUITE
run_job() {
  local platform=${1%:*} quick=(--filter-not-trait Tier=All)
  case $1 in
    cluster) eng/platforms/cluster.sh win-x64 linux-arm64 ;;
    *:demo) eng/platforms/demo.sh "$platform" ;;
    *:disk) run_xunit "$platform" Graft.Storage.Tests --filter-class "${disk_classes[@]}" ;;
    *:Graft.Storage.Tests) run_xunit "$platform" "${1#*:}" "${quick[@]}" --filter-not-class "${disk_classes[@]}" ;;
    *) run_xunit "$platform" "${1#*:}" "${quick[@]}" ;;
  esac
}

# run_xunit PLATFORM PROJECT [OPTION]...
run_xunit() {
  eng/platforms/run.sh "$1" "artifacts/bin/$2/release/$2.dll" --progress off --no-ansi "${@:3}" | tr -d '\r'
}

require_sdk
# Emulation is slow.
export GRAFT_TEST_TIMEOUT_MINUTES=${GRAFT_TEST_TIMEOUT_MINUTES:-20}
begin_run
trap end_run EXIT
timed setup eng/platforms/setup.sh || give_up "The set-up failed, so no test ran."

echo "Building"
export DOTNET_TieredPGO=0
solution=$(write_solution "${projects[@]}")
timed build dotnet msbuild "$solution" -restore -p:Configuration=Release \
  -verbosity:quiet -nologo -maxCpuCount -nodeReuse:false -p:UseSharedCompilation=true -p:EnableSourceLink=false \
  -p:CreateHardLinksForCopyLocalIfPossible=true -p:NuGetAudit=false -p:RunAnalyzers=false \
  -p:ShouldUnsetParentConfigurationAndPlatform=false </dev/null || give_up "The build failed, so no test ran."

echo "Testing (built in $SECONDS s)"
jobs=(cluster "${projects[@]/#/win-x64:}" "${projects[@]/#/linux-musl-x64:}" {win-x64,linux-musl-x64,linux-arm64}:disk)
jobs+=(win-x64:demo)
run_jobs "$(core_count)" "${jobs[@]}"
summarize "${jobs[@]}"
