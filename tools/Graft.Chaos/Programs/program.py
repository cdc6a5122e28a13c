"""The program that ./chaos runs under graft run: it knows nothing of Graft, and has a SQLite file and uploads in its
directory. The variable CHAOS_SQLITE_MODE selects the journal mode and the locking mode, as in "persist exclusive".

    program.py serve PORT NOTES MACHINE WRITERS    answers requests, and starts processes that write by themselves
    program.py write NOTES WRITER                  such a process
    program.py once NOTES WRITER                   writes one transaction and ends, for graft exec

NOTES is a directory outside of the cluster. What a writer has begun and what SQLite has confirmed is noted there:
"b NUMBER TIME" before a transaction, "c NUMBER TIME" after its COMMIT, "f NUMBER TIME WHY" if it failed. The time is the
machine's monotonic clock in seconds.
"""

import contextlib
import fcntl
import hashlib
import http.server
import json
import os
import random
import signal
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse

DATABASE = "app.db"
UPLOADS = "uploads"
FREEZE_REQUEST = "freeze-after-upload"
JOURNAL_MODE, LOCKING_MODE = os.environ["CHAOS_SQLITE_MODE"].split()
SCHEMA = """
CREATE TABLE IF NOT EXISTS entries(writer TEXT, number INTEGER, payload BLOB, PRIMARY KEY(writer, number));
CREATE TABLE IF NOT EXISTS totals(writer TEXT PRIMARY KEY, last INTEGER, count INTEGER, bytes INTEGER);
CREATE TABLE IF NOT EXISTS uploads(writer TEXT, number INTEGER, size INTEGER, PRIMARY KEY(writer, number));
"""


def connect(synchronous="FULL"):
    connection = sqlite3.connect(DATABASE, timeout=60, isolation_level=None, check_same_thread=False)
    try:
        connection.execute(f"PRAGMA synchronous = {synchronous}")
        connection.execute(f"PRAGMA journal_mode = {JOURNAL_MODE}")
    except sqlite3.Error:
        connection.close()
        raise
    return connection


class Session:
    """Keeps a connection between transactions, unless it has failed or would keep an exclusive lock."""

    def __init__(self, synchronous="FULL"):
        self.synchronous, self.connection = synchronous, None

    def run(self, work, *arguments):
        try:
            self.connection = self.connection or connect(self.synchronous)
            return work(self.connection, *arguments)
        except (sqlite3.Error, OSError):
            self.close()
            raise
        finally:
            if LOCKING_MODE == "exclusive":
                self.close()

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None


def payload_of(writer, number, size):
    return hashlib.shake_128(f"{writer}/{number}".encode()).digest(size)


def upload_path(writer, number):
    return os.path.join(UPLOADS, writer, str(number))


def upload(writer, number, content):
    """Stores a file as web frameworks do: under its final name, or under a temporary name followed by a rename."""
    path = upload_path(writer, number)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if number % 2 == 0 and not os.path.exists(path):
        with open(path, "xb") as file:
            file.write(content)
    else:
        with tempfile.NamedTemporaryFile(dir=UPLOADS, delete=False) as file:
            file.write(content)
        os.rename(file.name, path)


