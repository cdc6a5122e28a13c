#!/usr/bin/env bash
# Runs the tests of the Go driver, including go vet, gofmt and the conformance suite, on the built graft command.
# Options go to pytest, which starts the nodes. With GRAFT_TEST_TIER=long, also runs the test suite of sqlx.
# ./test --all calls this after:
#
#   eng/prepare.sh python
#   # for --long also: sqlx
set -euo pipefail

cd "${BASH_SOURCE[0]%/*}/../clients/go"
artifacts=$PWD/../../artifacts
selection="not long"
[[ ${GRAFT_TEST_TIER:-} != long ]] || selection=
unset PYTHONPATH PYTHONHOME
# The driver has no dependencies, so nothing may be downloaded.
export GOPROXY=off GOFLAGS=-buildvcs=false
go build -o "$artifacts/go/adapter" ./internal/adapter
GRAFT_TEST_ADAPTER=$(printf %q "$artifacts/go/adapter") PYTHONPYCACHEPREFIX=$artifacts/pycache \
  exec "$(<"$artifacts/prepared/python")/env/bin/python" -s -m pytest -m "$selection" "$@"
