using System.Buffers.Binary;

namespace Graft.Sqlite;

/// <summary>
/// The effects of one SQL command, or their final piece if parts precede them (docs/internals/sqlite-effects.md).
/// </summary>
internal readonly ref struct SqlEffects
{
    /// <summary>The size of the header: version, page change, traits, and the length of the rowid records.</summary>
    internal const int HeaderBytes = 5;

    /// <summary>The size of the fields that follow the rowid records in a replacement.</summary>
    internal const int ReplacementBytes = 1 + sizeof(uint) + sizeof(ulong);

    internal const byte Version = 1;

    private readonly ReadOnlySpan<byte> _rowIds;

    private SqlEffects(ReadOnlySpan<byte> rowIds) => _rowIds = rowIds;

    internal PageChange Change { get; private init; }

    internal EffectsTraits Traits { get; private init; }

    /// <summary>Whether a node must commit the effects immediately, and then reload Graft's settings.</summary>
    internal bool ChangesSettings => Traits.HasFlag(EffectsTraits.ChangesSettings);

    /// <inheritdoc cref="EffectsTraits.ChangesSchema"/>
    internal bool ChangesSchema => Traits.HasFlag(EffectsTraits.ChangesSchema);

    /// <inheritdoc cref="EffectsTraits.RejectsEngine"/>
    internal bool RejectsEngine => Traits.HasFlag(EffectsTraits.RejectsEngine);

    /// <summary>The final piece of a delta, or the last bytes of a replacement file, which may be none.</summary>
    internal ReadOnlySpan<byte> Pages { get; private init; }

    /// <summary>The seed of the command's UUIDs; null if it generated none.</summary>
    internal UInt128? Uuids { get; private init; }

    internal ReplacementCause Cause { get; private init; }

    /// <summary>The number of pages in a replacement file.</summary>
    internal uint PageCount { get; private init; }

    /// <summary>The sum of the page hashes of a replacement file.</summary>
    internal ulong Checksum { get; private init; }

    /// <summary>Returns whether a final piece replaces the file or changes settings. Accepts any bytes.</summary>
    internal static bool NeedsFlush(ReadOnlySpan<byte> effects) =>
        effects is [_, var change, var traits, ..]
        && ((PageChange)change == PageChange.Replacement || (traits & (byte)EffectsTraits.ChangesSettings) != 0);

    /// <summary>Decodes effects. The result references the input.</summary>
    /// <exception cref="SqlFormatException">The bytes are malformed, or were written by a newer release.</exception>
    internal static SqlEffects Read(ReadOnlySpan<byte> effects)
    {
        if (effects is not [var version, var changeByte, var traitsByte, _, _, ..])
        {
            throw Malformed("the header is incomplete");
        }

        var (change, traits) = ((PageChange)changeByte, (EffectsTraits)traitsByte);
        if (version != Version || change > PageChange.Replacement || (traits & ~EffectsTraits.All) != 0)
        {
            throw Unknown(effects[..3]);
        }

        int rowIdBytes = BinaryPrimitives.ReadUInt16LittleEndian(effects[3..]);
        ReadOnlySpan<byte> rest = effects[HeaderBytes..];
        if (rest.Length < rowIdBytes || !InsertedIds.AreValid(rest[..rowIdBytes]))
        {
            throw Malformed("the rowid records are invalid");
        }

        var read = new SqlEffects(rest[..rowIdBytes])
        {
            Change = change,
            Traits = traits,
            Pages = rest[rowIdBytes..],
        };
        read = traits.HasFlag(EffectsTraits.HasUuidSeed) ? read.WithUuidSeed() : read;
        return change == PageChange.Replacement ? read.WithReplacement()
            : read.Pages.IsEmpty == (change == PageChange.None) ? read
            : throw Malformed($"{read.Pages.Length} bytes of pages follow a page change of kind {change}");
    }

    /// <summary>Writes the header. The rowid records follow, and then the pages.</summary>
    internal static void WriteHeader(Span<byte> effects, PageChange change, EffectsTraits traits, int rowIdBytes)
    {
        (effects[0], effects[1], effects[2]) = (Version, (byte)change, (byte)traits);
        BinaryPrimitives.WriteUInt16LittleEndian(effects[3..], checked((ushort)rowIdBytes));
    }

    /// <summary>Writes the header and the fields of a replacement. The last bytes of the file follow.</summary>
    internal static void WriteReplacement(Span<byte> effects, ReplacementCause cause, uint pageCount, ulong checksum)
    {
        const EffectsTraits Everything = EffectsTraits.ChangesSettings | EffectsTraits.ChangesSchema;
        WriteHeader(effects, PageChange.Replacement, Everything, rowIdBytes: 0);
        Span<byte> fields = effects.Slice(HeaderBytes, ReplacementBytes);
        fields[0] = (byte)cause;
        BinaryPrimitives.WriteUInt32LittleEndian(fields[1..], pageCount);
        BinaryPrimitives.WriteUInt64LittleEndian(fields[(1 + sizeof(uint))..], checksum);
    }

    /// <summary>Reports the highest rowid inserted into each table, and the tables with a rowid conflict.</summary>
    internal void ReportRowIds(IRowIdListener ids) => InsertedIds.Report(_rowIds, ids);

    /// <inheritdoc cref="InsertedIds.ReportChanges"/>
    internal void ReportChanges(Action<ReadOnlySpan<byte>, long> report) => InsertedIds.ReportChanges(_rowIds, report);

    /// <summary>Returns whether the row changes were abandoned, or have too many tables to list.</summary>
    internal bool HasUnlistedChanges()
    {
        bool isUnlisted = false;
        ReportChanges((table, _) => isUnlisted |= table.IsEmpty);
        return isUnlisted;
    }

    internal static SqlFormatException Malformed(string reason) =>
        new($"The effects of a SQL command are malformed: {reason}.");

    internal static SqlFormatException Unknown(ReadOnlySpan<byte> header) =>
        new(
            $"The effects of a SQL command have an unknown format (0x{Convert.ToHexStringLower(header)}). "
                + "Upgrade this node to the release that the leader runs.",
            isUnknown: true
        );

    private SqlEffects WithUuidSeed() =>
        BinaryPrimitives.TryReadUInt128LittleEndian(Pages, out UInt128 seed)
            ? this with
            {
                Uuids = seed,
                Pages = Pages[UuidSeed.Bytes..],
            }
            : throw Malformed("the seed of the UUIDs is incomplete");

    private SqlEffects WithReplacement()
    {
        if (Pages.Length < ReplacementBytes)
        {
            throw Malformed("the description of the replacement is incomplete");
        }

        return (ReplacementCause)Pages[0] is > ReplacementCause.None and <= ReplacementCause.EngineChange
            ? this with
            {
                Cause = (ReplacementCause)Pages[0],
                PageCount = BinaryPrimitives.ReadUInt32LittleEndian(Pages[1..]),
                Checksum = BinaryPrimitives.ReadUInt64LittleEndian(Pages[(1 + sizeof(uint))..]),
                Pages = Pages[ReplacementBytes..],
            }
            : throw Unknown(Pages[..1]);
    }
}
