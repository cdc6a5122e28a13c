using Graft.Consensus;

namespace Graft.Storage;

/// <summary>A log entry with its payload.</summary>
/// <param name="Id">The index and term.</param>
/// <param name="Kind">The entry type.</param>
/// <param name="Payload">The payload. Empty for a no-op and for a header-only entry.</param>
/// <param name="Checksum">The <see cref="EntryChecksum"/> computed when the entry was created.</param>
/// <param name="IsHeaderOnly">
/// Whether the entry is stored without its payload, as on a witness. The checksum is still that of the full entry.
/// </param>
public readonly record struct StoredEntry(
    EntryId Id,
    EntryKind Kind,
    ReadOnlyMemory<byte> Payload,
    uint Checksum,
    bool IsHeaderOnly = false
)
{
    /// <summary>
    /// Creates a new entry and computes its checksum. For an entry received from elsewhere, keep its original checksum
    /// instead.
    /// </summary>
    /// <param name="id">The index and term.</param>
    /// <param name="kind">The entry type.</param>
    /// <param name="payload">The payload, which is not copied.</param>
    public static StoredEntry Born(EntryId id, EntryKind kind, ReadOnlyMemory<byte> payload) =>
        new(id, kind, payload, EntryChecksum.Of(id, kind, payload.Span));

    /// <summary>
    /// Whether the entry matches its checksum. A header-only entry is intact if its payload is empty.
    /// </summary>
    public bool IsIntact => IsHeaderOnly ? Payload.IsEmpty : EntryChecksum.Of(Id, Kind, Payload.Span) == Checksum;

    public override string ToString() => $"{Id} {Kind} {Payload.Length} B";
}
