"""TLS, authentication, and the installed package with the example of its page."""

import asyncio
import os
import re
import shutil
import socket
import sqlite3
import ssl
import sys
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest
import sqlalchemy as sa
from cluster import HANG_LIMIT, PROGRAM, ROOT, Cluster, prepared, run

import graft
from graft import _worker, aio

PASSWORD = "p@ss:/?#wörd %41"


@dataclass
class SecureNode:
    host: str
    ca: Path
    token: str


@pytest.fixture(scope="module")
def secure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureNode]:
    with Cluster(tmp_path_factory.mktemp("secure")) as cluster:
        cluster.command("init", "--secret", "--cert", "127.0.0.1")
        cluster.add_nodes(1)
        flags = ["-c", cluster.hosts[0], "--ca", "ca.pem", "--secret-file", "secret"]
        (cluster.directory / "password").write_text(PASSWORD, "utf-8")
        cluster.command("user", "add", "root", "admin", "--no-password", *flags)
        cluster.command("user", "add", "reader", "read", "--new-password-file", "password", *flags)
        cluster.command("user", "add", "clerk", "read:sale", "write:sale", "--new-password-file", "password", *flags)
        cluster.command("database", "create", "tenant", *flags)
        token = cluster.command("token", "create", "root", *flags).strip()
        yield SecureNode(cluster.hosts[0], cluster.directory / "ca.pem", token)


def test_an_account_has_its_own_permissions(secure: SecureNode) -> None:
    with closing(graft.connect(f"graft://reader:{quote(PASSWORD, '')}@{secure.host}", ca=secure.ca)) as reader:
        reader.execute("BEGIN")
        assert reader.execute("SELECT 1").fetchone() == (1,)
        reader.commit()

        with pytest.raises(sqlite3.DatabaseError) as caught:
            reader.execute("CREATE TABLE forbidden(a)")

    assert vars(caught.value)["sqlite_errorname"] == "SQLITE_AUTH"


def test_an_account_with_table_permissions_is_told_to_turn_foreign_keys_on(secure: SecureNode) -> None:
    url = f"graft://{secure.host}?ca={secure.ca}"
    with closing(graft.connect(url, token=secure.token)) as admin:
        admin.execute("CREATE TABLE IF NOT EXISTS sale(body)")
    body = os.urandom(300_000)

    with (
        closing(graft.connect(url, user="clerk", password=PASSWORD)) as clerk,
        pytest.raises(sqlite3.DatabaseError, match="foreign_keys=on"),
    ):
        clerk.execute("INSERT INTO sale VALUES (1)")

    with closing(graft.connect(url, user="clerk", password=PASSWORD, foreign_keys=True)) as clerk, clerk:
        clerk.execute("INSERT INTO sale VALUES (?)", [body])
        assert clerk.execute("SELECT * FROM sale").fetchall() == [(body,)]


@pytest.mark.parametrize("begin", ["", "BEGIN"])
def test_an_account_with_table_permissions_reflects_as_with_a_query_per_table(secure: SecureNode, begin: str) -> None:
    url = f"graft://{secure.host}?ca={secure.ca}&foreign_keys=on"
    with closing(graft.connect(url, token=secure.token)) as admin:
        admin.executescript("CREATE TABLE IF NOT EXISTS sale(body); CREATE TABLE IF NOT EXISTS wage(cents)")
    engine = sa.create_engine(url, poolclass=sa.NullPool, connect_args={"user": "clerk", "password": PASSWORD})

    def reflect(connection: sa.Connection, *choices: list[str]) -> object:
        inspector = sa.inspect(connection)
        try:
            found = [inspector.get_multi_columns(filter_names=names, **everything) for names in choices]
        except sa.exc.DBAPIError as error:
            return str(error.orig)
        return repr([item for each in found for item in each.items()])

    everything: dict[str, Any] = {"kind": sa.engine.ObjectKind.ANY, "scope": sa.engine.ObjectScope.ANY}
    with engine.connect() as connection:
        connection.exec_driver_sql(begin)
        together = reflect(connection, ["sale", "SALE"]), reflect(connection, ["sale", "wage"])
        separately = reflect(connection, ["sale"], ["SALE"]), reflect(connection, ["sale"], ["wage"])

    assert together == separately
    assert "body" in str(together[0])


