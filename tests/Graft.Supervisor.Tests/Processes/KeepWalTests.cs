using Graft.Testing;

namespace Graft.Supervisor.Tests;

/// <summary>Runs applications that open a connection for each statement, with <c>--keep-wal</c>.</summary>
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

    [Fact]
    [Trait("Tier", "All")]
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

    private void Finish(NodeDouble node)
    {
        node.EndInput();
        Assert.Equal((0, null, false), (node.WaitForExit(), node.Failure, File.Exists(Wal)));
        _folder.AssertCopied();
    }
}
