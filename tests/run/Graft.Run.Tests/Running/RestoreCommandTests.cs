using System.Diagnostics;
using Graft.Testing;

namespace Graft.Run.Tests;

/// <summary>Runs the command that alerts suggest for adopting a database file.</summary>
/// <remarks>
/// These tests run alone. Between fork and exec, a child process has copies of all descriptors, so other tests would
/// find it as a writer of their files.
/// </remarks>
[CollectionDefinition(nameof(RestoreCommandTests), DisableParallelization = true)]
[Collection(nameof(RestoreCommandTests))]
public sealed class RestoreCommandTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("graft-restore-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(SetAsideFiles.NotReplicated, null)]
    [InlineData(SetAsideFiles.NotReplicated, "\n")]
    [InlineData(SetAsideFiles.BeforeGraft, "")]
    public void The_command_is_not_suggested_for_a_WAL_without_its_database(string suffix, string? main)
    {
        string database = Path.Join(_folder, "shop.db");
        File.WriteAllText(database + "-wal", "commits");
        if (main is not null)
        {
            File.WriteAllText(database, main);
        }

        string alert = SetAsideFiles.Describe(new SetAsideFiles(_folder).Move(database, suffix));

        Assert.Contains(database + suffix, alert, StringComparison.Ordinal);
        Assert.DoesNotContain(".restore", alert, StringComparison.Ordinal);
    }

    [Fact]
    public void A_database_is_not_moved_next_to_the_WAL_of_a_deleted_one()
    {
        string database = Path.Join(_folder, "shop.db");
        var aside = new SetAsideFiles(_folder);
        File.WriteAllText(database, "first");
        File.WriteAllText(database + "-wal", "commits");
        File.Delete(aside.Move(database, SetAsideFiles.NotReplicated).Path);
        File.WriteAllText(database, "second");

        SetAsideFile moved = aside.Move(database, SetAsideFiles.NotReplicated);

        Assert.False(File.Exists(moved.Path + "-wal"));
        Assert.Equal([moved], aside.Find());
    }

    [Theory]
    [InlineData("shop.db", true, "adopted")]
    [InlineData("shop.db", false, "current")]
    [InlineData("café's \"$1\" 100%?#.db", true, "adopted")]
    public async Task The_database_is_replaced_only_if_the_file_is_on_this_machine(
        string name,
        bool exists,
        string rows
    )
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("sqlite3");
        string database = Path.Join(_folder, name);
        string script = $$"""
            graft() { shift 2; "$@" 2> /dev/null; }
            sqlite3 "$0" "CREATE TABLE t AS SELECT 'current'"
            sqlite3 "$0{{(exists ? ".aside" : ".other")}}" "CREATE TABLE t AS SELECT 'adopted'"
            {{SetAsideFiles.RestoreCommand(database, database + ".aside")}}
            sqlite3 "$0" "SELECT * FROM t"
            """;

        using Process shell = Process.Start(
            new ProcessStartInfo("sh", ["-c", script, database])
            {
                RedirectStandardOutput = true,
                UseShellExecute = false,
            }
        )!;

        Assert.Equal(rows + "\n", await shell.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken));
    }
}
