#!/usr/bin/env python3
"""Records the fixtures that need builds of releases before 0.7.0. tests/Releases/README.md describes them.

    eng/older-fixtures.py PROGRAM_PATTERN OUTPUT_DIRECTORY [RECORDING]...

PROGRAM_PATTERN is the path of each release's executable, with {} in place of the commit.
"""

import concurrent.futures, json, os, pathlib, shutil, signal, socket, sqlite3, subprocess, sys, tempfile, threading
import time, traceback, urllib.request, zipfile, zlib

COMMITS = {"first": "4122b4f", "0.1.0": "57ae7eb5", "0.2.0": "782ee02e", "0.3.0": "ac1acd65", "0.4.0": "214203b2",
           "0.5.0": "64f07a00", "0.6.0": "33f47c39"}
PATTERN, OUTPUT = sys.argv[1], pathlib.Path(sys.argv[2])
SCHEMA = """
    CREATE TABLE people(id INTEGER PRIMARY KEY, name TEXT UNIQUE, drawn DEFAULT (random()),
      since DEFAULT CURRENT_TIMESTAMP);
    CREATE TABLE orders(id INTEGER PRIMARY KEY, person REFERENCES people ON DELETE CASCADE, detail);
    CREATE VIRTUAL TABLE notes USING fts5(body);
    CREATE TRIGGER noted AFTER INSERT ON people BEGIN INSERT INTO notes VALUES ('added ' || new.name); END;
    INSERT INTO people(name) VALUES ('Ada'), ('Grace');
    INSERT INTO orders VALUES (1, 1, json_object('amount', 250)), (2, 2, json_object('amount', 7))"""
http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
ports = iter(range(24820, 25000))


def until(condition, seconds=45):
    deadline, error = time.time() + seconds, None
    while time.time() < deadline:
        try:
            if result := condition():
                return result
        except (OSError, KeyError) as caught:
            error = caught
        time.sleep(0.2)
    raise TimeoutError(error)


def new_address():
    port = next(ports)
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        probe.bind(("127.0.0.1", port))
    return f"127.0.0.1:{port}"


def call(address, path, body=None, token=None):
    headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
    data = None if body is None else json.dumps(body).encode()
    return http.open(urllib.request.Request(f"http://{address}{path}", data, headers), timeout=20).read().decode()


def execute(address, sql):
    answer = call(address, "/db/execute", [sql])
    assert '"error"' not in answer, answer


def transact(address, *statements):
    baton = None
    for sql in statements:
        request = {"baton": baton, "requests": [{"type": "execute", "stmt": {"sql": sql}}]}
        response = json.loads(call(address, "/v2/pipeline", request))
        assert response["results"][0]["type"] == "ok", response
        baton = response["baton"]


def pack(name, root, *members):
    (OUTPUT / name).parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(OUTPUT / name, "w", zipfile.ZIP_DEFLATED, compresslevel=9, strict_timestamps=False) as packed:
        for path in sorted(root.rglob("*")):
            relative = path.relative_to(root)
            wanted = not members or relative.parts[0] in members
            if wanted and (path.is_file() or path.is_dir()) and not (path.match("spare-*") or path.match("*.library")):
                packed.write(path, relative)


def log_of(data):
    return [zlib.crc32(segment.read_bytes()) for segment in sorted((data / "log").glob("*.log"))]


