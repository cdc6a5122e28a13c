using System.Text;

namespace Graft.Sqlite;

/// <summary>Describes where a virtual table stores its rows, as parsed from its SQL.</summary>
internal sealed class VirtualTable
{
    private readonly string _module;
    private readonly Dictionary<string, string> _options = new(StringComparer.OrdinalIgnoreCase);

    private VirtualTable(string module) => _module = module.ToUpperInvariant();

    /// <summary>
    /// The content table of a full-text index; empty if the index is contentless, null if the index stores its own
    /// content.
    /// </summary>
    internal string? Content => IsFullText ? _options.GetValueOrDefault("content") : null;

    /// <summary>The name of FTS4's hidden but stored language column; null if there is none.</summary>
    internal string? LanguageColumn => _module == "FTS4" ? _options.GetValueOrDefault("languageid") : null;

    /// <summary>
    /// Whether the table stores its own rows. Other virtual tables compute theirs from another source.
    /// </summary>
    internal bool IsStored => IsFullText || IsTree || _module == "GEOPOLY";

    /// <summary>Whether the table is an FTS4 index that passes its content through the user's functions.</summary>
    internal bool IsCompressed => _module == "FTS4" && _options.ContainsKey("compress");

    /// <summary>Whether the table is an R-tree, whose first column is the rowid.</summary>
    internal bool IsTree => _module is "RTREE" or "RTREE_I32";

    /// <summary>Whether the module belongs to an extension, which this process may lack.</summary>
    internal bool IsOfExtension => Modules.IsOfExtension(NameText.Fold(_module));

    /// <summary>Whether inserting the table's rows into a new table gives the same query results.</summary>
    /// <remarks>
    /// The rows of a contentless index have no text, and an index on a content table may cover other rows or text than
    /// that table now contains. An <c>uncompress</c> function need not return the original text, and FTS5 returns text
    /// without its locale.
    /// </remarks>
    internal bool IsDefinedByRows =>
        !IsOfExtension && Content is null && !IsCompressed && _options.GetValueOrDefault("locale", "0") == "0";

    private bool IsFullText => _module is "FTS3" or "FTS4" or "FTS5";

    /// <summary>Parses the SQL that created a table. Returns null if the table is not virtual.</summary>
    /// <param name="sql">The SQL as stored in the schema.</param>
    internal static VirtualTable? Read(string sql)
    {
        if (Modules.Of(sql) is not { } module)
        {
            return null;
        }

        var table = new VirtualTable(module);
        byte[] text = Encoding.Latin1.GetBytes(sql);
        var tokens = new SqlTokens();
        tokens.Read(text);
        int keyword = 0;
        while (!tokens.Is(text, keyword, "USING"u8))
        {
            keyword++;
        }

        int open = keyword + 2;
        int end = open < tokens.Count ? tokens[open].Partner : -1;
        for (int first = open + 1; first < end; )
        {
            int last = first;
            while (last < end && !tokens.Is(text, last, ","u8))
            {
                last = Math.Max(last, tokens[last].Partner) + 1;
            }

            if (first + 1 < last && tokens.Is(text, first + 1, "="u8))
            {
                table.Add(
                    Encoding.Latin1.GetString(SqlTokens.Name(text, tokens[first])),
                    first + 2 < last ? Encoding.Latin1.GetString(SqlTokens.Name(text, tokens[first + 2])) : ""
                );
            }

            first = last + 1;
        }

        return table;
    }

    /// <summary>
    /// Whether the table <c>NAME_suffix</c> is a shadow table of this virtual table NAME. SQLite's <c>PRAGMA
    /// table_list</c> decides by name only.
    /// </summary>
    /// <param name="suffix">The suffix, in lower case.</param>
    /// <param name="sql">The SQL that created the other table.</param>
    internal bool HasShadowTable(string suffix, string sql) =>
        (_module, suffix) switch
        {
            ("FTS5", "data" or "idx" or "config") => true,
            ("FTS5", "docsize") => _options.GetValueOrDefault("columnsize") != "0",
            ("FTS5", "content") => Content is null || _options.GetValueOrDefault("contentless_unindexed", "0") != "0",
            ("FTS3" or "FTS4", "segments" or "segdir") => true,
            ("FTS3" or "FTS4", "content") => Content is null,
            ("FTS4", "docsize") => !_options
                .GetValueOrDefault("matchinfo", "")
                .Equals("fts3", StringComparison.OrdinalIgnoreCase),
            ("FTS4", "stat") => true,

            // FTS3 creates this table lazily, at the first 'merge' or 'automerge' command (sqlite3Fts3CreateStatTable).
            ("FTS3", "stat") => sql.EndsWith("(id INTEGER PRIMARY KEY, value BLOB)", StringComparison.Ordinal),
            ("RTREE" or "RTREE_I32" or "GEOPOLY", "node" or "parent" or "rowid") => true,
            _ => false,
        };

    // FTS3 has no options, so the name may be a column. FTS5 accepts any prefix of an option name
    // (fts5ConfigParseSpecial).
    private void Add(string name, string value)
    {
        string? option = _module switch
        {
            "FTS4" => name,
            "FTS5" => Array.Find(["content", "contentless_unindexed", "columnsize", "locale"], known =>
                known.StartsWith(name, StringComparison.OrdinalIgnoreCase)
            ),
            _ => null,
        };
        if (option is not null)
        {
            _options[option] = value;
        }
    }
}
