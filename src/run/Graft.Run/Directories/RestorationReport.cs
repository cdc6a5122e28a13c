using System.Globalization;
using Graft.Run.Files;

namespace Graft.Run;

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

    // Holds the report while a restoration is in progress, so that a crash can't hide the restoration.
    private readonly string _pending = Path.Join(home, "restored-files.pending");

    internal bool Exists => File.Exists(_path);

    /// <summary>The warning for the operator, or an empty string.</summary>
    internal string Note => Exists ? $"{Summary} Check {_path}, and delete it to clear this warning." : "";

    /// <summary>Reports a restoration that a crash has interrupted. Call this when the node starts.</summary>
    internal void Recover()
    {
        if (File.Exists(_pending))
        {
            Update(() =>
            {
                File.AppendAllLines(_path, File.ReadAllLines(_pending));
                File.Delete(_pending);
                warn(Note);
            });
        }
    }

    /// <summary>Restores the trash, and reports the entries that have returned.</summary>
    /// <param name="context">The directories.</param>
    /// <param name="run">The current run.</param>
    /// <param name="isWiped">Whether this run has seen a wipe. Otherwise, an earlier run has left the trash.</param>
    /// <exception cref="IOException">Some entries may still be in the trash.</exception>
    internal async Task RestoreAsync(SyncContext context, PageRun run, bool isWiped)
    {
        TreePath[] paths = [.. Trash.ListRestorable(context.Tree).Select(static each => each.Path)];
        string cause =
            !isWiped ? "The application stopped or failed over before the deletions were final."
            : context.Roots.Any(context.Local.IsReplaced) ? "A replicated directory was deleted or replaced."
            : "A database was deleted or replaced.";
        string interrupted = $"{cause} The restoration was interrupted, and may be incomplete.";
        if (paths.Length > 0)
        {
            Update(() => File.WriteAllLines(_pending, Format(interrupted, paths)));
        }

        try
        {
            await Trash.RestoreAsync(context.Tree, run, time);
            Finish(cause, paths, isWiped);
        }
        catch (BatchRefusedException refused)
        {
            // If the next leader commits the batch, it finds no trash, and has nothing to report.
            Finish(
                refused.IsUnknown ? interrupted : cause,
                [.. paths.Where(path => refused.IsUnknown || context.Tree.TryFind(path, out _))],
                reportsEmpty: false
            );
            throw new IOException(
                $"Could not restore the files that were deleted from outside. {refused.Message.TrimEnd('.')}. The "
                    + "cluster keeps them, and Graft tries again before it starts the application.",
                refused
            );
        }
    }

    private void Finish(string cause, TreePath[] restored, bool reportsEmpty)
    {
        if (reportsEmpty || restored.Length > 0)
        {
            Update(() => File.AppendAllLines(_path, Format(cause, restored)));
            warn($"{cause} {(Exists ? Note : Summary)}");
        }

        if (File.Exists(_pending))
        {
            Update(() => File.Delete(_pending));
        }
    }

    private IEnumerable<string> Format(string cause, TreePath[] restored)
    {
        string heading = string.Create(
            CultureInfo.InvariantCulture,
            $"{time.GetUtcNow():u} {Summary} {cause} Replicated deletions that were undone: {restored.Length}"
        );
        return restored.Select(static path => $"  {path}").Prepend(heading);
    }

    private void Update(Action write)
    {
        try
        {
            write();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            warn($"Could not update the report {_path}. {exception.Message}");
        }
    }
}
