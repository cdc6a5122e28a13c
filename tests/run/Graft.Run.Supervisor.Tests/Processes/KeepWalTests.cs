using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Runs applications that open a connection for each statement, with <c>--keep-wal</c>.</summary>
[Trait("Tier", "All")]
public sealed class KeepWalTests : IDisposable
{
    // A line that starts with ! is a shell command.
    private const string Reconnecting = """
        import os, sqlite3, sys
        for line in sys.stdin:
            if line[0] == "!":
                print(os.system(line[1:]), flush=True)
                continue
            c = sqlite3.connect("app.db", timeout=600, isolation_level=None)
            try:
                result = [c.execute(sql).fetchall() for sql in line.split(";")][-1]
            except sqlite3.Error as failure:
                result = failure
            c.close()
            print(result, flush=True)
        """;

    private readonly ProgramFolder _folder = new() { Options = ["--keep-wal"] };

    private string Wal => _folder.Database + "-wal";

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(true, "insert into t values(1)")]
    [InlineData(true, "select * from t")]
    [InlineData(false, "insert into t values(1)")]
    public void The_WAL_outlives_the_last_connection_only_with_the_option(bool keepsWal, string sql)
    {
        _folder.Options = keepsWal ? _folder.Options : [];
        using NodeDouble node = Start(sql);

        Assert.Equal(keepsWal, File.Exists(Wal));

        Finish(node);
    }

    [Fact]
    public void The_option_is_suggested_to_an_application_that_reconnects_often()
    {
        _folder.Options = [];
        _folder.PauseTimers();
        using NodeDouble node = Start("select * from t");

        for (int i = 0; i < WalChurn.DeletionsPerMinuteMin; i++)
        {
            node.Ask("select * from t");
        }

        Finish(node);
        Assert.Single(node.Found, static found => found.Text.Contains("--keep-wal", StringComparison.Ordinal));
    }

    [Fact]
    public void A_rejected_commit_is_invisible_to_the_next_connection()
    {
        using NodeDouble node = Start("insert into t values(1)");

        node.IsRefusing = true;
        Assert.Equal("disk I/O error", node.Ask("insert into t values(2)"));
        node.IsRefusing = false;

        Assert.Equal("[(1,), (3,)]", node.Ask("insert into t values(3); select * from t"));
        Assert.Equal("[(1,), (3,)]", _folder.QueryCopy("select * from t"));
        Finish(node);
    }

    [Fact]
    public void The_WAL_is_reused_after_a_checkpoint()
    {
        const string Insert = "pragma wal_autocheckpoint=1; insert into t values(1)";
        using NodeDouble node = Start(Insert);
        long length = new FileInfo(Wal).Length;

        for (int i = 0; i < 50; i++)
        {
            Assert.Equal("[]", node.Ask(Insert));
        }

        // The supervisor's own checkpoint can occasionally prevent a reuse.
        Assert.InRange(new FileInfo(Wal).Length, 1, 25 * length);
        Finish(node);
    }

    [Fact]
    public void The_main_file_of_an_idle_database_becomes_complete()
    {
        using NodeDouble node = Start("insert into t values('needle')");

        Assert.Equal("0", node.Ask("!until grep -q needle app.db; do sleep 0.1; done"));

        Assert.True(File.Exists(Wal));
        Finish(node);
    }

    [Theory]
    [InlineData("rm app.db-wal")]
    [InlineData("mv app.db moved.db && mv moved.db app.db")]
    [InlineData("mv app.db moved.db && cp moved.db app.db")]
    public void A_closed_database_keeps_its_commits_when_the_application_moves_its_files(string command)
    {
        using NodeDouble node = Start("insert into t values(1)");

        Assert.Equal("0", node.Ask("!" + command));

        Assert.Equal("[(1,), (2,)]", node.Ask("insert into t values(2); select * from t"));
        Finish(node);
    }

    [Theory]
    [InlineData("cp old.db app.db")]
    [InlineData("""python3 -c 'f = open("app.db", "r+b", 0); f.truncate(); f.write(open("old.db", "rb").read())'""")]
    public void The_kept_WAL_is_not_applied_to_a_file_that_replaces_the_database(string command)
    {
        _folder.Options = [.. _folder.Options, "--exclude", "old.db"];
        using NodeDouble node = Start("vacuum into 'old.db'; insert into t values(1)");

        Assert.Equal("0", node.Ask("!" + command));

        Assert.Equal("[(2,)]", node.Ask("insert into t values(2); select * from t"));
        Finish(node);
    }

    [Theory]
    [InlineData("pragma journal_mode=delete")]
    [InlineData("pragma locking_mode=exclusive; insert into t values(2)")]
    public void A_change_that_needs_the_only_connection_fails(string sql)
    {
        using NodeDouble node = Start("insert into t values(1)");

        Assert.Equal("database is locked", node.Ask("pragma busy_timeout=0;" + sql));

        Finish(node);
    }

    [Theory]
    [InlineData("rm app.db-wal")]
    [InlineData(": > app.db-wal")]
    public void The_database_stays_usable_when_an_outside_process_discards_a_checkpointed_WAL(string command)
    {
        using NodeDouble node = StartCheckpointed();

        ChangeFromOutside(node, command);

        Assert.Equal("[('needle',), (2,)]", node.Ask("insert into t values(2); select * from t"));
        Finish(node);
    }

    [Fact]
    public void A_WAL_from_another_database_is_foreign()
    {
        const string Replace = """
            import os, sqlite3
            c = sqlite3.connect("other.db")
            c.executescript("pragma journal_mode=wal; create table t(a); insert into t values(7)")
            os.rename("other.db-wal", "app.db-wal")
            """;
        using NodeDouble node = StartCheckpointed();

        ChangeFromOutside(node, $"python3 -c '{Replace}'");

        Assert.Contains("write-ahead log that the application didn't write", node.Failure, StringComparison.Ordinal);
        node.WaitForExit();
        Assert.Equal("[('needle',)]", _folder.QueryCopy("select * from t"));
    }

    [Fact]
    public void A_reader_that_cannot_write_the_index_reads_the_WAL_of_a_dead_process()
    {
        const string Script = """
            import os, sqlite3
            if os.fork() == 0:
                c = sqlite3.connect("app.db")
                c.executescript("create table t(a); insert into t values(1)")
                os._exit(0)
            os.wait()
            c = sqlite3.connect("file:app.db?mode=ro&readonly_shm=1", timeout=600, uri=True)
            print(c.execute("select * from t").fetchall())
            """;
        using NodeDouble node = _folder.Start("python3", "-c", Script);

        node.WaitForExit();

        Assert.Equal(("", "[(1,)]\n"), (node.Errors, node.Output));
    }

    [Theory]
    [InlineData("chown 4000 . app.db")]
    [InlineData("chmod a+rwX . app.db")]
    public void A_user_who_is_given_the_main_file_can_write(string command)
    {
        const string Write = """os.setuid(4000); sqlite3.connect("app.db", 600).executescript("delete from t")""";
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "Only root can run a process as another user.");
        using NodeDouble node = Start("insert into t values(1)");

        Assert.Equal("0", node.Ask($"!{command} && python3 -c 'import os, sqlite3; {Write}'"));

        Assert.Equal("[]", _folder.QueryCopy("select * from t"));
        Finish(node);
    }

    [Fact]
    public void Writers_that_are_killed_at_any_moment_lose_no_confirmed_commit()
    {
        File.WriteAllText(Path.Join(_folder.Folder, "killed.py"), Writers.Killed);
        using NodeDouble node = _folder.Start(
            "sh",
            "-c",
            """until [ "$(cat confirmed | wc -l)" -gt "$0" ]; do python3 killed.py $((n += 10000)) 0.5 || exit; done""",
            $"{TestTier.Size(quick: 30, all: 100, soak: 3000)}"
        );

        Assert.Equal(0, node.WaitForExit());

        _folder.AssertCopied();
        _folder.AssertConfirmed();
    }

    private NodeDouble Start(string sql)
    {
        NodeDouble node = _folder.Start("python3", "-c", Reconnecting);
        Assert.Equal(("[]", "[]"), (node.Ask("create table t(a)"), node.Ask(sql)));
        return node;
    }

    private NodeDouble StartCheckpointed()
    {
        NodeDouble node = Start("insert into t values('needle')");
        Assert.Equal("0", node.Ask("!until grep -q needle app.db; do sleep 0.1; done"));
        return node;
    }

    // Returns when the supervisor has seen the change. It reads the WAL's header before each audit, and one audit may
    // already be in progress. Touching the main file starts the next one sooner.
    private void ChangeFromOutside(NodeDouble node, string command)
    {
        _folder.Type("sh", "-c", command);
        for (int i = 0; i < 2; i++)
        {
            int audits = node.Audits.Ended;
            _folder.Type("touch", "app.db");
            node.WaitFor(() => node.Audits.Ended > audits || node.Failure is not null);
        }
    }

    private void Finish(NodeDouble node)
    {
        node.EndInput();
        Assert.Equal((0, null, false), (node.WaitForExit(), node.Failure, File.Exists(Wal)));
        _folder.AssertCopied();
    }
}
