using System.Text;
using static Graft.Sqlite.UndoDatabase;

namespace Graft.Sqlite;

/// <summary>Plans the undo of one write, and generates the SQL script that carries out the plan.</summary>
/// <remarks>
/// <para>
/// The plan is the result of running the script on a copy of the current database. The script is ordinary SQL that
/// every rule set accepts.
/// </para>
/// <para>
/// The script first checks what the plan relies on, and fails without effect if a concurrent write has invalidated it.
/// The two concurrent writes that are common on a busy table don't fail it: a row whose rowid has been taken gets a
/// new one, and an update of a row that has been written is skipped. <see cref="UndoJournal"/> records both.
/// </para>
/// <para>
/// SQL can't detect a concurrent write that stores the same values again, or a restore of the database. See
/// <see cref="UndoCorrection"/> and <see cref="UndoGuard"/>.
/// </para>
/// </remarks>
internal sealed class UndoPlanner
{
    // Each trial with placeholders finds only the next row of a chain that a later row blocks. This bounds their work.
    private const int DisplacementsMax = 20_000;

    private const int RowIdsPerStatement = 5000;
    private const int SamplesMax = 3;
    private const int SampleLengthMax = 100;

    private readonly UndoDatabase _database;
    private readonly Stream _script;
    private readonly SchemaChanges _schema;
    private readonly UndoJournal _journal;
    private readonly TriggerSuspension _triggers;
    private readonly List<ComparedTable> _tables;
    private readonly RowOwnership _ownership;
    private readonly WriteHistory _history;
    private readonly UndoRequest _request;
    private long _scriptBytes;

    private UndoPlanner(UndoDatabase database, UndoRequest request, List<DumpedTable> tables, Stream script)
    {
        (_database, _script) = (database, script);
        (_schema, _journal, _triggers) = (new(database), new(database, request), new(database));
        tables.ForEach(_schema.RecreateIfDropped);
        (_history, _request) = (request.History, request);
        _tables = [.. tables.Select(table => new ComparedTable(database, table.Name, _history, _journal))];
        _ownership = new(database, _journal, _tables, request.EnforcesForeignKeys);
    }

    private IEnumerable<UndoRow> Rows => _tables.SelectMany(static table => table.Rows.Values);

    /// <summary>Computes the plan. None of the three databases is changed.</summary>
    /// <param name="request">The write and the databases.</param>
    /// <param name="script">
    /// An empty, seekable stream that receives the script as UTF-8, or <see cref="Stream.Null"/> for a preview. The
    /// script must run in one transaction.
    /// </param>
    /// <param name="cancellationToken">Cancels the computation.</param>
    /// <exception cref="DatabaseFileException">A file can't be read, or the write is too large to undo.</exception>
    internal static UndoPlan Plan(UndoRequest request, Stream script, CancellationToken cancellationToken) =>
        Open(
            request,
            (database, tables) =>
                new UndoPlanner(database, request, tables.FindAll(static t => t.Virtual is null), script).Plan(
                    tables.FindAll(static table => table.Virtual is not null),
                    request.RowsMax
                ),
            cancellationToken
        );

    /// <summary>Opens the three databases in a transaction, and rolls it back after some work.</summary>
    /// <param name="request">The databases.</param>
    /// <param name="work">The work, which also receives the tables from before the write, parents first.</param>
    /// <param name="cancellationToken">Cancels the work.</param>
    /// <exception cref="DatabaseFileException">A file can't be read, or the write is too large to undo.</exception>
    internal static T Open<T>(
        UndoRequest request,
        Func<UndoDatabase, List<DumpedTable>, T> work,
        CancellationToken cancellationToken
    )
    {
        using var scope = MemoryScope.Enter(request.Memory);
        try
        {
            SqliteLibrary library = SqliteLibrary.Load(request.Library);
            library = scope is null ? library : MeteredLibraries.For(library);
            using SqliteConnection before = UndoDatabase.Open(library, request.Before);
            List<DumpedTable> tables = DumpedTable.ParentsFirst(before, DumpedTable.ReadAll(before));
            using SqliteConnection copy = UndoDatabase.Open(library, request.Current);
            DjangoFunctions.Register(copy);
            request.Extensions.AddTo(copy);
            var database = new UndoDatabase(copy, request.BytesMax, cancellationToken);
            database.Execute(
                $"PRAGMA trusted_schema=OFF; PRAGMA synchronous=OFF; ATTACH {PathOf(request.Before)} AS {Before};"
                    + $"ATTACH {PathOf(request.After)} AS {After};"
                    + $"PRAGMA foreign_keys={(request.EnforcesForeignKeys ? "ON" : "OFF")}; BEGIN"
            );
            T result = work(database, tables);
            MemoryScope.ThrowIfRefused();
            return result;
        }
        catch (Exception failed) when (scope is not null && (scope.WasRefused || MemoryScope.IsShortage(failed)))
        {
            throw new DatabaseFileException(MemoryErrors.Undo, failed);
        }
        catch (Exception failed) when (failed is SqliteException or SqliteLibraryException or UndoTooLargeException)
        {
            throw new DatabaseFileException(failed.Message, failed);
        }
    }

