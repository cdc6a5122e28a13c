using Graft.DatabasePages;
using Graft.Server;

namespace Graft.Programs;

/// <summary>
/// Backs up one of the application's databases from the replicated page log, whether or not the application is running.
/// </summary>
/// <param name="options">The application's options. The copy is staged in the node's data directory.</param>
internal sealed class ProgramBackup(ProgramOptions options)
{
    private readonly Lock _gate = new();

    // The databases that have been copied since the last complete backup of all databases.
    private readonly HashSet<string> _copied = new(StringComparer.Ordinal);

    /// <summary>Writes a copy of a database's current contents to a stream.</summary>
    /// <param name="pages">The Raft group that replicates the database pages.</param>
    /// <param name="name">The database name. May be null if there is only one database.</param>
    /// <param name="isLocal">
    /// Whether to copy this node's current state, without waiting for all acknowledged commits.
    /// </param>
    /// <param name="target">The stream that receives the database file.</param>
    /// <param name="cancellation">Cancels the backup.</param>
    /// <returns>Whether all of the application's databases have now been backed up.</returns>
    /// <exception cref="RequestRefusedException">
    /// The database does not exist, or there are several databases and no name was specified.
    /// </exception>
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

    /// <summary>
    /// Records that a database was copied. Returns true if this copy completes a backup of all databases.
    /// </summary>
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
        known.Length == 0 ? throw new RequestRefusedException("the application has not written to a database yet")
        : name is null && known is [var only] ? only
        : name is not null && known.Contains(name, StringComparer.Ordinal) ? name
        : throw new RequestRefusedException(
            (
                name is null
                    ? $"the application has {known.Length} databases; specify one of them"
                    : $"database '{name}' not found; available databases"
            ) + $": {string.Join(", ", known)}"
        );
}