def freeze_node_if_requested():
    """Starts the fault "machine killed after an upload". The request contains the node's process ID."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(FREEZE_REQUEST, encoding="utf-8") as request:
        os.kill(int(request.read()), signal.SIGSTOP)
        os.unlink(FREEZE_REQUEST)


def write(connection, writer, number, size):
    """One transaction over all tables. Every third one refers to a new upload. Now and then it also empties older rows,
    so that pages become free, and deletes older uploads."""
    payload = payload_of(writer, number, size)
    expired = []
    # The wait for the lock often gives an early upload time to be replicated in the background.
    is_late = number % 3 == 0 and random.random() < 0.5
    if number % 3 == 0 and not is_late:
        upload(writer, number, payload)
    try:
        connection.execute("BEGIN IMMEDIATE")
        # Set only now, because two connections that each kept a shared lock would deadlock.
        connection.execute(f"PRAGMA locking_mode = {LOCKING_MODE}")
        if number % 3 == 0:
            connection.execute("INSERT INTO uploads VALUES (?, ?, ?)", (writer, number, size))
        connection.execute("INSERT INTO entries VALUES (?, ?, ?)", (writer, number, payload))
        freed = 0
        if number % 8 == 0:
            old = (writer, number - 64, number - 8)
            freed = connection.execute(
                "SELECT coalesce(sum(length(payload)), 0) FROM entries WHERE writer = ? AND number BETWEEN ? AND ?", old
            ).fetchone()[0]
            connection.execute("UPDATE entries SET payload = x'' WHERE writer = ? AND number BETWEEN ? AND ?", old)
            old = (writer, number - 64)
            expired = connection.execute("SELECT number FROM uploads WHERE writer = ? AND number < ?", old).fetchall()
            connection.execute("DELETE FROM uploads WHERE writer = ? AND number < ?", old)
        # A request whose caller has lost its connection may be committed behind later ones.
        connection.execute(
            "INSERT INTO totals VALUES (?1, ?2, 1, ?3) ON CONFLICT(writer) DO UPDATE "
            "SET last = max(last, excluded.last), count = count + 1, bytes = bytes + excluded.bytes",
            (writer, number, size - freed),
        )
        if is_late:
            upload(writer, number, payload)
        connection.execute("COMMIT")
    except sqlite3.Error:
        if connection.in_transaction:
            connection.execute("ROLLBACK")
        raise
    if is_late:
        freeze_node_if_requested()
    for (each,) in expired:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(upload_path(writer, each))


def has_upload(writer, number, size):
    try:
        with open(upload_path(writer, number), "rb") as file:
            return file.read() == payload_of(writer, number, size)
    except FileNotFoundError:
        return False


def check_uploads(connection):
    lacking = [row for row in connection.execute("SELECT * FROM uploads").fetchall() if not has_upload(*row)]
    # A writer may have deleted the row and then the file in the meantime.
    return [
        f"upload {number} of {writer} is missing or corrupt"
        for writer, number, _ in lacking
        if connection.execute("SELECT 1 FROM uploads WHERE writer = ? AND number = ?", (writer, number)).fetchall()
    ]


def last_of(connection, writer):
    row = connection.execute("SELECT last FROM totals WHERE writer = ?", (writer,)).fetchone()
    return row[0] if row else 0


def draw_size():
    kind = random.random()
    return random.randrange(2000) if kind < 0.95 else random.randrange(100_000) if kind < 0.998 else 5_000_000


def judge(connection):
    """What the database has, and what can't be."""
    connection.execute("BEGIN")
    wrong = [row[0] for row in connection.execute("PRAGMA integrity_check") if row[0] != "ok"]
    writers, digest = {}, hashlib.sha256()
    for writer, number, payload in connection.execute("SELECT * FROM entries ORDER BY writer, number"):
        runs = writers.setdefault(writer, {"runs": [], "count": 0, "bytes": 0})
        if runs["runs"] and runs["runs"][-1][1] == number - 1:
            runs["runs"][-1][1] = number
        else:
            runs["runs"].append([number, number])
        runs["count"] += 1
        runs["bytes"] += len(payload)
        if payload != payload_of(writer, number, len(payload)):
            wrong.append(f"row {number} of {writer} has bytes of another one")
        digest.update(f"{writer}/{number}/{len(payload)} ".encode())
    totals = list(connection.execute("SELECT * FROM totals ORDER BY writer"))
    digest.update(repr(totals).encode())
    sums = [(name, each["runs"][-1][1], each["count"], each["bytes"]) for name, each in sorted(writers.items())]
    wrong += [f"half a transaction: the rows give {a}, and the totals say {b}" for a, b in zip(sums, totals) if a != b]
    if len(sums) != len(totals):
        wrong.append(f"half a transaction: rows of {len(sums)} writers, and totals of {len(totals)}")
    connection.execute("COMMIT")
    wrong += check_uploads(connection)
    return {"wrong": wrong[:20], "digest": digest.hexdigest(), "writers": {k: v["runs"] for k, v in writers.items()}}


class Notes:
    """What one writer was told."""

    def __init__(self, directory, writer):
        path = os.path.join(directory, f"writer-{writer}")
        self.begun = self.confirmed = 0
        if os.path.exists(path):
            with open(path, encoding="utf-8") as lines:
                for line in lines:
                    kind, number = line.split(" ", 2)[:2]
                    self.begun = max(self.begun, int(number))
                    self.confirmed = max(self.confirmed, int(number)) if kind == "c" else self.confirmed
        self.file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)

    def add(self, kind, number, why=""):
        os.write(self.file, f"{kind} {number} {time.monotonic():.4f} {why}".strip().encode() + b"\n")


