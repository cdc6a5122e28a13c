"""The compared systems, with each one's driver and commands."""

import importlib
import json
import os
import shutil
import sqlite3
import subprocess
import tempfile
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, field, replace
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, ClassVar
from urllib.parse import urlsplit

import sqlalchemy
from inputs import Input
from meter import BenchmarkError, run

import graft

PASSWORD = "the-benchmarks-password"
sqlalchemy.dialects.registry.register("graft", "graft.sqlalchemy", "GraftDialect")


@dataclass(frozen=True)
class Database(ABC):
    """A database of one system. The methods that return a list return a command line."""

    title: ClassVar[str]
    is_postgres: ClassVar[bool] = False

    program: str
    """The path of Graft.Cli.dll, of PostgreSQL's binaries, or of SQLite's shell."""
    data_bench: str
    folder: Path
    keys: Path | None = None
    """The output of `graft init`, if the server requires TLS and a password."""
    address: str = ""
    pids: list[int] = field(default_factory=list)
    name: str = ""

    @contextmanager
    def start(self, nodes: int) -> Iterator["Database"]:
        """Starts servers unless they are running. They stop when their input closes, however this process ends."""
        if self.pids:
            yield self
            return
        with tempfile.TemporaryDirectory(dir=self.folder) as folder:
            os.chmod(folder, 0o755)
            command = ["dotnet", self.data_bench, "host", self.title.lower(), self.program, folder, str(nodes)]
            command += self.server_options()
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as host:
                assert host.stdout
                try:
                    cluster = json.loads(host.stdout.readline() or "null")
                    if cluster:
                        address = urlsplit(cluster["url"]).netloc.rpartition("@")[2]
                        yield replace(self, folder=Path(folder), address=address, pids=cluster["pids"])
                finally:
                    host.communicate()
            if host.returncode:
                raise BenchmarkError(f"The servers of {self.title} failed.")

    @contextmanager
    def create(self) -> Iterator["Database"]:
        """Creates an empty database on the same servers."""
        database = replace(self, name=f"d{os.urandom(4).hex()}")
        database.add()
        yield database
        database.drop()

    def execute(self, *statements: str) -> list[Any]:
        """Runs each statement in its own transaction, and returns the rows of the last."""
        with closing(self.connect(autocommit=True)) as connection:
            for statement in statements:
                cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def server_options(self) -> list[str]:
        return []

    def add_user(self) -> None:
        raise NotImplementedError

    def connection_string(self) -> str:
        raise NotImplementedError

    @property
    @abstractmethod
    def engine_url(self) -> str: ...

    @abstractmethod
    def connect(self, autocommit: bool = False) -> Any: ...

    @abstractmethod
    def add(self) -> None: ...

    @abstractmethod
    def drop(self) -> None: ...

    @abstractmethod
    def load(self, data: Input) -> None: ...

    @abstractmethod
    def shell(self) -> list[str]: ...

    @abstractmethod
    def import_csv(self, path: Path) -> list[str]: ...

    @abstractmethod
    def dump(self) -> list[str]: ...

    @abstractmethod
    def copy_to(self, target: "Database") -> list[str]: ...


class Graft(Database):
    title = "Graft"

    @property
    def engine_url(self) -> str:
        return f"graft://{self.address}/{self.name}"

    def connect(self, autocommit: bool = False) -> Any:
        return graft.connect(self.engine_url, isolation_level=None if autocommit else "")

    def server_options(self) -> list[str]:
        return self._key_options({"cert": "node.pem", "key": "node-key.pem"})

    def add_user(self) -> None:
        password = self.folder / "password"
        password.touch(0o600)
        password.write_text(PASSWORD)
        run(*self._command("user", "add", "app", "read", "--new-password-file", str(password)))

    def connection_string(self) -> str:
        return f"Host={self.address}"

    def add(self) -> None:
        self._request("POST", "/api/v1/databases", json.dumps({"name": self.name}))

    def drop(self) -> None:
        self._request("DELETE", f"/api/v1/databases?name={self.name}")

    def load(self, data: Input) -> None:
        run(*self._command("restore", str(data.database()), "--yes", "--no-safety-copy", "--database", self.name))

    def shell(self) -> list[str]:
        return self._command("sql", "--database", self.name)

    def import_csv(self, path: Path) -> list[str]:
        return self._command("import", str(path), "item", "--database", self.name)

    def dump(self) -> list[str]:
        return self._command("dump", "--database", self.name)

    def copy_to(self, target: Database) -> list[str]:
        return self._command("database", "create", target.name, "--from", self.name)

    def _command(self, *arguments: str) -> list[str]:
        return [
            "dotnet",
            self.program,
            "-c",
            self.address,
            "-q",
            "--timeout",
            "10m",
            *arguments,
            *self._key_options({}),
        ]

    def _key_options(self, more: dict[str, str]) -> list[str]:
        files = {"secret-file": "secret", "ca": "ca.pem", **more}
        return [f"--{option}={self.keys / file}" for option, file in files.items()] if self.keys else []

    def _request(self, method: str, path: str, body: str | None = None) -> None:
        with closing(HTTPConnection(self.address)) as http:
            http.request(method, path, body, {"Content-Type": "application/json"})
            if (response := http.getresponse()).status >= 300:
                raise BenchmarkError(f"{method} {path} failed: {response.read().decode()}")


