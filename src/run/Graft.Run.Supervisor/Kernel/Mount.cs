using System.Globalization;

namespace Graft.Run.Supervisor;

/// <summary>A line of a <see cref="MountTable"/>. Its paths don't end with a slash, so <c>/</c> is empty.</summary>
/// <param name="Id">The mount's number, which is reused after an unmount.</param>
/// <param name="Parent">The number of the parent mount.</param>
/// <param name="Device">The device, as <c>stat</c> reports it.</param>
/// <param name="Root">The directory of the file system that the mount shows.</param>
/// <param name="Point">The mount point.</param>
/// <param name="Type">The file system's type, such as <c>ext4</c> or <c>fuse.sshfs</c>.</param>
/// <param name="Options">The file system's options, separated by commas.</param>
internal sealed record Mount(
    string Id,
    string Parent,
    ulong Device,
    string Root,
    string Point,
    string Type,
    string Options
)
{
    internal bool SyncsDirectories => Options.Split(',').Contains("dirsync", StringComparer.Ordinal);

    /// <summary>Parses a line that has one character for each byte.</summary>
    internal static Mount Parse(string line)
    {
        const int FirstOptionalField = 6;
        string[] fields = line.Split(' ');
        ulong[] device = Array.ConvertAll(fields[2].Split(':'), static each =>
            ulong.Parse(each, CultureInfo.InvariantCulture)
        );
        return new Mount(
            fields[0],
            fields[1],
            (device[1] & 0xFF) | (device[0] << 8) | ((device[1] >> 8) << 20),
            ParsePath(fields[3]),
            ParsePath(fields[4]),
            fields[Array.IndexOf(fields, "-", FirstOptionalField) + 1],
            fields[^1]
        );
    }

    // The kernel writes these four characters as octal escapes.
    private static string ParsePath(string field) =>
        field
            .Replace(@"\040", " ", StringComparison.Ordinal)
            .Replace(@"\011", "\t", StringComparison.Ordinal)
            .Replace(@"\012", "\n", StringComparison.Ordinal)
            .Replace(@"\134", @"\", StringComparison.Ordinal)
            .TrimEnd('/');
}
