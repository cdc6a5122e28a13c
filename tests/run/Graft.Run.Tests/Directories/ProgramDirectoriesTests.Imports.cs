namespace Graft.Run.Tests.Directories;

public sealed partial class ProgramDirectoriesTests
{
    private static readonly string SqliteFile = "SQLite format 3\0".PadRight(512);

    [Theory]
    [InlineData("*-wal", "app.db-wal")]
    [InlineData("*.db-*", "app.db-wal")]
    [InlineData("/app.db-journal", "app.db-journal")]
    public async Task A_pattern_cannot_separate_a_database_from_its_wal_or_journal(string pattern, string sidecar)
    {
        await using var first = new DirectoryMachine(_log, pattern);
        await using var second = new DirectoryMachine(_log, pattern);
        first.Write("app.db", SqliteFile);
        first.Write(sidecar, "first");
        second.Write(sidecar, "second");
        await first.StartAsync();
        await first.StopAsync();

        await second.StartAsync();

        Assert.Equal(("first", "second"), (second.Read(sidecar), second.ReadAside().GetValueOrDefault(sidecar)));
    }

    [Fact]
    public async Task The_text_file_of_a_standby_is_neither_imported_nor_restored()
    {
        _first.Write("db/app.db", StandbyFile.Text.ToArray());
        using var backup = new BackupDirectory(_first.Root.Path);
        Assert.False(_first.Directories.HasContents(_first.Root));
        Assert.Throws<IOException>(() => backup.Read(default).ToList());
        _first.Write("notes", [.. StandbyFile.Text, .. "and more"u8]);

        await _first.StartAsync();

        Assert.Equal((null, false), (ReadTree("db/app.db"), File.Exists(_first["db/app.db"])));
        Assert.NotNull(ReadTree("notes"));
    }

    [Fact]
    public async Task Nothing_is_imported_while_a_connection_has_a_wal_open()
    {
        _first.Write("db/app.db", SqliteFile);
        using Microsoft.Win32.SafeHandles.SafeFileHandle index = OpenToWrite("db/app.db-shm");

        IOException failure = await Assert.ThrowsAsync<IOException>(() => _first.StartAsync());

        Assert.Contains($"{_first["db/app.db"]}, because another process", failure.Message, StringComparison.Ordinal);
        Assert.Null(ReadTree("db/app.db"));
    }
}
