namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests how files become databases, stop being databases, and are protected from outside changes.</summary>
[Trait("Tier", "All")]
public sealed class OwnershipTests : IDisposable
{
    // Runs the SQL of the second argument on the database that the first one names.
    private const string Sql = """
        import sqlite3, sys
        sqlite3.connect(sys.argv[1], isolation_level=None).executescript(sys.argv[2])
        """;

    private readonly ProgramFolder _folder = new() { StartsInWalMode = false };

    public OwnershipTests() => File.WriteAllText(Path.Join(_folder.Folder, "sql.py"), Sql);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_application_finds_neither_a_file_nor_a_directory_at_its_first_start()
    {
        using NodeDouble node = _folder.StartWith(
            ["data/app.db"],
            "sh",
            "-c",
            "mkdir real && ln -s real data && ls data && python3 sql.py data/app.db 'create table t(a)'"
        );

        Assert.Equal((0, "", "", 1), (node.WaitForExit(), node.Output, node.Errors, node.Commits));

        _folder.AssertCopied();
    }

    [Theory]
    [InlineData("cp template.db app.db")]
    [InlineData(
        "python3 -c \"import os; to = os.open('app.db', os.O_WRONLY | os.O_CREAT); os.ftruncate(to, 0); "
            + "os.sendfile(to, os.open('template.db', os.O_RDONLY), 0, 99999)\""
    )]
    [InlineData(
        "python3 -c \"to = open('app.db', 'r+b'); to.truncate(0); to.write(open('template.db', 'rb').read()); "
            + "to.close()\""
    )]
    [InlineData("rm app.db; cp template.db new.db; mv new.db app.db")]
    [InlineData("mv app.db old.db; python3 sql.py app.db 'pragma page_size=512; create table template(a)'")]
    public void A_closed_database_can_be_replaced(string command)
    {
        _folder.Type("python3", "sql.py", "template.db", "create table template(a)");
        using NodeDouble node = _folder.Start(
            "sh",
            "-ec",
            $"python3 sql.py app.db 'pragma journal_mode=wal; create table old(a)'; {command}"
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        Assert.Contains((HintKind.Released, "app.db"), node.Hints);
        Assert.Equal("[('template',)]", _folder.QueryCopy("select name from sqlite_master"));
        _folder.AssertCopied();
    }

    /// <summary>A node of release 0.6.0 starts this supervisor after a package upgrade.</summary>
    [Fact]
    public void A_database_can_be_removed_only_after_a_node_under_rules_1_has_reported_the_switch()
    {
        _folder.Rules = 1;
        using NodeDouble node = _folder.Start(
            "sh",
            "-c",
            "python3 sql.py app.db 'create table t(a)'; while read a; do rm app.db 2>/dev/null; echo $?; done"
        );
        Assert.Equal("1", node.Ask("remove"));

        node.Send(NodeMessage.Rules, 0, 2);
        node.Send(NodeMessage.Majority, MessageHeader.Yes, 0);
        node.WaitForLog("Quorum restored");

        Assert.Equal("0", node.Ask("remove"));
    }

    [Fact]
    public void A_first_transaction_without_locks_can_be_rolled_back_after_it_has_spilled()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, sqlite3
            c = sqlite3.connect("file:app.db?nolock=1", uri=True, isolation_level=None)
            c.executescript("pragma cache_size = 1; begin; create table t as select randomblob(200000) a")
            print(os.path.getsize("app.db") > 0)
            c.execute("rollback")
            c.execute("create table u as select 1 a")
            print(c.execute("select name from sqlite_master").fetchall())
            """
        );

        Assert.Equal((0, "True\n[('u',)]\n"), (node.WaitForExit(), node.Output));
    }

    [Fact]
    public void A_database_with_an_idle_connection_that_holds_no_lock_cannot_be_emptied()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import sqlite3
            c = sqlite3.connect("app.db", isolation_level=None)
            c.execute("create table t as select 1 a")
            try: open("app.db", "r+b").truncate(0)
            except OSError as error: print(error.strerror)
            print(c.execute("select * from t").fetchall())
            """
        );

