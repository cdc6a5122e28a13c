using Graft.Run.Supervisor;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Run.Tests;

public sealed class FileWarningsTests
{
    [Fact]
    public void A_refused_database_is_a_problem_until_the_refusals_have_stopped()
    {
        var clock = new SteppedClock();
        var warnings = new FileWarnings(NullLogger.Instance) { Time = clock };
        for (int i = 0; i < 2; i++)
        {
            warnings.Add((int)Finding.Refusal, "Too many.");
            clock.Advance(540);
            Assert.Equal("Too many.", warnings.RecentRefusal);
        }

        clock.Advance(60);
        Assert.Null(warnings.RecentRefusal);
        Assert.Equal("Too many.", warnings.ToString());
    }

    [Fact]
    public void A_large_tree_of_unreplicated_directories_hides_no_other_finding()
    {
        const int NotesMax = 4096;
        var warnings = new FileWarnings(NullLogger.Instance) { IsGone = static _ => false };
        for (int number = 0; number < 200; number++)
        {
            warnings.Add((int)Finding.OtherFolder, $"/srv/application/cache/thumbnails/{number}");
        }

        warnings.Add((int)Finding.OtherFolder, "/srv/application/uploads/2026/12/27/originals");
        warnings.Add((int)Finding.Limitation, "Not traced.");

        string notes = warnings.ToString();
        Assert.StartsWith("Not traced.\n", notes, StringComparison.Ordinal);
        Assert.Contains("/uploads/2026/12/27/originals and ", notes, StringComparison.Ordinal);
        Assert.InRange(notes.Length, 0, NotesMax);
    }

    [Theory]
    [InlineData(0, false, true)]
    [InlineData(0, true, false)]
    [InlineData(1, false, false)]
    public void An_unreplicated_database_is_a_problem_if_no_other_is_replicated(
        int replicated,
        bool isGone,
        bool isProblem
    )
    {
        var warnings = new FileWarnings(NullLogger.Instance) { IsGone = _ => isGone };
        warnings.Add((int)Finding.OtherFolder, "/srv/logs");
        warnings.Add((int)Finding.OtherDatabase, "/srv/app.db");

        string problem = warnings.DescribeMissedDatabase(() => replicated > 0);

        Assert.Matches(isProblem ? "^No database is replicated, but the application uses /srv/app.db" : "^$", problem);
    }

    [Fact]
    public void An_unreadable_replica_does_not_count_as_a_replicated_database()
    {
        var warnings = new FileWarnings(NullLogger.Instance) { IsGone = static _ => false };
        warnings.Add((int)Finding.OtherDatabase, "/srv/app.db");

        string problem = MissedDatabase.Describe(warnings, static () => throw new IOException("Input/output error"));

        Assert.Contains("reading the replica failed: Input/output error.", problem, StringComparison.Ordinal);
    }

    [Fact]
    public void A_directory_or_database_is_listed_only_while_it_exists()
    {
        DirectoryInfo temporary = Directory.CreateTempSubdirectory("graft-");
        var warnings = new FileWarnings(NullLogger.Instance);
        warnings.Add((int)Finding.OtherFolder, temporary.FullName);
        warnings.Add((int)Finding.OtherDatabase, Path.Join(temporary.FullName, "scratch.db"));

        temporary.Delete();
        string whileMissing = warnings.ToString();
        temporary.Create();
        string afterwards = warnings.ToString();
        temporary.Delete();

        Assert.Equal("", whileMissing);
        Assert.StartsWith(
            $"The application writes files in {temporary.FullName}.",
            afterwards,
            StringComparison.Ordinal
        );
    }
}
