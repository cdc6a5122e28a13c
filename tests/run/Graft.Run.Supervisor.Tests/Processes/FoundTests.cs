using System.Diagnostics;
using System.Text;

namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests the warnings about files that are not replicated or that other processes write.</summary>
public sealed class FoundTests : IDisposable
{
    private readonly ProgramFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Tier", "All")]
    public void Unreplicated_directories_are_reported_once_however_briefly_they_are_open()
    {
        _folder.Options = ["--exclude", "cache", "--exclude", "other.db"];
        using NodeDouble node = _folder.Start(
            "python3",
            "-B",
            "-c",
            """
            import os, sqlite3, tempfile
            for name in "uploads/below", "moved", "other", "cache", "read", "__pycache__": os.makedirs(name)
            c = sqlite3.connect("app.db")
            c.execute("pragma journal_mode=wal")
            c.execute("create table t(a)")
            c.execute("pragma temp_store=file")
            c.execute("pragma temp.cache_size=1")
            c.execute("create temp table x as select randomblob(100000)")
            os.close(os.open("read", os.O_TMPFILE | os.O_RDWR))
            for name in "uploads/one", "uploads/two", "cache/three", "/dev/null", "/dev/stdout": open(name, "w").close()
            open("__pycache__/site.pyc", "w").close()
            open("uploads/below/four", "x").close()
            os.rename("uploads/one", "moved/one")
            sqlite3.connect("other/other.db").execute("create table t(a)")
            """
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        Assert.Equal(
            [
                (Finding.OtherFolder, Path.Join(_folder.Folder, "uploads")),
                (Finding.OtherFolder, Path.Join(_folder.Folder, "uploads/below")),
                (Finding.OtherFolder, Path.Join(_folder.Folder, "moved")),
            ],
            node.Found
        );
    }

    [Fact]
    public void Beyond_the_limit_directories_are_merged_into_their_parent()
    {
        var found = new List<string>();
        var writes = new UnreplicatedWrites(new RunRoots([], [], ExcludePatterns.Parse([])), path =>
            found.Add(Path.GetRelativePath(_folder.Folder, path))
        );
        IEnumerable<string> many = Enumerable.Range(0, UnreplicatedWrites.DirectoriesMax + 5).Select(n => $"a/{n}/b");

        foreach (string name in many.Append("keys"))
        {
            string directory = Directory.CreateDirectory(Path.Join(_folder.Folder, name)).FullName;
            writes.Add(Encoding.UTF8.GetBytes($"{directory}/file"), exists: false);
        }

        Assert.Equal([.. many.Take(UnreplicatedWrites.DirectoriesMax), "a", "keys"], found);
    }

    [Fact]
    [Trait("Tier", "All")]
    public void An_unsupervised_process_that_can_write_to_the_database_is_reported()
    {
        using NodeDouble node = _folder.Start("python3", "-c", ProgramFolder.Shell);
        node.Ask("create table t(a)");

        using Process outside = Process.Start(
            new ProcessStartInfo("sh", ["-c", "exec 3>> app.db; read line"])
            {
                WorkingDirectory = _folder.Folder,
                UseShellExecute = false,
                RedirectStandardInput = true,
            }
        )!;

        node.WaitFor(() => node.Found.Count > 0);
        outside.Kill();
        Assert.Equal([(Finding.OutsideWriter, $"{outside.Id} sh {_folder.Database}")], node.Found);
        node.EndInput();
        Assert.Equal(0, node.WaitForExit());
        _folder.AssertCopied();
    }
}
