using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The SQLite authorizer for replicated statements (docs/internals/sqlite.md, section 7). Also records each statement's
/// traits.
/// </summary>
/// <remarks>
/// SQLite never reports the functions that a column default calls, so determinism does not rely on this class. The
/// authorizer rejects a statement only while that statement is prepared. For an inner statement, such as one of a
/// virtual table, that happens while the client's statement runs.
/// </remarks>
/// <param name="rules">The active rule set.</param>
/// <param name="temporary">The connection's temporary schema.</param>
/// <param name="extensions">The connection's extensions.</param>
internal sealed partial class WriteAuthorizer(SqlRules rules, TemporarySchema temporary, ExtensionSet extensions)
{
    private readonly HashSet<string> _virtualTables = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _fullTextTables = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _mergingTables = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _shadowTables = new(StringComparer.OrdinalIgnoreCase);
    private readonly TriggerCharges _triggers = new();
    private readonly HashSet<TableWrite> _writes = [];
    private SchemaCosts _costs = SchemaCosts.Empty;
    private (byte[] Altered, bool HasOpenForeignKeys) _prepared = ([], false);
    private bool _isRunning;
    private StatementTraits _runningTraits;

    /// <summary>Whether Graft's own SQL is executing, which bypasses all checks.</summary>
    internal bool IsTrusted { get; set; } = true;

    /// <summary>
    /// The number of inserts into virtual tables that were prepared in trusted mode. FTS4 issues such an insert
    /// internally when a savepoint forces a flush.
    /// </summary>
    internal int OwnInserts { get; set; }

    /// <summary>Whether a vacuum command is running, during which SQLite attaches an unnamed file.</summary>
    internal bool IsVacuuming { get; set; }

    /// <summary>
    /// Whether the statements belong to an interactive transaction, in which foreign keys cannot be switched on or
    /// off.
    /// </summary>
    internal bool IsInteractive { get; set; }

    /// <summary>The savepoint statement that a client has compiled last.</summary>
    internal (StatementKind Kind, string Name) LastSavepoint { get; private set; }

    /// <summary>The sender's permissions; null if unrestricted.</summary>
    internal StatementRights? Rights
    {
        get;
        set
        {
            field = value;
            value?.Errors = Errors;
        }
    }

    /// <summary>
    /// Views that read an internal table. The inner statements of a full-text index could use such a view as their
    /// content source.
    /// </summary>
    private IReadOnlySet<string> ViewsOfOwn => (rules.JudgesOpenedTables ? Names : SchemaNames.Empty).ViewsOfOwn;

    internal SchemaNames Names { get; set; } = SchemaNames.Empty;

    /// <summary>The traits seen since the last reset.</summary>
    internal StatementTraits Traits { get; set; }

    /// <summary>The flag that the last statement with <see cref="StatementTraits.Switch"/> sets or clears.</summary>
    internal (PragmaFlags Flag, bool IsSet) Switched { get; private set; }

    /// <summary>The functions that the client's statements, and their views and triggers, must not call.</summary>
    internal ClientFunctions? ClientFunctions { get; set; }

    /// <summary>The reason the last statement was rejected; null if there was no rejection.</summary>
    internal string? Refusal { get; set; }

    private SqlErrors Errors => SqlErrors.For(rules);

    /// <summary>The cost of compiling the triggers that the statement fires.</summary>
    internal SqlCost Triggers => _triggers.Total;

    /// <summary>
    /// The schema's reasons to reject writes to a table: objects that depend on the table's shadow tables, and the
    /// result of <see cref="ColumnCalls.FindForbidden"/>. Each is empty or null if the rule set doesn't include that
    /// check.
    /// </summary>
    internal (ShadowTableReferences Shadows, IReadOnlyDictionary<string, string>? Calls) Blockers { get; set; } =
        (ShadowTableReferences.None, null);

    /// <summary>
    /// The writes that SQLite has compiled for the statement, including those of triggers and cascades.
    /// </summary>
    internal IReadOnlySet<TableWrite> Writes => _writes;