    private static bool IsReverted(UndoRow row) => row is { Action: UndoAction.Restore, IsDeleted: false };

    private bool IsUnchecked(UndoRow row) =>
        _journal.UncheckedAfter is not null && row is { Action: UndoAction.RestoredEarlier, IsDeleted: false };

    // Makes up for the check that an earlier run didn't pass. The journal doesn't show which entry was the script of
    // that run, so the writes after the script count too.
    private void CheckEarlierRuns(ComparedTable table)
    {
        RevertedRow[] rows = [.. table.Rows.Values.Where(IsUnchecked).Select(table.Evidence.Track)];
        if (Array.FindAll(rows, row => row.MayBeWrittenAfter(_journal.UncheckedAfter ?? 0, _history)) is [_, ..] lost)
        {
            table.Plan.Omit(
                "an earlier undo reverted these rows although a client may have written them during that undo, so "
                    + $"check them: {string.Join("; ", lost.Select(static row => row.Name))}"
            );
        }
        else if (rows.Length > 0 && (_history.IsLoaded || (_request.IsArchiving && !_history.IsComplete)))
        {
            table.Plan.Omit(
                "the writes during an earlier undo can't be checked in the archive, so a write that stored the same "
                    + "values again may have been reverted"
            );
        }
    }

    private UndoPlan Plan(List<DumpedTable> virtualTables, int rowsMax)
    {
        int rowsLeft = rowsMax;
        foreach (ComparedTable table in _tables)
        {
            _schema.Compare(table, rowsLeft);
            rowsLeft -= table.Rows.Count;
            if (rowsLeft < 0)
            {
                throw new DatabaseFileException(
                    rowsMax < UndoRequest.ScriptRowsMax
                        ? "the write changed too many rows for a preview; use graft archive undo with --dry-run instead"
                        : "the write changed more than 2 million rows, which is too many for one transaction; use "
                            + "graft restore with --before and --to instead"
                );
            }

            foreach (UndoRow row in table.Rows.Values)
            {
                _journal.Recall(row);
            }

            SchemaChanges.SkipUnfitRows(table);
            SchemaChanges.ReportRemovedConstraints(table);
        }

        _ownership.Resolve();
        bool hasChanges = WriteScript();
        _script.Flush();
        _tables.ForEach(Summarize);
        _tables.ForEach(CheckEarlierRuns);
        var plan = new UndoPlan(ReportLosses(virtualTables), _journal.OfRun, hasChanges)
        {
            Assumptions = [.. ListAssumptions().Select(RawText.Readable)],
            Reverted = [.. Rows.Where(IsReverted).Select(static row => row.Table.Evidence.Track(row))],
            LastEntry = _history.LastEntry,
            IsGuarded = _request.Guard is { } guard && _database.IsTrue(guard.Exists),
        };
        var outcome = new List<string[]>();
        for (int count = -1; hasChanges && count < outcome.Count; )
        {
            count = outcome.Count;
            string query = RawText.From(plan.OutcomeQuery(outcome.LastOrDefault()));
            outcome.AddRange(_database.Texts(query).Select(static row => Array.ConvertAll(row, RawText.Readable)));
        }

        plan.RecordOutcome(outcome);
        return plan;
    }

