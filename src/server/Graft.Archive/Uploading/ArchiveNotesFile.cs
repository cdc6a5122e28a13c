using System.Globalization;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>A file in the data directory that preserves what this node has learned about a group's archive.</summary>
/// <param name="directory">The data directory, or null for an in-memory node.</param>
/// <param name="name">The start of the file's name.</param>
/// <param name="scope">The first line. A file with another one, such as another archive's, counts as empty.</param>
internal sealed class ArchiveNotesFile(string? directory, string name, string scope)
{
    /// <summary>Returns the archive that one of these stopped nodes has last verified, or null if none has.</summary>
    internal static string? FindLocation(IEnumerable<string> directories, GroupId group)
    {
        try
        {
            // The scope of this file is the key's ID, a space and the location.
            return directories
                .Select(each => Path.Combine(each, $"archive-verified-{group}"))
                .Where(File.Exists)
                .SelectMany(static path => File.ReadLines(path).Take(1))
                .FirstOrDefault()
                ?.Split(' ', 2)[^1];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Deletes all notes about the groups that have a tombstone.</summary>
    internal static void DeleteObsolete(string? directory, Func<GroupId, bool> isDeleted)
    {
        try
        {
            foreach (string path in directory is null ? [] : Directory.GetFiles(directory, "archive-*-g*"))
            {
                string id = Path.GetFileNameWithoutExtension(path).Split("-g")[^1];
                if (ulong.TryParse(id, CultureInfo.InvariantCulture, out ulong group) && isDeleted(new(group)))
                {
                    File.Delete(path);
                }
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The next drop or restart tries again.
        }
    }

    internal IReadOnlyList<string> Read(GroupId group)
    {
        try
        {
            return
                PathOf(group) is { } path
                && File.Exists(path)
                && File.ReadAllLines(path) is [var header, .. var rest]
                && header == scope
                ? rest
                : [];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    internal void Write(GroupId group, IReadOnlyList<string> lines)
    {
        try
        {
            if (PathOf(group) is { } path)
            {
                // A full disk must not destroy the previous contents.
                File.WriteAllLines($"{path}.new", lines.Prepend(scope));
                File.Move($"{path}.new", path, overwrite: true);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // After a restart, the node learns what it can from the archive itself.
        }
    }

    private string? PathOf(GroupId group) => directory is null ? null : Path.Combine(directory, $"{name}-{group}");
}