    /// <summary>Collects the writes of an entry that has turned foreign keys off; otherwise null.</summary>
    internal UncheckedWrites? Unchecked { get; set; }

    /// <summary>Called before a client's statement is prepared.</summary>
    /// <param name="costs">The compile costs of triggers.</param>
    /// <param name="stepsLeft">
    /// The budget for those costs. No more triggers are compiled once the budget is exceeded.
    /// </param>
    /// <param name="altered">The table that the statement alters, if any.</param>
    /// <param name="hasOpenForeignKeys">Whether there are outstanding deferred foreign key violations.</param>
    internal void BeginPrepare(SchemaCosts costs, long stepsLeft, byte[] altered, bool hasOpenForeignKeys)
    {
        _prepared = (altered, hasOpenForeignKeys);
        (IsTrusted, _isRunning, Traits, Refusal) = (false, false, StatementTraits.None, null);
        _costs = costs;
        _triggers.Reset(stepsLeft);
        _writes.Clear();
        Unchecked?.BeginStatement();
    }

    /// <summary>
    /// Whether <c>ALTER TABLE</c> has made SQLite check the existing rows since <see cref="BeginRun"/>. The steps of
    /// that check are not included in the statement's count.
    /// </summary>
    internal bool HasCheckedRows { get; private set; }

    /// <summary>
    /// The table that an FTS3 index has created since <see cref="BeginRun"/>, if any. An FTS3 index creates a table on
    /// its first merge.
    /// </summary>
    internal string? ImplicitlyCreated { get; private set; }

    /// <summary>Whether the running statement was authorized to call <c>fts5_locale</c>.</summary>
    internal bool AllowsLocale => IsTrusted || _runningTraits.HasFlag(StatementTraits.MarksLocale);

    /// <summary>
    /// Called before a client's statement runs. Later callbacks concern the inner statements that the client's
    /// statement or a virtual table prepares.
    /// </summary>
    /// <param name="traits">The traits seen when the statement was prepared.</param>
    internal void BeginRun(StatementTraits traits)
    {
        (IsTrusted, _isRunning, Traits, Refusal) = (false, true, StatementTraits.None, null);
        (_runningTraits, HasCheckedRows, ImplicitlyCreated) = (traits, false, null);
    }

    /// <summary>Records the virtual tables and their shadow tables. Call after every schema change.</summary>
    /// <param name="tables">The name and defining SQL of each virtual table.</param>
    internal void SetVirtualTables(IReadOnlyList<(string Name, string Sql)> tables)
    {
        _virtualTables.Clear();
        _fullTextTables.Clear();
        _mergingTables.Clear();
        _shadowTables.Clear();
        foreach ((string name, string sql) in tables)
        {
            _virtualTables.Add(name);
            if (Modules.Of(sql, rules).Equals("fts5", StringComparison.OrdinalIgnoreCase))
            {
                _fullTextTables.Add(name);
            }

            if (Modules.CanAutoMerge(sql))
            {
                _mergingTables.Add(name);
            }

            _shadowTables.UnionWith(Modules.ShadowsOf(sql, rules).Select(end => $"{name}_{end}"));
        }
    }

    /// <summary>The names of the FTS5 tables.</summary>
    internal IReadOnlyCollection<string> FullTextTables => _fullTextTables;

    /// <summary>Whether a virtual table with this name exists.</summary>
    internal bool IsVirtual(string table) => _virtualTables.Contains(table);

    /// <summary>Like <see cref="OwnNames.IsRowOfVirtual"/>, but includes the tables of sqlite-vec.</summary>
    internal bool IsRowOfVirtual(ReadOnlySpan<byte> table) =>
        OwnNames.IsRowOfVirtual(table) || (table.EndsWith("_rowids"u8) && _shadowTables.Contains(NameText.Of(table)));

    /// <summary>Whether an FTS3 or FTS4 index with this name exists.</summary>
    internal bool CanAutoMerge(string table) => _mergingTables.Contains(table);

