using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Writes the SQL script that restores rows. While the script runs, writes by triggers are suspended.
/// </summary>
/// <remarks>
/// <para>
/// A trigger could change any row, including one that a client wrote later. Writes by triggers aren't needed either:
/// the rows that triggers changed along with the undone write are compared and restored like all others. So the script
/// replaces the triggers of each table that it writes (<see cref="TriggerText"/>), and restores the originals at the
/// end. The script runs as one transaction, so no other client sees the replacements.
/// </para>
/// <para>All texts are raw (<see cref="RawText"/>).</para>
/// </remarks>
internal sealed class RecoveryScript
{
    /// <summary>
    /// Part of the error message when the database has changed since the script was planned. The CLI matches on this
    /// text.
    /// </summary>
    internal const string Outdated = "the database changed after the undo was planned";

    private const string OfUser = "substr(name,1,7) NOT IN ('_graft_','sqlite_')";

    private readonly Stream _output;
    private readonly string _schemaGuard;
    private readonly ILookup<string, Trigger> _triggers;
    private readonly HashSet<string> _written = new(StringComparer.Ordinal);

    /// <summary>Suspends the writes of all triggers in the copy on which the statements are tried.</summary>
    internal RecoveryScript(SqliteConnection copy, Stream output)
    {
        _output = output;
        var definitions = new List<string>();
        var virtualTables = new HashSet<string>(StringComparer.Ordinal);
        var triggers = new List<Trigger>();

        // Read in creation order, which determines the order in which SQLite runs triggers. Tables come first.
        using (
            SqliteStatement read = RawText.Prepare(
                copy,
                "SELECT type='trigger', name, tbl_name, sql, rootpage FROM main.sqlite_master "
                    + $"WHERE type IN ('table','trigger') AND {OfUser} ORDER BY type, rowid"
            )
        )
        {
            while (read.StepOrThrow())
            {
                (string name, string sql) = (RawText.Of(read, 1), RawText.Of(read, 3));
                definitions.Add(SqlLiteral.Of(read, 3));
                if (read.Integer(0) != 0)
                {
                    string? replacement = TriggerText.WithoutWrites(sql, virtualTables, out bool hasWrites);
                    triggers.Add(new Trigger(name, RawText.Key(RawText.Of(read, 2)), sql, replacement, hasWrites));
                }
                else if (read.Integer(4) == 0)
                {
                    virtualTables.Add(RawText.Key(name));
                }
            }
        }

        // A new trigger, foreign key or ON CONFLICT clause would have effects that weren't planned.
        _schemaGuard = Guard(
            $"EXISTS (SELECT 1 FROM sqlite_master WHERE type IN ('table','trigger') AND {OfUser} "
                + $"AND sql NOT IN ({string.Join(',', definitions)}))"
        );
        _triggers = triggers.ToLookup(static trigger => trigger.Table, StringComparer.Ordinal);
        foreach (IGrouping<string, Trigger> table in _triggers)
        {
            copy.Execute(Encoding.Latin1.GetBytes(Suspend(table.Key)));
        }
    }

    /// <summary>A statement that fails the script with <see cref="Outdated"/> if the condition is true.</summary>
    /// <remarks>RAISE is only allowed in triggers. The error for an invalid JSON path contains the path.</remarks>
    internal static string Guard(string condition) => $"SELECT json_extract('{{}}','{Outdated}') WHERE {condition};\n";

    /// <summary>Whether a trigger of the table still runs, and could skip a row with <c>RAISE(IGNORE)</c>.</summary>
    internal bool HasActiveTriggers(string table) =>
        _triggers[table].Any(static trigger => trigger.Replacement is not null);

    /// <summary>The triggers of a table whose writes the script suspends.</summary>
    internal IEnumerable<string> SuspendedOn(string table) =>
        _triggers[table]
            .Where(trigger => trigger.HasWrites && _written.Contains(table))
            .Select(static trigger => RawText.Readable(trigger.Name));

    /// <summary>Appends statements.</summary>
    /// <param name="sql">The statements.</param>
    /// <param name="tables">All tables that the statements change, folded with <see cref="RawText.Key"/>.</param>
    internal void Add(string sql, IEnumerable<string> tables)
    {
        if (_written.Count == 0)
        {
            Write(_schemaGuard);
        }

        foreach (string table in tables.Where(_written.Add))
        {
            Write(Suspend(table));
        }

        Write(sql);
    }

    /// <summary>Appends the statements that put the original triggers back.</summary>
    internal void End()
    {
        foreach (Trigger trigger in _written.Order(StringComparer.Ordinal).SelectMany(Replaced))
        {
            Write($"{(trigger.Replacement is null ? "" : trigger.Drop)}{trigger.Sql};\n");
        }

        _output.Flush();
    }

    // If one trigger of a table is replaced, all are created again, so that their order stays the same.
    private IEnumerable<Trigger> Replaced(string table) =>
        _triggers[table].Any(static trigger => trigger.Replacement != trigger.Sql) ? _triggers[table] : [];

    private string Suspend(string table) =>
        string.Concat(
            Replaced(table)
                .Select(static trigger =>
                    trigger.Replacement is null ? trigger.Drop : $"{trigger.Drop}{trigger.Replacement};\n"
                )
        );

    private void Write(string raw) => _output.Write(Encoding.Latin1.GetBytes(raw));

    private sealed record Trigger(string Name, string Table, string Sql, string? Replacement, bool HasWrites)
    {
        internal string Drop => $"DROP TRIGGER main.{TableShape.Quoted(Name)};\n";
    }
}