@pytest.mark.parametrize(
    ("url", "message"),
    [
        ("graft://:{token}@127.0.0.1:{port}?tls=true", "CA certificate"),
        ("graft://:{token}@localhost:{port}?ca={ca}", "Hostname mismatch"),
        ("graft://127.0.0.1:{port}", "unable to open database.*tls"),
        ("graft://127.0.0.1:{port}?ca={ca}", "authentication"),
        ("graft://:wrong@127.0.0.1:{port}?ca={ca}", "invalid username, password or token for the default database"),
        ("graft://:wrong@127.0.0.1:{port}/shpo?ca={ca}", "invalid username, password or token for the database shpo"),
    ],
)
def test_a_connection_needs_a_trusted_certificate_and_credentials(secure: SecureNode, url: str, message: str) -> None:
    with pytest.raises(sqlite3.DatabaseError, match=message):
        graft.connect(url.format(token=secure.token, port=secure.host.split(":")[1], ca=secure.ca))


def test_the_event_loop_does_not_wait_for_the_response_to_a_partly_sent_request(
    secure: SecureNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_worker, "_LOOP_WAIT_SECONDS", 2 * HANG_LIMIT)

    async def query() -> list[Any]:
        async with aio.connect(f"graft://{secure.host}", token=secure.token, ca=secure.ca) as connection:
            # Every later request contains this table, and so exceeds the send buffer.
            await connection.execute("CREATE TEMP TABLE large AS SELECT randomblob(1000000) AS body")
            transport = connection._sync._check()._client._nodes.ready_transport
            assert transport
            transport._socket._socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 16)
            return await connection.execute_fetchall("SELECT length(body) FROM large")

    assert asyncio.run(asyncio.wait_for(query(), HANG_LIMIT)) == [(1_000_000,)]