    /// <summary>Whether the table is the <c>_config</c> shadow table in which FTS5 stores its options.</summary>
    internal bool IsConfigShadowTable(ReadOnlySpan<byte> table) =>
        table.EndsWith("_config"u8) && _fullTextTables.Contains(NameText.Of(table[..^"_config".Length]));

    /// <summary>Whether the table is the <c>_stat</c> shadow table in which FTS4 stores its options.</summary>
    internal bool IsStatShadowTable(ReadOnlySpan<byte> table) =>
        table.EndsWith("_stat"u8)
        && _virtualTables.Contains(NameText.Of(table[..^"_stat".Length]))
        && MayBeShadow(NameText.Of(table));

    /// <summary>
    /// Whether a table that is named like a virtual table plus a suffix is treated as a shadow table.
    /// </summary>
    internal bool MayBeShadow(string table) => !rules.MatchesShadowTablesByModule || _shadowTables.Contains(table);

    internal AuthorizerResult Authorize(
        AuthorizerAction action,
        ReadOnlySpan<byte> first,
        ReadOnlySpan<byte> second,
        ReadOnlySpan<byte> database,
        ReadOnlySpan<byte> within
    )
    {
        if (IsTrusted)
        {
            bool isInsert = action == AuthorizerAction.Insert && _virtualTables.Count > 0;
            OwnInserts += isInsert && _virtualTables.Contains(NameText.Of(first)) ? 1 : 0;
            return AuthorizerResult.Allow;
        }

        if (action == AuthorizerAction.Pragma && rules.SwitchesForeignKeys && OwnNames.Is(first, "foreign_keys"u8))
        {
            return AuthorizeForeignKeys(first, second);
        }

        if (action == AuthorizerAction.Pragma && IsCheckOfAltered(first))
        {
            HasCheckedRows = true;
            return AuthorizerResult.Allow;
        }

        if (action == AuthorizerAction.Pragma && AuthorizeSetting(first, second) is { } verdict)
        {
            return verdict;
        }

        bool createsTrigger = action is AuthorizerAction.CreateTempTrigger or AuthorizerAction.CreateTrigger;
        Temporary.RecordAction(createsTrigger, first, within);
        string? refusal = CheckSchemaOf(action, first, second, database)
            ?? Rights?.Authorize(action, first, second, within, _isRunning);
        if (refusal is not null)
        {
            return Refuse(refusal);
        }

        switch (action)
        {
            case AuthorizerAction.Read:
                return AuthorizeRead(first, second);
            case AuthorizerAction.Insert or AuthorizerAction.Update or AuthorizerAction.Delete:
                return AuthorizeChange(action, first, second, within);
            case AuthorizerAction.Function when !_isRunning && ClientFunctions?.WhyNotCall(second) is { } conflict:
                return Refuse(conflict);
            case AuthorizerAction.Function when OwnNames.Is(second, "sqlite_drop_column"u8):
                // SQLite 3.35 does not call the authorizer for DROP COLUMN itself.
                Traits |= StatementTraits.DropsData;
                return AuthorizeSchemaChange(AuthorizerAction.AlterTable, "main"u8, _prepared.Altered, default);
            case AuthorizerAction.Function when OwnNames.Is(second, "graft_id"u8):
                Traits |= StatementTraits.AsksForIds;
                return IsInteractive ? AuthorizerResult.Allow : Refuse(Errors.ReservedFunction);
            case AuthorizerAction.Function when rules.KeepsLocalesInIndexes && OwnNames.Is(second, "fts5_locale"u8):
                Traits |= StatementTraits.MarksLocale;
                return Traits.HasFlag(StatementTraits.InsertsFullText) && within.IsEmpty
                    ? AuthorizerResult.Allow
                    : Refuse(Errors.LocaleNotAllowed);
            case AuthorizerAction.Function:
                return
                    (
                        Modules.WhyNotCall(second, Errors)
                        ?? (
                            rules.TrustsSchema && _costs.IsViewOrTrigger(within)
                                ? SchemaFunctions.WhyNotCall(second)
                                : null
                        )
                    )
                        is { } reason
                    ? Refuse(reason)
                    : AuthorizerResult.Allow;
            case AuthorizerAction.Transaction:
                Traits |=
                    OwnNames.Is(first, "BEGIN"u8) ? StatementTraits.Begins
                    : OwnNames.Is(first, "ROLLBACK"u8) ? StatementTraits.RollsBack
                    : StatementTraits.Commits;
                return AuthorizerResult.Allow;
            case AuthorizerAction.Savepoint:
                return AuthorizeSavepoint(first, second);
            case AuthorizerAction.Pragma:
                return AuthorizePragma(first, second, database);
            case AuthorizerAction.Attach:
                return IsVacuuming && first.IsEmpty ? AuthorizerResult.Allow : Refuse(Errors.AttachNotAllowed);
            case AuthorizerAction.Detach:
                return IsVacuuming ? AuthorizerResult.Allow : Refuse(Errors.AttachNotAllowed);
            case AuthorizerAction.Analyze:
                Traits |= StatementTraits.WritesStatistics | StatementTraits.Analyzes | StatementTraits.ReadsAllRows;
                return OwnNames.IsOurs(first) ? AuthorizerResult.Ignore : AuthorizerResult.Allow;
            case AuthorizerAction.Reindex:
                Traits |= StatementTraits.ReadsAllRows;
                return OwnNames.IsOurIndex(first) ? AuthorizerResult.Ignore : AuthorizerResult.Allow;
            case AuthorizerAction.Select or AuthorizerAction.Recursive:
                return AuthorizerResult.Allow;
            default:
                return AuthorizeSchemaChange(action, first, second, database);
        }
    }

