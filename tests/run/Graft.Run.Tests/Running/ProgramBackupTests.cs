using Graft.Run.Files;

namespace Graft.Run.Tests;

public sealed class ProgramBackupTests
{
    [Theory]
    [InlineData(false, 1, "- - complete - complete")]
    [InlineData(false, 25, "- - - - -")]
    [InlineData(true, 1, "- - - - -")]
    public async Task A_backup_counts_only_when_all_data_has_been_copied(bool hasFiles, int hoursApart, string expected)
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

        IEnumerable<bool> results = copied.Select(
            (name, i) => data.CompletesBackup(name, DateTimeOffset.UnixEpoch.AddHours(i * hoursApart))
        );

        Assert.Equal(expected, string.Join(' ', results.Select(static each => each ? "complete" : "-")));
    }
}
