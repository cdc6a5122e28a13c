using System.Globalization;
using Graft.DatabasePages;

namespace Graft.Programs;

/// <summary>Reports each restoration of the trash, until the operator deletes the report's file.</summary>
/// <param name="home">The node's data directory.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Logs a warning.</param>
internal sealed class RestorationReport(string home, TimeProvider time, Action<string> warn)
{
    /// <summary>The beginning of the note, by which <c>graft status</c> recognizes it.</summary>
    internal const string Summary =
        "Graft restored files that outside processes had just deleted, in case that was an accident.";

    private readonly string _path = Path.GetFullPath(Path.Join(home, "restored-files.txt"));

    internal bool Exists => File.Exists(_path);

    /// <summary>The warning for the operator, or an empty string.</summary>
    internal string Note => Exists ? $"{Summary} Check {_path}, and delete it to clear this warning." : "";

    /// <summary>Restores the trash. The report comes first, so that a crash can't hide a restoration.</summary>
    /// <param name="context">The directories.</param>
    /// <param name="run">The current run.</param>
    /// <param name="isWiped">Whether this run has seen a wipe. Otherwise, an earlier run has left the trash.</param>
    /// <exception cref="IOException">Some entries may still be in the trash.</exception>
    internal async Task RestoreAsync(SyncContext context, PageRun run, bool isWiped)
    {
        TreePath[] paths = Trash.ListRestorable(context.Tree);
        if (isWiped || paths.Length > 0)
        {
            Add(
                !isWiped ? "The application stopped or failed over before the deletions were final."
                    : context.Roots.Any(context.Local.IsReplaced) ? "A replicated directory was deleted or replaced."
                    : "A database was deleted or replaced.",
                paths
            );
        }

        try
        {
            await Trash.RestoreAsync(context.Tree, run, time);
        }
        catch (BatchRefusedException refused)
        {
            throw new IOException(
                $"Could not restore the files that were deleted from outside. {refused.Message.TrimEnd('.')}. The "
                    + "cluster keeps them, and Graft tries again before it starts the application.",
                refused
            );
        }
    }

    private void Add(string cause, TreePath[] restored)
    {
        try
        {
            string heading = string.Create(
                CultureInfo.InvariantCulture,
                $"{time.GetUtcNow():u} {Summary} {cause} Replicated deletions that were undone: {restored.Length}"
            );
            File.AppendAllLines(_path, restored.Select(static path => $"  {path}").Prepend(heading));
            warn($"{cause} {Note}");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            warn($"{Summary} Could not list them in {_path}. {exception.Message}");
        }
    }
}
