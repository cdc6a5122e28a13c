using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>
/// The empty database that the cluster stores for a named database until the application creates the file.
/// </summary>
/// <remarks>
/// A new leader waits for every machine that may have a database that the cluster lacks
/// (<see cref="DatabaseAdoption"/>). Without a placeholder, an application that hasn't created one of its databases yet
/// could never fail over. The placeholder is never written to the application's path.
/// </remarks>
internal static class DatabasePlaceholder
{
    // SQLite never commits this page, because its change counter and library version are zero.
    private static readonly byte[] Page = DatabaseHeader.CreateEmpty();

    internal static bool IsAt(ITreeReader tree, string name)
    {
        using ITreeContent? content = tree.Open(TreePath.Of(name));
        byte[] page = new byte[Page.Length];
        return content?.Entry.Size == Page.Length && content.Read(0, page) == Page.Length && page.SequenceEqual(Page);
    }

    /// <summary>Commits a placeholder for each database that neither the cluster nor this machine has.</summary>
    /// <param name="run">A run whose supervisor hasn't started.</param>
    /// <param name="tree">The tree as of the run's beginning.</param>
    /// <param name="databases">The named databases.</param>
    /// <exception cref="IOException">The cluster didn't accept a placeholder.</exception>
    internal static async Task CommitMissingAsync(PageRun run, ITreeReader tree, IEnumerable<ProgramDatabase> databases)
    {
        foreach (ProgramDatabase database in databases)
        {
            // A database inside a replicated directory is adopted with that directory.
            var path = TreePath.Of(database.Name);
            if (!path.IsRoot || tree.TryFind(path, out _) || database.Exists)
            {
                continue;
            }

            // The supervisor's transaction numbers start at 1.
            PageCommit commit = run.Begin(database.Name, number: 0, Page.Length, size: 1);
            if (await commit.SendAsync((uint[])[1], Page, isLast: true) == PageOutcome.Refused)
            {
                throw new IOException($"Could not add the database {database.Name} to the cluster. {commit.Reason}");
            }
        }
    }
}
