namespace Graft.Run.Supervisor.Tests;

/// <summary>Python scripts that generate write workloads.</summary>
internal static class Writers
{
    /// <summary>
    /// Defines <c>replace_pwrite(write)</c>, which makes SQLite call <c>write(fd, data, offset)</c> instead. It uses
    /// <c>xSetSystemCall</c>, the 19th word of <c>sqlite3_vfs</c> (https://sqlite.org/c3ref/vfs.html).
    /// </summary>
    internal const string ReplacePwrite = """
        import _sqlite3, os
        from ctypes import *
        def seek(write):
            return lambda fd, data, at: (os.lseek(fd, at, 0), write(fd, data))[1]
        def replace_pwrite(write):
            global replacement
            @CFUNCTYPE(c_ssize_t, c_int, c_void_p, c_size_t, c_long)
            def replacement(fd, address, length, at):
                try: return write(fd, string_at(address, length), at)
                except OSError: return -1
            library = CDLL(getattr(_sqlite3, "__file__", None))
            library.sqlite3_vfs_find.restype = POINTER(c_void_p)
            vfs = library.sqlite3_vfs_find(None)
            for name in b"pwrite", b"pwrite64":
                assert CFUNCTYPE(c_int, c_void_p, c_char_p, c_void_p)(vfs[18])(vfs, name, replacement) == 0
        """;

    /// <summary>
    /// Three concurrent writers, one of which is killed and replaced every few milliseconds. Arguments: a number unique
    /// to this run, the duration in seconds, and optionally SQL for each new connection. Each line of "confirmed" is a
    /// transaction that SQLite acknowledged. The script runs past its duration until there are more than 20 lines.
    /// </summary>
    internal const string Killed = """
        import os, random, signal, sqlite3, sys, time

        def write(who):
            random.seed(who)
            c = sqlite3.connect("app.db", timeout=60, isolation_level=None)
            c.execute("pragma synchronous=%s" % random.choice(["off", "normal", "full"]))
            c.execute("pragma cache_size=%d" % random.choice([5, 2000]))
            for sql in sys.argv[3:]: c.executescript(sql)
            confirmed = os.open("confirmed", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
            c.execute("begin immediate")
            c.execute("create table if not exists a(who int, n int, primary key(who, n)) without rowid")
            c.execute("create table if not exists b(who int, n int, x blob)")
            c.execute("create table if not exists c(x blob)")
            c.execute("commit")
            n = 0
            while True:
                c.execute("begin immediate")
                c.execute("insert into a values(?, ?)", (who, n))
                c.execute("insert into b values(?, ?, randomblob(?))", (who, n, random.choice([20, 200, 30000])))
                if random.random() < 0.1:
                    c.execute("insert into c select randomblob(3000) from a limit 50")
                    c.execute("delete from c where rowid in (select rowid from c order by random() limit 50)")
                c.execute("commit")
                os.write(confirmed, b"%d %d\n" % (who, n))
                n += 1

        first, seconds = int(sys.argv[1]), float(sys.argv[2])
        choice = random.Random(first)
        who = first
        def start():
            global who
            who += 1
            process = os.fork()
            if process == 0:
                write(who)
            return process
        writers = [start() for _ in range(3)]
        end = time.monotonic() + seconds
        while time.monotonic() < end or not os.path.exists("confirmed") or len(open("confirmed").readlines()) <= 20:
            time.sleep(choice.random() * 0.03 + 0.004)
            place = choice.randrange(3)
            os.kill(writers[place], signal.SIGKILL)
            os.waitpid(writers[place], 0)
            writers[place] = start()
        for each in writers:
            os.kill(each, signal.SIGKILL)
            os.waitpid(each, 0)
        print(who - first)
        """;

    /// <summary>
    /// All kinds of transactions, on two databases. The arguments are the seed, and optionally SQL to run first.
    /// </summary>
    internal const string Mixed = """
        import random, sqlite3, sys

        seed = int(sys.argv[1])
        r = random.Random(seed)
        c = sqlite3.connect("app.db", timeout=60, isolation_level=None)
        c.execute("attach 'second.db' as second")
        c.execute("pragma cache_size=%d" % r.choice([10, 50, 2000]))
        for sql in sys.argv[2:]: c.executescript(sql)
        for schema in "main", "second":
            c.execute("create table if not exists %s.t(id integer primary key, who int, a text, b blob)" % schema)
        c.execute("create index if not exists main.ta on t(a)")

        def insert(count, schema="main"):
            for _ in range(count):
                c.execute(
                    "insert into %s.t(who, a, b) values(?, ?, ?)" % schema,
                    (seed, "%016x" % r.getrandbits(64), r.randbytes(r.choice([10, 100, 1000, 9000]))))

        def savepoint():
            insert(1)
            c.execute("savepoint s")
            insert(r.randint(1, 300))
            c.execute("rollback to s")
            insert(r.randint(0, 20))
            c.execute("release s")

        def spill():
            insert(1500)
            c.execute("update t set a = a || 'x' where id % 3 = 0")
            c.execute("delete from t where id in (select id from t order by random() limit 1400)")

        def schema():
            c.execute("create table x%d as select * from t limit 50" % seed)
            c.execute("drop table x%d" % seed)

        for step in range(120):
            kind = r.random()
            if kind < 0.05:
                c.execute("pragma wal_checkpoint(%s)" % r.choice(["passive", "full", "restart", "truncate"])).fetchall()
                continue
            if kind < 0.08:
                c.execute("vacuum")
                continue
            c.execute("begin immediate")
            if kind < 0.5: insert(r.randint(1, 5))
            elif kind < 0.6: insert(3, "second")
            elif kind < 0.75: savepoint()
            elif kind < 0.78: spill()
            elif kind < 0.85: schema()
            elif kind < 0.95: c.execute("delete from t where id in (select id from t order by random() limit 200)")
            else: c.execute("update t set a = upper(a)")
            c.execute(r.choice(["commit", "commit", "commit", "rollback"]))
        print(c.execute("pragma integrity_check").fetchone()[0])
        """;
}
