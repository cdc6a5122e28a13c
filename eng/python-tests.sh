#!/usr/bin/env bash
# Runs the tests of the Python driver, including ruff, mypy and the conformance suite, on the built graft command.
# Options go to pytest. With GRAFT_TEST_TIER=long, also runs the test suites of CPython and SQLAlchemy.
# ./test --all calls this after:
#
#   eng/prepare.sh python wheel "released-cli-$(tail -n 1 tests/Releases/commits.txt)"
#   # for --long also: python-latest cpython-tests
set -euo pipefail

cd "${BASH_SOURCE[0]%/*}/../clients/python"
selection="not long"
[[ ${GRAFT_TEST_TIER:-} != long ]] || selection=
unset PYTHONPATH PYTHONHOME
python=$(<../../artifacts/prepared/python)/env/bin/python
GRAFT_TEST_ADAPTER="$(printf %q "$python") -s -m tests.adapter" PYTHONPYCACHEPREFIX=$PWD/../../artifacts/pycache \
  exec "$python" -s -m pytest -m "$selection" "$@"