class Recording:
    def __init__(self):
        self.root = pathlib.Path(tempfile.mkdtemp(prefix="graft-fixture-"))
        self.nodes = []
        self.env = os.environ | {"HOME": str(self.root), "GRAFT_CONFIG": "none", "GRAFT_NO_INPUT": "1",
                                 "GRAFT_TIMEOUT": "40s"}

    def graft(self, release, *words):
        done = subprocess.run([PATTERN.format(COMMITS[release]), *map(str, words)], cwd=self.root, env=self.env,
                              capture_output=True, text=True)
        assert done.returncode == 0, (words, done.stdout, done.stderr)
        return done.stdout

    def start(self, release, *words, cwd="."):
        (self.root / cwd).mkdir(exist_ok=True)
        with open(self.root / "nodes.log", "ab") as log:
            node = subprocess.Popen([PATTERN.format(COMMITS[release]), *words], cwd=self.root / cwd, env=self.env,
                                    stdout=log, stderr=log, start_new_session=True)
        self.nodes.append(node)
        return node

    def stop(self, *nodes, how=signal.SIGKILL):
        for node in nodes:
            node.send_signal(how)
        for node in nodes:
            node.wait(40)

    def server(self, release):
        """The same data as record_server in eng/release-fixtures.sh, for the releases that have no archive."""
        address = new_address()
        (self.root / "server").mkdir()
        (self.root / "server/secret").write_text("the cluster secret of the release fixtures\n")
        (self.root / "server/secret").chmod(0o600)
        (self.root / "server/ada.password").write_text("password of ada\n")
        secret = ["--secret-file", "server/secret"]
        node = self.start(release, "start", address, "--bootstrap", "--data", "server/data", *secret)
        until(lambda: call(address, "/readyz"))
        admin = lambda *words: self.graft(release, *words, "-c", address, *secret)
        admin("command", SCHEMA)
        admin("user", "add", "ada", "read", "write:orders", "--new-password-file", "server/ada.password")
        admin("user", "add", "root", "admin", "--no-password")
        (self.root / "server/root.token").write_text(admin("token", "create", "root", "--expires", "never"))
        self.graft(release, "snapshot", "now", "-c", address, "--token-file", "server/root.token")
        admin("user", "add", "reports", "read:people", "--no-password")
        (self.root / "server/reports.token").write_text(admin("token", "create", "reports", "--expires", "never"))
        admin("command", "INSERT INTO people(name) VALUES ('Edsger')")
        admin("command", "UPDATE orders SET detail = json_set(detail, '$.paid', 1) WHERE id = 1")
        admin("command", "DELETE FROM people WHERE name = 'Grace'")
        admin("command", "INSERT INTO people(name) VALUES ('Barbara')")
        (OUTPUT / release).mkdir(exist_ok=True)
        rows = admin("query", "SELECT * FROM people", "--csv", "--no-header")
        (OUTPUT / release / "server-people.csv").write_text(rows)
        self.stop(node)
        pack(f"{release}/server.zip", self.root / "server")
        shutil.rmtree(self.root / "server")
        self.backups(release)

    def backups(self, fixture):
        release, address = fixture.split("/")[0], new_address()
        zipfile.ZipFile(OUTPUT / fixture / "server.zip").extractall(self.root / "server")
        (self.root / "server/secret").chmod(0o600)
        self.start(release, "start", address, "--bootstrap", "--data", "server/data", "--secret-file", "server/secret")
        until(lambda: call(address, "/readyz"))
        (self.root / "backup").mkdir()
        root = ["-c", address, "--token-file", "server/root.token"]
        self.graft(release, "backup", "backup/backup.db", *root)
        (self.root / "backup/dump.sql").write_text(self.graft(release, "dump", *root))
        pack(f"{fixture}/backup.zip", self.root / "backup")

    def run_backup(self, release):
        address = new_address()
        zipfile.ZipFile(OUTPUT / release / "run.zip").extractall(self.root / "run")
        files = [] if release == "0.2.0" else ["--files", "media"]
        node = self.start(release, "run", address, "-c", address, "--data", "data", "--database", "shop.db",
                          "--database", "blog.db", *files, "--", "sh", "-c", "touch ../started; exec sleep 200",
                          cwd="run")
        until((self.root / "started").exists)
        if files:
            self.graft(release, "backup", "backup", "--all", "-c", address)
        else:
            (self.root / "backup").mkdir()
            for name in ("shop.db", "blog.db"):
                self.graft(release, "backup", f"backup/{name}", "--database", name, "-c", address)
        self.stop(node, how=signal.SIGTERM)
        pack(f"{release}/run-backup.zip", self.root / "backup")

    def append_without_commit(self, leader, follower, write, data):
        """Leaves an entry in the logs of two of three members. Neither knows that it's committed."""
        time.sleep(1)
        before = [log_of(each) for each in data]
        follower.send_signal(signal.SIGSTOP)
        write()
        until(lambda: log_of(data[0]) != before[0], 5)
        time.sleep(0.5)
        leader.send_signal(signal.SIGSTOP)
        follower.send_signal(signal.SIGCONT)
        until(lambda: log_of(data[1]) != before[1], 5)
        time.sleep(0.3)
        self.stop(follower, leader)

    def cluster(self, name, founder, *options):
        """Founds a cluster. Its third member then stays down, and the others continue with release 0.6.0."""
        addresses = [new_address() for _ in range(3)]

        def start(release, at, *more, data="n"):
            return self.start(release, "start", addresses[at], "-c", addresses[0], "--data", f"{data}{at + 1}",
                              "--election-timeout", "3s", *more)

        def wait(*members):
            for at in members:
                until(lambda: call(addresses[at], "/readyz"))

        nodes = [start(founder, 0, *options)]
        wait(0)
        nodes += [start(founder, at) for at in (1, 2)]
        wait(1, 2)
        until(lambda: call(addresses[0], "/nodes").replace(" ", "").count('"voter":true') == 3)
        first = addresses[0]
        with sqlite3.connect(self.root / "loaded.db") as loaded:
            loaded.executescript(SCHEMA)
        self.graft(founder, "restore", "loaded.db", "--yes", "--no-safety-copy", "-c", first)
        transact(first, "BEGIN", "INSERT INTO people(name) VALUES ('Edsger')", "SELECT * FROM people",
                 "INSERT INTO people(name) VALUES ('after ' || last_insert_rowid())", "COMMIT")
        until(lambda: "Edsger" in call(addresses[2], "/db/query?level=none&q=SELECT%20name%20FROM%20people"))
        self.stop(nodes.pop())
        if founder != "0.6.0":
            self.stop(*nodes)
            nodes = [start("0.6.0", at) for at in (0, 1)]
            wait(0, 1)
        lead = addresses.index(until(lambda: json.loads(call(first, "/leader"))["addr"]))
        leader = addresses[lead]
        execute(leader, "DELETE FROM people WHERE name = 'Grace'")
        transact(leader, "INSERT INTO people(name) VALUES ('Barbara')", "BEGIN IMMEDIATE",
                 "INSERT INTO people(name) VALUES ('after ' || last_insert_rowid() || ' ' || changes())",
                 "SAVEPOINT s", "DELETE FROM people", "ROLLBACK TO s", "SELECT random(), * FROM people", "COMMIT")
        print(name, json.loads(call(leader, "/status"))["store"]["sqlite3"])

        def send():
            try:
                execute(leader, "INSERT INTO people(name) VALUES ('Unapplied')")
            except OSError:
                pass

        self.append_without_commit(nodes[lead], nodes[1 - lead], threading.Thread(target=send, daemon=True).start,
                                   [self.root / f"n{lead + 1}", self.root / f"n{2 - lead}"])
        (self.root / "addresses").write_text("\n".join(addresses) + "\n")
        pack(f"clusters/{name}/cluster.zip", self.root, "n1", "n2", "n3", "addresses")

        # The release itself determines the expected rows.
        for at in (0, 1):
            start("0.6.0", at)
        wait(0, 1)
        rows = self.graft("0.6.0", "query", "SELECT * FROM people", "--csv", "--no-header", "-c", first)
        assert "Unapplied" in rows, rows
        (OUTPUT / f"clusters/{name}/cluster-people.csv").write_text(rows)

    def run_cluster(self):
        addresses = [new_address() for _ in range(3)]
        application = """if True:
            import os, pathlib, sqlite3, time
            db = sqlite3.connect('shop.db', isolation_level=None)
            db.execute('CREATE TABLE IF NOT EXISTS visits(id INTEGER PRIMARY KEY, page TEXT UNIQUE)')
            for _ in range(4000):
                for request in pathlib.Path('..').glob('*.request'):
                    db.execute('INSERT OR IGNORE INTO visits(page) VALUES (?)', (request.stem,))
                    request.with_suffix('.done').write_text(os.path.basename(os.getcwd()))
                    request.unlink()
                time.sleep(0.05)"""

        def start(release, at):
            return self.start(release, "run", addresses[at], "-c", ",".join(addresses), "--data", "data", "--database",
                              "shop.db", "--election-timeout", "3s", "--", "python3", "-c", application,
                              cwd=f"n{at + 1}")

        def visit(page):
            (self.root / f"{page}.request").touch()
            return int(until((self.root / f"{page}.done").read_text)[1:]) - 1

        nodes = [start("0.2.0", at) for at in range(3)]
        visit("home")
        until(lambda: call(addresses[0], "/nodes").replace(" ", "").count('"voter":true') == 3)
        time.sleep(8)
        visit("cart")
        self.stop(*nodes)
        time.sleep(1)
        nodes = [start("0.6.0", at) for at in (0, 1)]
        lead = visit("checkout")
        assert not (self.root / "n1/data/pages/g2/store").exists()
        self.append_without_commit(nodes[lead], nodes[1 - lead], (self.root / "Unapplied.request").touch,
                                   [self.root / f"n{lead + 1}/data", self.root / f"n{2 - lead}/data"])
        time.sleep(1)
        assert not (self.root / "Unapplied.done").exists()
        (self.root / "addresses").write_text("\n".join(addresses) + "\n")
        pack("clusters/run-rules-1/cluster.zip", self.root, "n1", "n2", "n3", "addresses")

        (self.root / "Unapplied.request").unlink()
        nodes = [start("0.6.0", at) for at in (0, 1)]
        visit("home")
        rows = self.graft("0.6.0", "query", "SELECT * FROM visits", "--csv", "--no-header", "-c", addresses[0])
        assert "Unapplied" in rows, rows
        (OUTPUT / "clusters/run-rules-1/cluster-visits.csv").write_text(rows)


