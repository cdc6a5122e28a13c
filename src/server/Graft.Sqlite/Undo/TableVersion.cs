using System.Text;

namespace Graft.Sqlite;

/// <summary>The definition of an ordinary table in one of the three databases of an undo.</summary>
/// <remarks>Column names are quoted and folded, so that they can be compared between versions.</remarks>
internal sealed class TableVersion
{
    private static readonly string[] RowIdNames = ["\"rowid\"", "\"_rowid_\"", "\"oid\""];

    private readonly Dictionary<string, string> _names = new(StringComparer.Ordinal);

    private TableVersion(UndoDatabase database, string schema, string name, string sql, string schemaRow)
    {
        string quoted = TableShape.Quoted(name);
        (Sql, From, SchemaRow) = (sql, $"{schema}.{quoted}", schemaRow);
        var key = new SortedList<long, string>();
        foreach (string[] info in database.Texts($"PRAGMA {schema}.table_xinfo({quoted})"))
        {
            string column = Column(info[1]);
            _names[column] = info[1];
            (info[6] == "0" ? Stored : Generated).Add(column);
            Defaults[column] = DefaultOf(info[4]);
            if (UndoDatabase.IntegerOf(info[5]) is > 0 and long position)
            {
                key.Add(position, column);
            }
        }

        bool hasKeyIndex = false;
        bool hasRowId = true;
        foreach (string[] index in database.Texts($"PRAGMA {schema}.index_list({quoted})").Where(i => i[2] == "1"))
        {
            string[][] parts = [.. database.Texts($"PRAGMA {schema}.index_xinfo({TableShape.Quoted(index[1])})")];
            if (index[3] == "pk")
            {
                (hasKeyIndex, hasRowId) = (true, Array.Exists(parts, static part => part[1] == "-1"));
            }
            else if (index[4] == "0" && parts.Where(static part => part[5] == "1").ToArray() is [[_, not "-2", ..] one])
            {
                Unique.Add(Column(one[2]));
            }
        }

        RowId =
            key.Count == 1 && !hasKeyIndex ? key.Values[0]
            : hasRowId ? Array.Find(RowIdNames, candidate => !_names.ContainsKey(candidate))
            : null;
        Key = key.Count > 0 || RowId is null ? [.. key.Values] : [RowId];
        if (RowId is not null && _names.TryAdd(RowId, RowId.Trim('"')))
        {
            HasHiddenRowId = true;
            Stored.Insert(0, RowId);
        }

        if (HasKeyword(sql, "AUTOINCREMENT"))
        {
            Sequence = database.Integer($"SELECT seq FROM {schema}.sqlite_sequence WHERE name={SqlLiteral.Of(name)}")
                ?? 0;
        }
    }

    internal string Sql { get; }

    /// <summary>The rowid in the schema table. ALTER TABLE keeps it, but a copy of the table has another.</summary>
    internal string SchemaRow { get; }

    /// <summary>The quoted name, qualified with the database.</summary>
    internal string From { get; }

    /// <summary>The columns that can be written, including a hidden rowid.</summary>
    internal List<string> Stored { get; } = [];

    internal List<string> Generated { get; } = [];

    /// <summary>The columns that have a unique index of their own.</summary>
    internal List<string> Unique { get; } = [];

    internal Dictionary<string, string> Defaults { get; } = new(StringComparer.Ordinal);

    /// <summary>The primary key, or else the rowid; empty if the table has neither.</summary>
    internal string[] Key { get; }

    /// <summary>The name of the rowid or its alias; null if there is none.</summary>
    internal string? RowId { get; }

    internal bool HasHiddenRowId { get; }

    internal bool IsKeyedByRowId => Key is [string only] && only == RowId;

    /// <summary>The highest rowid ever assigned; null without AUTOINCREMENT.</summary>
    internal long? Sequence { get; }

    internal static string Column(string name) => TableShape.Quoted(RawText.Key(name));

    /// <summary>Returns null if the database has no ordinary table with this name.</summary>
    internal static TableVersion? Read(UndoDatabase database, string schema, string name) =>
        database
            .Texts(
                $"SELECT name, sql, rowid FROM {schema}.sqlite_master WHERE type='table' AND rootpage>0 "
                    + $"AND name={SqlLiteral.Of(name)} COLLATE NOCASE"
            )
            .FirstOrDefault()
            is { } found
            ? new TableVersion(database, schema, found[0], found[1], found[2])
            : null;

    internal bool Has(string column) => _names.ContainsKey(column);

    /// <summary>Returns a column's name as declared.</summary>
    internal string NameOf(string column) => _names[column];

    // SQLite reads an identifier after DEFAULT as a string ("DEFAULT scantok id" in its parse.y).
    private static string DefaultOf(string text)
    {
        if (text.Length == 0)
        {
            return "NULL";
        }

        byte[] bytes = Encoding.Latin1.GetBytes(text);
        bool isName =
            SqlTokenReader.EndOf(bytes, 0, out _) == bytes.Length
            && (text[0] is '"' or '[' or '`' or '_' or > '\x7f' || (char.IsAsciiLetter(text[0]) && text[^1] != '\''))
            && text.ToUpperInvariant()
                is not ("NULL" or "TRUE" or "FALSE" or "CURRENT_TIME" or "CURRENT_DATE" or "CURRENT_TIMESTAMP");
        return isName ? SqlLiteral.Of(Encoding.Latin1.GetString(SqlTokenReader.NameOf(bytes))) : text;
    }

    private static bool HasKeyword(string sql, string keyword)
    {
        byte[] bytes = Encoding.Latin1.GetBytes(sql);
        for (int at = 0, end; at < bytes.Length; at = end)
        {
            end = SqlTokenReader.EndOf(bytes, at, out _);
            if (Ascii.EqualsIgnoreCase(bytes.AsSpan(at, end - at), keyword))
            {
                return true;
            }
        }

        return false;
    }
}
