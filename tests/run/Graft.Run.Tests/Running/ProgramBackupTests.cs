using Graft.Run.Files;

namespace Graft.Run.Tests;

public sealed class ProgramBackupTests
{
    [Theory]
    [InlineData(false, "- - complete - complete")]
    [InlineData(true, "- - - - -")]
    public async Task A_backup_counts_only_when_all_data_has_been_copied(bool hasFiles, string expected)
    {
        await using var machine = new PageStateMachine(new PageOptions { Directory = "" }, TimeProvider.System);
        var data = new ProgramData(
            new ProgramOptions
            {
                Command = ["site"],
                Databases = [new ProgramDatabase("a.db", "a.db"), new ProgramDatabase("b.db", "b.db")],
                Roots = hasFiles ? [new ProgramRoot("data", "/data")] : [],
                Machines = [],
                Supervisor = [],
                Home = "",
            },
            machine,
            static () => null
        );

        string[] copied = ["a.db", "a.db", "b.db", "b.db", "a.db"];

        Assert.Equal(expected, string.Join(' ', copied.Select(name => data.CompletesBackup(name) ? "complete" : "-")));
    }
}
