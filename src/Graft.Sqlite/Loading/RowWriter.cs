using System.Text;

namespace Graft.Sqlite;

/// <summary>Restores rows in a copy of the database, and records the statements that succeed.</summary>
/// <param name="connection">The copy, with the databases that <see cref="RowComparison"/> needs.</param>
/// <param name="renumbers">See the parameter of the same name in <see cref="RestoredKeys"/>.</param>
/// <param name="script">Receives the statements.</param>
internal sealed class RowWriter(SqliteConnection connection, bool renumbers, RecoveryScript script)
{
    private const int SamplesMax = 3;
    private const int SampleLengthMax = 100;

    private readonly RestoredKeys _keys = new(connection, renumbers);
    private UpdateCascades? _cascades;
    private List<Attempt> _waiting = [];

    /// <summary>Processes the tables, which must be ordered with parents before their children.</summary>
    internal IReadOnlyList<RecoveredTable> Write(IReadOnlyList<DumpedTable> tables)
    {
        var found = new List<RecoveredTable>();
        var compared = new List<(RowComparison Rows, RecoveredTable Result)>();
        foreach (DumpedTable table in tables)
        {
            string name = RawText.Readable(table.Name);
            if (RowComparison.Of(connection, table, out string? omission) is not { } rows)
            {
                found.Add(new RecoveredTable(name) { Omission = omission });
                continue;
            }

            compared.Add((rows, new RecoveredTable(name)));
            found.Add(compared[^1].Result);
        }

        _cascades = new UpdateCascades(connection, compared.Select(static table => table.Rows));
        _keys.Find([.. compared.Select(static table => table.Rows)]);
        foreach ((RowComparison rows, RecoveredTable result) in compared)
        {
            Insert(rows, result);
            Update(rows, result);
            RetryWaiting();
            result.Added = CountAdded(rows);
        }

        foreach (Attempt attempt in _waiting)
        {
            Skip(attempt, "it references a row that no longer exists");
        }

        foreach ((RowComparison rows, RecoveredTable result) in compared)
        {
            result.SuspendedTriggers = [.. script.SuspendedOn(rows.Name)];
        }

        script.End();
        return
        [
            .. found.Where(static table =>
                table.Omission is not null
                || table.Inserted + table.Updated + table.There + table.Left + table.Added > 0
            ),
        ];
    }

    private long CountAdded(RowComparison rows)
    {
        using SqliteStatement added = RawText.Prepare(connection, rows.Added);
        return added.StepOrThrow() ? added.Integer(0) : 0;
    }

    private void Insert(RowComparison rows, RecoveredTable result)
    {
        using SqliteStatement removed = RawText.Prepare(connection, rows.Removed);
        while (removed.StepOrThrow())
        {
            string[] values = ValuesOf(removed, 0, rows.Columns.Length);
            bool isMoved = false;
            string? reason = _keys.Follow(rows, values) ?? _keys.Move(rows, values, out isMoved);
            TryUnless(reason, new Attempt(rows, result, values, null) { IsRenumbered = isMoved && !rows.HasHiddenKey });
        }
    }

    private void Update(RowComparison rows, RecoveredTable result)
    {
        int count = rows.Columns.Length;
        using SqliteStatement changed = RawText.Prepare(connection, rows.Changed);
        while (changed.StepOrThrow())
        {
            string[] wanted = ValuesOf(changed, 0, count);
            TryUnless(_keys.Follow(rows, wanted), new Attempt(rows, result, wanted, ValuesOf(changed, count, count)));
        }
    }

    private void TryUnless(string? reason, Attempt attempt)
    {
        if (reason is null)
        {
            Try(attempt);
        }
        else
        {
            Skip(attempt, reason);
        }
    }

    private void Try(Attempt attempt)
    {
        if (attempt.Written is { } written)
        {
            TryUpdate(attempt, written);
            return;
        }

        RowComparison rows = attempt.Rows;
        string sql =
            $"INSERT {rows.OnConflict}INTO {rows.Table}({string.Join(',', rows.Columns)}) "
            + $"VALUES({string.Join(',', attempt.Values)});\n";
        if (TryRun(attempt, sql))
        {
            script.Add(sql, [rows.Name]);
            Count(attempt, isConditional: script.HasActiveTriggers(rows.Name));
        }
    }

    // Changes a row only if no later write has modified it, both in the copy and in the live database.
    private void TryUpdate(Attempt attempt, string[] written)
    {
        (RowComparison rows, string[] wanted) = (attempt.Rows, attempt.Values);
        string[] present = _cascades!.HasChanged(rows, written) ? Find(rows, rows.HasKey(written)) ?? written : written;
        int[] differing = [.. Enumerable.Range(0, wanted.Length).Where(at => wanted[at] != present[at])];
        long matches = CountOf(rows, rows.HasRow(present));
        if (differing.Length == 0 || matches == 0)
        {
            Explain(attempt, "it was modified by a later write");
            return;
        }

        // A primary key that isn't the rowid may be NULL in several rows.
        UpdateCascades.Cascade cascade = _cascades.Follow(rows, present, differing.Select(at => rows.Columns[at]));
        if ((matches > 1 ? "several rows have the same key" : cascade.Obstacle) is { } obstacle)
        {
            Skip(attempt, obstacle);
            return;
        }

        string set = string.Join(',', differing.Select(at => $"{rows.Columns[at]}={wanted[at]}"));
        string sql = $"UPDATE {rows.OnConflict}{rows.Table} SET {set} WHERE {rows.HasRow(present)};\n";
        if (TryRun(attempt, sql))
        {
            // Later statements rely on the rows that a cascade changed, so an update with a cascade must not be
            // skipped.
            string check = cascade.Rows.Count == 0 ? "" : RecoveryScript.Guard("changes()<>1");
            script.Add($"{cascade.Guards}{sql}{check}", [rows.Name, .. cascade.Tables]);
            _cascades.Note(rows, wanted, cascade);
            Count(attempt, isConditional: true);
        }
    }

