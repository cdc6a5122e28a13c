namespace Graft.Sqlite.Tests;

public sealed class LoadedFilesTests
{
    /// <summary>Only macOS relies on dladdr, but Linux has the same function.</summary>
    [Fact]
    public void The_loader_reports_the_file_of_the_bundled_library()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no dladdr.");
        var library = SqliteLibrary.Load(null);

        string? path = LoadedFiles.AskLoader(library.Export("sqlite3_step"));

        Assert.NotNull(path);
        Assert.Equal(File.ReadAllBytes(library.FindFile()!), File.ReadAllBytes(path));
        Assert.Null(LoadedFiles.AskLoader(1));
    }
}
