namespace Graft.Cli;

/// <summary>A column of a table.</summary>
/// <param name="Name">The column name.</param>
/// <param name="Type">The declared type.</param>
internal readonly record struct TableColumn(string Name, string Type)
{
    /// <summary>Whether the column is generated (<c>GENERATED ALWAYS AS</c>), and so accepts no values.</summary>
    internal bool IsGenerated { get; init; }

    /// <summary>
    /// Whether the column's affinity makes SQLite convert numeric-looking text to numbers:
    /// https://sqlite.org/datatype3.html#determination_of_column_affinity.
    /// </summary>
    internal bool IsNumeric =>
        Has("INT") || !(Has("CHAR") || Has("CLOB") || Has("TEXT") || Has("BLOB") || Type.Length == 0);

    /// <summary>Whether the column has REAL affinity.</summary>
    internal bool IsReal =>
        !Has("INT")
        && !Has("CHAR")
        && !Has("CLOB")
        && !Has("TEXT")
        && !Has("BLOB")
        && (Has("REAL") || Has("FLOA") || Has("DOUB"));

    /// <summary>
    /// Whether the declared type names a kind of number. Types such as DATE and STRING have numeric affinity too.
    /// </summary>
    internal bool IsForNumbers => IsNumeric && (Has("INT") || IsReal || Has("NUM") || Has("DEC") || Has("MONEY"));

    private bool Has(string word) => Type.Contains(word, StringComparison.OrdinalIgnoreCase);
}