RECORDINGS = {
    "run-rules-1": lambda it: it.run_cluster(),
    "rules-3": lambda it: it.cluster("rules-3", "0.2.0"),
    "rules-6": lambda it: it.cluster("rules-6", "0.5.0"),
    "statements": lambda it: it.cluster("statements", "0.6.0", "--replication", "statements"),
    "first": lambda it: it.server("first"),
    "0.1.0": lambda it: it.server("0.1.0"),
    "0.2.0": lambda it: it.backups("0.2.0"),
}
for version in list(COMMITS)[2:]:
    RECORDINGS[f"{version}/run"] = lambda it, version=version: it.run_backup(version)
    for mode in ("effects", "statements") if version != "0.2.0" else ():
        RECORDINGS[f"{version}/{mode}"] = lambda it, fixture=f"{version}/{mode}": it.backups(fixture)


def record(name):
    recording, began = Recording(), time.time()
    try:
        RECORDINGS[name](recording)
        print(f"Recorded {name} in {time.time() - began:.0f} s", flush=True)
        return True
    except Exception:
        print(f"FAILED {name} in {recording.root}", traceback.format_exc()[-1500:], flush=True)
        return False
    finally:
        recording.stop(*recording.nodes)


with concurrent.futures.ThreadPoolExecutor(5) as pool:
    sys.exit(0 if all(list(pool.map(record, sys.argv[3:] or RECORDINGS))) else 1)
