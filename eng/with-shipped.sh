#!/usr/bin/env bash
# Makes a partial test run use the trimmed executable, on Linux x64: eng/with-shipped.sh ./test EndToEnd [OPTION]...
set -euo pipefail

# shellcheck source=eng/common.sh
source "${BASH_SOURCE[0]%/*}/common.sh"

"$root/eng/prepare.sh" archive
GRAFT_TEST_COMMAND=$root/artifacts/published/Graft.Cli-linux-x64/Graft.Cli exec "$@"
