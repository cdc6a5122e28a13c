using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive;

/// <summary>A contiguous range of one group's entries to be archived.</summary>
/// <param name="Group">The group.</param>
/// <param name="Epoch">The cluster's epoch.</param>
/// <param name="Before">The fingerprint of the preceding entry, if known.</param>
/// <param name="Entries">The entries. Must not be empty.</param>
internal sealed record LogPart(GroupId Group, Epoch Epoch, EntryMark Before, IReadOnlyList<StoredEntry> Entries)
{
    private long? _bytes;
    private LogRun? _run;

    // Don't copy the cached values: they may be wrong for a copy made by "with".
    private LogPart(LogPart other) =>
        (Group, Epoch, Before, Entries) = (other.Group, other.Epoch, other.Before, other.Entries);

    /// <summary>The total size of the payloads.</summary>
    internal long Bytes => _bytes ??= Entries.Sum(static entry => (long)entry.Payload.Length);

    /// <summary>The run that describes these entries in an object's table. Computed once.</summary>
    internal LogRun Run => _run ??= Describe();

    /// <summary>Extends a running digest with an entry.</summary>
    internal static uint Digest(uint before, in StoredEntry entry)
    {
        Span<byte> header = stackalloc byte[sizeof(ulong) + sizeof(ulong) + sizeof(uint)];
        BinaryPrimitives.WriteUInt64LittleEndian(header, entry.Id.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header[8..], entry.Id.Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(header[16..], entry.Checksum);
        return Crc32C.Continue(before, header);
    }

    private LogRun Describe()
    {
        uint digest = 0;
        DateTimeOffset time = DateTimeOffset.MinValue;
        foreach (StoredEntry entry in Entries)
        {
            digest = Digest(digest, entry);
            time = EntryText.TimeOf(entry.Kind, entry.Payload) is { } taken && taken > time ? taken : time;
        }

        return new(Group, Epoch, Entries[0].Id.Index, Entries[^1].Id.Index, time, Before, digest);
    }
}
