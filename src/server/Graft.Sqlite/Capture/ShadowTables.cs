using System.Text;

namespace Graft.Sqlite;

/// <summary>Finds the tables that virtual tables have created for their own storage.</summary>
/// <remarks>
/// SQLite classifies shadow tables by name alone. But a full-text table's options decide which of them it creates, and
/// an ordinary table may have the name of any other (<c>sqlite3Fts5StorageOpen</c> and <c>fts3CreateTables</c>).
/// </remarks>
internal static class ShadowTables
{
    // FTS3 and FTS4 create this table only if it doesn't exist (sqlite3Fts3CreateStatTable in fts3.c).
    private static ReadOnlySpan<byte> StatColumns => "(id INTEGER PRIMARY KEY, value BLOB)"u8;

    /// <summary>Returns the names of a schema's shadow tables.</summary>
    internal static HashSet<byte[]> Find(IReadOnlyList<SchemaObject> all)
    {
        var shadows = new HashSet<byte[]>(NameComparer.Folding);
        foreach (SchemaObject table in all.Where(static each => each.IsVirtual))
        {
            foreach (string suffix in SuffixesOf(table.Sql))
            {
                byte[] name = [.. table.Name, .. Encoding.UTF8.GetBytes($"_{suffix}")];
                if (suffix is not "stat" || all.Any(each => IsStatTable(each, name)))
                {
                    shadows.Add(name);
                }
            }
        }

        return shadows;
    }

    private static bool IsStatTable(SchemaObject each, byte[] name) =>
        NameComparer.Folding.Equals(each.Name, name) && each.Sql.AsSpan().EndsWith(StatColumns);

    private static IEnumerable<string> SuffixesOf(byte[] sql)
    {
        string text = Encoding.UTF8.GetString(sql);
        List<string[]> arguments = ReadArguments(sql);
        (bool hasContent, bool hasSizes) = Modules.Of(text)?.ToUpperInvariant() switch
        {
            "FTS3" => (true, false),
            "FTS4" => (
                !arguments.Exists(static each => each is ["CONTENT", "=", ..]),
                !arguments.Exists(static each => each is ["MATCHINFO", "=", ..])
            ),
            "FTS5" => ReadFullText5Options(arguments),
            _ => (true, true),
        };
        return Modules
            .ShadowsOf(text)
            .Where(suffix => (hasContent || suffix is not "content") && (hasSizes || suffix is not "docsize"));
    }

    // FTS5 accepts any prefix of an option's name, and tries the names in this order (fts5ConfigParseSpecial).
    private static (bool HasContent, bool HasSizes) ReadFullText5Options(List<string[]> arguments)
    {
        string[] names = ["CONTENT", "CONTENTLESS_DELETE", "CONTENTLESS_UNINDEXED", "COLUMNSIZE"];
        var options = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string[] argument in arguments)
        {
            if (
                argument is [var key, "=", var value]
                && Array.Find(names, name => name.StartsWith(key, StringComparison.Ordinal)) is { } option
            )
            {
                options[option] = value;
            }
        }

        bool storesUnindexed =
            options.GetValueOrDefault("CONTENTLESS_UNINDEXED") is "1"
            && arguments.Exists(static each => each is [_, "UNINDEXED"]);
        return (!options.ContainsKey("CONTENT") || storesUnindexed, options.GetValueOrDefault("COLUMNSIZE") is not "0");
    }

    // Returns the tokens of each module argument, without quotes and in upper case.
    private static List<string[]> ReadArguments(byte[] sql)
    {
        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        var arguments = new List<string[]>();
        var words = new List<string>();
        int depth = 0;
        for (int i = 0; i < tokens.Count; i++)
        {
            ReadOnlySpan<byte> token = sql.AsSpan(tokens[i].Start, tokens[i].Length);
            if (depth == 1 && token[0] is (byte)',' or (byte)')')
            {
                arguments.Add([.. words]);
                words.Clear();
            }
            else if (depth > 0)
            {
                words.Add(Encoding.UTF8.GetString(SqlTokenReader.NameOf(token)).ToUpperInvariant());
            }

            depth += token[0] switch
            {
                (byte)'(' => 1,
                (byte)')' => -1,
                _ => 0,
            };
        }

        return arguments;
    }
}
