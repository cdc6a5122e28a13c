using System.Text;

namespace Graft.Sqlite;

/// <summary>A way to write a text or a blob as raw SQL (<see cref="RawText"/>), whole or in pieces.</summary>
internal sealed record LiteralForm(string Prefix, string Suffix, bool IsHex)
{
    internal static LiteralForm Blob { get; } = new("X'", "'", IsHex: true);

    internal static LiteralForm HexText { get; } = new("CAST(X'", "' AS TEXT)", IsHex: true);

    internal static LiteralForm Text { get; } = new("'", "'", IsHex: false);

    internal static LiteralForm TextWithReturns { get; } = new("replace('", @"','\r',char(13))", IsHex: false);

    internal string Format(ReadOnlySpan<byte> value) => Prefix + Escape(value) + Suffix;

    internal string Escape(ReadOnlySpan<byte> piece) =>
        IsHex
            ? Convert.ToHexString(piece)
            : Encoding
                .Latin1.GetString(piece)
                .Replace("'", "''", StringComparison.Ordinal)
                .Replace("\r", @"\r", StringComparison.Ordinal);
}
