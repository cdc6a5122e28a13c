using Graft.DatabasePages;
using Graft.Server;

namespace Graft.Programs;

/// <summary>Copies a database of the program out of the log of pages, whether the program runs or not.</summary>
/// <param name="options">The program. The copy is staged in its node's data directory.</param>
internal sealed class ProgramBackup(ProgramOptions options)
{
    private readonly Lock _gate = new();

    // The databases that were copied since all of them were last.
    private readonly HashSet<string> _copied = new(StringComparer.Ordinal);

    /// <summary>Writes the file as it is now.</summary>
    /// <param name="pages">The group of the pages.</param>
    /// <param name="name">Which database; null if there's only one.</param>
    /// <param name="isLocal">Copies what this node has, without waiting for all confirmed commits.</param>
    /// <param name="target">Gets the file.</param>
    /// <param name="cancellation">Gives up.</param>
    /// <returns>Whether every database of the program has now been backed up.</returns>
    /// <exception cref="RequestRefusedException">There's no such database, or several and none was named.</exception>
    internal async Task<bool> WriteAsync(
        GraftGroup pages,
        string? name,
        bool isLocal,
        Stream target,
        CancellationToken cancellation
    )
    {
        PageSource? source = null;
        await pages.VisitAsync(
            machine => source = ((PageStateMachine)machine).OpenSource(),
            isLocal ? ReadConsistency.Local : ReadConsistency.Linearizable,
            cancellation: cancellation
        );
        string path = Path.Join(options.Home, $"backup-{Guid.NewGuid():N}.db");
        try
        {
            string chosen;
            using (source)
            {
                chosen = Choose([.. source!.Databases.Select(static each => each.Name)], name);
                await Task.Run(() => source.MakeFile(chosen, path, cancellation), cancellation);
            }

            await using var file = new FileStream(
                path,
                FileMode.Open,
                FileAccess.Read,
                FileShare.None,
                bufferSize: 0,
                FileOptions.DeleteOnClose
            );
            await file.CopyToAsync(target, cancellation);
            return CompletesBackup(chosen);
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>Records that a database was copied. Returns true if it was the last one that was missing.</summary>
    internal bool CompletesBackup(string name)
    {
        lock (_gate)
        {
            _copied.Add(name);
            bool isComplete = options.Databases.All(database => _copied.Contains(database.Name));
            if (isComplete)
            {
                _copied.Clear();
            }

            return isComplete;
        }
    }

    private static string Choose(string[] known, string? name) =>
        known.Length == 0 ? throw new RequestRefusedException("the program hasn't written to a database yet")
        : name is null && known is [var only] ? only
        : name is not null && known.Contains(name, StringComparer.Ordinal) ? name
        : throw new RequestRefusedException(
            (name is null ? $"the program has {known.Length} databases; name one" : $"there is no database '{name}'")
                + $": {string.Join(", ", known)}"
        );
}
