namespace Graft.Storage;

/// <summary>
/// Finds a directory's salt for tools: in <c>identity</c>, or from the segments if that file can't be read.
/// </summary>
internal static class DirectorySalt
{
    /// <param name="disk">The data directory.</param>
    /// <param name="directory">The path of the log directory.</param>
    /// <param name="identity">The directory's identity information.</param>
    /// <param name="note">A message for the operator if the identity has no salt; otherwise null.</param>
    internal static ulong Of(IDisk disk, string directory, DirectoryListing identity, out string? note)
    {
        note = null;
        if (identity.Salt is { } known)
        {
            return known;
        }

        // Clients can't influence a segment's first record, so use the salt that most of those records agree on.
        var found = new SortedDictionary<ulong, int>();
        byte[] bytes = new byte[RecordHeader.Size];
        foreach (string name in disk.ListFiles(directory))
        {
            if (
                Segment.TryParse(name, out ulong number)
                && TryReadStart(disk, $"{directory}/{name}", bytes)
                && RecordHeader.Read(bytes) is { Kind: RecordKind.Segments } header
                && header.Segment == (uint)(number & uint.MaxValue)
            )
            {
                ulong salt = RecordHeader.SaltOf(bytes);
                found[salt] = found.TryGetValue(salt, out int count) ? count + 1 : 1;
            }
        }

        if (found.Count == 0)
        {
            note =
                "The 'identity' file, which contains the salt needed to verify records, is unreadable, and the salt "
                + "can't be derived from any segment. No records can be verified. Restore the file.";
            return 0;
        }

        (ulong commonest, int segmentCount) = found.MaxBy(each => each.Value);
        note =
            "The 'identity' file, which contains the salt needed to verify records, is unreadable. This tool "
            + $"derived the salt from the first records of {segmentCount} segments, but a node can't start "
            + "without the file.";
        return commonest;
    }

    private static bool TryReadStart(IDisk disk, string path, byte[] bytes)
    {
        try
        {
            using IDiskFile file = disk.Open(path, DiskAccess.Read);
            return file.TryReadFully(bytes, SegmentHeader.Size);
        }
        catch (DiskException exception) when (exception.Error == DiskError.Failed)
        {
            return false;
        }
    }
}
