using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Reads the column types of sqlite-vec's <c>vec0</c> tables from their definitions.</summary>
/// <remarks>
/// The module declares no types to SQLite, but rejects a value of any other type (<c>vec0_init</c> in sqlite-vec.c).
/// </remarks>
internal static class VectorTable
{
    internal static string Query(string table) =>
        $"SELECT sql FROM sqlite_master WHERE type='table' AND name={SqlValue.FromText(table)} COLLATE NOCASE";

    /// <summary>Adds the types to a table's columns. Returns the columns of other tables unchanged.</summary>
    /// <param name="columns">The columns that SQLite reports.</param>
    /// <param name="definition">The statement that created the table.</param>
    internal static TableColumn[] WithTypes(TableColumn[] columns, string definition)
    {
        if (NameText.Fold(Modules.Of(definition) ?? "") != "vec0")
        {
            return columns;
        }

        byte[] sql = NameText.Bytes(definition);
        var tokens = new SqlTokens();
        tokens.Read(sql);
        Dictionary<string, (string Type, bool IsVector)> declared = new(StringComparer.OrdinalIgnoreCase)
        {
            ["rowid"] = ("integer", false),
        };
        for (int at = 1; at + 2 < tokens.Count; at++)
        {
            // A column is "name type", or "+name type" if it is auxiliary. A vector's type is followed by "[length]".
            if (TextAt(at - 1) is "(" or "," or "+" && tokens[at + 1].Kind == SqlTokenKind.Word)
            {
                declared[TextAt(at)] = (NameText.Fold(TextAt(at + 1)), TextAt(at + 2).StartsWith('['));
            }
        }

        return Array.ConvertAll(columns, column => !declared.TryGetValue(column.Name, out var found) ? column
            : found.IsVector ? column with { Type = "BLOB", VectorParameter = ParameterOf(found.Type) }
            : column with { Type = TypeOf(found.Type), LacksAffinity = true });

        string TextAt(int at) => NameText.Of(sql.AsSpan(tokens[at].Start, tokens[at].Length));
    }

    // The module accepts any prefix of a type's name.
    private static string TypeOf(string word) =>
        word switch
        {
            ['i', ..] => "INTEGER",
            ['f' or 'd', ..] => "REAL",
            ['b', 'l', ..] => "BLOB",
            ['b', ..] => "BOOLEAN",
            _ => "TEXT",
        };

    // A vector without a subtype is taken to consist of floats.
    private static string ParameterOf(string word) =>
        word switch
        {
            ['i', ..] => "vec_int8(?)",
            ['b', ..] => "vec_bit(?)",
            _ => "?",
        };
}
