using System.Globalization;
using Graft.Consensus;

namespace Graft.Server;

/// <summary>
/// A file in the data directory that lists the archive objects that this node has verified, so that a restart doesn't
/// download the base snapshot again. The file is a cache, and applies only to one archive and key.
/// </summary>
internal sealed class VerifiedObjectsFile(string? directory, string location, ulong keyId)
{
    private readonly string _header = string.Create(CultureInfo.InvariantCulture, $"{keyId:x16} {location}");

    internal IReadOnlyList<string> Read(GroupId group)
    {
        try
        {
            return
                PathOf(group) is { } path
                && File.Exists(path)
                && File.ReadAllLines(path) is [var header, .. var rest]
                && header == _header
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
                File.WriteAllLines(path, lines.Prepend(_header));
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The objects will be read again after a restart.
        }
    }

    private string? PathOf(GroupId group) =>
        directory is null ? null : Path.Combine(directory, $"archive-verified-{group}");
}
