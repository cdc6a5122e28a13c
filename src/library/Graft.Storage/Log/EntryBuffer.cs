using Graft.Consensus;

namespace Graft.Storage;

/// <summary>Receives the entries of a log read. The payloads are copies, valid until the buffer is reused.</summary>
/// <remarks>
/// Reuse a buffer for successive reads, but never share one between readers (H17 in docs/internals/museum.md).
/// </remarks>
public sealed class EntryBuffer
{
    private readonly List<StoredEntry> _entries = [];
    private byte[] _bytes;
    private int _used;

    /// <summary>Creates an empty buffer that grows as needed.</summary>
    /// <param name="maxBytes">
    /// The maximum payload bytes per read. Must be positive. The first entry is returned regardless of its size.
    /// </param>
    /// <exception cref="ArgumentOutOfRangeException">The limit is not positive.</exception>
    public EntryBuffer(int maxBytes = 1 << 20)
        : this(maxBytes, readAhead: 64 << 10) { }

    /// <param name="maxBytes">
    /// The maximum payload bytes per read. The first entry is returned regardless of its size.
    /// </param>
    /// <param name="readAhead">The size of each disk read in bytes, unless a single entry needs more.</param>
    internal EntryBuffer(int maxBytes, int readAhead)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxBytes);
        MaxBytes = maxBytes;
        _bytes = new byte[Math.Min(maxBytes, 64 << 10)];
        Window = new byte[readAhead];
    }

    /// <summary>The maximum payload bytes per read.</summary>
    public int MaxBytes { get; }

    /// <summary>The entries of the last read, in index order. Empty before the first read.</summary>
    public IReadOnlyList<StoredEntry> Entries => _entries;

    internal byte[] Window { get; private set; }

    internal ulong WindowSegment { get; set; }

    internal long WindowAt { get; set; }

    internal int WindowLength { get; set; }

    internal void Clear()
    {
        ClearEntries();
        WindowLength = 0;
    }

    /// <summary>
    /// Clears the entries but keeps the read-ahead window. Use only for a segment that is no longer written to.
    /// </summary>
    internal void ClearEntries()
    {
        _entries.Clear();
        _used = 0;
    }

    internal bool CanFit(int bytes) => _entries.Count == 0 || _used + bytes <= MaxBytes;

    internal void Add(in RecordHeader header, ReadOnlySpan<byte> body)
    {
        if (_used + body.Length > _bytes.Length)
        {
            Grow(body.Length);
        }

        body.CopyTo(_bytes.AsSpan(_used));
        _entries.Add(
            new StoredEntry(
                EntryId.Of(header.Term, header.Index),
                (EntryKind)header.Kind,
                _bytes.AsMemory(_used, body.Length),
                header.BodyChecksum,
                (header.Flags & RecordFlags.HeadersOnly) != 0
            )
        );
        _used += body.Length;
    }

    internal void GrowWindow(int size)
    {
        if (Window.Length < size)
        {
            Window = new byte[size];
        }

        WindowLength = 0;
    }

    private void Grow(int more)
    {
        byte[] before = _bytes;
        _bytes = new byte[Math.Max(before.Length * 2, _used + more)];
        before.AsSpan(0, _used).CopyTo(_bytes);
        int at = 0;
        for (int i = 0; i < _entries.Count; i++)
        {
            int length = _entries[i].Payload.Length;
            _entries[i] = _entries[i] with { Payload = _bytes.AsMemory(at, length) };
            at += length;
        }
    }
}