    private static bool IsInner(ReadOnlySpan<byte> table) =>
        OwnNames.Is(table, "dbstat"u8)
        || OwnNames.Is(table, "sqlite_stmt"u8)
        || OwnNames.Is(table, "sqlite_dbpage"u8)
        || OwnNames.Is(table, "bytecode"u8)
        || OwnNames.Is(table, "tables_used"u8);

    private AuthorizerResult AuthorizeRead(ReadOnlySpan<byte> table, ReadOnlySpan<byte> column)
    {
        if (
            OwnNames.IsOurs(table)
            || (ViewsOfOwn.Count > 0 && ViewsOfOwn.Contains(NameText.Fold(Encoding.UTF8.GetString(table))))
        )
        {
            return Refuse(Errors.ReservedName);
        }

        if (IsInner(table))
        {
            return Refuse(Errors.NodeLocalTable(Encoding.UTF8.GetString(table)));
        }

        RecordVirtual(table);

        // Under statement replication, a root page depends on how our internal rows are interleaved with the user's.
        // A drop reads root pages only for auto_vacuum (destroyRootPage in build.c), and costs the same in both modes.
        bool hidesPages = !ReplicatesEffects || Traits.HasFlag(StatementTraits.DropsTree);
        return hidesPages && OwnNames.IsSchema(table) && OwnNames.Is(column, "rootpage"u8) && !IsVacuuming
            ? AuthorizerResult.Ignore
            : AuthorizerResult.Allow;
    }

