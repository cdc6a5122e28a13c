namespace Graft.Programs.Tests;

public sealed class ProgramBackupTests
{
    [Fact]
    public void A_backup_counts_only_when_every_database_has_been_copied()
    {
        var backup = new ProgramBackup(
            new ProgramOptions
            {
                Command = ["site"],
                Databases = [new ProgramDatabase("a.db", "a.db"), new ProgramDatabase("b.db", "b.db")],
                Machines = [],
                Supervisor = [],
                Home = "",
            }
        );

        string[] copied = ["a.db", "a.db", "b.db", "b.db", "a.db"];

        Assert.Equal([false, false, true, false, true], copied.Select(backup.CompletesBackup));
    }
}
