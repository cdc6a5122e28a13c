namespace Graft.Cli.Tests;

public sealed class RqliteDirectoryTests
{
    [Fact]
    public async Task An_rqlite_data_directory_is_rejected_with_migration_advice()
    {
        string path = Directory.CreateTempSubdirectory("graft-data-").FullName;
        try
        {
            await File.WriteAllTextAsync(Path.Join(path, "raft.db"), "", TestContext.Current.CancellationToken);

            TestTerminal graft = await new TestTerminal().ExpectAsync(
                6,
                "start",
                "127.0.0.1:0",
                "--bootstrap",
                "--data",
                path
            );

            Assert.Contains("is an rqlite data directory", graft.Talk, StringComparison.Ordinal);
            Assert.Contains("graft restore rqlite.db", graft.Talk, StringComparison.Ordinal);
            Assert.Equal(["raft.db"], Directory.EnumerateFileSystemEntries(path).Select(Path.GetFileName));
        }
        finally
        {
            Directory.Delete(path, recursive: true);
        }
    }
}