def test_a_certificate_that_strict_verification_rejects_is_to_be_renewed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    create_default_context = ssl.create_default_context

    def create_strict_context(**options: Any) -> ssl.SSLContext:
        context = create_default_context(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT  # The default from Python 3.13 on.
        return context

    monkeypatch.setattr(ssl, "create_default_context", create_strict_context)
    extensions = "subjectAltName=IP:127.0.0.1\nauthorityKeyIdentifier=none\nsubjectKeyIdentifier=none\n"
    (tmp_path / "extensions").write_text(extensions, "utf-8")
    with Cluster(tmp_path) as cluster:
        cluster.command("init", "--cert", "127.0.0.1")
        for command in (
            "req -new -key node-key.pem -subj /CN=127.0.0.1 -out request",
            "x509 -req -in request -CA ca.pem -CAkey ca-key.pem -extfile extensions -out node.pem",
        ):
            run("openssl", *command.split(), cwd=tmp_path)
        cluster.add_nodes(1)

        with pytest.raises(sqlite3.DatabaseError, match="renew the node's certificate"):
            graft.connect(f"graft://{cluster.hosts[0]}", ca=tmp_path / "ca.pem")


def create_git_url(directory: Path) -> str:
    """Commits the working tree's files to a new repository, so that the test covers uncommitted changes."""
    shutil.copytree(ROOT / "clients/python", directory / "clients/python")
    for name in ("Directory.Build.props", "LICENSE"):
        shutil.copy(ROOT / name, directory)
    environment = os.environ | {"GIT_CONFIG_GLOBAL": os.devnull}
    for command in ("init", "add .", "-c user.name=a -c user.email=a@example.org commit -m a"):
        run("git", *command.split(), cwd=directory, env=environment)
    return f"git+{directory.as_uri()}#subdirectory=clients/python"


@pytest.mark.parametrize("source", ["wheel", "git"])
def test_the_installed_package_runs_the_pages_examples(secure: SecureNode, source: str, tmp_path: Path) -> None:
    package = prepared("wheel") if source == "wheel" else create_git_url(tmp_path / "repository")
    python = tmp_path / "venv/bin/python"
    run(sys.executable, "-m", "venv", "--without-pip", tmp_path / "venv")
    run(sys.executable, "-m", "pip", "--isolated", "--python", python, "install", "--no-index", package)
    page = (ROOT / "docs/server/python.md").read_text("utf-8")
    page = re.sub(r"node\d:8080", secure.host, page)
    first, retrying, engine, asynchronous, async_engine = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    [output] = re.findall(r"```text\n(.*?)```", page, re.DOTALL)
    shutil.copy(secure.ca, tmp_path)
    with closing(graft.connect(f"graft://{secure.host}", token=secure.token, ca=secure.ca)) as admin:
        admin.execute("DROP TABLE IF EXISTS account")
    environment = {"GRAFT_TOKEN": secure.token}

    assert run(python, "-c", first, cwd=tmp_path, env=environment) == output

    guide = (ROOT / "docs/operations/three-machines.md").read_text("utf-8")
    [connect] = re.findall(r"```python\n(.*?)```", re.sub(r"10\.0\.0\.\d:8080", secure.host, guide), re.DOTALL)
    (tmp_path / "app.token").write_text(f"{secure.token}\n")
    run(python, "-c", f"import graft\n{connect}db.execute('SELECT * FROM account')", cwd=tmp_path, env=environment)

    # SQLAlchemy comes from the tests' own environment, and finds the dialect through the package's entry point.
    [library] = [path for path in sys.path if Path(path, "sqlalchemy").is_dir()]
    check = "print(*engine.connect().exec_driver_sql('SELECT cents FROM account ORDER BY name').scalars())"
    program = f"import sys; sys.path.append({library!r})\n{first}\n{retrying}\n{engine}\n{check}"
    assert run(python, "-c", program, cwd=tmp_path, env=environment).endswith("300 700\n")

    check = """
async def check():
    async with async_engine.connect() as connection:
        print(await connection.scalar(sqlalchemy.text("SELECT count(*) FROM account")))
asyncio.run(check())
"""
    program = f"import os, sys, sqlalchemy\n{asynchronous}\n{async_engine}\n{check}"
    environment["PYTHONPATH"] = library
    assert run(python, "-c", program, cwd=tmp_path, env=environment) == "('ann', 300)\n('bob', 705)\n2\n"


def test_a_django_site_runs_with_the_wheel_and_the_pages_settings(secure: SecureNode, tmp_path: Path) -> None:
    page = re.sub(r"node\d:8080", secure.host, (ROOT / "docs/server/django.md").read_text("utf-8"))
    [settings] = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    (tmp_path / "settings.py").write_text(f"{settings}INSTALLED_APPS = ['django.contrib.contenttypes']\n")
    shutil.copy(secure.ca, tmp_path)
    (tmp_path / "graft").write_text(f'#!/bin/sh\nexec {"dotnet " * PROGRAM.endswith(".dll")}"{PROGRAM}" "$@"\n')
    (tmp_path / "graft").chmod(0o755)
    environment = {name: value for name, value in os.environ.items() if name.startswith("DOTNET_")} | {
        "DJANGO_SETTINGS_MODULE": "settings",
        "GRAFT_CONFIG": "none",
        "GRAFT_TIMEOUT": f"{HANG_LIMIT:.0f}s",
        "GRAFT_TOKEN": secure.token,
        "PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}",
        "PYTHONPATH": str(prepared("wheel")),
    }
    options = {"cwd": tmp_path, "env": environment}
    run(tmp_path / "graft", "database", "create", "shop", "-c", secure.host, "--ca", "ca.pem", **options)

    run(sys.executable, "-m", "django", "migrate", **options)

    query = "SELECT model FROM django_content_type"
    assert "contenttype" in run(sys.executable, "-m", "django", "dbshell", "--", query, **options)
