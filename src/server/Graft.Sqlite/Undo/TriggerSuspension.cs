namespace Graft.Sqlite;

/// <summary>Generates the SQL that suspends the writes of triggers while rows are restored.</summary>
/// <remarks>
/// A trigger could change any row, including one that a client wrote later. Writes by triggers aren't needed either:
/// the rows that triggers changed along with the undone write are compared and restored like all others. So the script
/// replaces the triggers of each table that it writes (<see cref="TriggerText"/>), and restores the originals at the
/// end. The script runs as one transaction, so no other client sees the replacements.
/// </remarks>
internal sealed class TriggerSuspension
{
    private readonly ILookup<string, Trigger> _triggers;
    private readonly HashSet<string> _virtualTables;

    internal TriggerSuspension(UndoDatabase database)
    {
        _virtualTables =
        [
            with(StringComparer.Ordinal),
            .. database
                .Texts("SELECT name, sql FROM main.sqlite_master WHERE type='table' AND rootpage=0")
                .Where(static row => VirtualTable.Read(row[1]) is not { IsOfExtension: true })
                .Select(static row => RawText.Key(row[0])),
        ];

        // Creation order determines the order in which SQLite runs triggers.
        _triggers = database
            .Texts("SELECT name, tbl_name, sql FROM main.sqlite_master WHERE type='trigger' ORDER BY rowid")
            .GroupBy(static row => RawText.Key(row[1]), StringComparer.Ordinal)
            .SelectMany(Rewrite)
            .ToLookup(static trigger => trigger.Table, StringComparer.Ordinal);
    }

    /// <summary>Whether a trigger of the table still runs, and could skip a row with <c>RAISE(IGNORE)</c>.</summary>
    internal bool HasActiveTriggers(ComparedTable table) => Of(table).Any(static one => one.Replacement is not null);

    internal IEnumerable<string> SuspendedOn(ComparedTable table) =>
        Of(table).Where(static trigger => trigger.HasWrites).Select(static trigger => trigger.Name);

    /// <summary>The folded names of the virtual tables that the table's triggers still write.</summary>
    internal IEnumerable<string> MaintainedBy(ComparedTable table) =>
        Of(table)
            .SelectMany(static one => TriggerText.TargetsOf(one.Replacement ?? ""))
            .Distinct(StringComparer.Ordinal);

    /// <summary>The folded names of the virtual tables that miss a write of the table's triggers.</summary>
    internal IEnumerable<string> NeglectedBy(ComparedTable table) =>
        from trigger in Of(table)
        from target in TriggerText.TargetsOf(trigger.Sql).CountBy(static name => name)
        where _virtualTables.Contains(target.Key)
        where TriggerText.TargetsOf(trigger.Replacement ?? "").Count(name => name == target.Key) < target.Value
        select target.Key;

    internal string Suspend(ComparedTable table) =>
        string.Concat(
            Replaced(table).Select(static one => one.Replacement is null ? one.Drop : $"{one.Drop}{one.Replacement};\n")
        );

    internal string Resume(ComparedTable table) =>
        string.Concat(Replaced(table).Select(static one => $"{(one.Replacement is null ? "" : one.Drop)}{one.Sql};\n"));

    private IEnumerable<Trigger> Rewrite(IGrouping<string, string[]> table)
    {
        // The restored row itself already has the values that its triggers once wrote.
        HashSet<string> stale =
        [
            with(StringComparer.Ordinal),
            .. table
                .SelectMany(static row => TriggerText.TargetsOf(row[2]))
                .Except([.. _virtualTables, table.Key], StringComparer.Ordinal),
        ];
        if (stale.Count > 0)
        {
            stale.Add(RawText.Key("last_insert_rowid"));
        }

        foreach (string[] row in table)
        {
            string? replacement = TriggerText.WithoutWrites(row[2], _virtualTables, stale, out bool hasWrites);
            yield return new Trigger(table.Key, row[0], row[2], replacement, hasWrites);
        }
    }

    private IEnumerable<Trigger> Of(ComparedTable table) => _triggers[RawText.Key(table.Name)];

    // If one trigger of a table is replaced, all are created again, so that their order stays the same.
    private IEnumerable<Trigger> Replaced(ComparedTable table) =>
        Of(table).Any(static trigger => trigger.Replacement != trigger.Sql) ? Of(table) : [];

    private sealed record Trigger(string Table, string Name, string Sql, string? Replacement, bool HasWrites)
    {
        internal string Drop => $"DROP TRIGGER main.{TableShape.Quoted(Name)};\n";
    }
}
