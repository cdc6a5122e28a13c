using System.Text.Json;

namespace Graft.Sqlite;

/// <summary>The part of an <see cref="UndoPlan"/> for one table. Rows are named by their old keys.</summary>
internal sealed class UndoTablePlan(string name)
{
    internal string Name => name;

    /// <summary>The number of deleted rows that are restored.</summary>
    internal long Inserted { get; set; }

    /// <summary>The number of changed rows that are reverted.</summary>
    internal long Updated { get; set; }

    /// <summary>The number of rows that have their old values, or that an earlier undo restored.</summary>
    internal long AlreadyRestored { get; set; }

    /// <summary>The number of rows that the write inserted. They are kept.</summary>
    internal long Added { get; set; }

    /// <summary>Whether the write dropped the table, and the undo creates it again.</summary>
    internal bool IsRecreated { get; set; }

    /// <summary>The restored rows whose rowid was reused, with their new rowids.</summary>
    internal Dictionary<string, long> NewRowIds { get; set; } = new(StringComparer.Ordinal);

    internal List<(string Row, string Reason)> Skipped { get; } = [];

    /// <summary>The table that receives the old values of the skipped rows.</summary>
    internal string? SideTable { get; set; }

    /// <summary>What the undo cannot restore apart from single rows, such as a dropped column.</summary>
    internal string? Omission { get; private set; }

    /// <summary>The old values of the first restored rows.</summary>
    internal List<string> Samples { get; } = [];

    /// <summary>The triggers whose writes to ordinary tables are suspended while rows are restored.</summary>
    internal List<string> SuspendedTriggers { get; } = [];

    /// <summary>The virtual tables that the table's triggers update while rows are restored.</summary>
    internal List<string> MaintainedTables { get; } = [];

    internal bool IsEmpty =>
        Omission is null && !IsRecreated && Inserted + Updated + AlreadyRestored + Added + Skipped.Count == 0;

    /// <summary>Adds a raw text (<see cref="RawText"/>) to <see cref="Omission"/>.</summary>
    internal void Omit(string raw) => Omission = (Omission is null ? "" : $"{Omission}; ") + RawText.Readable(raw);

    internal void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("name", Name);
        json.WriteNumber("inserted", Inserted);
        json.WriteNumber("updated", Updated);
        json.WriteNumber("asBefore", AlreadyRestored);
        json.WriteNumber("left", Skipped.Count);
        json.WriteNumber("renumbered", NewRowIds.Count);
        json.WriteNumber("added", Added);
        json.WriteString("omission", Omission);
        WriteArray(json, "reasons", Skipped.Select(static row => $"{row.Row}: {row.Reason}"));
        WriteArray(json, "suspendedTriggers", SuspendedTriggers);
        WriteArray(json, "maintainedTables", MaintainedTables);
        WriteArray(json, "samples", Samples);
        json.WriteBoolean("recreated", IsRecreated);
        json.WriteString("sideTable", SideTable);
        json.WriteStartArray("newRowids");
        foreach ((string row, long rowId) in NewRowIds)
        {
            json.WriteStartObject();
            json.WriteString("row", row);
            json.WriteNumber("rowid", rowId);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    internal static void WriteArray(Utf8JsonWriter json, string property, IEnumerable<string> values)
    {
        json.WriteStartArray(property);
        foreach (string value in values)
        {
            json.WriteStringValue(value);
        }

        json.WriteEndArray();
    }
}
