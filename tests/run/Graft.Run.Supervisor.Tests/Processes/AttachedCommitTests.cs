namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests the transactions for which SQLite creates a super-journal.</summary>
[Trait("Tier", "All")]
public sealed class AttachedCommitTests : IDisposable
{
    // The arguments are the journal modes of the main database and the attached ones. The rows exceed the cache.
    private const string Prelude = """
        import glob, sqlite3, sys
        c = sqlite3.connect("app.db", isolation_level=None)
        names = ["main", "b", "c"][:len(sys.argv) - 1]
        for name, mode in zip(names, sys.argv[1:]):
            if name != "main": c.execute(f"attach '{name}.db' as {name}")
            c.executescript(f"pragma {name}.journal_mode={mode}; pragma {name}.cache_size=1; create table {name}.t(a)")
        def change(*changed):
            c.execute("begin immediate")
            for name in changed: c.execute(f"insert into {name}.t values(randomblob(200000))")
            try: c.execute("commit")
            except sqlite3.Error as failure: print(failure, end=" ")
            assert not c.in_transaction and not glob.glob("*-mj*")
            print(*[c.execute(f"select count(*) from {name}.t").fetchone()[0] for name in names])

        """;

    private readonly ProgramFolder _folder = new() { StartsInWalMode = false };

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("delete", "delete", false)]
    [InlineData("persist", "truncate", false)]
    [InlineData("truncate", "persist", true)]
    public void A_commit_that_changes_two_databases_changes_none(string first, string second, bool hasFiles)
    {
        _folder.Options = hasFiles ? ["--track-writes", "--files", $"data={_folder.Folder}"] : [];

        using NodeDouble node = _folder.StartWith(
            ["app.db", "b.db", "c.db"],
            ["python3", "-c", Prelude + "change(*names); change('main'); change('b', 'c')", first, second, "wal"]
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));
        Assert.Equal("disk I/O error 0 0 0\n1 0 0\n1 1 1\n", node.Output);
        Assert.StartsWith(
            $"Transactions that change both {_folder.Database} and {_folder.Folder}/b.db fail",
            Assert.Single(node.Found, static each => each.What == Finding.Refusal).Text,
            StringComparison.Ordinal
        );
        _folder.AssertCopied();
    }

    [Fact]
    public void Only_a_commit_that_changes_no_replicated_database_may_span_files()
    {
        _folder.Options = ["--exclude", "[bc].db"];

        using NodeDouble node = _folder.Start([
            "python3",
            "-c",
            Prelude + "change('b', 'c'); change('main', 'b')",
            "delete",
            "delete",
            "delete",
        ]);

        Assert.Equal((0, "0 1 1\ndisk I/O error 0 1 1\n", ""), (node.WaitForExit(), node.Output, node.Errors));
        _folder.AssertCopied();
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("persist")]
    public void A_commit_is_also_refused_if_sqlite_does_not_sync_the_super_journal(string mode)
    {
        // fsync and fdatasync return 0 without reaching the supervisor.
        _folder.UseFilter("0x20, 0, 0, 0, 0x15, 1, 0, 74, 0x15, 0, 1, 75, 6, 0, 0, 0x50000");

        using NodeDouble node = _folder.StartWith(
            ["app.db", "b.db"],
            ["python3", "-c", Prelude + "change(*names); change('b')", mode, mode]
        );

        Assert.Equal((0, "disk I/O error 0 0\n0 1\n", ""), (node.WaitForExit(), node.Output, node.Errors));
        _folder.AssertCopied();
    }
}
