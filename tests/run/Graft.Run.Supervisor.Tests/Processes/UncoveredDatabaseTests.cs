namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests the commits to databases that neither <c>--database</c> nor <c>--files</c> covers.</summary>
[Trait("Tier", "All")]
public sealed class UncoveredDatabaseTests : IDisposable
{
    private const string Prelude = """
        import os, shutil, sqlite3, sys
        def run(name, *statements):
            c = sqlite3.connect(f"file:{name}", uri=True, isolation_level=None)
            def attempt(sql):
                try: return c.execute(sql).fetchall()
                except sqlite3.Error as failure: return str(failure)
            results = [attempt(sql) for sql in statements]
            c.close()
            return results

        """;

    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Commits_fail_in_every_mode_and_reads_continue(bool hasFiles)
    {
        const string Modes = """
            modes = [
                (f"{journal}-{locking}-{vfs}.db?vfs={vfs}", f"pragma locking_mode={locking}",
                    f"pragma journal_mode={journal}")
                for journal in ("delete", "truncate", "persist", "wal", "memory", "off")
                for locking in ("normal", "exclusive")
                for vfs in (["unix"] if journal in ("memory", "off") else ["unix", "unix-dotfile"])]

            """;
        _folder.Options = hasFiles ? ["--track-writes", "--files", $"data={_folder.Folder}/data"] : [];
        Directory.CreateDirectory(Path.Join(_folder.Folder, "data"));
        _folder.Type("python3", "-c", Prelude + Modes + "for mode in modes: run(*mode, 'create table t as select 1')");

        using NodeDouble node = Start(
            Modes
                + """
                for name, *pragmas in modes:
                    path = name.split("?")[0]
                    before = open(path, "rb").read()
                    old = run(name, *pragmas, "insert into t values(2)", "select * from t")[2:]
                    new = run("new-" + name, *pragmas, "create table t(a)")[2:]
                    found = old, open(path, "rb").read() == before, new, os.path.getsize("new-" + path)
                    if found != (["disk I/O error", [(1,)]], True, ["disk I/O error"], 0): print(name, found)
                """
        );

        Assert.True(node.WaitForExit() == 0 && node.Output.Length == 0, node.Output + node.Errors);
        Assert.Equal(40, Refusals(node).Length);
    }

    [Fact]
    public void The_refusal_names_flags_that_can_be_pasted_into_a_shell()
    {
        const string Script = """print(run("my [1].db", "create table t(a)"))""";
        string pattern = $@"{_folder.Folder}/my \[1].db";

        using NodeDouble refused = Start(Script);
        refused.WaitForExit();
        _folder.Options = ["--exclude", pattern];
        using NodeDouble excluded = Start(Script);
        excluded.WaitForExit();

        Assert.Contains(
            $"--database '{_folder.Folder}/my [1].db' to replicate it, or --exclude '{pattern}' ",
            Assert.Single(Refusals(refused)),
            StringComparison.Ordinal
        );
        Assert.Equal(("[[]]\n", 0), (excluded.Output, excluded.Found.Count));
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("persist")]
    [InlineData("wal")]
    public void A_reader_recovers_a_database_after_a_crash_and_may_copy_it(string mode)
    {
        _folder.Type(
            "python3",
            "-c",
            $"""
            import os, sqlite3
            c = sqlite3.connect("other.db", isolation_level=None)
            c.executescript("pragma journal_mode={mode}; pragma cache_size=1; create table t as select 1")
            c.executescript("begin; insert into t values(randomblob(1000000))")
            os._exit(0)
            """
        );

        using NodeDouble node = Start(
            $$"""
            for name in sorted(os.listdir()):
                if name.startswith("other.db"):
                    copy = os.open("copy-" + name, os.O_WRONLY | os.O_CREAT)
                    os.pwrite(copy, open(name, "rb").read(4096), 0)
            print(run("other.db", "pragma journal_mode={{mode}}", "select * from t")[1])
            """
        );

        Assert.Equal((0, "[(1,)]\n", ""), (node.WaitForExit(), node.Output, node.Errors));
        Assert.Empty(Refusals(node));
    }

    [Fact]
    public void A_temporary_directory_outside_the_working_directory_is_exempt()
    {
        using var other = new ProgramFolder();

        using NodeDouble node = Start($"""print(run("{other.Database}", "create table t(a)"))""");

        Assert.Equal((0, "[[]]\n"), (node.WaitForExit(), node.Output));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Commands_and_their_descendants_are_exempt_but_the_application_is_not(bool isTracing)
    {
        _folder.IsTracing = isTracing;
        using NodeDouble node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        node.Ask("create table t(a)");

        using var typed = new TypedLine(
            node,
            _folder.Folder,
            "exec $GRAFT \"$@\"",
            "setsid",
            "--fork",
            "--wait",
            "env",
            "-u",
            "HOME",
            "python3",
            "-c",
            Prelude + """assert run("app.db", "vacuum into 'backup.db'") == [[]]"""
        );

        Assert.Equal(0, typed.WaitForExitCode());
        Assert.Equal("disk I/O error", node.Ask("vacuum into 'second.db'"));
    }

    private static string[] Refusals(NodeDouble node) =>
        [.. node.Found.Where(static each => each.What == Finding.Refusal).Select(static each => each.Text).Distinct()];

    private NodeDouble Start(string script) => _folder.Start("python3", "-c", Prelude + script);
}