def run_writer(directory, writer, count):
    notes = Notes(directory, writer)
    session = Session(random.choice(["FULL", "NORMAL"]))
    number = notes.begun
    found = session.run(last_of, writer)
    if found < notes.confirmed:
        report(directory, f"{writer} finds its number {found} last, and {notes.confirmed} was confirmed")
    # Python's handlers lack SA_RESTART. No signal may fail a file operation.
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    while count != 0:
        if os.path.exists(os.path.join(directory, "quiet")):
            time.sleep(0.2)
            continue
        number += 1
        count -= 1
        notes.add("b", number)
        try:
            session.run(write, writer, number, draw_size())
            notes.add("c", number)
        except (sqlite3.Error, OSError) as error:
            if isinstance(error, InterruptedError):
                report(directory, f"a signal failed a file operation of {writer}: {error}")
            notes.add("f", number, str(error))
            time.sleep(0.1)
        time.sleep(random.random() * 0.02)
    signal.setitimer(signal.ITIMER_REAL, 0)


def report(directory, what):
    with open(os.path.join(directory, "wrong"), "a", encoding="utf-8") as wrong:
        wrong.write(f"{time.monotonic():.4f} {what}\n")


class Life:
    """Notes when the program begins, and whether another one still lives: the kernel knows by a lock on a file, which
    all processes of the program hold."""

    def __init__(self, directory, machine):
        self.directory, self.name = directory, f"machine {machine}, process {os.getpid()}"
        self.lock = os.open(os.path.join(directory, "alive"), os.O_RDWR | os.O_CREAT)
        os.set_inheritable(self.lock, True)
        self.note("begins")
        try:
            fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            self.sign()
        except BlockingIOError:
            self.note(f"is beside {os.pread(self.lock, 200, 0).decode()}")
            threading.Thread(target=self.wait, daemon=True).start()

    def wait(self):
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        self.note("is alone")
        self.sign()

    def sign(self):
        os.ftruncate(self.lock, 0)
        os.pwrite(self.lock, self.name.encode(), 0)

    def note(self, what):
        with open(os.path.join(self.directory, "lives"), "a", encoding="utf-8") as lives:
            lives.write(f"{time.monotonic():.4f} {self.name} {what}\n")


class Site(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def setup(self):
        super().setup()
        self.session = Session()

    def finish(self):
        self.session.close()
        super().finish()

    def do_POST(self):
        self.answer()

    def do_GET(self):
        self.answer()

    def answer(self):
        path, _, query = self.path.partition("?")
        asked = dict(urllib.parse.parse_qsl(query))
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status = 200
        try:
            if path == "/write":
                self.session.run(write, asked["writer"], int(asked["number"]), int(asked["size"]))
                body = "done"
            elif path == "/last":
                body = str(self.session.run(last_of, asked["writer"]))
            else:
                body = json.dumps(self.session.run(judge))
        except (sqlite3.Error, OSError) as error:
            status, body = 500, str(error)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body.encode())))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, format, *args):
        pass


def serve(port, directory, machine, writers):
    life = Life(directory, machine)
    connection = connect()
    connection.executescript(SCHEMA)
    # Check at every start, because the writers soon delete the uploads of the time before a failover.
    for what in check_uploads(connection):
        report(directory, f"at a start on machine {machine}: {what}")
    connection.close()
    http.server.ThreadingHTTPServer.request_queue_size = 64
    site = http.server.ThreadingHTTPServer(("127.0.0.1", port), Site)
    threading.Thread(target=site.serve_forever, daemon=True).start()
    running = {}
    while True:
        for name in (f"p{place}" for place in range(writers)):
            if name not in running or running[name].poll() is not None:
                running[name] = subprocess.Popen(
                    [sys.executable, __file__, "write", directory, name], pass_fds=[life.lock]
                )
        time.sleep(0.2)


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        serve(int(sys.argv[2]), sys.argv[3], sys.argv[4], int(sys.argv[5]))
    else:
        run_writer(sys.argv[2], sys.argv[3], 1 if sys.argv[1] == "once" else -1)
