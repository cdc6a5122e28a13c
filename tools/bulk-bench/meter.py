"""Measures the CPU time and the memory of processes through Linux's /proc."""

import ctypes
import os
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import IO, NamedTuple

LIBC = ctypes.CDLL(None)


class BenchmarkError(Exception):
    """A case failed, or returned a wrong result."""


class Sample(NamedTuple):
    """Times are in seconds. The server's memory is that of its largest process."""

    wall: float
    cpu: float
    server_cpu: float
    client_mib: float
    server_mib: float


def children(pid: int) -> list[int]:
    with suppress(OSError):
        return [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    return []


def cpu_seconds(pid: int) -> float:
    """Includes running and exited children. Reads the process's clock, because /proc counts in steps of 10 ms."""
    clock = ctypes.c_int()
    with suppress(OSError):
        while LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)) == 0:
            running = children(pid)
            exited = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]
            total = time.clock_gettime(clock.value) + sum(map(int, exited)) / os.sysconf("SC_CLK_TCK")
            total += sum(map(cpu_seconds, running))
            # A child that has exited in the meantime would be counted twice or not at all.
            if running == children(pid):
                return total
    return 0


def peak_mib(pid: int) -> float:
    with suppress(OSError, IndexError):
        own = int(Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024
        return max([own, *map(peak_mib, children(pid))])
    return 0


def run(*command: str | Path, stdin: IO[bytes] | None = None) -> None:
    """Runs a command that isn't measured."""
    done = subprocess.run(command, stdin=stdin or subprocess.DEVNULL, capture_output=True, text=True)
    if done.returncode:
        raise BenchmarkError(f"{' '.join(map(str, command))} failed: {done.stderr[-500:]}")


class Meter:
    """Measures from its creation until `stop`."""

    def __init__(self, servers: list[int], client: int | None = None) -> None:
        self._servers, self._client = servers, client or os.getpid()
        self._await_idle_servers()
        for pid in [self._client, *servers, *(child for server in servers for child in children(server))]:
            with suppress(OSError):
                Path(f"/proc/{pid}/clear_refs").write_text("5")  # Resets the peak (proc_pid_clear_refs(5)).
        self._server_start, self._client_start = self._server_cpu(), cpu_seconds(self._client)
        self._start = time.perf_counter()

    def stop(self) -> Sample:
        return self._finish(cpu_seconds(self._client) - self._client_start, peak_mib(self._client), 0)

    def run(self, command: list[str], stdin: str | Path = os.devnull, stdout: str | Path = os.devnull) -> Sample:
        """Measures a command as the client, including its start."""
        client_mib = server_mib = 0.0
        with open(stdin, "rb") as source, open(stdout, "wb") as sink, tempfile.TemporaryFile("w+") as errors:
            process = subprocess.Popen(command, stdin=source, stdout=sink, stderr=errors)
            try:
                # Memory is polled, because ru_maxrss includes this process's, and PostgreSQL's backends exit.
                while not (result := os.wait4(process.pid, os.WNOHANG))[0]:
                    client_mib = max(client_mib, peak_mib(process.pid))
                    server_mib = max([server_mib, *map(peak_mib, self._servers)])
                    time.sleep(min(0.02, (time.perf_counter() - self._start) / 50))
            finally:
                process.kill()
            if result[1]:
                errors.seek(0)
                raise BenchmarkError(f"{' '.join(command)} failed: {errors.read()[-500:]}")
        return self._finish(result[2].ru_utime + result[2].ru_stime, client_mib, server_mib)

    def _finish(self, client_cpu: float, client_mib: float, server_mib: float) -> Sample:
        wall = time.perf_counter() - self._start
        if len(self._servers) > 1:
            # Replicas apply a commit after it is acknowledged.
            self._await_idle_servers()
        server_cpu = self._server_cpu() - self._server_start
        server_mib = max([server_mib, *map(peak_mib, self._servers)])
        return Sample(wall, client_cpu + server_cpu, server_cpu, client_mib, server_mib)

    def _server_cpu(self) -> float:
        return sum(map(cpu_seconds, self._servers))

    def _await_idle_servers(self) -> None:
        """Waits up to ten seconds until the servers use less than a tenth of a core."""
        for _ in range(100 if self._servers else 0):
            before = self._server_cpu()
            time.sleep(0.1)
            if self._server_cpu() - before < 0.01:
                return
