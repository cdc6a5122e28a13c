namespace Graft.Sqlite;

/// <summary>
/// Decides whether an entry has violated foreign keys that SQLite didn't enforce, because they were deferred or off.
/// </summary>
/// <remarks>
/// New violations roll back the request, but the request need not fix existing ones. Existing violations are rare, so
/// they are counted only if the request ends with violations. The request is then retried to count them, like a request
/// that needs a higher value level.
/// </remarks>
internal sealed class ForeignKeyCheck(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    SchemaTracker schema,
    ForeignKeySwitch foreignKeys,
    ForeignKeyScanner scanner
)
{
    // The number of violations per pair of child and parent tables before foreign keys were turned off.
    private Dictionary<string, long> _countsBefore = [with(StringComparer.Ordinal)];

    // The violating rows before foreign keys were turned off; null if they were only counted.
    private BrokenRows? _rowsBefore;

    // The tables whose violations are compared; null for all tables.
    private IReadOnlyList<string>? _compared;
    private ForeignKeyGraph? _graph;

    // The version of the main schema when foreign keys were turned off. Null if the entry had already changed a schema,
    // because a rollback and another change could then lead to the same version.
    private string? _versionBefore;
    private IReadOnlyList<SchemaObject> _objectsBefore = [];

    /// <summary>
    /// Whether a first run of the entry left violations. The entry is then retried, and pre-existing violations are
    /// counted first.
    /// </summary>
    internal bool MayBeBroken { get; set; }

    private bool HasRunDefinition => progress.AllTraits.HasFlag(StatementTraits.ChangesSchema);

    internal void RecordBrokenBefore()
    {
        _versionBefore = session.Rules.ChecksAffectedKeys && !HasRunDefinition ? ReadSchemaVersion() : null;
        _objectsBefore = session.Names.Objects;
        (_countsBefore, _rowsBefore) = ([with(StringComparer.Ordinal)], null);
        if (!MayBeBroken)
        {
            return;
        }

        if (session.Rules.ComparesBrokenRows)
        {
            _rowsBefore = scanner.ReadBrokenRows(_compared);
        }
        else
        {
            _countsBefore = scanner.CountBrokenKeys(_compared, skipsMissingTables: false);
        }
    }

    // Describes the new violations; null if there are none, or if the entry must be retried to find out.
    internal string? FindNewViolations()
    {
        // Rows that reference a missing table don't count: the next request may be the next step of a rebuild.
        bool skipsMissingTables = foreignKeys.DropsWithoutCascade;
        (List<string>? affected, List<string>? suspects) = FindAffected();
        Dictionary<string, long> broken = scanner.CountBrokenKeys(suspects, skipsMissingTables);
        if (broken.Count == 0 || outcome.Refusal is not null)
        {
            return null;
        }

        // A transaction can write more tables after a failed commit. Compare all tables then, to bound the retries.
        if (!MayBeBroken || !AreCompared(affected))
        {
            _compared = MayBeBroken ? null : affected;
            (MayBeBroken, outcome.MustRetry) = (true, true);
            return null;
        }

        if (_rowsBefore is { } rows)
        {
            if (session.Rules.ChecksAffectedKeys)
            {
                rows.ForgetMatches();
            }

            return scanner.DescribeViolations(_compared, rows, skipsMissingTables, HasRunDefinition);
        }

        Dictionary<string, long> before = _countsBefore;
        if (
            broken.FirstOrDefault(each => each.Value > before.GetValueOrDefault(each.Key)) is
            { Key: { } description } worse
        )
        {
            return session.Errors.NewViolations(worse.Value - before.GetValueOrDefault(description), description);
        }

        return null;
    }

    // Whether deferred violations prevent a commit. SQLite's counter still includes violations that disappeared with a
    // dropped table, because only the implicit DELETE would have subtracted them. In that case, check the rows instead.
    internal bool HasDeferredViolations()
    {
        if (
            foreignKeys.IsCountStale
            && session.HasOpenForeignKeys()
            && scanner.CountBrokenKeys(tables: null, skipsMissingTables: true).Count == 0
            && outcome.Refusal is null
        )
        {
            // This resets the counter and expires all prepared statements, so the cache has to be cleared next.
            session.Connection.Execute("PRAGMA defer_foreign_keys=OFF");
            schema.IsStale = true;
        }

        return session.HasOpenForeignKeys();
    }

    private string? ReadSchemaVersion() => session.Connection.Scalar("PRAGMA main.schema_version");

    private bool AreCompared(List<string>? tables) =>
        _compared is null || (tables is not null && !tables.Except(_compared, StringComparer.Ordinal).Any());

    // Returns the tables whose violations may have changed, and those of them that may have new ones. Null stands
    // for all tables.
    private (List<string>? Affected, List<string>? Suspects) FindAffected()
    {
        if (session.Hooks.Authorizer.Unchecked is not { } writes)
        {
            return default;
        }

        if (HasRunDefinition)
        {
            // Temporary objects, and statements that did nothing or were rolled back, don't change the version.
            if (_versionBefore != ReadSchemaVersion())
            {
                return (null, FindSuspectsOfSchemaChange(writes));
            }

            schema.Refresh();
        }

        return FindWritten(writes);
    }

    private List<string>? FindSuspectsOfSchemaChange(UncheckedWrites writes)
    {
        // Writes are recorded by name, so a rename can hide them.
        bool hasWrites = writes.HasUserTables;
        StatementTraits untracked = StatementTraits.TouchesVirtual | (hasWrites ? StatementTraits.Alters : 0);
        if (!session.Rules.NarrowsKeyChecks || _versionBefore is null || (progress.AllTraits & untracked) != 0)
        {
            return null;
        }

        schema.Refresh();
        List<string>? redefined = RedefinedKeys.FindTables(
            session.Connection,
            _objectsBefore,
            session.Names.Objects,
            writes.Altered
        );
        return redefined is null || !hasWrites
            ? redefined
            : [.. redefined.Union(FindWritten(writes).Suspects, StringComparer.Ordinal)];
    }

    private (List<string> Affected, List<string> Suspects) FindWritten(UncheckedWrites writes)
    {
        ForeignKeyGraph graph = _graph = _graph?.Names == session.Names ? _graph : new ForeignKeyGraph(session);
        (List<string> affected, List<string> suspects) = ([], []);
        bool touchesVirtual = progress.AllTraits.HasFlag(StatementTraits.TouchesVirtual);
        SortedDictionary<string, UncheckedWrites.Table?> tables = graph.FindAffected(
            writes,
            touchesVirtual,
            out ILookup<string, string> orphans
        );
        foreach ((string table, UncheckedWrites.Table? written) in tables)
        {
            affected.Add(table);
            if (MayHaveViolations(graph, table, written) || orphans[table].Any(scanner.FindsRow))
            {
                suspects.Add(table);
            }
        }

        return (affected, suspects);
    }

    private bool MayHaveViolations(ForeignKeyGraph graph, string table, UncheckedWrites.Table? written) =>
        written switch
        {
            { RowIds: { } rowIds } => rowIds.Count > 0 && graph.QueriesFor(table, rowIds).Any(scanner.FindsRow),
            { Ranges: { } ranges } when session.Rules.NarrowsKeyChecks => graph
                .QueriesForRange(table)
                .Any(query => scanner.FindsRow(query, ranges)),
            _ => true,
        };
}
