#!/usr/bin/env python3
"""Measures the time, memory and disk space of graft restore into a new cluster, on Linux.

Fails unless every node ends up with the source's rows. The data is random, so it doesn't compress. All files are in
TMPDIR. The results are in docs/reference/restores.md.
"""

import argparse
import concurrent.futures
import contextlib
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
import zlib

MIB = 1 << 20
PAGE_BYTES = 4096
ROW_BYTES = 4000  # One row per page.
POOL_ROWS = 16384  # The values repeat after 64 MiB, which is faster than generating all of them.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def get(address, path):
    with HTTP.open(f"http://{address}{path}", timeout=600) as response:
        return response.read()


def digest(database):
    """Returns the number of rows in a database file and a checksum of their IDs and values, wherever they are stored.

    See "B-tree Pages" in https://www.sqlite.org/fileformat2.html.
    """
    rows = checksum = 0
    while page := database.read(PAGE_BYTES):
        if page[0] == 0x0D and page[3:5] == b"\0\1":  # A table's leaf page with one cell.
            rows += 1
            checksum += zlib.crc32(page[int.from_bytes(page[8:10], "big"):])
    return rows, checksum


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


def cpu_seconds(process):
    with open(f"/proc/{process.pid}/stat") as stat:
        return sum(map(int, stat.read().rpartition(")")[2].split()[11:13])) // os.sysconf("SC_CLK_TCK")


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
                    stdout=subprocess.DEVNULL)
    while process.poll() is None:
        with contextlib.suppress(OSError):
            get(address, "/readyz")
            return address, process
        time.sleep(0.1)
    sys.exit(f"the node in {directory} didn't start")


def create_source(options):
    """Returns the source's path and digest."""
    with contextlib.closing(sqlite3.connect("source.db")) as source:
        source.executescript(
            f"PRAGMA page_size={PAGE_BYTES}; PRAGMA synchronous=OFF; PRAGMA temp_store=MEMORY; "
            "CREATE TABLE t(id INTEGER PRIMARY KEY, v); "
            "WITH RECURSIVE pool(i, v) AS MATERIALIZED "
            f"(SELECT 0, NULL UNION ALL SELECT i + 1, randomblob({ROW_BYTES}) FROM pool WHERE i < {POOL_ROWS}), "
            f"copies(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM copies WHERE i < {options.database}) "
            "INSERT INTO t(v) SELECT v FROM copies CROSS JOIN pool WHERE v NOTNULL "
            f"LIMIT {options.database * MIB // PAGE_BYTES}")
    with open("source.db", "rb", buffering=MIB) as file:
        expected = digest(file)
    if options.source == "file":
        return "source.db", expected
    os.mkdir("archive")
    with contextlib.ExitStack() as cleanup:
        address, _ = start_node(cleanup, options.graft, "old", None, "--archive", "archive")
        for command in (["restore", "source.db"], ["archive", "snapshot"]):
            subprocess.run([options.graft, *command, "-q", "-c", address], check=True, stdout=subprocess.DEVNULL)
    os.remove("source.db")
    shutil.rmtree("old")
    return "archive", expected


def measure(options, cleanup):
    source, expected = create_source(options)
    directories, nodes = [f"node{number}" for number in range(options.nodes)], []
    for directory in directories:
        os.mkdir(directory)
        if options.disk:
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={options.disk}m", "none", directory], check=True)
            cleanup.callback(subprocess.run, ["umount", "-l", directory])
        nodes.append(start_node(cleanup, options.graft, directory, nodes[0][0] if nodes else None,
                                "--memory", options.memory))
    os.mkdir("client")
    peaks, memory, start = dict.fromkeys(["client", *directories], 0), 0, time.monotonic()
    cpu, idle = 0, [cpu_seconds(process) for _, process in nodes]
    client = spawn(cleanup, options.graft, "restore", source, "-c", nodes[0][0],
                   env={**os.environ, "TMPDIR": os.path.abspath("client")})

    def wait_for_all_nodes():
        if client.wait():
            sys.exit(client.returncode)
        print(f"the command exited after {time.monotonic() - start:.0f} s", flush=True)
        for address, _ in nodes:
            get(address, "/db/query?level=linearizable&timeout=600s&q=SELECT+max(id)+FROM+t")

    restore = concurrent.futures.ThreadPoolExecutor().submit(wait_for_all_nodes)
    while not restore.done():
        with contextlib.suppress(OSError):
            memory, cpu = max(memory, peak_memory(client)), cpu_seconds(client)
        peaks = {directory: max(peak, disk_usage(directory)) for directory, peak in peaks.items()}
        if os.path.isfile(source) and disk_usage(f"{directories[0]}/uploads"):
            os.remove(source)  # The command uploads its own copy, and the nodes share this disk.
        time.sleep(0.1)
    restore.result()
    print(f"{time.monotonic() - start:.0f} s\nclient: CPU {cpu} s, memory {memory} MiB, disk {peaks['client']} MiB")
    for directory, (_, process), before in zip(directories, nodes, idle):
        print(f"{directory}: CPU {cpu_seconds(process) - before} s, memory {peak_memory(process)} MiB, "
              f"disk {peaks[directory]} MiB", flush=True)
    for directory, (address, _) in zip(directories, nodes):
        with HTTP.open(f"http://{address}/db/backup?noleader", timeout=600) as backup:
            if (found := digest(backup)) != expected:
                sys.exit(f"{directory} has the rows and checksum {found}, but the source had {expected}")
    print(f"all nodes have the source's {expected[0]} rows")
    subprocess.run([options.graft, "command", "DELETE FROM t WHERE id = 1", "-q", "-c", nodes[0][0]], check=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("graft", type=os.path.abspath, help="the graft executable")
    parser.add_argument("--database", type=int, default=200, help="MiB")
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--source", choices=["archive", "file"], default="archive")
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
