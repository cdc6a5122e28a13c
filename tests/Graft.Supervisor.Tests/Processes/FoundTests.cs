using System.Diagnostics;

namespace Graft.Supervisor.Tests;

/// <summary>Tests the warnings about files that are not replicated or that other processes write.</summary>
public sealed class FoundTests : IDisposable
{
    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Unreplicated_databases_and_folders_are_reported_once_and_temp_files_are_not()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import os, sqlite3, sys, tempfile
            c = sqlite3.connect("app.db")
            c.execute("create table t(a)")
            c.execute("pragma temp_store=file")
            c.execute("pragma cache_size=1")
            c.execute("create temp table x as select randomblob(100000)")
            other = sqlite3.connect("other.db")
            other.execute("pragma journal_mode=wal")
            other.execute("create table t(a)")
            unnamed = tempfile.TemporaryFile()
            unnamed.write(b"x")
            unnamed.flush()
            os.makedirs("uploads/below")
            files = [open("uploads/one", "w"), open("uploads/below/two", "w")]
            for file in files: print("x", file=file, flush=True)
            with open("closed", "w") as file: file.write("x")
            file = open("closed")
            sys.stdin.readline()
            late = sqlite3.connect("late.db")
            late.execute("create table t(a)")
            sys.stdin.read()
            """
        );
        node.WaitFor(() => node.Found.Count == 2);

        node.Type("go on");
        node.WaitFor(() => node.Found.Count > 2);

        Assert.Equal(
            [
                (Finding.OtherDatabase, Path.Join(_folder.Folder, "other.db")),
                (Finding.OtherFolder, Path.Join(_folder.Folder, "uploads")),
                (Finding.OtherDatabase, Path.Join(_folder.Folder, "late.db")),
            ],
            node.Found
        );
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
    }

    [Fact]
    public void An_unsupervised_process_that_can_write_to_the_database_is_reported()
    {
        using NodeDouble node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        node.Ask("create table t(a)");

        using Process outside = Process.Start(
            new ProcessStartInfo("sh", ["-c", "exec sleep 1000 3>> app.db"]) { WorkingDirectory = _folder.Folder }
        )!;

        node.WaitFor(() => node.Found.Count > 0);
        outside.Kill();
        Assert.Equal([(Finding.OutsideWriter, $"{outside.Id} sleep {_folder.Database}")], node.Found);
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
        _folder.AssertCopied();
    }
}