    private IEnumerable<string> ListAssumptions()
    {
        if (_history is { IsComplete: false, Unobserved: null } && Rows.Any())
        {
            yield return "rows with the same key and similar values are the same rows, because some later writes "
                + "are not in the archive, can't be replayed, or keep conflicting with the undo";
        }

        if (!(_request.IsArchiving && _history.IsComplete) && Rows.Any(row => IsReverted(row) || IsUnchecked(row)))
        {
            yield return "no write that the archive lacks stores the same values again in a reverted row";
        }

        foreach (ComparedTable table in _tables)
        {
            if (table.Restored.Any(static row => row.MustMove) && !table.Before.HasHiddenRowId)
            {
                yield return $"SQLite assigned the rowids of {table.Name}, and only foreign keys reference them";
            }

            if (table.Rows.Values.Any(static row => row is { Action: UndoAction.Present, IsDeleted: true }))
            {
                yield return $"a row of {table.Name} with the key and all values of a deleted row is that row";
            }

            foreach (string assumption in table.Assumptions)
            {
                yield return assumption;
            }
        }
    }

    // Repeats the trial without the rejected rows until SQLite accepts all of it. Returns whether there is a script.
    private bool WriteScript()
    {
        _database.Execute("PRAGMA defer_foreign_keys=ON; SAVEPOINT trial");
        for (int displacements = 0; ; )
        {
            List<UndoRow> rows = [.. _tables.SelectMany(static table => table.Restored)];
            if (rows.Count == 0 && _schema.Creation.Count == 0 && !Rows.Any(NeedsSaving))
            {
                return false;
            }

            ComparedTable[] written = [.. _tables.Where(static table => table.Restored.Any())];
            Write($"PRAGMA defer_foreign_keys=ON;\n{_request.Guard?.Consume}");
            Write(_schema.Guard + string.Concat(_schema.Creation));
            WritePreconditions(rows);
            Run(_journal.Begin);
            if (_request.IsCheckedAfterwards && rows.Exists(IsReverted))
            {
                Run(UndoJournal.MarkUnchecked(_journal.OfRun, _history.LastEntry));
            }

            _tables.ForEach(ForgetSavedRows);
            Array.ForEach(written, Renumber);
            Array.ForEach(written, table => Run(_journal.RecordInserts(table)));
            _tables.ForEach(SaveSkippedRows);
            Array.ForEach(written, table => Run(_triggers.Suspend(table)));
            var restorer = new RowRestorer(_database, _journal, _triggers, Write);
            Dictionary<UndoRow, string> rejected = restorer.Restore(rows, displacements < DisplacementsMax);
            if (rejected.Count == 0)
            {
                Array.ForEach(written, table => Run(_triggers.Resume(table)));
                _schema.Triggers.ForEach(Run);
                return _database.HasOpenForeignKeys
                    ? throw new DatabaseFileException("the restored rows would violate a foreign key")
                    : true;
            }

            displacements += restorer.Displaced.Count;
            foreach ((UndoRow row, string reason) in rejected)
            {
                row.Skip(reason);
            }

            _database.Execute("ROLLBACK TO trial");
            _script.SetLength(_scriptBytes = 0);
        }
    }

    private bool NeedsSaving(UndoRow row) => row.Action == UndoAction.Skip && !_journal.IsSaved(row);

    private void WritePreconditions(List<UndoRow> rows)
    {
        foreach (string condition in rows.SelectMany(static row => row.Preconditions).Distinct(StringComparer.Ordinal))
        {
            Write(Require(condition));
        }

        foreach (UndoRow row in rows.Where(static row => row.IsRequired))
        {
            Write(Require(row.Table.Exists(row.Key, row.Table.IsAsPlanned(row.Key))));
        }
    }

    private void ForgetSavedRows(ComparedTable table)
    {
        bool exists =
            table.Rows.Count > 0 && TableVersion.Read(_database, Current, _journal.SideTableOf(table)) is not null;
        foreach (UndoRow row in table.Rows.Values)
        {
            Run(_journal.Forget(row, exists));
        }
    }

    private void SaveSkippedRows(ComparedTable table)
    {
        if (table.Rows.Values.Any(NeedsSaving))
        {
            Run(_journal.CreateSideTable(table));
        }

        foreach (UndoRow row in table.Rows.Values.Where(NeedsSaving))
        {
            Run(_journal.Save(row));
        }
    }

