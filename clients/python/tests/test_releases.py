"""This driver with the nodes of release 0.6.0, and that release's driver with these nodes."""

import os
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest
from cluster import PROGRAM, ROOT, Cluster, prepared, run

import graft

RELEASE = (ROOT / "tests/Releases/commits.txt").read_text().split()[-1]


def test_nodes_without_the_protocol_are_skipped(node: Cluster, tmp_path: Path) -> None:
    with Cluster(tmp_path, program=str(prepared(f"released-cli-{RELEASE}").with_suffix(""))) as released:
        released.add_nodes(1)

        with pytest.raises(sqlite3.OperationalError, match="upgrade the nodes first"):
            graft.connect(released.url())
        with closing(graft.connect(f"graft://{released.hosts[0]},{node.hosts[0]}", failover_timeout=0)) as db:
            assert db.execute("SELECT 1").fetchall() == [(1,)]


def test_the_released_driver_passes_its_own_tests(tmp_path: Path) -> None:
    run("git", "archive", "--output", tmp_path / "driver.tar", RELEASE, "clients/python", cwd=ROOT)
    run("tar", "-xf", "driver.tar", cwd=tmp_path)
    # The excluded test would start three more nodes.
    selection = ["-m", "not long", "-k", "(test_failover or test_like_sqlite3) and not when_its_node_fails"]
    environment = os.environ | {"GRAFT_TEST_COMMAND": PROGRAM}

    run(sys.executable, "-s", "-m", "pytest", "-q", *selection, cwd=tmp_path / "clients/python", env=environment)
