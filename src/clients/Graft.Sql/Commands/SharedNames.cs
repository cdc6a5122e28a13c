using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The names that a database's extensions share with each other or with SQLite. The leader stores them together with
/// the setting, because a node or a client that lacks a file can't compute them.
/// </summary>
/// <remarks>
/// The text is a list of <c>LABEL,LABEL=NAME,NAME</c>, separated by semicolons. With several labels, the names are
/// functions and modules. With one label, they are built-in collations. Names are percent-encoded and in lower case.
/// An empty list is <c>none</c>. Rule sets before 7 store nothing. They allow no shared function or module, but an
/// extension may replace a collation, so the collations are then <see cref="Unknown"/>.
/// </remarks>
internal sealed class SharedNames
{
    /// <summary>The name of the row in <c>_graft_setting</c>, which exists if an extension is enabled.</summary>
    internal const string RowName = "extensions-shared";

    private readonly (string Name, string[] Labels)[] _items;
    private readonly string _text;

    internal SharedNames(IEnumerable<(string Name, string[] Labels)> items)
    {
        _items = [.. items.OrderBy(static each => each.Name, StringComparer.Ordinal)];
        _text = string.Join(
            ';',
            _items
                .GroupBy(static each => string.Join(',', each.Labels), static each => each.Name, StringComparer.Ordinal)
                .Select(static names => $"{names.Key}={string.Join(',', names.Select(Escape))}")
        );
    }

    /// <summary>The value if no names were stored. Its text is empty.</summary>
    internal static SharedNames Unknown { get; } = new([]);

    /// <summary>The functions and modules that several extensions define, and that SQL therefore can't use.</summary>
    internal IEnumerable<(string Name, string[] Labels)> Excluded =>
        _items.Where(static each => each.Labels.Length > 1);

    public override string ToString() => _items.Length > 0 || this == Unknown ? _text : ExtensionList.NoneText;

    /// <summary>Parses the text, and omits the names of extensions that aren't enabled.</summary>
    internal static SharedNames Parse(string? text, IReadOnlyList<string> enabled) =>
        string.IsNullOrEmpty(text)
            ? Unknown
            : new(
                from item in text.Split(';', StringSplitOptions.RemoveEmptyEntries)
                let parts = item.Split('=')
                let labels = parts[0].Split(',')
                where !labels.Except(enabled, StringComparer.Ordinal).Any()
                from name in parts[^1].Split(',')
                select (Unescape(name), labels)
            );

    /// <summary>Returns the built-in collations whose implementation comes from one of these extensions.</summary>
    internal string[] CollationsOf(IReadOnlyList<string> labels) =>
        [
            .. from each in _items
            where each.Labels is [var only] && labels.Contains(only, StringComparer.Ordinal)
            select each.Name,
        ];

    /// <summary>Whether one of these extensions replaces a built-in collation; null if that is unknown.</summary>
    internal bool? HasCollationOf(IReadOnlyList<string> labels) =>
        this == Unknown && labels.Count > 0 ? null : CollationsOf(labels).Length > 0;

    // A name needn't be valid UTF-8, and Latin-1 maps each byte to a character.
    private static string Escape(string name) => Uri.EscapeDataString(Encoding.Latin1.GetString(NameText.Bytes(name)));

    private static string Unescape(string text) => NameText.Of(Encoding.Latin1.GetBytes(Uri.UnescapeDataString(text)));
}
