"""Runs the test suites of CPython and SQLAlchemy on local SQLite and on three nodes, and compares the outcomes."""

import json
import os
import re
import tempfile
from pathlib import Path

import pytest
from cluster import ROOT, Cluster, prepared, run

pytestmark = pytest.mark.long

TESTS = ROOT / "clients/python/tests"


def run_suite(python: str | Path, runner: str, *arguments: str | Path) -> dict[str, str]:
    environment = os.environ | {"PYTHONPATH": os.pathsep.join([str(TESTS.parent), str(ROOT / "clients/conformance")])}
    with tempfile.TemporaryDirectory() as directory:
        output = Path(directory, "outcomes.json")
        run(python, "-s", TESTS / "outside" / runner, output, *arguments, cwd=directory, env=environment)
        return dict(json.loads(output.read_text()))


def assert_only_known_differences(local: dict[str, str], remote: dict[str, str], suite: str, minimum: int) -> None:
    """Each test that passes locally must pass on Graft or be listed, and each line of the list must be needed."""
    lines = (TESTS / "outside" / f"{suite}-differences.txt").read_text().splitlines()
    patterns = [line for line in lines if line and not line.startswith("#")]
    passed = [name for name, outcome in local.items() if outcome == "passed"]
    differences = [f"{name}: {remote.get(name, 'not run')}" for name in passed if remote.get(name) != "passed"]
    print(f"Of the {len(passed)} tests that pass locally, {len(passed) - len(differences)} pass on Graft.")

    assert len(passed) >= minimum
    assert [each for each in differences if not any(re.search(pattern, each) for pattern in patterns)] == []
    assert [pattern for pattern in patterns if not any(re.search(pattern, each) for each in differences)] == []


def test_cpythons_tests_of_sqlite3(cluster: Cluster) -> None:
    command = "/usr/bin/python3.11", "run_cpython.py", prepared("cpython-tests")

    assert_only_known_differences(run_suite(*command), run_suite(*command, *cluster.hosts), "cpython", 400)


@pytest.mark.parametrize("environment", ["python", "python-latest"])
def test_sqlalchemys_dialect_compliance_suite(cluster: Cluster, environment: str) -> None:
    command = prepared(environment) / "env/bin/python", "run_sqlalchemy.py"
    local = run_suite(*command, "sqlite:///local.db")

    assert_only_known_differences(local, run_suite(*command, cluster.url(cluster.create_database())), "sqlalchemy", 700)
