using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Carries a client's application name as a parameter of a request's first item. Older nodes ignore it, like any named
/// parameter that no statement uses.
/// </summary>
internal static class ApplicationParameter
{
    private const int LengthMax = 64;

    // No parameter in SQL can have a space in its name.
    private const string Name = "graft application";

    internal static SqlParameter Of(string application) => new(Name, SqlValue.FromText(ForDisplay(application)));

    /// <summary>Returns whether a parameter's name is that of this parameter.</summary>
    internal static bool IsName(ReadOnlySpan<byte> name) => Ascii.Equals(name, Name);

    /// <summary>Returns the name in the body of a command or of a transaction's call, or an empty string.</summary>
    /// <exception cref="SqlFormatException">The request is malformed.</exception>
    internal static string Read(ReadOnlyMemory<byte> body)
    {
        SqlCommandCodec.ReadHead(body, out SqlItemReader items);
        return Read(items);
    }

    /// <summary>Returns the name in a request's items, or an empty string.</summary>
    /// <exception cref="SqlFormatException">The request is malformed.</exception>
    internal static string Read(SqlItemReader items)
    {
        items.ReadItem();
        while (items.ReadParameter(out ReadOnlyMemory<byte> name, out SqlValue value))
        {
            if (value is { Kind: SqlValueKind.Text, Length: <= 4 * LengthMax } && IsName(name.Span))
            {
                return ForDisplay(Encoding.UTF8.GetString(value.Bytes.Span));
            }
        }

        return "";
    }

    private static string ForDisplay(string name) =>
        string.Concat(name.EnumerateRunes().Where(static rune => !Rune.IsControl(rune)).Take(LengthMax));
}
