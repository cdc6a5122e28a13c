using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Runs real SQLite applications that create their own database, in every journal and locking mode.</summary>
[Trait("Tier", "All")]
public sealed class JournalModeTests : IDisposable
{
    private const string Exclusive = "pragma locking_mode=exclusive;";

    // Go can move a goroutine to another thread between any two calls, and can end the first thread.
    private const string OnNewThread = "lambda *call: ThreadPoolExecutor().submit(os.pwrite, *call).result()";

    // SQLite 3.55 writes in this order. A header that only adds a checksum has no page, and so can't be postponed.
    private const string PageFirst = """
        def page_first(call, applies=bool):
            headers = []
            def write(fd, data, at):
                old = os.pread(fd, 16, at)
                if len(data) == 24 and applies(data) and old not in (data[:16], data[:8] + bytes(8)):
                    headers.append((fd, data, at))
                else:
                    call(fd, data, at)
                    if headers: call(*headers.pop())
                return len(data)
            return write
        """;

    private readonly ProgramFolder _folder = new() { StartsInWalMode = false };
    private string _shell = ProgramFolder.Shell;

    public static TheoryData<string> Modes =>
        [
            "pragma journal_mode=delete",
            "pragma journal_mode=truncate",
            "pragma journal_mode=persist",
            "pragma journal_mode=wal",
            Exclusive + "pragma journal_mode=delete",
            Exclusive + "pragma journal_mode=wal",
            "pragma journal_mode=wal; create table first(a);" + Exclusive + "select 1",
        ];

