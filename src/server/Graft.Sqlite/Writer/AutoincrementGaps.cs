using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Tracks the gaps in <c>AUTOINCREMENT</c> tables: rowids below the last one that were never used. Transactions can
/// commit in a different order than they were given rowids, so an open transaction may still hold a rowid in a gap.
/// Every rowid below the last one that is not in a tracked gap counts as used, and is never reused.
/// </summary>
/// <remarks>The gaps are stored in the database, because all nodes must decide identically.</remarks>
/// <param name="session">The writer session.</param>
internal sealed class AutoincrementGaps(WriterSession session)
{
    /// <summary>The name prefix of the settings that store the gaps.</summary>
    internal const string Setting = "left out ids of ";

    // Bounded because rolled-back transactions leave permanent gaps.
    private const int RunsMax = 100;

    // Finds the _graft_setting rows that store the gaps of tables that were dropped or renamed.
    private const string Dropped =
        $"SELECT name FROM _graft_setting WHERE name GLOB '{Setting}*' AND name NOT IN "
        + $"(SELECT '{Setting}' || name FROM main.sqlite_master WHERE type='table')";

    private readonly Dictionary<string, Table> _tables = new(StringComparer.Ordinal);

    /// <summary>Whether the transaction has accessed the gaps of any table.</summary>
    internal bool HasAny => _tables.Count > 0;

    /// <summary>Called when a transaction begins or restarts.</summary>
    internal void Begin() => _tables.Clear();

    /// <summary>
    /// Deletes the gaps of dropped tables after a schema change, because a new table may reuse the name.
    /// </summary>
    internal void ForgetDropped()
    {
        // Outside a transaction there is nothing to delete, because every schema change calls this method before
        // committing.
        if (session.Connection.IsAutocommit)
        {
            return;
        }

        foreach (string setting in TableShape.Column(session.Connection, Dropped))
        {
            session.DeleteSetting(setting);
            session.Hooks.Uncount(1);
        }
    }

    /// <summary>
    /// Discards the gaps whose inserts were rolled back by a savepoint or an error. Those rowids are then assigned as
    /// if they had never been skipped.
    /// </summary>
    /// <param name="lastOf">Returns the last rowid that a table has used.</param>
    internal void ForgetUndone(Func<string, long> lastOf)
    {
        foreach ((string name, Table table) in _tables.Where(static each => each.Value.LeftOut.Count > 0))
        {
            long last = lastOf(name);
            table.HasChanged |= table.LeftOut.RemoveAll(gap => gap.Last >= last) > 0;
        }
    }

    /// <summary>Claims a rowid for a row of a transaction.</summary>
    /// <param name="name">The table.</param>
    /// <param name="id">The rowid.</param>
    /// <param name="last">The last rowid that the table has used.</param>
    /// <returns>False if another row may have used it.</returns>
    internal bool TryUse(string name, long id, long last)
    {
        // Avoids last + 1, because clients can set sqlite_sequence to the largest integer.
        if (id > last && id - 1 == last)
        {
            return true;
        }

        Table table = Of(name, last);
        if (id > last)
        {
            table.LeftOut.Add((last + 1, id - 1));
            table.HasChanged = true;
            return true;
        }

        if (!table.LeftOut.Exists(gap => gap.First <= id && id <= gap.Last))
        {
            return false;
        }

        table.Used.Add(id);
        table.HasChanged = true;
        return true;
    }

    /// <summary>Stores the changed gaps when the transaction commits.</summary>
    internal void Keep()
    {
        foreach ((string name, Table table) in _tables.Where(static each => each.Value.HasChanged))
        {
            foreach (long id in table.Used)
            {
                int at = table.LeftOut.FindIndex(gap => gap.First <= id && id <= gap.Last);
                if (at >= 0)
                {
                    (long first, long last) = table.LeftOut[at];
                    table.LeftOut.RemoveAt(at);
                    table.LeftOut.InsertRange(
                        at,
                        new[] { (first, id - 1), (id + 1, last) }.Where(static gap => gap.Item1 <= gap.Item2)
                    );
                }
            }

            if (table.LeftOut.Count == 0)
            {
                session.DeleteSetting(Setting + name);
                continue;
            }

            session.SetSetting(
                Setting + name,
                string.Join(
                    ' ',
                    table
                        .LeftOut.TakeLast(RunsMax)
                        .Select(static gap => string.Create(CultureInfo.InvariantCulture, $"{gap.First}-{gap.Last}"))
                )
            );
        }
    }

    private Table Of(string name, long last)
    {
        if (!_tables.TryGetValue(name, out Table? table))
        {
            table = new Table();
            foreach (
                string gap in (session.Setting(Setting + name) ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries)
            )
            {
                string[] ends = gap.Split('-');
                table.LeftOut.Add(
                    (
                        long.Parse(ends[0], CultureInfo.InvariantCulture),
                        long.Parse(ends[1], CultureInfo.InvariantCulture)
                    )
                );
            }

            // Clients can lower sqlite_sequence, so drop the gaps that are no longer below the last rowid.
            table.LeftOut.RemoveAll(gap => gap.Last >= last);
            _tables.Add(name, table);
        }

        return table;
    }

    private sealed class Table
    {
        /// <summary>The first and last rowid of each gap, newest gap last.</summary>
        internal List<(long First, long Last)> LeftOut { get; } = [];

        /// <summary>The rowids in those gaps that the transaction has used.</summary>
        internal HashSet<long> Used { get; } = [];

        internal bool HasChanged { get; set; }
    }
}