    private AuthorizerResult AuthorizePragma(
        ReadOnlySpan<byte> name,
        ReadOnlySpan<byte> argument,
        ReadOnlySpan<byte> database
    )
    {
        Traits |= StatementTraits.Pragma;
        if (rules.HidesOwnTables)
        {
            Traits |= OwnNames.Is(name, "table_list"u8) ? StatementTraits.ListsTables : StatementTraits.None;
            if (Pragmas.DescribesInternal(name, argument))
            {
                Traits |= StatementTraits.TellsOfOwn;

                // We cannot filter the rows of a table-valued pragma, so have SQLite ignore the pragma.
                return _isRunning ? AuthorizerResult.Ignore : AuthorizerResult.Allow;
            }
        }

        if (OwnNames.Is(name, "defer_foreign_keys"u8) && !argument.IsEmpty)
        {
            Traits |= StatementTraits.DefersForeignKeys;

            // SQLite counts violations before and after this pragma separately, and then cannot determine whether any
            // remain.
            return _prepared.HasOpenForeignKeys ? Refuse(Errors.DeferPragmaTooLate) : AuthorizerResult.Allow;
        }

        // Full-text indexes query data_version internally. A client's table-valued pragma names no database, and a
        // client's plain pragma is rejected later, based on the name of its result column.
        if (OwnNames.Is(name, "data_version"u8) && OwnNames.Is(database, "main"u8))
        {
            return AuthorizerResult.Allow;
        }

        if (rules.ExplainsUnsafePragmas && Pragmas.CanInvalidateData(name, argument))
        {
            return Refuse(SqlErrors.UnsafePragma(Encoding.UTF8.GetString(name)));
        }

        bool needsEffects = rules.AllowsEffects && Pragmas.NeedsEffects(name, !argument.IsEmpty);
        return Pragmas.IsForWrites(name, !argument.IsEmpty) || (needsEffects && ReplicatesEffects)
                ? AuthorizerResult.Allow
            : needsEffects ? Refuse(SqlErrors.PragmaNeedsEffects(Encoding.UTF8.GetString(name)))
            : Refuse(Errors.PragmaNotAllowed(Encoding.UTF8.GetString(name)));
    }

    // ADD COLUMN with a CHECK, with a NOT NULL generated column, or on a STRICT table finishes by querying
    // pragma_quick_check for that table (sqlite3AlterFinishAddColumn in alter.c). A client cannot add anything to that
    // query.
    private bool IsCheckOfAltered(ReadOnlySpan<byte> pragma) =>
        _isRunning
        && _runningTraits.HasFlag(StatementTraits.Alters)
        && rules.ChecksAddedColumns
        && OwnNames.Is(pragma, "quick_check"u8);

    // Violations that the request causes while foreign keys are off are detected at the end of the request.
    private AuthorizerResult AuthorizeForeignKeys(ReadOnlySpan<byte> name, ReadOnlySpan<byte> argument)
    {
        Traits |= StatementTraits.Pragma;
        if (argument.IsEmpty)
        {
            return AuthorizerResult.Allow;
        }

        bool isOff = Pragmas.TurnsOffForeignKeys(name, argument);
        if (!isOff && !Pragmas.TurnsOnForeignKeys(name, argument))
        {
            return Refuse(Errors.InvalidForeignKeysValue);
        }

        // The check at the end of the request would reveal referencing rows in tables that the account may not read.
        if (isOff && Rights is not null)
        {
            return Refuse(Rights.SchemaChangeError());
        }

        Traits |= StatementTraits.Switch;
        Switched = (PragmaFlags.ForeignKeysOff, isOff);

        // SQLite counts violations only while foreign keys are enforced, so after a switch the count no longer shows
        // whether any remain.
        return _prepared.HasOpenForeignKeys && !IsInteractive
            ? Refuse(Errors.ForeignKeysPragmaTooLate)
            : AuthorizerResult.Allow;
    }

    private AuthorizerResult AuthorizeSavepoint(ReadOnlySpan<byte> operation, ReadOnlySpan<byte> name)
    {
        if (!IsInteractive && !rules.AbortsFailedTransactions)
        {
            return Refuse(Errors.SavepointNotAllowed);
        }

        StatementKind kind =
            OwnNames.Is(operation, "ROLLBACK"u8) ? StatementKind.RollbackTo
            : OwnNames.Is(operation, "RELEASE"u8) ? StatementKind.Release
            : StatementKind.Savepoint;
        LastSavepoint = (kind, NameText.Of(name));
        Traits |= kind == StatementKind.RollbackTo ? StatementTraits.RollsBackTo : StatementTraits.Savepoint;
        return OwnNames.BeginsWith(name, "graft_"u8) ? Refuse(Errors.ReservedSavepoint) : AuthorizerResult.Allow;
    }

