"""Eight processes transfer money while nodes restart or die and connections are cut."""

import json
import os
import subprocess
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from itertools import count, product
from pathlib import Path

import pytest
from cluster import HANG_LIMIT, Cluster, poll
from proxy import SOCKET_FAULTS, Fault, Proxy
from transfer_worker import ACCOUNTS, SCHEMA, TOTAL, Transfer

import graft

PROCESSES = 8
APPLIED = ("applied", "resolved as applied")


class Workers:
    """Runs the processes, and collects what they were told."""

    def __init__(self, directory: Path, database: str) -> None:
        self._directory = directory
        self._database = database
        self._names = count()
        self._running: dict[Path, subprocess.Popen[bytes]] = {}

    @contextmanager
    def running(self, hosts: list[str], failover_timeout: float) -> Iterator[None]:
        url = f"graft://{','.join(hosts)}/{self._database}?failover_timeout={failover_timeout}"
        tests = Path(__file__).parent
        with ExitStack() as stack:
            for _ in range(PROCESSES):
                log = self._directory / f"{next(self._names)}.jsonl"
                with log.open("w") as output:
                    command = [sys.executable, str(tests / "transfer_worker.py"), url, log.stem]
                    environment = os.environ | {"PYTHONPATH": str(tests.parent)}
                    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, env=environment)
                self._running[log] = stack.enter_context(process)
                stack.callback(process.kill)
            self.wait_for_progress()
            yield
            self.wait_for_progress()
            for process in self._running.values():
                assert process.stdin
                process.stdin.close()
            assert [process.wait(HANG_LIMIT) for process in self._running.values()] == [0] * PROCESSES
            self._running.clear()

    def wait_until(self, condition: Callable[[], object], description: str) -> None:
        def check() -> object:
            assert all(process.poll() is None for process in self._running.values()), "A process has failed."
            return condition()

        poll(check, description)

    def wait_for_progress(self) -> None:
        before = {log: log.read_text().count('"applied"') for log in self._running}
        self.wait_until(
            lambda: all(log.read_text().count('"applied"') > number + 1 for log, number in before.items()),
            "every process to commit",
        )

    def outcomes(self) -> list[tuple[str, Transfer]]:
        # The last line of a running process may be incomplete.
        lines = [line for log in self._directory.glob("*.jsonl") for line in log.read_text().split("\n")[:-1]]
        return [(outcome, Transfer(*fields)) for outcome, *fields in map(json.loads, lines)]

    def counts(self) -> Counter[str]:
        return Counter(outcome for outcome, _ in self.outcomes())


def restart_each_node(cluster: Cluster, workers: Workers) -> None:
    for host in cluster.hosts:
        cluster.processes[host].terminate()
        assert cluster.processes[host].wait(HANG_LIMIT) == 0
        cluster.start(host)
        workers.wait_for_progress()


def kill_leader(cluster: Cluster, workers: Workers, database: str) -> None:
    leader = cluster.find_leader(database)
    cluster.kill(leader)
    try:
        workers.wait_for_progress()
    finally:
        cluster.start(leader)


def inject(proxies: list[Proxy], workers: Workers, text: str, fault: Fault, action: Callable[[], object]) -> None:
    """Fails the next request that contains the text, at whichever node it arrives."""
    done: list[object] = []
    proxies[0].inject(text, fault, lambda: done.append(action()), needs_key=text != "SELECT")
    workers.wait_until(lambda: done, f"a request with {text}")


@contextmanager
def proxied(cluster: Cluster) -> Iterator[list[Proxy]]:
    """Puts a proxy in front of each node. They share one list of faults."""
    with ExitStack() as stack:
        proxies = [stack.enter_context(Proxy(host)) for host in cluster.hosts]
        for proxy in proxies:
            proxy.faults = proxies[0].faults
        yield proxies


def cut_connections(proxies: list[Proxy], workers: Workers) -> None:
    # A delayed commit would keep the write lock, and a worker doesn't retry a forbidden request.
    excluded = (Fault.DELAY_REQUEST, Fault.FORBID_REQUEST, Fault.FORBID_RESPONSE)
    for allows_upgrade in (True, False):
        for proxy in proxies:
            proxy.allows_upgrade = allows_upgrade
        faults = [fault for fault in (SOCKET_FAULTS if allows_upgrade else Fault) if fault not in excluded]

        # The commit of each kind of transfer, and then a statement in the middle of a transaction.
        for text, fault in product(["EXECUTE COMMIT", "RETURNING", "SCRIPT "], faults):
            inject(proxies, workers, text, fault, lambda: None)
        inject(proxies, workers, "SELECT", Fault.DROP_RESPONSE, lambda: None)


def lose_quorum(cluster: Cluster, proxies: list[Proxy], workers: Workers, database: str) -> None:
    """Kills the leader and a follower between a commit and its response."""
    leader = cluster.find_leader(database)
    victims = [leader, next(host for host in cluster.hosts if host != leader)]
    unknown = workers.counts()["unknown"]
    try:
        inject(proxies, workers, "RETURNING", Fault.DROP_RESPONSE, lambda: [*map(cluster.kill, victims)])
        workers.wait_until(lambda: workers.counts()["unknown"] > unknown, "an unknown outcome")
    finally:
        for host in victims:
            if cluster.processes[host].poll() is not None:
                cluster.start(host)
    workers.wait_for_progress()


@pytest.mark.parametrize(
    ("is_named", "rounds"),
    [(False, 1), pytest.param(False, 10, marks=pytest.mark.long), pytest.param(True, 5, marks=pytest.mark.long)],
)
def test_no_transfer_is_lost_or_applied_twice(cluster: Cluster, tmp_path: Path, is_named: bool, rounds: int) -> None:
    database = cluster.create_database() if is_named else "default"
    workers = Workers(tmp_path, database)
    with closing(graft.connect(cluster.url(database), failover_timeout=HANG_LIMIT)) as db:
        db.executescript(SCHEMA)

        with workers.running(cluster.hosts, HANG_LIMIT):
            for _ in range(rounds):
                restart_each_node(cluster, workers)
                kill_leader(cluster, workers, database)
        with proxied(cluster) as proxies:
            hosts = [proxy.host for proxy in proxies]
            with workers.running(hosts, HANG_LIMIT):
                for _ in range(rounds):
                    cut_connections(proxies, workers)
            unknown_with_quorum = workers.counts()["unknown"]
            for proxy in proxies:
                proxy.allows_upgrade = True
            with workers.running(hosts, failover_timeout=0):
                for _ in range(rounds):
                    lose_quorum(cluster, proxies, workers, database)

        ledger = db.execute("SELECT name, source, target, amount FROM ledger").fetchall()
        balances = dict(db.execute("SELECT id, balance FROM accounts"))

    counts = workers.counts()
    print(dict(counts))
    applied = [transfer for outcome, transfer in workers.outcomes() if outcome in APPLIED]
    expected = dict.fromkeys(range(ACCOUNTS), TOTAL // ACCOUNTS)
    for transfer in applied:
        expected[transfer.source] -= transfer.amount
        expected[transfer.target] += transfer.amount
    assert sorted(ledger) == sorted(applied)
    assert balances == expected
    assert unknown_with_quorum == 0
    assert counts["unknown"] == counts["resolved as applied"] + counts["resolved as rejected"]
