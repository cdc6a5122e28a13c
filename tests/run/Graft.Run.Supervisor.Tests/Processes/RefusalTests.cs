namespace Graft.Run.Supervisor.Tests;

/// <summary>Operations that would make the file diverge from its replicas fail, and the reason is logged.</summary>
[Trait("Tier", "All")]
public sealed class RefusalTests : IDisposable
{
    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("rm -f app.db")]
    [InlineData("rm -f app.db-wal")]
    [InlineData("rm -f app.db-shm")]
    [InlineData("mv other.db app.db")]
    [InlineData("mv app.db other.db")]
    [InlineData("cp other.db app.db")]
    [InlineData("cp other.db link.db")]
    [InlineData("truncate -s 0 app.db")]
    [InlineData("python3 -c 'import os; os.ftruncate(os.open(\"app.db\", os.O_WRONLY), 0)'")]
    [InlineData("python3 -c 'open(\"app.db\", \"w\")'")]
    public void An_open_database_can_not_be_replaced_deleted_or_emptied(string command)
    {
        using NodeDouble node = Start($"{command}; rm link.db; echo $?; ls");

        Assert.Equal(0, node.WaitForExit());

        Assert.Contains("Device or resource busy", node.Errors, StringComparison.Ordinal);
        Assert.Contains(node.Log, line => line.Contains("tried to", StringComparison.Ordinal));
        Assert.Equal("0\napp.db\napp.db-shm\napp.db-wal\nnode.sock\nother.db\n", node.Output);
        _folder.AssertCopied();
    }

    [Fact]
    public void No_file_of_a_database_can_be_cut_below_its_commits_except_by_a_checkpoint()
    {
        _folder.PauseTimers();
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import sqlite3, subprocess, sys
            c = sqlite3.connect("app.db", isolation_level=None)
            c.execute("pragma wal_autocheckpoint=0")
            c.execute("create table t(a)")
            c.execute("insert into t values(randomblob(100000))")
            for name in "app.db", "app.db-wal", "app.db-shm":
                print(subprocess.run(["truncate", "-s", "0", name], stderr=subprocess.DEVNULL).returncode)
            cut = '''
            import fcntl, os, sys
            shared, main = open("app.db-shm", "r+b"), open("app.db", "r+b")
            if sys.argv[1] == "checkpoint": fcntl.lockf(shared, fcntl.LOCK_EX, 1, 121)
            os.ftruncate(main.fileno(), os.path.getsize("app.db"))
            '''
            for who in "other", "checkpoint":
                print(subprocess.run([sys.executable, "-c", cut, who], stderr=subprocess.DEVNULL).returncode)
            print(c.execute("select length(a) from t").fetchall())
            print(c.execute("pragma wal_checkpoint(truncate)").fetchall())
            """
        );

        Assert.Equal(0, node.WaitForExit());

        Assert.Equal("1\n1\n1\n1\n0\n[(100000,)]\n[(0, 0, 0)]\n", node.Output);
        _folder.AssertCopied();
    }

    [Fact]
    public void Other_files_can_be_replaced_deleted_and_emptied()
    {
        using NodeDouble node = Start(
            "cp other.db new.db && mv new.db newer.db && : > newer.db && rm newer.db && rm link.db; ls"
        );

        Assert.Equal(0, node.WaitForExit());

        Assert.Equal(("app.db\napp.db-shm\napp.db-wal\nnode.sock\nother.db\n", ""), (node.Output, node.Errors));
        Assert.DoesNotContain(node.Log, line => line.Contains("tried to", StringComparison.Ordinal));
    }

    private NodeDouble Start(string command)
    {
        File.WriteAllText(Path.Join(_folder.Folder, "other.db"), "something else");
        File.CreateSymbolicLink(Path.Join(_folder.Folder, "link.db"), "app.db");
        return _folder.Start(
            "python3",
            "-c",
            """
            import os, sqlite3, sys
            c = sqlite3.connect("app.db", isolation_level=None)
            c.execute("create table t(a)")
            os.system(sys.argv[1])
            """,
            command
        );
    }
}