        Assert.Equal((0, "Device or resource busy\n[(1,)]\n"), (node.WaitForExit(), node.Output));
    }

    [Fact]
    public void A_database_that_is_being_audited_can_be_renamed()
    {
        using NodeDouble node = _folder.Start(
            "sh",
            "-ec",
            "python3 sql.py app.db 'create table t(a)'; touch -d yesterday app.db; mv app.db old.db"
        );

        Assert.Equal((0, "", null), (node.WaitForExit(), node.Errors, node.Failure));
    }

    [Fact]
    public void A_database_can_be_replaced_while_other_processes_keep_opening_it()
    {
        _folder.Type("python3", "sql.py", "template.db", "create table t(a)");
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import errno, os, shutil, time
            shutil.copy("template.db", "app.db")
            for _ in range(2):
                if os.fork() == 0:
                    while True:
                        os.close(os.open("app.db", os.O_RDWR))
                        time.sleep(0.001)
            replaced = 0
            while replaced < 20:
                shutil.copy("template.db", "new.db")
                try: os.rename("new.db", "app.db"); replaced += 1
                except OSError as error: assert error.errno == errno.EBUSY
            """
        );

        Assert.Equal((0, "", null), (node.WaitForExit(), node.Errors, node.Failure));
    }

    [Theory]
    [InlineData("if os.fork() != 0: c.close(); os.close(signal); os.wait(); os._exit(0)")]
    [InlineData("open('app.db', 'rb').close(); os.system(\"python3 sql.py app.db 'select * from t'\")")]
    public void A_connection_that_has_lost_its_locks_keeps_its_WAL(string losesLocks)
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            $"""
            import os, sqlite3
            c = sqlite3.connect("app.db", isolation_level=None)
            c.executescript("pragma journal_mode=wal; create table t(a); insert into t values(1)")
            closed, signal = os.pipe()
            {losesLocks}
            os.close(signal)
            os.read(closed, 1)
            c.execute("insert into t values(2)")
            os._exit(0)
            """
        );

        Assert.Equal((0, "", null), (node.WaitForExit(), node.Errors, node.Failure));

        Assert.Equal("[(1,), (2,)]", _folder.QueryCopy("select * from t"));
    }

    [Fact]
    public void A_WAL_database_whose_file_is_longer_than_its_pages_accepts_commits()
    {
        _folder.Type("python3", "sql.py", "app.db", "pragma journal_mode=wal; create table t(a)");
        _folder.Type("truncate", "-s", "1M", "app.db");
        using NodeDouble node = _folder.Start(
            "python3",
            "sql.py",
            "app.db",
            "insert into t values(1); insert into t values(randomblob(9000)); insert into t values(3)"
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        Assert.Equal(
            "[(3, 'ok')]",
            _folder.QueryCopy("select count(*), (select * from pragma_integrity_check) from t")
        );
        Assert.Equal(4 * 4096, new FileInfo(Path.Join(_folder.Folder, "copy.db")).Length);
    }

    [Fact]
    public void A_WAL_from_a_backup_is_not_replicated()
    {
        _folder.Type("python3", "sql.py", "app.db", "pragma journal_mode=wal; create table t(a)");
        _folder.Type(
            "python3",
            "-c",
            """
            import shutil, sqlite3
            c = sqlite3.connect("app.db", isolation_level=None)
            c.execute("insert into t values('old')")
            shutil.copy("app.db-wal", "backup-wal")
            c.execute("update t set a = 'new'")
            """
        );
        using NodeDouble node = _folder.Start(
            "sh",
            "-c",
            "echo ready; read line; python3 sql.py app.db 'select * from t'"
        );
        node.WaitFor(() => node.Output == "ready\n");

        File.Move(Path.Join(_folder.Folder, "backup-wal"), _folder.Database + "-wal");
        node.EndInput();

        Assert.Equal(128 + Linux.Kill, node.WaitForExit());
        Assert.Equal("[('new',)]", _folder.QueryCopy("select * from t"));
    }

    [Fact]
    public void Deleting_a_leftover_WAL_loses_no_commit()
    {
        using NodeDouble node = _folder.Start(
            "sh",
            "-ec",
            """
            python3 -c "import os, sqlite3; c = sqlite3.connect('app.db')
            c.executescript('pragma journal_mode=wal; create table t(a)'); os._exit(0)"
            rm app.db-wal; rm -f app.db-shm
            python3 sql.py app.db 'insert into t values(1)'
            """
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        _folder.AssertCopied();
    }

    [Fact]
    public void Databases_in_a_replicated_directory_are_discovered_and_other_files_are_unrestricted()
    {
        ReplicateDirectory();
        using NodeDouble node = _folder.StartWith(
            [],
            "sh",
            "-ec",
            """
            python3 sql.py data/a.db "create table t(a); insert into t values(1); vacuum into 'data/backup.db'"
            exec 5<>data/lock; echo text >&5; echo text > data/lock-journal; rm data/lock
            python3 sql.py data/cache.db 'pragma journal_mode=off; create table t(a)' 2> /dev/null || echo refused
            """
        );

        Assert.Equal((0, "refused\n", ""), (node.WaitForExit(), node.Output, node.Errors));

        Assert.Equal("[(1,)]", _folder.QueryCopy("select * from t", "data/a.db"));
        _folder.AssertCopied();
    }

    [Fact]
    public void A_discovered_database_is_replicated_before_its_first_connection_can_use_it()
    {
        ReplicateDirectory();
        _folder.Type("python3", "sql.py", "data/7.db", "pragma journal_mode=wal; create table t as select 1 a");
        using NodeDouble node = _folder.StartWith([], "sh", "-c", "read a; python3 sql.py data/7.db 'select * from t'");
        node.Hold(true);
        node.Type("go");
        node.WaitFor(() => node.Held == 1);

        Assert.False(File.Exists(Path.Join(_folder.Folder, "data/7.db-wal")), "The open of the WAL must wait.");

        node.Hold(false);
        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));
        _folder.AssertCopied();
    }

    [Theory]
    [InlineData("normal")]
    [InlineData("exclusive")]
    public void A_discovered_database_with_a_WAL_is_replicated_whole_before_it_can_be_used(string lockingMode)
    {
        ReplicateDirectory();
        _folder.Type(
            "python3",
            "-c",
            """
            import os, sqlite3
            c = sqlite3.connect("data/7.db")
            c.executescript("pragma journal_mode=wal; create table t as select 1 a")
            os._exit(0)
            """
        );
        using NodeDouble node = _folder.StartWith(
            [],
            "python3",
            "-c",
            $"""
            import os, sqlite3
            c = sqlite3.connect("data/7.db")
            c.executescript("pragma locking_mode={lockingMode}; select * from t")
            open("data/file", "w").close()
            os.link("data/file", "data/used")
            os._exit(0)
            """
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        Assert.Equal(((HintKind.Linked, "data/used"), 1, 1), (node.Hints[^1], node.CommitsAtHint, node.Commits));
        Assert.Equal("[(1,)]", _folder.QueryCopy("select * from t", "data/7.db"));
    }

    [Fact]
    public void A_command_that_copies_a_database_into_place_succeeds_only_once_that_is_replicated()
    {
        _folder.Type("python3", "sql.py", "template.db", "create table template(a)");
        using NodeDouble node = _folder.Start("sh", "-c", "echo ready; read line");
        node.WaitFor(() => node.Output == "ready\n");
        using var copy = new TypedLine(node, _folder.Folder, "$GRAFT cp template.db app.db");

        Assert.Equal((0, 1), (copy.WaitForExitCode(), node.Commits));

        node.IsRefusing = true;
        using var refused = new TypedLine(node, _folder.Folder, "$GRAFT cp template.db app.db");
        Assert.NotEqual(0, refused.WaitForExitCode());
        Assert.Contains("app.db could not be replicated", refused.ReadAll().Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_release_is_reported_while_the_first_send_of_a_large_database_waits_for_the_node()
    {
        ReplicateDirectory();
        _folder.Type("python3", "sql.py", "data/large.db", "create table t as select zeroblob(9000000) a");
        using NodeDouble node = _folder.StartWith(
            [],
            "python3",
            "-c",
            """
            import os, sqlite3, sys, threading
            def write(path):
                c = sqlite3.connect(path)
                c.execute("create table u(a)")
                c.close()
            write("data/small.db")
            sys.stdin.readline()
            threading.Thread(target=write, args=["data/large.db"]).start()
            sys.stdin.readline()
            os.unlink("data/small.db")
            """
        );
        node.DelayParts(true);
        node.Type("write the large database");
        node.WaitFor(() => node.DelayedParts >= PagesMessage.Window);

        node.Type("delete the small one");
        node.WaitFor(() => node.Hints.Contains((HintKind.Released, "data/small.db")));

        Assert.Equal(PagesMessage.Window, node.DelayedParts);
        node.DelayParts(false);
        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));
        Assert.Equal("[(9000000,)]", _folder.QueryCopy("select length(a) from t", "data/large.db"));
    }

    [Theory]
    [InlineData("echo hot > app.db-journal; cp template.db app.db", "app.db has a hot journal")]
    [InlineData(
        "cp template.db app.db; python3 sql.py app.db \"drop table template\"; cp sql.py app.db-journal",
        "app.db has a hot journal"
    )]
    [InlineData("head -c 4096 template.db > app.db", "app.db is not a complete SQLite database")]
    public void A_command_fails_if_it_leaves_a_database_that_cannot_be_sent(string command, string reason)
    {
        _folder.Type("python3", "sql.py", "template.db", "create table template(a)");
        using NodeDouble node = _folder.Start("sh", "-c", "echo ready; read line");
        node.WaitFor(() => node.Output == "ready\n");

        using var copy = new TypedLine(node, _folder.Folder, $"$GRAFT sh -c '{command}'");

        Assert.NotEqual(0, copy.WaitForExitCode());
        Assert.Contains(reason, copy.ReadAll().Errors, StringComparison.Ordinal);

        // Without its journal, a complete file is sent at the next poll. Separate commands keep that commit out of the
        // count below.
        bool hasJournal = File.Exists(Path.Join(_folder.Folder, "app.db-journal"));
        using var remove = new TypedLine(node, _folder.Folder, "$GRAFT rm -f app.db-journal");
        Assert.Equal(hasJournal, remove.WaitForExitCode() == 0);
        int before = node.Commits;
        using var repair = new TypedLine(node, _folder.Folder, "$GRAFT cp template.db app.db");
        Assert.Equal((0, before + 1), (repair.WaitForExitCode(), node.Commits));
        Assert.Equal("[('template',)]", _folder.QueryCopy("select name from sqlite_master"));
    }

    [Fact]
    public void A_database_can_be_replaced_after_the_journal_of_its_replacement_was_copied()
    {
        CreateCrashedDatabase();
        using NodeDouble node = _folder.Start("sh", "-c", "echo ready; read line");
        node.WaitFor(() => node.Output == "ready\n");
        using var create = new TypedLine(node, _folder.Folder, "$GRAFT python3 sql.py app.db 'create table old(a)'");
        Assert.Equal(0, create.WaitForExitCode());
        using var journal = new TypedLine(node, _folder.Folder, "$GRAFT cp crashed.db-journal app.db-journal");
        Assert.NotEqual(0, journal.WaitForExitCode());
        Assert.Contains(
            "delete the journal, or copy in the database that it belongs to",
            journal.ReadAll().Errors,
            StringComparison.Ordinal
        );

        using var main = new TypedLine(
            node,
            _folder.Folder,
            "$GRAFT sh -c 'cp crashed.db app.db && python3 sql.py app.db \"select 1 from t\"'"
        );

        Assert.Equal(0, main.WaitForExitCode());
        Assert.Equal("[('t',)]", _folder.QueryCopy("select name from sqlite_master"));
        Assert.Equal("[(1,)]", _folder.QueryCopy("select a = zeroblob(500000) from t"));
    }

    [Fact]
    public void A_command_fails_if_the_rollback_of_a_copied_database_is_not_replicated()
    {
        CreateCrashedDatabase();
        using NodeDouble node = _folder.Start("sh", "-c", "echo ready; read line");
        node.WaitFor(() => node.Output == "ready\n");
        node.Hold(true);
        using var copy = new TypedLine(
            node,
            _folder.Folder,
            "$GRAFT sh -c 'cp crashed.db-journal app.db-journal; cp crashed.db app.db; "
                + "python3 sql.py app.db \"select 1 from t\" & read line; kill -9 $!; wait'"
        );
        node.WaitFor(() => node.Held == 1);

        copy.Type("kill the process that rolls back");

        Assert.NotEqual(0, copy.WaitForExitCode());
        string errors = copy.ReadAll().Errors;
        Assert.Contains("app.db has a hot journal. Open the database with SQLite", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("delete the journal", errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_command_fails_if_its_files_cannot_be_replicated()
    {
        ReplicateDirectory();
        using NodeDouble node = _folder.StartWith([], "sh", "-c", "echo ready; read line");
        node.WaitFor(() => node.Output == "ready\n");
        using var accepted = new TypedLine(node, _folder.Folder, "$GRAFT touch data/a");
        Assert.Equal(0, accepted.WaitForExitCode());

        node.IsRefusing = true;
        using var refused = new TypedLine(node, _folder.Folder, "$GRAFT touch data/b");

        Assert.NotEqual(0, refused.WaitForExitCode());
        Assert.Contains("a file could not be replicated", refused.ReadAll().Errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_named_file_that_is_not_a_database_fails_the_start()
    {
        File.WriteAllText(_folder.Database, "encrypted");
        _folder.Lease = TimeSpan.Zero;

        using NodeDouble node = _folder.Start("true");

        Assert.Equal(SupervisorCommand.Failed, node.WaitForExit());
        Assert.Contains("file is not a database", node.Failure, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("delete", "cp old.db app.db")]
    [InlineData("wal", "cp old.db app.db")]
    [InlineData("wal", "mv old.db app.db")]
    [InlineData("wal", "rm app.db")]
    [InlineData("wal", "rm app.db-wal")]
    public void A_change_from_outside_ends_the_run_before_the_next_commit(string mode, string command)
    {
        using NodeDouble node = StartWithOldCopy(mode);
        int commits = node.Commits;

        _folder.Type("sh", "-c", command);
        string output = node.Output;
        node.Type("insert into t values('mixed')");

        // If the commit only fails, the next poll ends the run.
        node.WaitFor(() => node.Failure is not null || node.Output != output);
        _folder.StartTimers();

        Assert.Equal((128 + Linux.Kill, commits), (node.WaitForExit(), node.Commits));
        Assert.Contains("app.db", node.Failure, StringComparison.Ordinal);
        Assert.False(File.Exists(_folder.Database + "-wal"), "SQLite would apply the old WAL to the foreign file.");
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("wal")]
    public void Touching_and_reading_the_file_from_outside_is_harmless(string mode)
    {
        using NodeDouble node = StartWithOldCopy(mode);

        _folder.Type(
            "sh",
            "-c",
            "python3 sql.py app.db 'select * from t; pragma wal_checkpoint(truncate)'; touch app.db"
        );

        Assert.Equal("[]", node.Ask("insert into t values(3)"));
        Assert.True(node.Audits is (> 0, 0), $"{node.Audits}");
        node.EndInput();
        Assert.Equal((0, null), (node.WaitForExit(), node.Failure));
        _folder.AssertCopied();
    }

    [Fact]
    public void The_background_audit_finds_a_change_that_keeps_the_size_and_time()
    {
        using NodeDouble node = StartWithOldCopy("delete");

        _folder.Type(
            "python3",
            "-c",
            """
            import os
            before = os.stat("app.db")
            with open("app.db", "r+b") as file: os.pwrite(file.fileno(), b"rot", 5000)
            os.utime("app.db", ns=(before.st_atime_ns, before.st_mtime_ns))
            """
        );
        _folder.StartTimers();

        Assert.Equal(128 + Linux.Kill, node.WaitForExit());
        Assert.Contains("no longer matches", node.Failure, StringComparison.Ordinal);
    }

    [Fact]
    public void The_main_file_of_an_idle_open_database_becomes_complete()
    {
        using NodeDouble node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        node.Ask("pragma journal_mode=wal");
        node.Ask("create table t as select 'needle' a");

        node.WaitFor(() =>
            _folder.Type("grep", "-c", "needle", "app.db") != "0" && new FileInfo(_folder.Database).Length > 4096
        );

        _folder.AssertCopied();
        Assert.Equal("[]", node.Ask("insert into t values(1)"));
        Assert.Equal("[(2, 'ok')]", node.Ask("select count(*), (select * from pragma_integrity_check) from t"));
    }

    private void ReplicateDirectory()
    {
        DirectoryInfo data = Directory.CreateDirectory(Path.Join(_folder.Folder, "data"));
        _folder.Options = ["--files", $"data={data.FullName}", "--track-writes"];
    }

    // The copy has the same size as the database, and in WAL mode all commits are in both the WAL and the main file.
    private NodeDouble StartWithOldCopy(string mode)
    {
        _folder.Type("python3", "sql.py", "old.db", $"pragma journal_mode={mode}; create table t as select 1 a");
        File.Copy(Path.Join(_folder.Folder, "old.db"), _folder.Database);
        _folder.PauseTimers();
        NodeDouble node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        node.Ask("update t set a = 2");
        Assert.StartsWith("[(0,", node.Ask("pragma wal_checkpoint"), StringComparison.Ordinal);
        return node;
    }

    private void CreateCrashedDatabase() =>
        _folder.Type(
            "python3",
            "-c",
            """
            import os, sqlite3
            c = sqlite3.connect("crashed.db", isolation_level=None)
            c.executescript("create table t as select zeroblob(500000) a; pragma cache_size=1")
            c.executescript("begin; update t set a = randomblob(500000)")
            os._exit(0)
            """
        );
}
