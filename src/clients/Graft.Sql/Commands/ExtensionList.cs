namespace Graft.Sqlite;

/// <summary>The value of the setting that enables a database's extensions, each as <c>name@version</c>.</summary>
/// <remarks>
/// Each <c>:function</c> after a version declares an unmarked function to be deterministic and harmless. Declarations
/// are part of this value, so that they change at the same log entry as the version, and are copied with it.
/// </remarks>
internal sealed class ExtensionList
{
    /// <summary>The name of the setting, and of its row in <c>_graft_setting</c>.</summary>
    internal const string Key = "extensions";

    internal const string Query = $"SELECT value FROM _graft_setting WHERE name='{Key}'";

    internal const string Syntax =
        "none, or up to 16 of NAME@VERSION[:FUNCTION...] with different names and up to 4,000 characters in total, "
        + "such as vec@0.1.9";

    internal const string Unsupported =
        $"{Key} can't be set: it requires effects replication, and Graft 0.5.0 or later on all members";

    internal const string NoneText = "none";

    /// <summary>
    /// The limit for the setting, and for its <see cref="Shared"/> names. Clients read both from a health report, which
    /// truncates a value after 4,096 characters.
    /// </summary>
    internal const int LengthMax = 4000;

    // Part of a replicated result under rule set 6.
    private const string Malformed =
        "Expected none, or up to 16 of NAME@VERSION with different names, such as vec@0.1.9.";

    private const int CountMax = 16;
    private const int WordLengthMax = 32;

    private readonly Dictionary<string, string[]> _declared;
    private readonly string _text;

    private ExtensionList(IEnumerable<(string Label, string[] Declared)> items)
    {
        _declared = items.ToDictionary(StringComparer.Ordinal);
        Labels = [.. _declared.Keys.Order(StringComparer.Ordinal)];
        _text = Labels.Count == 0 ? NoneText : string.Join(',', Labels.Select(ItemOf));
    }

    internal static ExtensionList None { get; } = new([]);

    /// <summary>The extensions, sorted, without their declarations.</summary>
    internal IReadOnlyList<string> Labels { get; }

    /// <summary>The names that a database has stored with this value. They aren't part of the text.</summary>
    internal SharedNames Shared { get; private init; } = SharedNames.Unknown;

    /// <summary>Whether an extension replaces a built-in collation; null if that is unknown.</summary>
    internal bool? ReplacesCollation => Shared.HasCollationOf(Labels);

    internal bool HasDeclarations => _declared.Values.Any(static functions => functions.Length > 0);

    public override string ToString() => _text;

    /// <summary>Whether a text is valid as a name or as a version.</summary>
    internal static bool IsWord(string text) =>
        text.Length is > 0 and <= WordLengthMax
        && text.All(static each => char.IsAsciiLetterOrDigit(each) || each is '.' or '-' or '_' or '+');

    /// <summary>Parses a comma-separated list. Returns null if it doesn't match <see cref="Syntax"/>.</summary>
    internal static ExtensionList? TryParse(string? text)
    {
        if (text is null or "" or NoneText)
        {
            return None;
        }

        List<(string, string[])> items = [];
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (string item in text.Split(',', StringSplitOptions.TrimEntries))
        {
            string[] parts = item.Split(':');
            if (
                parts[0].Split('@') is not [var name, var version]
                || !(IsWord(name) && IsWord(version) && parts.Skip(1).All(IsFunction) && names.Add(name))
                || names.Count > CountMax
            )
            {
                return null;
            }

            IEnumerable<string> functions = parts.Skip(1).Select(NameText.Fold).Distinct(StringComparer.Ordinal);
            items.Add((parts[0], [.. functions.Order(StringComparer.Ordinal)]));
        }

        return new ExtensionList(items) is { _text.Length: <= LengthMax } list ? list : null;

        static bool IsFunction(string name) =>
            name.Length > 0 && name.All(static each => char.IsAsciiLetterOrDigit(each) || each == '_');
    }

    /// <exception cref="SqlFormatException">The text is malformed.</exception>
    internal static ExtensionList Parse(string? text) => TryParse(text) ?? throw new SqlFormatException(Malformed);

    /// <summary>Decodes the body of a <see cref="SqlCommandKind.Setting"/> command; null for another setting.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static ExtensionList? ReadCommand(ReadOnlyMemory<byte> body, bool allowsDeclarations)
    {
        var reader = new SqlByteReader(body);
        if (reader.ReadText("the length of a name") != Key)
        {
            return null;
        }

        ExtensionList list = Parse(reader.ReadText("the length of a list"));
        if (list.HasDeclarations && !allowsDeclarations)
        {
            throw new SqlFormatException(Malformed);
        }

        reader.ExpectEnd();
        return list;
    }

    /// <summary>Returns the flags that load extensions, for a message.</summary>
    internal static string FlagsOf(IEnumerable<string> labels) =>
        string.Join(' ', labels.Select(static label => $"--extension {label}=FILE"));

    /// <summary>Returns the functions that are declared for an extension, in lower case.</summary>
    internal IReadOnlyList<string> DeclaredFor(string label) => _declared.GetValueOrDefault(label, []);

    /// <summary>Returns a list of other valid labels. Those that are in this list keep their declarations.</summary>
    internal ExtensionList WithLabels(IEnumerable<string> labels) =>
        new(labels.Select(label => (label, _declared.GetValueOrDefault(label, [])))) { Shared = Shared };

    /// <summary>Returns this list with the stored text of its <see cref="Shared"/> names.</summary>
    internal ExtensionList WithShared(string? text) =>
        new(_declared.Select(static each => (each.Key, each.Value))) { Shared = SharedNames.Parse(text, Labels) };

    /// <summary>Whether this list has all extensions and declarations of another.</summary>
    internal bool Includes(ExtensionList other) =>
        other._declared.All(each =>
            _declared.TryGetValue(each.Key, out string[]? own) && !each.Value.Except(own, StringComparer.Ordinal).Any()
        );

    /// <summary>Returns the extensions that a node's comma-separated report doesn't include.</summary>
    internal string[] MissingFrom(string? loaded) =>
        [.. Labels.Except((loaded ?? "").Split(','), StringComparer.Ordinal)];

    internal byte[] EncodeCommand()
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Setting);
        writer.WriteText(Key);
        writer.WriteText(ToString());
        return writer.Written.ToArray();
    }

    private string ItemOf(string label) => string.Join(':', _declared[label].Prepend(label));
}
