using System.Buffers.Binary;
using Graft.Network;
using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>Encodes the open layer of an executor's pages as <see cref="SqlEffects"/>, and seals the layer.</summary>
internal sealed class DeltaWriter(SpeculativePages pages, int partBytesMax) : IEffectsParts
{
    private const int RowIdBytesMax = 1024;

    private static readonly byte[] NoEffects = [SqlEffects.Version, (byte)PageChange.None, 0, 0, 0];

    private readonly DeltaEncoder _encoder = new(FixedSettings.PageSize);

    // The execution whose parts are being read: first the rest of its commit, if any, and then those of its delta.
    private ExecutionId _id;
    private ReadOnlyMemory<byte> _commit;
    private bool _hasDeltaParts;

    public long BytesMax { get; private set; }

    /// <summary>Collects the rowids for the next effects.</summary>
    internal InsertedIds RowIds { get; } = new(Math.Min(RowIdBytesMax, partBytesMax / 4));

    /// <summary>Ends an execution whose layer is empty.</summary>
    internal Execution WriteNothing(ExecutionId id, byte[] result)
    {
        var execution = new Execution(result, SqlAnswerCodec.Abbreviate(result), NoEffects);
        pages.Seal(id);
        return execution;
    }

    /// <summary>Ends an execution. If the effects have parts, the layer is sealed after the last part.</summary>
    /// <param name="id">The execution.</param>
    /// <param name="result">The command's result.</param>
    /// <param name="traits">What the changes affect.</param>
    /// <param name="uuidSeed">The seed of the UUIDs that the command generated, if any.</param>
    /// <param name="commit">The command, if the entry contains only its <see cref="CommitHandle"/>.</param>
    /// <exception cref="DeltaException">The delta doesn't reproduce the pages.</exception>
    internal Execution Write(
        ExecutionId id,
        byte[] result,
        EffectsTraits traits,
        UInt128? uuidSeed = null,
        ReadOnlyMemory<byte> commit = default
    )
    {
        _commit = commit;
        byte[] buffer = NetworkBuffers.Pool.Rent(partBytesMax);
        try
        {
            return Write(id, result, traits, uuidSeed, buffer.AsSpan(0, partBytesMax));
        }
        finally
        {
            NetworkBuffers.Pool.Return(buffer);
        }
    }

    private Execution Write(ExecutionId id, byte[] result, EffectsTraits traits, UInt128? uuidSeed, Span<byte> buffer)
    {
        PageOverlay overlay = pages.Overlay;
        ReadOnlySpan<byte> rowIds = RowIds.Records;
        rowIds.CopyTo(buffer[SqlEffects.HeaderBytes..]);
        int start = SqlEffects.HeaderBytes + rowIds.Length;
        if (uuidSeed is { } seed)
        {
            BinaryPrimitives.WriteUInt128LittleEndian(buffer[start..], seed);
            (start, traits) = (start + UuidSeed.Bytes, traits | EffectsTraits.HasUuidSeed);
        }

        _hasDeltaParts = !_encoder.TryEncode(overlay, buffer[start..], out int length);
        bool isEmpty = !_hasDeltaParts && _encoder.IsEmpty;
        bool hasParts = _hasDeltaParts || !_commit.IsEmpty;
        if (hasParts)
        {
            length = _hasDeltaParts ? _encoder.BeginParts(overlay, buffer[start..]) : length;
            int pieceBytesMax = partBytesMax - SqlEffectsPart.HeaderBytes;
            long pieces = _commit.Length + (_hasDeltaParts ? _encoder.BytesMax(pieceBytesMax) : 0);

            // Every part but the last of the commit and of the delta is more than half full.
            (_id, BytesMax) = (id, pieces + ((3 + (2 * pieces / pieceBytesMax)) * SqlEffectsPart.HeaderBytes));
        }

        SqlEffects.WriteHeader(
            buffer,
            isEmpty ? PageChange.None : PageChange.Delta,
            isEmpty ? traits & (EffectsTraits.RejectsEngine | EffectsTraits.HasUuidSeed) : traits,
            rowIds.Length
        );
        byte[] effects = buffer[..(isEmpty ? start : start + length)].ToArray();
        long growth = Math.Max(0, (long)overlay.PageCount - overlay.Before.PageCount) * overlay.PageSize;
        var execution = new Execution(result, SqlAnswerCodec.Abbreviate(result), effects)
        {
            // A retry must return the connection's temporary rows, which may be the only copy of deleted data.
            RetainsResult =
                result.Length > EffectsEncoder.SmallResultBytesMax
                && SqlAnswerCodec.Decode(result).Connection?.Temporary is not null,
            Parts = hasParts ? this : null,
            HeldBytes = overlay.OpenBytes,
            GrowthBytes = growth,
            OverwrittenBytes = Math.Max(0, overlay.OpenBytes - growth),
        };
        if (!hasParts)
        {
            pages.Seal(id);
        }

        return execution;
    }

    public int Read(Span<byte> part)
    {
        Span<byte> piece = part[SqlEffectsPart.HeaderBytes..];
        if (!_commit.IsEmpty)
        {
            int count = Math.Min(piece.Length, _commit.Length);
            _commit.Span[..count].CopyTo(piece);

            // An empty slice would keep the whole commit in memory.
            _commit = count < _commit.Length ? _commit[count..] : default;
            SqlEffectsPart.WriteHeader(part, PageChange.None);
            return SqlEffectsPart.HeaderBytes + count;
        }

        int length = _hasDeltaParts ? _encoder.ReadPart(piece) : 0;
        if (length == 0)
        {
            pages.Seal(_id);
            return 0;
        }

        SqlEffectsPart.WriteHeader(part, PageChange.Delta);
        return SqlEffectsPart.HeaderBytes + length;
    }
}
