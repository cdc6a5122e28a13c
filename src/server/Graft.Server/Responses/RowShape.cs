using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The column names, types and value encodings shared by all rows of a result.</summary>
internal sealed class RowShape
{
    private readonly ValueEncoding _typing;

    private RowShape(string[] names, string[] types, ColumnKind[] kinds, ValueEncoding typing) =>
        (Names, Types, Kinds, _typing) = (names, types, kinds, typing);

    internal string[] Names { get; }

    internal string[] Types { get; }

    internal ColumnKind[] Kinds { get; }

    /// <summary>
    /// The column indexes sorted by name, which is how Go writes a map. For duplicate names, the last column wins.
    /// </summary>
    internal IEnumerable<int> ByName =>
        Enumerable
            .Range(0, Names.Length)
            .GroupBy(column => Names[column], StringComparer.Ordinal)
            .Select(static same => same.Last())
            .OrderBy(column => Names[column], StringComparer.Ordinal);

    internal static RowShape Of(SqlRows rows, AnswerForm form)
    {
        int count = rows.Columns.Count;
        (string[] names, string[] types, ColumnKind[] kinds) = (
            new string[count],
            new string[count],
            new ColumnKind[count]
        );
        for (int i = 0; i < count; i++)
        {
            SqlColumn column = rows.Columns[i];
            names[i] = form.IsQualified && column.Table.Length > 0 ? $"{column.Table}.{column.Name}" : column.Name;
            types[i] = ValueWriter.TypeOf(column, rows.Count > 0 ? rows[0][i] : SqlValue.Null);
            kinds[i] = ValueWriter.KindOf(column, form.HasRqliteTyping);
        }

        return new RowShape(names, types, kinds, form.Typing);
    }

    /// <summary>Writes the column names and types as object members.</summary>
    internal void WriteHead(GoJson json)
    {
        WriteTexts(json, "columns", Names);
        WriteTexts(json, "types", Types);
        WriteTyping(json);
    }

    /// <summary>Marks a lossless result. Its values alone don't always show a reader that strings are text.</summary>
    internal void WriteTyping(GoJson json)
    {
        if (_typing == ValueEncoding.Lossless)
        {
            json.Name("typing");
            json.Text("lossless");
        }
    }

    /// <summary>Writes a row as an array.</summary>
    internal void WriteRow(GoJson json, ReadOnlySpan<SqlValue> row)
    {
        json.BeginArray();
        for (int i = 0; i < row.Length; i++)
        {
            ValueWriter.Write(json, row[i], Kinds[i], _typing);
        }

        json.EndArray();
    }

    private static void WriteTexts(GoJson json, string name, string[] texts)
    {
        json.Name(name);
        json.BeginArray();
        foreach (string text in texts)
        {
            json.Text(text);
        }

        json.EndArray();
    }
}
