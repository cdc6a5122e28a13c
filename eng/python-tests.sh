#!/usr/bin/env bash
# Runs the tests of the Python driver, including ruff, mypy and the conformance suite, on the built graft command.
# Options go to pytest. With GRAFT_TEST_TIER=long, also runs the test suites of CPython and SQLAlchemy.
# ./test --all calls this after:
#
#   eng/prepare.sh python wheel "released-cli-$(tail -n 1 tests/Releases/commits.txt)"
#   # for --long also: python-latest cpython-tests
set -euo pipefail

cd "${BASH_SOURCE[0]%/*}/../clients/python"
# graft.aio and graft.django share the retry loop, so their slower conformance cases are left to the Long tier.
selection=(-m "not long" -k "not ((--aio or --django) and (post or test_failover.py))")
[[ ${GRAFT_TEST_TIER:-} != long ]] || selection=()
unset PYTHONPATH PYTHONHOME
python=$(<../../artifacts/prepared/python)/env/bin/python
adapter="$(printf %q "$python") -s -m tests.adapter"
GRAFT_TEST_ADAPTER=$adapter$'\n'"$adapter --aio"$'\n'"$adapter --django" \
  PYTHONPYCACHEPREFIX=$PWD/../../artifacts/pycache exec "$python" -s -m pytest "${selection[@]}" "$@"