    // SQLite compiles an ignored pragma to nothing, so such a pragma returns no rows. Returns null if the pragma is not
    // one of these settings.
    private AuthorizerResult? AuthorizeSetting(ReadOnlySpan<byte> name, ReadOnlySpan<byte> argument)
    {
        if (
            !argument.IsEmpty
            && PragmaDefinition.Find(NameText.Fold(NameText.Of(name))) is { } pragma
            && pragma.CanSwitch(rules.Number, ReplicatesEffects)
        )
        {
            Traits |= StatementTraits.Pragma | StatementTraits.Switch;
            Switched = (pragma.Flag, Pragmas.IsOn(argument));
            return AuthorizerResult.Ignore;
        }

        if (
            rules.TakesSettings
            && (Pragmas.ChangesNothing(name, argument) || (argument.IsEmpty && Pragmas.IsFixed(name)))
        )
        {
            Traits |= StatementTraits.Pragma;
            return
                Pragmas.ChangesNothing(name, argument) && !(rules.TellsJournal && Pragmas.RequestsWal(name, argument))
                ? AuthorizerResult.Ignore
                : AuthorizerResult.Allow;
        }

        return null;
    }

    private AuthorizerResult AuthorizeChange(
        AuthorizerAction action,
        ReadOnlySpan<byte> table,
        ReadOnlySpan<byte> column,
        ReadOnlySpan<byte> within
    )
    {
        if (OwnNames.IsOurs(table))
        {
            return Refuse(Errors.ReservedName);
        }

        if (IsShadowOfClient(table))
        {
            return Refuse(Errors.ShadowTable(Encoding.UTF8.GetString(table)));
        }

        if (!_isRunning && Blockers.Shadows.WhyNotWrite(table) is { } referenced)
        {
            return Refuse(referenced);
        }

        if (
            !_isRunning
            && action != AuthorizerAction.Delete
            && Blockers.Calls is { Count: > 0 }
            && Blockers.Calls.TryGetValue(NameText.Fold(NameText.Of(table)), out string? call)
        )
        {
            return Refuse(call);
        }

        if (!_isRunning && !_triggers.TryAdd(table, _costs.OfTriggers(table)))
        {
            return AuthorizerResult.Deny;
        }

        if (!_isRunning && rules.BoundsTriggerMemory)
        {
            RowOperation operation =
                action == AuthorizerAction.Insert ? RowOperation.Insert
                : action == AuthorizerAction.Update ? RowOperation.Update
                : RowOperation.Delete;
            _writes.Add(new TableWrite(NameText.Fold(NameText.Of(table)), operation));
        }

        if (!_isRunning)
        {
            Unchecked?.RecordCompiled(action, table, column);
        }

        RecordVirtual(table);
        if (
            action == AuthorizerAction.Insert
            && within.IsEmpty
            && Traits.HasFlag(StatementTraits.TouchesVirtual)
            && _virtualTables.Contains(NameText.Of(table))
        )
        {
            Traits |=
                StatementTraits.InsertsVirtual
                | (_fullTextTables.Contains(NameText.Of(table)) ? StatementTraits.InsertsFullText : 0);
        }

        Traits |= within.IsEmpty && _costs.IsView(table) ? StatementTraits.ChangesView : StatementTraits.None;
        Traits |=
            StatementTraits.ChangesRows
            | (OwnNames.IsStatistics(table) ? StatementTraits.WritesStatistics : StatementTraits.None);
        return AuthorizerResult.Allow;
    }

