using System.Globalization;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Formats the output of <c>graft changes</c>, one line for each item.</summary>
internal static class RowChangeText
{
    private const int ValueBytesMax = 100;

    /// <summary>Formats an item for people. Long values are shortened, and an update shows only what changed.</summary>
    internal static string Line(RowChange change)
    {
        string details = change.Kind switch
        {
            RowChangeKind.Commit => string.Create(
                CultureInfo.InvariantCulture,
                $"{Words.Count(change.Count, "change")} at {change.Time.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss'Z'}, "
                    + $"position {change.Position}"
            ),
            RowChangeKind.Schema when change.Sql is "" =>
                $"{change.Table}: the SQL of this {change.ObjectType} requires the permission read:sqlite_master",
            RowChangeKind.Schema when change.LegacyAlterTable => $"{change.Sql} -- with legacy_alter_table=ON",
            RowChangeKind.Schema => change.Sql ?? "",
            RowChangeKind.Reset => $"{change.Table ?? "all tables"}: discard the rows that you have",
            _ => $"{change.Table}  {string.Join("  ", Values(change))}",
        };
        return $"{RowChangeNames.Of(change.Kind), -6}  {TextTable.Clean(details)}\n";
    }

    /// <summary>Formats an item with the fields of the HTTP API, in the CLI's naming and encoding of values.</summary>
    internal static string Json(RowChange change) => JsonText.OfKind("RowChange", json =>
        {
            json.WriteString("op", RowChangeNames.Of(change.Kind));
            json.WriteNumber("position", change.Position);
            Write(json, "table", change.Table);
            Write(json, "objectType", change.ObjectType);
            Write(json, "sql", change.Sql);
            if (change.LegacyAlterTable)
            {
                json.WriteBoolean("legacyAlterTable", true);
            }

            Write(json, "rowid", change.NewRowId ?? change.OldRowId);
            Write(json, "oldRowid", change.NewRowId is { } id && id != change.OldRowId ? change.OldRowId : null);
            Write(json, "before", change.Columns, change.Before);
            Write(json, "after", change.Columns, change.After);
            if (change.Kind == RowChangeKind.Commit)
            {
                json.WriteNumber("changes", change.Count);
                json.WriteString("time", change.Time.UtcDateTime);
            }
        });

    internal static string HeartbeatJson(long position) => JsonText.OfKind("RowChange", json =>
        {
            json.WriteString("op", "heartbeat");
            json.WriteNumber("position", position);
        });

    // The first column of an update is always shown, because it usually identifies the row.
    private static IEnumerable<string> Values(RowChange change) =>
        change
            .Columns.Select(
                (column, i) =>
                    change switch
                    {
                        { Before: { } before, After: { } after } when before[i] != after[i] =>
                            $"{column}: {Shorten(before[i])} -> {Shorten(after[i])}",
                        { Before: not null, After: not null } when i > 0 => null,
                        _ => $"{column}={Shorten((change.After ?? change.Before)![i])}",
                    }
            )
            .OfType<string>();

    private static string Shorten(SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Real => ValueText.ForPeople(value),
            SqlValueKind.Text when value.Length > ValueBytesMax =>
                $"{SqlValue.FromText(value.Bytes[..ValueBytesMax])}…",
            SqlValueKind.Blob when value.Length > ValueBytesMax =>
                $"{SqlValue.FromBlob(value.Bytes[..ValueBytesMax])}…",
            _ => value.ToString(),
        };

    private static void Write(Utf8JsonWriter json, string name, string? text)
    {
        if (text is not null)
        {
            json.WriteString(name, text);
        }
    }

    private static void Write(Utf8JsonWriter json, string name, long? number)
    {
        if (number is { } value)
        {
            json.WriteNumber(name, value);
        }
    }

    private static void Write(
        Utf8JsonWriter json,
        string name,
        IReadOnlyList<string> columns,
        IReadOnlyList<SqlValue>? row
    )
    {
        if (row is null)
        {
            return;
        }

        json.WriteStartObject(name);
        for (int i = 0; i < row.Count; i++)
        {
            json.WritePropertyName(columns[i]);
            ValueText.WriteJson(json, row[i]);
        }

        json.WriteEndObject();
    }
}
