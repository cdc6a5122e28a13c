using System.Globalization;
using Graft.DatabasePages;

namespace Graft.Programs;

/// <summary>Reports that wiped directories were restored, until the operator deletes the report's file.</summary>
/// <param name="home">The node's data directory.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Logs a warning.</param>
internal sealed class RestorationReport(string home, TimeProvider time, Action<string> warn)
{
    /// <summary>The beginning of the note, by which <c>graft status</c> recognizes it.</summary>
    internal const string Summary =
        "A replicated directory was deleted or replaced from outside, so Graft restored the cluster's files, "
        + "including those that outside processes had deleted up to a minute earlier.";

    private readonly string _path = Path.GetFullPath(Path.Join(home, "restored-files.txt"));

    internal bool Exists => File.Exists(_path);

    /// <summary>The warning for the operator, or an empty string.</summary>
    internal string Note => Exists ? $"{Summary} Check {_path}, and delete it to clear this warning." : "";

    internal void Add(TreePath[] restored)
    {
        try
        {
            string heading = string.Create(
                CultureInfo.InvariantCulture,
                $"{time.GetUtcNow():u} {Summary} Replicated deletions that were undone: {restored.Length}"
            );
            File.AppendAllLines(_path, restored.Select(static path => $"  {path}").Prepend(heading));
            warn(Note);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            warn($"{Summary} Could not list them in {_path}. {exception.Message}");
        }
    }
}