    private AuthorizerResult AuthorizeSchemaChange(
        AuthorizerAction action,
        ReadOnlySpan<byte> first,
        ReadOnlySpan<byte> second,
        ReadOnlySpan<byte> database
    )
    {
        Traits |= StatementTraits.ChangesSchema;
        Traits |= action is AuthorizerAction.DropTable or AuthorizerAction.DropIndex ? StatementTraits.DropsTree : 0;
        if (action is AuthorizerAction.DropTable or AuthorizerAction.DropTempTable or AuthorizerAction.DropVirtualTable)
        {
            Traits |= StatementTraits.DropsData;
        }

        switch (action)
        {
            case AuthorizerAction.CreateTempIndex
            or AuthorizerAction.CreateTempTable
            or AuthorizerAction.CreateTempTrigger
            or AuthorizerAction.CreateTempView
            or AuthorizerAction.DropTempIndex
            or AuthorizerAction.DropTempTable
            or AuthorizerAction.DropTempTrigger
            or AuthorizerAction.DropTempView when !Temporary.IsAllowed:
                return Refuse(Errors.TemporaryObject);
            case AuthorizerAction.AlterTable when _shadowTables.Contains($"{NameText.Of(second)}_vector_chunks00"):
                return Refuse(SqlErrors.RenamedVectorTable);
            case AuthorizerAction.AlterTable:
                Traits |= StatementTraits.Alters | StatementTraits.ReadsAllRows;
                Unchecked?.Altered.Add(NameText.Fold(NameText.Of(second)));
                return IsShadowOfClient(second) ? Refuse(Errors.ShadowTable(Encoding.UTF8.GetString(second)))
                    : OwnNames.Is(first, "temp"u8) && !Temporary.IsAllowed ? Refuse(Errors.TemporaryObject)
                    : OwnNames.IsOurs(second) ? Refuse(Errors.ReservedName)
                    : AuthorizerResult.Allow;
            case AuthorizerAction.CreateTable when _isRunning && !_runningTraits.HasFlag(StatementTraits.ChangesSchema):
                ImplicitlyCreated = NameText.Of(first);
                break;
            case AuthorizerAction.DropTable when IsShadowOfClient(first):
                return Refuse(Errors.ShadowTable(Encoding.UTF8.GetString(first)));
            case AuthorizerAction.DropTable when OwnNames.IsStatistics(first) && !rules.DropsStatistics:
                return Refuse(Errors.DropStatistics);
            case AuthorizerAction.CreateVirtualTable
                when Modules.WhyNotUse(Encoding.UTF8.GetString(second), rules, Errors, extensions) is { } reason:
                return Refuse(reason);
            case AuthorizerAction.CreateVirtualTable when Modules.FindTakenName(first, second, Names.Has) is { } taken:
                return Refuse(SqlErrors.ReservedByVectorTable(taken));
            case AuthorizerAction.CreateIndex or AuthorizerAction.CreateTempIndex:
                Traits |= StatementTraits.ReadsAllRows;
                break;
            case AuthorizerAction.CreateVirtualTable or AuthorizerAction.DropVirtualTable:
                Traits |= StatementTraits.TouchesVirtual;
                break;
        }

        return OwnNames.Is(database, "temp"u8) && !Temporary.IsAllowed ? Refuse(Errors.TemporaryObject)
            : OwnNames.IsOurs(first) || OwnNames.IsOurs(second) ? Refuse(Errors.ReservedName)
            : AuthorizerResult.Allow;
    }

    // SQLite also protects shadow tables from clients, but 3.35 loses track of them after a VACUUM
    // (docs/internals/sqlite.md, section 7).
    private bool IsShadowOfClient(ReadOnlySpan<byte> table) =>
        !_isRunning && _shadowTables.Count > 0 && _shadowTables.Contains(NameText.Of(table));

    // A shadow table's name consists of the virtual table's name, an underscore and a suffix.
    private void RecordVirtual(ReadOnlySpan<byte> table)
    {
        if (_virtualTables.Count == 0 || Traits.HasFlag(StatementTraits.TouchesVirtual))
        {
            return;
        }

        string name = NameText.Of(table);
        for (int end = name.Length; end > 0; end = name.LastIndexOf('_', end - 1))
        {
            if (_virtualTables.Contains(name[..end]))
            {
                Traits |= StatementTraits.TouchesVirtual;
                return;
            }
        }
    }

    private AuthorizerResult Refuse(string reason)
    {
        Refusal ??= reason;
        return AuthorizerResult.Deny;
    }
}
