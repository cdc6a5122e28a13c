using System.IO.Compression;
using System.Runtime.InteropServices;
using Graft.Testing;

namespace Graft.EndToEnd.Tests.Programs;

/// <summary>Starts <c>graft run</c> in a directory that a released version wrote (<c>tests/Releases</c>).</summary>
[Trait("Tier", "All")]
public sealed class ReleasedRunTests
{
    private const string Done = "The application has read both databases";

    private const string Application = $"""
        import glob, sqlite3, time
        for name in ('shop', 'blog'):
            db = sqlite3.connect(name + '.db', isolation_level=None)
            db.execute("INSERT INTO visits VALUES (100, ? || 100)", (name * 100,))
            print(name, *db.execute("SELECT count(*), sum(id) FROM visits WHERE page = ? || id", (name * 100,)),
                  *db.execute('PRAGMA integrity_check'), flush=True)
        print('uploads', [len(open(path).read()) for path in sorted(glob.glob('media/**/*.*', recursive=True))])
        print('{Done}', flush=True)
        time.sleep(600)
        """;

    /// <summary>Without the application's files, the node recreates them from the replicated pages.</summary>
    [Theory]
    [InlineData("0.2.0", true)]
    [InlineData("0.2.0", false)]
    [InlineData("0.3.0", true)]
    [InlineData("0.3.0", false)]
    [InlineData("0.4.0", true)]
    [InlineData("0.4.0", false)]
    [InlineData("0.5.0", true)]
    [InlineData("0.5.0", false)]
    [InlineData("0.6.0", true)]
    [InlineData("0.6.0", false)]
    public async Task The_application_finds_its_rows_and_can_write(string release, bool keepsFiles)
    {
        Assert.SkipUnless(
            OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture == Architecture.X64,
            "graft run requires Linux on x64."
        );
        Prerequisite.RequireProgram("python3");
        await using var directory = new GraftNodes();
        await ZipFile.ExtractToDirectoryAsync(
            Path.Join(SourceTree.Root, "tests", "Releases", release, "run.zip"),
            directory.Root,
            directory.Bound
        );
        Array.ForEach(keepsFiles ? [] : Directory.GetFiles(directory.Root, "*.db*"), File.Delete);
        bool hasUploads = Directory.Exists(directory.PathOf("media"));
        if (hasUploads && !keepsFiles)
        {
            Directory.Delete(directory.PathOf("media"), recursive: true);
        }

        string[] files = hasUploads ? ["--files", "media"] : [];
        string node = $"{FreePorts.Reserve()}";
        await using var machine = new ProgramMachine(
            directory.Root,
            [
                "run",
                node,
                "-c",
                node,
                "--data",
                "data",
                "--database",
                "shop.db",
                "--database",
                "blog.db",
                .. files,
                "--",
                "python3",
                "-c",
                Application,
            ]
        );

        machine.Start();
        await Poll.UntilAsync(() => machine.Said.Contains($"{Done}\n", StringComparison.Ordinal), () => machine.Said);

        // The fixture has the rows 1 to 20 without every fifth one, and the application has added row 100.
        Assert.Contains("shop (17, 260) ('ok',)", machine.Said, StringComparison.Ordinal);
        Assert.Contains("blog (17, 260) ('ok',)", machine.Said, StringComparison.Ordinal);
        Assert.Contains(hasUploads ? "uploads [4, 10000]" : "uploads []", machine.Said, StringComparison.Ordinal);
    }
}
