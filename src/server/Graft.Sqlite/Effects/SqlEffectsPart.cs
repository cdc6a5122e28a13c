namespace Graft.Sqlite;

/// <summary>One of the parts that precede the final piece of large <see cref="SqlEffects"/>.</summary>
internal readonly ref struct SqlEffectsPart
{
    /// <summary>The size of the header: version and page change.</summary>
    internal const int HeaderBytes = 2;

    /// <summary>
    /// A delta or a replacement, as in the final piece. The first parts have no change if they contain a
    /// <see cref="LoggedCommit"/>.
    /// </summary>
    internal PageChange Change { get; private init; }

    /// <summary>One piece of a delta, or the next bytes of a replacement file or a commit.</summary>
    internal ReadOnlySpan<byte> Pages { get; private init; }

    /// <summary>Decodes a part. The result references the input.</summary>
    /// <exception cref="SqlFormatException">The bytes are malformed, or were written by a newer release.</exception>
    internal static SqlEffectsPart Read(ReadOnlySpan<byte> part) =>
        part.Length <= HeaderBytes ? throw SqlEffects.Malformed("a part contains no pages")
        : part is [SqlEffects.Version, <= (byte)PageChange.Replacement, ..]
            ? new SqlEffectsPart { Change = (PageChange)part[1], Pages = part[HeaderBytes..] }
        : throw SqlEffects.Unknown(part[..HeaderBytes]);

    /// <summary>Writes the header. The pages follow.</summary>
    internal static void WriteHeader(Span<byte> part, PageChange change) =>
        (part[0], part[1]) = (SqlEffects.Version, (byte)change);
}
