using System.Globalization;
using System.Text;

namespace Graft.Sqlite;

/// <summary>The allowed virtual table modules. They read only data that is the same on every node.</summary>
/// <remarks>
/// geopoly is excluded: it compares every pair of edges of two polygons, and that cannot be interrupted.
/// </remarks>
internal static class Modules
{
    private static readonly HashSet<string> Allowed = new(StringComparer.OrdinalIgnoreCase)
    {
        "fts3",
        "fts4",
        "fts5",
        "fts4aux",
        "fts5vocab",
        "rtree",
        "rtree_i32",
        "json_each",
        "json_tree",
    };

    private static readonly string[] OfFullText5 = ["data", "idx", "content", "docsize", "config"];
    private static readonly string[] OfTree = ["node", "parent", "rowid"];
    private static readonly string[] OfFullText = ["content", "segments", "segdir", "docsize", "stat"];

    // sqlite-vec allows 16 vector columns and 16 metadata columns. It doesn't declare vector_chunks as a shadow table.
    private static readonly string[] OfVectors =
    [
        "info",
        "chunks",
        "rowids",
        "auxiliary",
        .. from kind in (string[])["vector_chunks", "metadatachunks", "metadatatext"]
        from number in Enumerable.Range(0, 16)
        select kind + number.ToString("00", CultureInfo.InvariantCulture),
    ];

    /// <summary>Returns the module of a virtual table.</summary>
    /// <param name="sql">The table's SQL as stored in the schema.</param>
    /// <param name="rules">The active rule set.</param>
    internal static string Of(string sql, SqlRules rules)
    {
        if (rules.ReadsVirtualTables)
        {
            return Of(sql) ?? sql;
        }

        int keyword = sql.IndexOf("USING", StringComparison.OrdinalIgnoreCase);
        return keyword < 0
            ? sql
            : sql[(keyword + "USING".Length)..].TrimStart().Split(['(', ' ', '\n', '\t', '\r'], 2)[0];
    }

    /// <summary>
    /// Parses the module as SQLite does: CREATE VIRTUAL TABLE name USING module. An unquoted USING cannot be a name, so
    /// the first one is the keyword.
    /// </summary>
    /// <returns>Null if the SQL does not create a virtual table.</returns>
    internal static string? Of(string sql)
    {
        byte[] text = Encoding.UTF8.GetBytes(sql);
        var tokens = new SqlTokens();
        tokens.Read(text);
        for (int i = 0; i + 1 < tokens.Count && tokens.Is(text, 0, "CREATE"u8) && tokens.Is(text, 1, "VIRTUAL"u8); i++)
        {
            if (tokens.Is(text, i, "USING"u8))
            {
                return Encoding.UTF8.GetString(SqlTokens.Name(text, tokens[i + 1]));
            }
        }

        return null;
    }

    /// <summary>Returns the suffixes, without the underscore, of a virtual table's shadow tables.</summary>
    /// <param name="sql">The table's SQL as stored in the schema.</param>
    internal static IReadOnlyList<string> ShadowsOf(string sql) =>
        Of(sql)?.ToUpperInvariant() switch
        {
            "FTS5" => OfFullText5,
            "FTS3" or "FTS4" => OfFullText,
            "RTREE" or "RTREE_I32" or "GEOPOLY" => OfTree,
            "VEC0" => OfVectors,
            _ => [],
        };

    /// <summary>
    /// Returns the shadow table suffixes under a rule set, for decisions that all nodes must make identically.
    /// </summary>
    /// <param name="sql">The table's SQL as stored in the schema.</param>
    /// <param name="rules">The active rule set.</param>
    internal static IReadOnlyList<string> ShadowsOf(string sql, SqlRules rules) =>
        rules.ReadsVirtualTables ? ShadowsOf(sql)
        : sql.Contains("fts5", StringComparison.OrdinalIgnoreCase)
        && !sql.Contains("fts5vocab", StringComparison.OrdinalIgnoreCase)
            ? OfFullText5
        : sql.Contains("fts", StringComparison.OrdinalIgnoreCase) ? OfFullText
        : sql.Contains("rtree", StringComparison.OrdinalIgnoreCase) ? OfTree
        : [];

    /// <summary>Finds an existing table that a new vec0 table would turn into a read-only shadow table.</summary>
    internal static string? FindTakenName(
        ReadOnlySpan<byte> table,
        ReadOnlySpan<byte> module,
        Func<string, bool> exists
    )
    {
        // A dump may create the real shadow tables first. They include _rowids, with which any other CREATE fails.
        string name = NameText.Fold(NameText.Of(table));
        return OwnNames.Is(module, "vec0"u8) && !exists($"{name}_rowids")
            ? OfVectors.Select(suffix => $"{name}_{suffix}").FirstOrDefault(exists)
            : null;
    }

    /// <summary>Whether the table is an FTS3 or FTS4 index, which supports automerge.</summary>
    /// <param name="sql">The table's SQL as stored in the schema.</param>
    internal static bool CanAutoMerge(string sql) => ShadowsOf(sql) == OfFullText;

    /// <summary>Returns the reason a function is forbidden in both writes and queries; null if it is allowed.</summary>
    internal static string? WhyNotCall(ReadOnlySpan<byte> function, SqlErrors errors) =>
        OwnNames.Is(function, "load_extension"u8) || OwnNames.Is(function, "fts3_tokenizer"u8)
            ? errors.LoadsCode(Encoding.UTF8.GetString(function))
        : OwnNames.BeginsWith(function, "geopoly_"u8) ? errors.Uninterruptible(Encoding.UTF8.GetString(function))
        : null;

    /// <summary>Whether an extension may add a module, given its name in lower case.</summary>
    internal static bool IsOfExtension(string name) => name is "vec0" or "vec_each";

    /// <summary>Returns the reason that a database can't have a table of a module; null if it can.</summary>
    internal static string? WhyNotUse(string module, SqlRules rules, SqlErrors errors, ExtensionSet extensions)
    {
        string name = NameText.Fold(module);
        return IsAllowed(Encoding.UTF8.GetBytes(module), rules) || (IsOfExtension(name) && extensions.Provides(name))
                ? null
            : extensions.WhyNoModule(name) is { } reason ? $"the module {ExtensionSet.Describe(name, reason)}"
            : rules.LoadsExtensions && !IsForbidden(name) ? SqlErrors.ModuleMissing(module)
            : errors.ModuleNotAllowed(module);
    }

    private static bool IsForbidden(string name) =>
        name is "dbstat" or "geopoly" or "bytecode" or "tables_used"
        || name.StartsWith("sqlite_", StringComparison.Ordinal)
        || name.StartsWith("pragma_", StringComparison.Ordinal);

    internal static bool IsAllowed(ReadOnlySpan<byte> name, SqlRules rules) =>
        Allowed.Contains(Encoding.UTF8.GetString(name)) || (rules.AllowsEffects && OwnNames.Is(name, "fts3tokenize"u8));
}
