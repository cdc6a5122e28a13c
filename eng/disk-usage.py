#!/usr/bin/env python3
"""Measures the disk usage of real nodes, each on its own tmpfs. Needs root, and memory for the disks.

Loads a database, overwrites its rows, takes a backup, and restarts a follower that has missed a pass. No write is
retried until --fill has filled the disk. Prints the peak usage of each phase, and exits with 1 if a write fails. The
results are in docs/reference/limits.md.
"""

import argparse
import contextlib
import http.server
import json
import os
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request

MIB = 1 << 20
ROWS_PER_MIB = 256  # One row per page.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Refused(Exception):
    pass


def insert(mib):
    return (f"WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < {mib * ROWS_PER_MIB}) "
            "INSERT INTO t(v) SELECT randomblob(4000) FROM s")


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def call(port, path, body=None, headers=None):
    """Returns the start of the response, and discards the rest."""
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}", body, headers or {})
    try:
        with HTTP.open(request, timeout=600) as response:
            head = response.read(4096)
            while response.read(MIB):
                pass
    except urllib.error.HTTPError as error:
        raise Refused(error.read().decode()) from None
    if head.startswith(b"{") and b'"error"' in head:
        raise Refused(head.decode())
    return head


def wait_for(action):
    deadline = time.monotonic() + 60
    while True:
        try:
            return action()
        except (OSError, Refused):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def serve_application(port):
    """The application for graft run, which accepts the same write requests as a node."""
    database = sqlite3.connect("app.db", isolation_level=None)
    database.execute("PRAGMA journal_mode=WAL")

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            [[sql, *values]] = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            result = {}
            try:
                database.execute(sql, values).fetchall()
            except sqlite3.Error as error:
                result = {"error": str(error)}
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(result).encode())

    http.server.HTTPServer(("127.0.0.1", port), Handler).serve_forever()


class Cluster:
    def __init__(self, options, cleanup):
        self.options, self.cleanup = options, cleanup
        self.root = cleanup.enter_context(tempfile.TemporaryDirectory())
        self.ports = [free_port() for _ in range(options.nodes)]
        self.write_port = free_port() if options.mode == "run" else self.ports[0]
        self.disks = [f"{self.root}/{port}" for port in self.ports]
        self.processes = {}
        self.slowest = 0
        for disk in self.disks:
            os.mkdir(disk)
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={options.disk}m", "none", disk], check=True)
            cleanup.callback(subprocess.run, ["umount", "-l", disk])

    def start(self, node):
        arguments = [f"127.0.0.1:{self.ports[node]}", "-c", f"127.0.0.1:{self.ports[0]}", "--data", "data"]
        if self.options.mode == "run":
            port = str(free_port())
            command = ["run", *arguments, "--database", "app.db", "--listen", f"127.0.0.1:{self.write_port}={port}",
                       "--", sys.executable, os.path.abspath(__file__), "--application", port]
        else:
            command = ["start", *arguments, "--election-timeout", "3s"]
        output = None if self.options.verbose else subprocess.DEVNULL
        process = self.processes[node] = subprocess.Popen(
            [self.options.graft, *command], cwd=self.disks[node], stdout=output, stderr=output,
            env={**os.environ, "GRAFT_CONFIG": "none", "GRAFT_NO_INPUT": "1"})
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        wait_for(lambda: call(self.ports[node], "/readyz"))

    def write(self, *statement):
        start = time.monotonic()
        call(self.write_port, "/db/execute?timeout=60s", json.dumps([statement]).encode(),
             {"Content-Type": "application/json"})
        self.slowest = max(self.slowest, time.monotonic() - start)

    def load(self):
        create = "CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, v)"
        if self.options.mode == "run":
            wait_for(lambda: self.write(create))
            for _ in range(self.options.database):
                self.write(insert(1))
            return
        path = f"{self.root}/source.db"
        with contextlib.closing(sqlite3.connect(path)) as source:
            source.executescript(f"PRAGMA synchronous=OFF; {create}; {insert(self.options.database)}")
        with open(path, "rb") as file:
            call(self.ports[0], "/db/load", file,
                 {"Content-Type": "application/octet-stream", "Content-Length": str(os.path.getsize(path))})

    def overwrite(self, passes):
        rows = 512
        for first in [*range(0, self.options.database * ROWS_PER_MIB, rows)] * passes:
            self.write("UPDATE t SET v = randomblob(4000) WHERE id > ? AND id <= ?", first, first + rows)

    def fill(self):
        size = self.options.database
        try:
            while True:
                self.write(insert(1))
                size += 1
        except Refused as refusal:
            print(f"full at {size} MiB: {refusal}")
        try:
            self.write("UPDATE t SET v = randomblob(4000) WHERE id % 2")
        except Refused as refusal:
            print(f"large update: {refusal}")
        for first in range(0, 32 * ROWS_PER_MIB, ROWS_PER_MIB):
            wait_for(lambda: self.write("DELETE FROM t WHERE id > ? AND id <= ?", first, first + ROWS_PER_MIB))
        wait_for(lambda: self.write(insert(1)))
        self.overwrite(2)

    @contextlib.contextmanager
    def phase(self, name):
        def measure():
            return max(shutil.disk_usage(disk).used for disk in self.disks) // MIB

        def sample():
            while not done.wait(0.01):
                samples.append(measure())

        samples, done, start, self.slowest = [measure()], threading.Event(), time.monotonic(), 0
        threading.Thread(target=sample, daemon=True).start()
        try:
            yield
        finally:
            done.set()
            print(f"{name}: peak {max(samples)} MiB, {time.monotonic() - start:.0f} s, "
                  f"slowest write {self.slowest:.1f} s", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("graft", type=os.path.abspath, help="the graft executable")
    parser.add_argument("--mode", choices=["effects", "run"], default="effects")
    parser.add_argument("--database", type=int, default=100, help="MiB")
    parser.add_argument("--disk", type=int, help="MiB; by default four times the database plus 200")
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=1)
    parser.add_argument("--passes", type=int, default=10, help="how often every row is overwritten")
    parser.add_argument("--fill", action="store_true", help="finally insert until the disk is full, and recover")
    parser.add_argument("--verbose", action="store_true", help="print the nodes' logs")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    if options.mode == "run" and options.nodes > 1:
        parser.error("--mode run measures only the node that runs the application")
    options.disk = options.disk or 4 * options.database + 200
    print(f"{options.mode}: {options.database} MiB on {options.nodes} x {options.disk} MiB")
    with contextlib.ExitStack() as cleanup:
        cluster = Cluster(options, cleanup)
        with cluster.phase("start"):
            for node in range(options.nodes):
                cluster.start(node)
        with cluster.phase("load"):
            cluster.load()
        with cluster.phase("overwrite"):
            cluster.overwrite(options.passes)
        with cluster.phase("backup"):
            call(cluster.ports[0], "/db/backup")
        if options.nodes > 1:
            with cluster.phase("catch-up"):
                cluster.processes[2].kill()
                cluster.overwrite(2)
                cluster.start(2)

                # The next writes need the restarted node.
                cluster.processes[1].kill()
                cluster.overwrite(1)
        if options.fill:
            with cluster.phase("fill"):
                cluster.fill()


if __name__ == "__main__":
    if sys.argv[1:2] == ["--application"]:
        serve_application(int(sys.argv[2]))
    try:
        main()
    except Refused as failure:
        sys.exit(f"a request failed: {failure}")
