namespace Graft.Sqlite;

/// <summary>The value of the setting that enables a database's extensions, each as <c>name@version</c>.</summary>
internal sealed class ExtensionList
{
    /// <summary>The name of the setting, and of its row in <c>_graft_setting</c>.</summary>
    internal const string Key = "extensions";

    internal const string Query = $"SELECT value FROM _graft_setting WHERE name='{Key}'";

    internal const string Syntax = "none, or up to 16 of NAME@VERSION with different names, such as vec@0.1.9";

    internal const string Unsupported =
        $"{Key} can't be set: it requires effects replication, and Graft 0.5.0 or later on all members";

    internal const string NoneText = "none";

    private const int CountMax = 16;
    private const int WordLengthMax = 32;

    private ExtensionList(string[] labels) => Labels = labels;

    internal static ExtensionList None { get; } = new([]);

    /// <summary>The extensions, sorted.</summary>
    internal IReadOnlyList<string> Labels { get; }

    public override string ToString() => Labels.Count == 0 ? NoneText : string.Join(',', Labels);

    /// <summary>Creates a list of valid labels.</summary>
    internal static ExtensionList Of(IEnumerable<string> labels) => new([.. labels.Order(StringComparer.Ordinal)]);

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

        string[] labels = [.. text.Split(',', StringSplitOptions.TrimEntries).Order(StringComparer.Ordinal)];
        var names = new HashSet<string>(StringComparer.Ordinal);
        return labels.Length <= CountMax && Array.TrueForAll(labels, IsValid) ? new(labels) : null;

        bool IsValid(string label) =>
            label.Split('@') is [var name, var version] && IsWord(name) && IsWord(version) && names.Add(name);
    }

    /// <exception cref="SqlFormatException">The text is malformed.</exception>
    internal static ExtensionList Parse(string? text) =>
        TryParse(text) ?? throw new SqlFormatException($"Expected {Syntax}.");

    /// <summary>Decodes the body of a <see cref="SqlCommandKind.Setting"/> command; null for another setting.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static ExtensionList? ReadCommand(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        if (reader.ReadText("the length of a name") != Key)
        {
            return null;
        }

        ExtensionList list = Parse(reader.ReadText("the length of a list"));
        reader.ExpectEnd();
        return list;
    }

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
}