    private void Renumber(ComparedTable table)
    {
        string[]? floors = null;
        IEnumerable<UndoRow> movable = table.Restored.Where(static row => row.MayMove || row.HasSpareRowId);
        foreach (UndoRow[] rows in movable.Chunk(RowIdsPerStatement))
        {
            Run(_journal.Renumber(table, rows, floors ??= [.. _ownership.RowIdFloors(table)]));
        }
    }

    private void Summarize(ComparedTable table)
    {
        UndoTablePlan plan = table.Plan;
        foreach (UndoRow row in table.Rows.Values)
        {
            plan.Inserted += row is { Action: UndoAction.Restore, IsDeleted: true } ? 1 : 0;
            plan.Updated += row is { Action: UndoAction.Restore, IsDeleted: false } ? 1 : 0;
            plan.AlreadyRestored += row.Action is UndoAction.Present or UndoAction.RestoredEarlier ? 1 : 0;
            if (row.Action == UndoAction.Skip)
            {
                plan.Skipped.Add((RawText.Readable(row.Name), RawText.Readable(row.Reason!)));
            }
        }

        if (plan.Skipped.Count > 0 && TableVersion.Read(_database, Current, _journal.SideTableOf(table)) is not null)
        {
            plan.SideTable = RawText.Readable(_journal.SideTableOf(table));
        }

        foreach (UndoRow row in table.Restored.Take(SamplesMax))
        {
            Dictionary<string, string> values = table.Read(table.Before, row.Key)!;
            IEnumerable<string> columns = table.Columns.Except(
                table.Identity.Skip(table.Before.Key.Length),
                StringComparer.Ordinal
            );
            string text = RawText.Readable(
                string.Join(", ", columns.Select(c => $"{table.Before.NameOf(c)}={values[c]}"))
            );
            plan.Samples.Add(text.Length <= SampleLengthMax ? text : $"{text[..(SampleLengthMax - 4)]} ...");
        }

        if (table.Restored.Any())
        {
            plan.SuspendedTriggers.AddRange(_triggers.SuspendedOn(table).Select(RawText.Readable));
            plan.MaintainedTables.AddRange(_triggers.MaintainedBy(table).Select(RawText.Readable));
        }
    }

    private List<UndoTablePlan> ReportLosses(List<DumpedTable> virtualTables)
    {
        List<UndoTablePlan> plans = [.. _tables.Select(static table => table.Plan)];
        HashSet<string> maintained =
        [
            with(StringComparer.Ordinal),
            .. _tables
                .Where(static table => table.Rows.Count > 0 && !table.Plan.IsRecreated)
                .SelectMany(_triggers.MaintainedBy),
        ];
        HashSet<string> neglected =
        [
            with(StringComparer.Ordinal),
            .. _tables.Where(static table => table.Restored.Any()).SelectMany(_triggers.NeglectedBy),
        ];
        foreach (DumpedTable table in virtualTables)
        {
            if (neglected.Contains(RawText.Key(table.Name)))
            {
                PlanOf(table.Name).Omit("its triggers depend on suspended writes, so rebuild it after the undo");
                continue;
            }

            bool hasRestoredContent = _tables.Exists(content =>
                RawText.Key(content.Name) == RawText.Key(table.Virtual!.Content ?? "")
                && !content.Plan.IsRecreated
                && content.Restored.Any()
            );
            if (_schema.LossOf(table, maintained.Contains(RawText.Key(table.Name)), hasRestoredContent) is { } loss)
            {
                PlanOf(table.Name).Omit(loss);
            }
        }

        _schema.ReportDroppedObjects(PlanOf);
        return plans.FindAll(static plan => !plan.IsEmpty);

        UndoTablePlan PlanOf(string raw)
        {
            string name = RawText.Readable(raw);
            if (!plans.Exists(plan => plan.Name == name))
            {
                plans.Add(new UndoTablePlan(name));
            }

            return plans.Find(plan => plan.Name == name)!;
        }
    }

    private void Run(string sql)
    {
        if (sql.Length > 0)
        {
            _database.Execute(sql);
            Write(sql);
        }
    }

    private void Write(string sql)
    {
        _database.ThrowIfTooLarge(_scriptBytes += sql.Length);
        _script.Write(Encoding.Latin1.GetBytes(sql));
    }
}
