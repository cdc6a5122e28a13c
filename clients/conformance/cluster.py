"""Runs nodes of the built `graft` command."""

import http.client
import json
import os
import socket
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from itertools import count
from pathlib import Path
from typing import Any

import frames

ROOT = Path(__file__).resolve().parents[2]

# The only deadline of a test: the time after which it counts as hung.
HANG_LIMIT = 60 * float(os.environ.get("GRAFT_TEST_TIMEOUT_MINUTES", 5))

PROGRAM = os.environ.get("GRAFT_TEST_COMMAND", f"{ROOT}/artifacts/bin/Graft.Cli/release/Graft.Cli.dll")

# The nodes must not use the developer's own cluster, archive or credentials.
_ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if name == "GRAFT_TEST_JOB" or not name.upper().startswith(("GRAFT_", "AWS_", "AZURE_", "OTEL_"))
} | {"GRAFT_TIMEOUT": f"{HANG_LIMIT:.0f}s"}


def prepared(item: str) -> Path:
    """Returns the path of an item of eng/prepare.sh."""
    return Path((ROOT / "artifacts/prepared" / item).read_text().strip())


def poll(condition: Callable[[], object], description: str) -> None:
    deadline = time.monotonic() + HANG_LIMIT
    while not condition():
        assert time.monotonic() < deadline, f"Timed out waiting for {description}."
        time.sleep(0.05)


def run(*command: str | Path, **options: Any) -> str:
    """Runs a program that must succeed, and returns its standard output."""
    result = subprocess.run(command, capture_output=True, text=True, timeout=HANG_LIMIT, **options)
    assert result.returncode == 0, f"{command} exited with {result.returncode}:\n{result.stdout}{result.stderr}"
    return str(result.stdout)


def manage_databases(host: str, method: str, name: str) -> None:
    """Creates (POST) or drops (DELETE) a named database, in less time than the command takes to start."""
    query, body = ("", json.dumps({"name": name})) if method == "POST" else (f"&name={name}", None)
    with closing(http.client.HTTPConnection(host, timeout=HANG_LIMIT)) as connection:
        connection.request(method, f"/api/v1/databases?timeout=60s{query}", body)
        response = connection.getresponse()
        assert response.status < 300, response.read()


def post(host: str, database: str | None, sql: str) -> bytes:
    """Runs a statement without a driver. Returns the frames of the response, or no bytes after an HTTP error."""
    headers = {"Content-Type": frames.CONTENT_TYPE} | ({"X-Namespace": database} if database else {})
    with closing(http.client.HTTPConnection(host, timeout=HANG_LIMIT)) as connection:
        connection.request("POST", frames.PATH, frames.execute(sql), headers)
        response = connection.getresponse()
        return response.read() if response.status == 200 else b""


class Cluster(ExitStack):
    """Nodes on loopback addresses, which read `graft.yml` from the directory. Closing the cluster kills them."""

    def __init__(self, directory: Path, *flags: str, program: str = PROGRAM) -> None:
        super().__init__()
        self._command = ["dotnet", program] if program.endswith(".dll") else [program]
        self._flags = flags
        self.directory = directory
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self._names = count(1)

    @property
    def hosts(self) -> list[str]:
        return list(self.processes)

    def url(self, database: str | None = None) -> str:
        """Returns a URL that both the driver and SQLAlchemy accept."""
        return f"graft://{f'/{database}' if database else ''}?host={','.join(self.hosts)}"

    def command(self, *arguments: str, **options: Any) -> str:
        environment = _ENVIRONMENT | {"XDG_CONFIG_HOME": str(self.directory)}
        return run(*self._command, *arguments, cwd=self.directory, env=environment, **options)

    def add_nodes(self, number: int) -> None:
        for _ in range(number):
            self.start(self.reserve_address())
        if number > 1:
            self.wait_until_healthy()

    def wait_until_healthy(self) -> None:
        self.command("status", "--can-restart", self.hosts[0], "--wait", f"{HANG_LIMIT:.0f}s", "-c", self.hosts[0])

    def find_leader(self, database: str | None = None) -> str:
        def is_leader(host: str) -> bool:
            response = post(host, database, "")
            return len(response) > 5 and response[4] == frames.DONE and bool(response[5] & frames.LEADER)

        leaders: list[str] = []

        def find() -> bool:
            leaders.extend(filter(is_leader, self.hosts))
            return bool(leaders)

        poll(find, "a leader")
        return leaders[0]

    def start(self, host: str) -> None:
        """Starts or restarts a node, and waits until it is ready."""
        log = self.directory / f"{host.replace(':', '-')}.log"
        with log.open("w") as output:
            process = subprocess.Popen(
                [*self._command, "start", host, "-c", [*self.hosts, host][0], *self._flags],
                cwd=self.directory,
                env=_ENVIRONMENT | {"XDG_CONFIG_HOME": str(self.directory)},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        self.processes[host] = process
        self.callback(process.wait)
        self.callback(process.kill)
        poll(lambda: "\nready " in log.read_text() or process.poll() is not None, f"{host} to start")
        assert process.poll() is None, log.read_text()

    def kill(self, host: str) -> None:
        self.processes[host].kill()
        self.processes[host].wait()

    def create_database(self, name: str | None = None) -> str:
        name = name or f"test{next(self._names)}"
        manage_databases(self.hosts[0], "POST", name)
        return name

    def drop_database(self, name: str) -> None:
        manage_databases(self.hosts[0], "DELETE", name)

    def reserve_address(self) -> str:
        """Reserves a port outside the ephemeral range, in the same way as FreePorts in the end-to-end tests."""
        for port in range(int(os.environ.get("GRAFT_TEST_FIRST_PORT", 12_000)), 32_000, 3):
            with ExitStack() as reservation, socket.socket() as probe:
                try:
                    reservation.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", port))
                    probe.bind(("127.0.0.1", port))
                except OSError:
                    continue
                self.enter_context(reservation.pop_all())
                return f"127.0.0.1:{port}"
        raise AssertionError("No port is free.")
