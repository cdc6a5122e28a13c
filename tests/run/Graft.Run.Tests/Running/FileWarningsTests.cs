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
