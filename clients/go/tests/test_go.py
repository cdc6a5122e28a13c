"""Runs Go's tools, the driver's Go tests, the example of its page and the test suite of sqlx."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from cluster import HANG_LIMIT, ROOT, Cluster, prepared, run

MODULE = ROOT / "clients/go"


def test_the_sources_pass_vet_and_gofmt() -> None:
    run("go", "vet", "./...", cwd=MODULE)

    assert run("gofmt", "-d", ".", cwd=MODULE) == ""


@pytest.mark.long
def test_the_driver_builds_for_windows() -> None:
    run("go", "build", ".", cwd=MODULE, env=os.environ | {"GOOS": "windows"})


def test_the_go_tests_pass(node: Cluster) -> None:
    environment = os.environ | {"GRAFT_TEST_HOST": node.hosts[0]}

    output = run("go", "test", "-count=1", "-v", f"-timeout={HANG_LIMIT:.0f}s", ".", cwd=MODULE, env=environment)

    assert "--- PASS" in output
    assert "--- SKIP" not in output


def test_the_pages_example_builds_outside_the_checkout_and_runs_with_tls(tmp_path: Path) -> None:
    page = (ROOT / "docs/server/go.md").read_text("utf-8")
    [commands], [program], [output] = (re.findall(f"```{kind}\n(.*?)```", page, re.S) for kind in ("sh", "go", "text"))
    project = tmp_path / "project"
    project.mkdir()
    with Cluster(tmp_path) as cluster:
        cluster.command("init", "--secret", "--cert", "127.0.0.1")
        cluster.add_nodes(1)
        flags = ["-c", cluster.hosts[0], "--ca", "ca.pem", "--secret-file", "secret"]
        cluster.command("user", "add", "root", "admin", "--no-password", *flags)
        token = cluster.command("token", "create", "root", *flags).strip()
        (project / "main.go").write_text(re.sub(r"node\d:8080", cluster.hosts[0], program), "utf-8")
        run("go", "mod", "init", "example", cwd=project)
        run("sh", "-ec", commands.replace("/path/to/graft", '"$1"'), "sh", ROOT, cwd=project)
        run("go", "build", cwd=project)

        def attempt(token: str) -> str:
            result = subprocess.run(
                project / "example", cwd=project, env={"GRAFT_TOKEN": token}, capture_output=True, timeout=HANG_LIMIT
            )
            return (result.stdout + result.stderr).decode()

        assert "can't load ca" in attempt(token)
        shutil.copy(tmp_path / "ca.pem", project)
        assert attempt(token) == output
        assert " invalid username, password or token for the default database" in attempt("wrong")


@pytest.mark.long
def test_sqlx_passes_the_same_tests_as_with_go_sqlite3(cluster: Cluster, tmp_path: Path) -> None:
    # The suite imports go-sqlite3, and opens the driver by that name.
    replacement = tmp_path / "src/github.com/mattn/go-sqlite3"
    replacement.mkdir(parents=True)
    (replacement / "sqlite3.go").write_text(
        'package sqlite3\nimport ("database/sql"; "graft")\nfunc init() { sql.Register("sqlite3", graft.Driver{}) }\n'
    )
    shutil.copytree(MODULE, tmp_path / "src/graft")
    debian = prepared("sqlx") / "usr/share/gocode"

    def passed(path: str, url: str) -> list[str]:
        settings = {"GO111MODULE": "off", "GOPATH": path, "SQLX_SQLITE_DSN": url}
        environment = os.environ | settings | {"SQLX_POSTGRES_DSN": "skip", "SQLX_MYSQL_DSN": "skip"}
        output = run("go", "test", "-count=1", "-vet=off", "-v", "github.com/jmoiron/sqlx", env=environment)
        assert "Disabling SQLite" not in output
        return re.findall(r"--- PASS: (\S+)", output)

    local = passed(str(debian), str(tmp_path / "local.db"))

    assert len(local) > 50
    assert passed(f"{tmp_path}:{debian}", cluster.url(cluster.create_database())) == local
