"""Nodes that stop, and a cluster of three whose leader is killed or frozen."""

import signal
from contextlib import ExitStack

import pytest
from cluster import Cluster
from driver import Driver, fails
from proxy import Proxy


def test_reads_move_to_the_leader(cluster: Cluster, driver: Driver) -> None:
    leader = cluster.find_leader()
    with ExitStack() as stack:
        # The leader comes last, and the followers don't know the addresses of the proxies.
        proxies = [stack.enter_context(Proxy(host)) for host in sorted(cluster.hosts, key=leader.__eq__)]
        client = driver.connect([proxy.host for proxy in proxies], None)

        for _ in range(10):
            client.execute("SELECT 1")

    assert proxies[-1].count("EXECUTE SELECT 1") >= 8


def test_a_connection_leaves_a_stopping_node(node: Cluster, driver: Driver) -> None:
    with Proxy(node.hosts[0]) as stopping:
        stopping.is_stopping = True

        rows = driver.connect([stopping.host, *node.hosts], None).execute("SELECT 1").rows

    assert (rows, stopping.requests) == ([(1,)], [])


@pytest.mark.parametrize("ending", ["SIGKILL", "SIGSTOP"])
def test_connections_continue_with_their_state_when_the_leader_fails(
    cluster: Cluster, driver: Driver, ending: str
) -> None:
    leader = cluster.find_leader()
    hosts = sorted(cluster.hosts, key=leader.__ne__)
    idle, active = driver.connect(hosts, None), driver.connect(hosts, None)
    for sql in (
        "DROP TABLE IF EXISTS t",
        "CREATE TABLE t(n)",
        "PRAGMA recursive_triggers = ON",
        "CREATE TEMP TABLE kept(n)",
        "INSERT INTO kept VALUES (7)",
    ):
        idle.execute(sql)
    active.execute("BEGIN")
    active.execute("INSERT INTO t VALUES ('lost')")

    cluster.processes[leader].send_signal(signal.Signals[ending])
    try:
        with fails("transaction_lost"):
            active.execute("COMMIT")
        active.execute("ROLLBACK")
        idle.execute("INSERT INTO t SELECT n FROM kept")
    finally:
        if ending == "SIGSTOP":
            # The node now receives the requests that it has missed.
            cluster.processes[leader].send_signal(signal.SIGCONT)
        else:
            cluster.kill(leader)
            cluster.start(leader)
        cluster.wait_until_healthy()

    assert idle.execute("PRAGMA recursive_triggers").rows == [(1,)]
    assert active.execute("SELECT n FROM t").rows == [(7,)]