class Postgres(Database):
    title = "PostgreSQL"
    is_postgres = True

    @property
    def engine_url(self) -> str:
        return self._url.replace(":", "+psycopg:", 1)

    def connect(self, autocommit: bool = False) -> Any:
        # Imported by name, so that type checks don't need the package.
        return importlib.import_module("psycopg").connect(self._url, autocommit=autocommit)

    def server_options(self) -> list[str]:
        if not self.keys:
            return []
        # The server requires a key that it owns, and runs as nobody if this process is root.
        certificate, key = (shutil.copy(self.keys / file, self.folder) for file in ("node.pem", "node-key.pem"))
        if os.getuid() == 0:
            shutil.chown(certificate, "nobody")
            shutil.chown(key, "nobody")
        rules = self.folder / "pg_hba.conf"
        rules.write_text("host all postgres all trust\nhostssl all app all scram-sha-256\n")
        return ["ssl = on", f"ssl_cert_file = '{certificate}'", f"ssl_key_file = '{key}'", f"hba_file = '{rules}'"]

    def add_user(self) -> None:
        self.execute(f"CREATE USER app PASSWORD '{PASSWORD}'")

    def connection_string(self) -> str:
        return f"Host={self.address};Database=postgres;SSL Mode=VerifyFull;GSS Encryption Mode=Disable"

    def add(self) -> None:
        replace(self, name="").execute(f"CREATE DATABASE {self.name}")

    def drop(self) -> None:
        replace(self, name="").execute(f"DROP DATABASE {self.name} (FORCE)")

    def load(self, data: Input) -> None:
        self.execute(*data.schema(is_postgres=True))
        run(*self.import_csv(data.csv()), "-c", "VACUUM ANALYZE")

    def shell(self) -> list[str]:
        return [f"{self.program}/psql", "-Xq", "-v", "ON_ERROR_STOP=1", self._url]

    def import_csv(self, path: Path) -> list[str]:
        return [*self.shell(), "-c", f"\\copy item from '{path}' csv header"]

    def dump(self) -> list[str]:
        return [f"{self.program}/pg_dump", self._url]

    def copy_to(self, target: Database) -> list[str]:
        return [*replace(self, name="").shell(), "-c", f"CREATE DATABASE {target.name} TEMPLATE {self.name}"]

    @property
    def _url(self) -> str:
        return f"postgresql://postgres@{self.address}/{self.name or 'postgres'}?sslmode=disable"


class Sqlite(Database):
    title = "SQLite"

    @contextmanager
    def start(self, nodes: int) -> Iterator[Database]:
        yield self

    @property
    def engine_url(self) -> str:
        return f"sqlite:///{self._path}"

    def connect(self, autocommit: bool = False) -> Any:
        return sqlite3.connect(self._path, isolation_level=None if autocommit else "DEFERRED")

    def add(self) -> None:
        self._path.touch()

    def drop(self) -> None:
        self._path.unlink()

    def load(self, data: Input) -> None:
        shutil.copy(data.database(), self._path)

    def shell(self) -> list[str]:
        return [self.program, "-bail", "-init", os.devnull, str(self._path)]

    def import_csv(self, path: Path) -> list[str]:
        return [*self.shell(), f".import --csv --skip 1 '{path}' item"]

    def dump(self) -> list[str]:
        return [*self.shell(), ".dump"]

    def copy_to(self, target: Database) -> list[str]:
        return [*self.shell(), f".backup '{self.folder / target.name}'"]

    @property
    def _path(self) -> Path:
        return self.folder / self.name
