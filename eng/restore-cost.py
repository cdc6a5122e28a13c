#!/usr/bin/env python3
"""Measures the time, memory and disk space of graft restore into a new cluster, on Linux.

The data is random, so it doesn't compress. All files are in TMPDIR. The results are in docs/reference/restores.md.
"""

import argparse
import contextlib
import json
import os
import shutil
import signal
import socket
import sqlite3
import subprocess
import sys
import tempfile
import time
import urllib.request

MIB = 1 << 20
ROWS_PER_MIB = 256  # One row per page.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def get(address, path):
    with HTTP.open(f"http://{address}{path}", timeout=600) as response:
        return response.read()


def disk_usage(directory):
    total = 0
    for parent, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(OSError):
                total += os.stat(f"{parent}/{name}").st_blocks * 512
    return total // MIB


def peak_memory(process):
    with open(f"/proc/{process.pid}/status") as status:
        return next((int(line.split()[1]) // 1024 for line in status if line.startswith("VmHWM")), 0)


def spawn(cleanup, *command, **options):
    process = subprocess.Popen(command, **options)
    cleanup.callback(process.wait)
    cleanup.callback(process.kill)
    return process


def start_node(cleanup, graft, directory, seed, *flags):
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    process = spawn(cleanup, graft, "start", address, "-c", seed or address, "--data", directory, *flags,
                    stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    while process.poll() is None:
        with contextlib.suppress(OSError):
            get(address, "/readyz")
            return address, process
        time.sleep(0.1)
    sys.exit(f"the node in {directory} didn't start")


def create_source(options):
    with contextlib.closing(sqlite3.connect("source.db")) as source:
        source.executescript(
            "PRAGMA synchronous=OFF; CREATE TABLE t(id INTEGER PRIMARY KEY, v); WITH RECURSIVE s(i) AS (SELECT 1 "
            f"UNION ALL SELECT i + 1 FROM s WHERE i < {options.database * ROWS_PER_MIB}) "
            "INSERT INTO t(v) SELECT randomblob(4000) FROM s")
    if options.source == "file":
        return "source.db"
    os.mkdir("archive")
    with contextlib.ExitStack() as cleanup:
        address, _ = start_node(cleanup, options.graft, "old", None, "--archive", "archive")
        for command in (["restore", "source.db"], ["archive", "snapshot"]):
            subprocess.run([options.graft, *command, "-q", "-c", address], check=True, stdout=subprocess.DEVNULL)
    os.remove("source.db")
    shutil.rmtree("old")
    return "archive"


def measure(options, cleanup):
    source = create_source(options)
    directories, nodes = [f"node{number}" for number in range(options.nodes)], []
    for directory in directories:
        os.mkdir(directory)
        if options.disk:
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={options.disk}m", "none", directory], check=True)
            cleanup.callback(subprocess.run, ["umount", "-l", directory])
        nodes.append(start_node(cleanup, options.graft, directory, nodes[0][0] if nodes else None,
                                "--memory", options.memory, "--replication", options.mode))
    os.mkdir("client")
    peaks, memory, start = dict.fromkeys(["client", *directories], 0), 0, time.monotonic()
    client = spawn(cleanup, options.graft, "restore", source, "-c", nodes[0][0],
                   env={**os.environ, "TMPDIR": os.path.abspath("client")})
    while client.poll() is None:
        memory = max(memory, peak_memory(client))
        peaks = {directory: max(peak, disk_usage(directory)) for directory, peak in peaks.items()}
        time.sleep(0.05)
    if client.returncode:
        sys.exit(client.returncode)
    print(f"{time.monotonic() - start:.0f} s\nclient: memory {memory} MiB, disk {peaks['client']} MiB")
    for directory, (address, process) in zip(directories, nodes):
        result = json.loads(get(address, "/db/query?level=linearizable&timeout=600s&q=SELECT+max(id)+FROM+t"))
        if result["results"][0].get("values") != [[options.database * ROWS_PER_MIB]]:
            sys.exit(f"{directory} lacks rows: {result}")
        print(f"{directory}: memory {peak_memory(process)} MiB, disk {peaks[directory]} MiB")
    subprocess.run([options.graft, "command", "DELETE FROM t WHERE id = 1", "-q", "-c", nodes[0][0]], check=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("graft", type=os.path.abspath, help="the graft executable")
    parser.add_argument("--database", type=int, default=200, help="MiB")
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--source", choices=["archive", "file"], default="archive")
    parser.add_argument("--mode", choices=["effects", "statements"], default="effects")
    parser.add_argument("--memory", default="1GiB", help="each node's memory budget")
    parser.add_argument("--disk", type=int, help="give each node a tmpfs of this many MiB, which needs root")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    os.environ.update(GRAFT_CONFIG="none", GRAFT_NO_INPUT="1")
    with contextlib.ExitStack() as cleanup:
        os.chdir(cleanup.enter_context(tempfile.TemporaryDirectory()))
        measure(options, cleanup)


if __name__ == "__main__":
    main()