    public static MatrixTheoryData<string, bool> ModesAndTracing =>
        new(Modes.Select(static row => row.Data), [true, false]);

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(Modes))]
    public void A_commit_succeeds_only_if_the_node_accepts_it(string mode)
    {
        using NodeDouble node = StartShell(mode);
        node.Ask("create table t(a)");

        node.IsRefusing = true;
        Assert.Equal("disk I/O error", node.Ask("insert into t values(randomblob(20000))"));
        Assert.Equal("[(0,)]", node.Ask("select count(*) from t"));
        node.IsRefusing = false;
        Assert.Equal("[]", node.Ask("insert into t values(2)"));

        Assert.Equal("[(2,)]", _folder.QueryCopy("select * from t"));
        Finish(node);
    }

    [Theory]
    [MemberData(nameof(ModesAndTracing))]
    public void A_failover_keeps_exactly_the_confirmed_commits_of_a_SQLite_without_pwrite(string mode, bool isTracing)
    {
        _folder.IsTracing = isTracing;
        AssertFailoverKeepsCommits(mode, "write = seek(os.write)");
    }

    [Theory]
    [InlineData("pragma journal_mode=wal", "os.pwrite")]
    [InlineData("pragma journal_mode=wal", OnNewThread)]
    [InlineData(Exclusive + "pragma journal_mode=wal", "seek(os.write)")]
    public void A_failover_keeps_exactly_the_confirmed_commits_if_pages_precede_frame_headers(
        string mode,
        string call
    ) =>
        AssertFailoverKeepsCommits(
            $"{mode}; create table reused as select randomblob(90000); pragma wal_checkpoint(restart)",
            $"{PageFirst}\nwrite = page_first({call})"
        );

    // Flipping the top bits of two words that are 12 bytes apart doesn't change a WAL checksum.
    [Fact]
    public void A_page_with_the_same_checksum_as_the_earlier_page_in_its_frame_is_replicated()
    {
        const string Before = "01010101010101010101010101010101";
        const string After = "01010181010101010101010101010181";
        using NodeDouble node = StartShell(
            "pragma journal_mode=wal; create table t as select zeroblob(16) a; pragma wal_checkpoint(restart); "
                + $"update t set a = x'{Before}'; pragma wal_checkpoint(restart); update t set a = x'{After}'"
        );

        Assert.Equal($"[('{After}',)]", _folder.QueryCopy("select hex(a) from t"));
        Finish(node);
    }

    // The child stands for a writer that died between a commit frame's header, without a checksum, and its page.
    [Fact]
    public void A_page_does_not_complete_the_commit_frame_of_another_process()
    {
        ReplaceWrites(
            $"""
            {PageFirst}
            def call(fd, data, at):
                if b"marker" in data and at % len(data):
                    if os.fork() == 0:
                        os.pwrite(fd, bytes([0, 0, 0, 1, 0, 0, 0, 2]) + bytes(16), at - 24)
                        os._exit(0)
                    os.wait()
                os.pwrite(fd, data, at)
            write = page_first(call)
            """
        );
        using NodeDouble node = StartShell("pragma journal_mode=wal; create table t(a)");
        int commits = node.Commits;

        Assert.Equal("[]", node.Ask("insert into t values('marker')"));

        Assert.Equal(commits + 1, node.Commits);
        Assert.Equal("[('marker',)]", _folder.QueryCopy("select a from t"));
        Finish(node);
    }

    // In older releases of SQLite, this rollback leaves the transaction's frames without checksums. The next commit may
    // come from a newer release.
    [Theory]
    [InlineData("", "write = os.pwrite")]
    [InlineData("", "write = " + OnNewThread)]
    [InlineData(Exclusive, "write = " + OnNewThread)]
    [InlineData("", $"{PageFirst}\nwrite = page_first({OnNewThread}, lambda header: any(header[16:]))")]
    public void The_commit_after_a_rollback_of_rewritten_frames_succeeds_only_if_the_node_accepts_it(
        string locking,
        string definitionOfWrite
    )
    {
        ReplaceWrites(definitionOfWrite);
        using NodeDouble node = StartShell(
            $"{locking}pragma journal_mode=wal; pragma cache_size=5; create table t as select 10 a; "
                + "begin; update t set a = 11; savepoint s; create table large(a); "
                + "with n(i) as (select 1 union all select i + 1 from n where i < 99) "
                + "insert into large select randomblob(3000) from n; "
                + "update large set a = randomblob(3000) where rowid > 50; rollback to s; commit"
        );
        Assert.Equal("[(11,)]", _folder.QueryCopy("select a from t"));

        node.IsRefusing = true;
        Assert.Equal("disk I/O error", node.Ask("update t set a = 12"));
        node.IsRefusing = false;
        Assert.Equal("[]", node.Ask("update t set a = a + 2"));

        Assert.Equal("[(13,)]", _folder.QueryCopy("select a from t"));
        Finish(node);
    }

    [Theory]
    [InlineData("pragma journal_mode=delete")]
    [InlineData(Exclusive + "pragma journal_mode=truncate")]
    [InlineData(Exclusive + "pragma journal_mode=wal")]
    public void Spills_savepoints_vacuums_and_attached_databases_are_replicated(string mode)
    {
        using NodeDouble node = _folder.StartWith(["app.db", "second.db"], "python3", "-c", Writers.Mixed, "2", mode);

        Assert.Equal((0, "ok\n", ""), (node.WaitForExit(), node.Output, node.Errors));

        _folder.AssertCopied();
    }

    [Theory]
    [InlineData("pragma journal_mode=delete")]
    [InlineData("pragma journal_mode=persist")]
    public void Writers_that_are_killed_at_any_moment_lose_no_confirmed_commit(string mode)
    {
        File.WriteAllText(Path.Join(_folder.Folder, "killed.py"), Writers.Killed);
        using NodeDouble node = _folder.Start(
            "sh",
            "-c",
            """
            until [ "$(cat confirmed | wc -l)" -gt "$1" ]; do python3 killed.py $((n += 100000)) 0.5 "$0" || exit; done
            python3 -c "import sqlite3; sqlite3.connect('app.db').executescript('insert into c values(1)')"
            """,
            mode,
            $"{TestTier.Size(quick: 30, all: 100, soak: 3000)}"
        );

        Assert.Equal(0, node.WaitForExit());

        _folder.AssertCopied();
        _folder.AssertConfirmed();
    }

    [Fact]
    public void The_application_can_change_modes_the_page_size_and_auto_vacuum()
    {
        using NodeDouble node = StartShell(
            "pragma page_size=1024; pragma auto_vacuum=incremental; create table t as select randomblob(90000) a"
        );

        foreach (
            string sql in (string[])
                [
                    "pragma journal_mode=wal",
                    "insert into t values(1)",
                    "pragma journal_mode=persist",
                    "pragma page_size=16384",
                    "vacuum",
                    "pragma page_size=512",
                    "vacuum",
                    "pragma journal_mode=wal",
                    "insert into t values(2)",
                ]
        )
        {
            Assert.StartsWith("[", node.Ask(sql), StringComparison.Ordinal);
        }

        Assert.Equal(
            "[(512, 2, 3, 'ok')]",
            _folder.QueryCopy(
                "select p.*, a.*, (select count(*) from t), i.* "
                    + "from pragma_page_size p, pragma_auto_vacuum a, pragma_integrity_check i"
            )
        );
        Finish(node);
    }

    [Theory]
    [InlineData("", "memory")]
    [InlineData("create table t(a)", "off")]
    [InlineData("pragma journal_mode=wal; create table t(a)", "memory")]
    public void Writes_without_a_journal_fail_with_the_reason(string before, string mode)
    {
        using NodeDouble node = StartShell(before);

        string[] answers = [node.Ask($"pragma journal_mode={mode}"), node.Ask("create table lost(a)")];

        Assert.Contains("disk I/O error", answers);
        node.WaitFor(() => node.Found.Any(found => found.Text.Contains("MEMORY and OFF", StringComparison.Ordinal)));
        Assert.Contains(node.Found, static found => found.What == Finding.Refusal);
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
        _folder.AssertCopied();
    }

    [Fact]
    public void Without_a_quorum_a_journal_writer_waits_and_others_can_read()
    {
        using NodeDouble node = StartShell("create table t(a)");
        node.Send(NodeMessage.Majority, 0, 0);
        node.WaitForLog("Quorum lost");
        node.Type("insert into t values(1)");
        node.WaitFor(() => File.Exists(_folder.Database + "-journal"));

        string read = _folder.Type(
            "python3",
            "-c",
            "import sqlite3; print(sqlite3.connect('app.db').execute('select * from t').fetchall())"
        );
        node.Send(NodeMessage.Majority, MessageHeader.Yes, 0);

        Assert.Equal("[]", read);
        Finish(node);
        Assert.Equal("[(1,)]", _folder.QueryCopy("select * from t"));
    }

    [Fact]
    public void A_rejected_commit_with_a_super_journal_ends_the_run_before_it_is_confirmed()
    {
        using NodeDouble node = StartShell(
            "attach 'second.db' as s; create table t(a); create table s.t(a); begin immediate; "
                + "insert into s.t values(1)",
            "second.db"
        );
        string before = node.Output;
        node.IsRefusing = true;

        node.Type("commit");

        Assert.Equal((128 + Linux.Kill, before), (node.WaitForExit(), node.Output));
        Assert.Contains("with attached databases", node.Failure, StringComparison.Ordinal);
    }

    private void AssertFailoverKeepsCommits(string mode, string definitionOfWrite)
    {
        const string Insert = "insert into t values(randomblob(20000))";
        ReplaceWrites(definitionOfWrite);
        using (NodeDouble first = StartShell($"pragma cache_size=1; {mode}; create table t(a); {Insert}"))
        {
            first.IsRefusing = true;
            Assert.Equal("disk I/O error", first.Ask(Insert));
            Assert.Equal("[(1,)]", first.Ask("select count(*) from t"));
            first.IsRefusing = false;
            Assert.Equal("[]", first.Ask(Insert));
            string confirmed = first.Output;
            first.Hold(true);
            first.Type(Insert);
            first.WaitFor(() => first.Held == 1);
            Assert.Equal((confirmed, null), (first.Output, first.Failure));
        }

        _folder.Restore();

        using NodeDouble second = StartShell(Insert);
        Assert.Equal("[(3, 'ok')]", second.Ask("select count(*), (select * from pragma_integrity_check) from t"));
        Finish(second);
    }

    private void ReplaceWrites(string definitionOfWrite) =>
        _shell = $"""
            {Writers.ReplacePwrite}
            from concurrent.futures import ThreadPoolExecutor
            {definitionOfWrite}
            replace_pwrite(write)
            import threading
            threading.Thread(target=threading.Event().wait, daemon=True).start()
            {ProgramFolder.Shell}
            c.close()
            """;

    private NodeDouble StartShell(string sql, params string[] others)
    {
        NodeDouble node = _folder.StartWith(["app.db", .. others], "python3", "-c", _shell);
        foreach (string statement in sql.Split(';'))
        {
            Assert.StartsWith("[", node.Ask(statement), StringComparison.Ordinal);
        }

        return node;
    }

    private void Finish(NodeDouble node)
    {
        node.EndInput();
        Assert.Equal((0, null), (node.WaitForExit(), node.Failure));
        Assert.Contains(" 0 system calls rejected", node.Log[^1], StringComparison.Ordinal);
        _folder.AssertCopied();
    }
}
