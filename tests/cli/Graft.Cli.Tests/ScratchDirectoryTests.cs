using Graft.Testing;

namespace Graft.Cli.Tests;

public sealed class ScratchDirectoryTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_new_directory_removes_an_abandoned_one_but_none_that_is_in_use()
    {
        using var used = new ScratchDirectory();
        await File.WriteAllTextAsync(used.PathOf("data"), "in use", Token);
        string abandoned = Directory.CreateTempSubdirectory("graft-scratch-").FullName;
        Directory.CreateDirectory(Path.Join(abandoned, "files"));
        await File.WriteAllTextAsync(Path.Join(abandoned, "files", "data"), "plaintext", Token);
        await File.WriteAllTextAsync(Path.Join(abandoned, "draft"), "", Token);
        File.Move(Path.Join(abandoned, "draft"), Path.Join(abandoned, "lock"));

        new ScratchDirectory().Dispose();

        // Another test may have locked the directory first, and still be removing it.
        await Poll.UntilAsync(() => !Directory.Exists(abandoned));
        Assert.Equal("in use", await File.ReadAllTextAsync(used.PathOf("data"), Token));
    }
}