    private bool TryRun(Attempt attempt, string sql)
    {
        SqliteException? failed = Run(sql);
        if (failed is null && connection.Scalar("SELECT changes()") != "0")
        {
            return true;
        }

        if (failed?.Code == ResultCode.ConstraintForeignKey)
        {
            _waiting.Add(attempt);
        }
        else
        {
            bool isTaken = attempt.IsInsert && CountOf(attempt.Rows, attempt.Rows.HasKey(attempt.Values)) > 0;
            Explain(
                attempt,
                isTaken
                    ? "its key is used by a row that was written later"
                    : failed?.Message ?? "a trigger skips it with RAISE(IGNORE)"
            );
        }

        return false;
    }

    private void Explain(Attempt attempt, string reason)
    {
        RowComparison rows = attempt.Rows;
        if (CountOf(rows, rows.HasRow(attempt.Values)) > 0)
        {
            attempt.Result.There++;
        }
        else
        {
            bool isRemoved = !attempt.IsInsert && CountOf(rows, rows.HasKey(attempt.Values)) == 0;
            Skip(attempt, isRemoved ? "it was deleted by a later write" : reason);
        }
    }

    // Rows in a table may reference each other in any order, so retry until there is no more progress.
    private void RetryWaiting()
    {
        for (int before = int.MaxValue; _waiting.Count > 0 && _waiting.Count < before; )
        {
            List<Attempt> again = _waiting;
            before = again.Count;
            _waiting = [];
            again.ForEach(Try);
        }
    }

    private SqliteException? Run(string raw)
    {
        try
        {
            connection.Execute(Encoding.Latin1.GetBytes(raw));
            return null;
        }
        catch (SqliteException exception)
            when (ResultCode.Primary(exception.Code) is ResultCode.Constraint or ResultCode.Error or ResultCode.Mismatch
            )
        {
            return exception;
        }
    }

    private static void Count(Attempt attempt, bool isConditional)
    {
        RecoveredTable result = attempt.Result;
        (result.Inserted, result.Updated) = attempt.IsInsert
            ? (result.Inserted + 1, result.Updated)
            : (result.Inserted, result.Updated + 1);
        result.Renumbered += attempt.IsRenumbered ? 1 : 0;
        if (isConditional)
        {
            result.ConditionalRows.Add(
                new ConditionalRow(
                    Describe(attempt.Rows, attempt.Rows.Keys, attempt.Values),
                    $"SELECT count(*) FROM main.{attempt.Rows.Table} WHERE {attempt.Rows.HasRow(attempt.Values)}",
                    attempt.IsInsert
                )
            );
        }

        if (result.SampleList.Count < SamplesMax)
        {
            result.SampleList.Add(Describe(attempt.Rows, attempt.Rows.Columns, attempt.Values));
        }
    }

    private static void Skip(Attempt attempt, string reason) =>
        attempt.Result.LeaveOut(Describe(attempt.Rows, attempt.Rows.Keys, attempt.Values), reason);

    private long CountOf(RowComparison rows, string condition)
    {
        using SqliteStatement count = RawText.Prepare(
            connection,
            $"SELECT count(*) FROM main.{rows.Table} WHERE {condition}"
        );
        return count.StepOrThrow() ? count.Integer(0) : 0;
    }

    private string[]? Find(RowComparison rows, string condition)
    {
        using SqliteStatement found = RawText.Prepare(
            connection,
            $"SELECT {string.Join(',', rows.Columns)} FROM main.{rows.Table} WHERE {condition}"
        );
        return found.StepOrThrow() ? ValuesOf(found, 0, rows.Columns.Length) : null;
    }

    private static string[] ValuesOf(SqliteStatement row, int from, int count) =>
        [.. Enumerable.Range(from, count).Select(column => SqlLiteral.Of(row, column))];

    private static string Describe(RowComparison rows, string[] columns, string[] values)
    {
        string text = RawText.Readable(
            string.Join(
                ", ",
                columns.Select(column => $"{column.Trim('"')}={values[Array.IndexOf(rows.Columns, column)]}")
            )
        );
        return text.Length <= SampleLengthMax ? text : $"{text[..(SampleLengthMax - 4)]} ...";
    }

    /// <summary>An attempt to restore one row.</summary>
    /// <param name="Rows">The table.</param>
    /// <param name="Result">The table's outcome, in which the attempt is counted.</param>
    /// <param name="Values">The row's original values, as literals.</param>
    /// <param name="Written">The row's values after the write; null if the write deleted the row.</param>
    private sealed record Attempt(RowComparison Rows, RecoveredTable Result, string[] Values, string[]? Written)
    {
        /// <summary>Whether the row is restored under a new key.</summary>
        internal bool IsRenumbered { get; init; }

        internal bool IsInsert => Written is null;
    }
}
