using System.Globalization;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The JSON form of a row change, for streams and webhooks.</summary>
internal static class ChangeJson
{
    internal static string TimeOf(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    internal static void Write(GoJson json, RowChange change, ValueEncoding typing)
    {
        json.BeginObject();
        WriteText(json, "op", RowChangeNames.Of(change.Kind));
        json.Name("position");
        json.Number(change.Position);
        WriteText(json, "table", change.Table);
        WriteText(json, "object_type", change.ObjectType);
        WriteText(json, "sql", change.Sql);
        if (change.LegacyAlterTable)
        {
            json.Name("legacy_alter_table");
            json.Boolean(true);
        }

        WriteRowId(json, "rowid", change.NewRowId ?? change.OldRowId, typing);
        WriteRowId(
            json,
            "old_rowid",
            change.NewRowId is { } id && id != change.OldRowId ? change.OldRowId : null,
            typing
        );
        WriteRow(json, "before", change.Columns, change.Before, typing);
        WriteRow(json, "after", change.Columns, change.After, typing);
        if (change.Kind == RowChangeKind.Commit)
        {
            json.Name("changes");
            json.Number(change.Count);
            WriteText(json, "time", TimeOf(change.Time));
        }

        json.EndObject();
    }

    /// <summary>Writes a member, unless the text is null.</summary>
    internal static void WriteText(GoJson json, string name, string? text)
    {
        if (text is not null)
        {
            json.Name(name);
            json.Text(text);
        }
    }

    private static void WriteRowId(GoJson json, string name, long? rowId, ValueEncoding typing)
    {
        if (rowId is { } value)
        {
            json.Name(name);
            ValueWriter.Write(json, SqlValue.FromInteger(value), ColumnKind.Plain, typing);
        }
    }

    private static void WriteRow(
        GoJson json,
        string name,
        IReadOnlyList<string> columns,
        IReadOnlyList<SqlValue>? values,
        ValueEncoding typing
    )
    {
        if (values is null)
        {
            return;
        }

        json.Name(name);
        json.BeginObject();
        for (int i = 0; i < values.Count; i++)
        {
            json.Name(columns[i]);
            ValueWriter.Write(json, values[i], ColumnKind.Plain, typing);
        }

        json.EndObject();
    }
}
