using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The session of the single connection that writes a database file, or a transaction's fork of that file.
/// </summary>
internal sealed class WriterSession : IDisposable
{
    /// <summary>The SQL that creates Graft's internal tables.</summary>
    internal const string OwnTables =
        "CREATE TABLE IF NOT EXISTS _graft_row(key BLOB PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;"
        + " CREATE TABLE IF NOT EXISTS _graft_setting(name TEXT PRIMARY KEY, value) WITHOUT ROWID;"
        + " CREATE TABLE IF NOT EXISTS _graft_load(offset INTEGER PRIMARY KEY, bytes BLOB NOT NULL);";

    /// <summary>The SQL that drops Graft's internal tables from a copy, leaving an ordinary SQLite database.</summary>
    /// <remarks>
    /// Turns foreign keys off, because a client's foreign key to an internal table could make the drops fail or
    /// cascade.
    /// </remarks>
    internal const string WithoutOwnTables =
        "PRAGMA foreign_keys=OFF; DROP TABLE _graft_row; DROP TABLE _graft_setting; DROP TABLE _graft_load;"
        + " DROP TABLE IF EXISTS _graft_change;";

    /// <summary>
    /// The name of the setting that stores the agreed time zone. It is included in snapshots but not in backups.
    /// </summary>
    internal const string TimeZoneSetting = "time zone";

    /// <summary>
    /// The name of the setting that is 1 if <c>DROP TABLE</c> cascades. The setting is included in snapshots but not in
    /// backups.
    /// </summary>
    internal const string DropTableCascadeSetting = "drop table cascade";

    /// <summary>
    /// <c>SQLITE_DBCONFIG_ENABLE_FKEY</c> (https://sqlite.org/c3ref/c_dbconfig_defensive.html). Unlike the pragma, this
    /// option works inside a transaction, and every batch runs in one.
    /// </summary>
    internal const int EnableForeignKeys = 1002;

    private const int CachedStatementsMax = 512;

    private readonly List<SqliteStatement> _own = [];
    private readonly Savepoint _reload;
    private (HashSet<string>? Names, TriggerGraph? Graph) _triggers;
#pragma warning disable CA2213 // Disposed with the rest of _own.
    private readonly (SqliteStatement Begin, SqliteStatement Commit, SqliteStatement Rollback) _batch;
    private readonly (
        SqliteStatement DeleteNone,
        SqliteStatement Set,
        SqliteStatement Delete,
        SqliteStatement SetSetting
    ) _row;
#pragma warning restore CA2213

    /// <summary>Takes ownership of a connection, and creates the internal tables if they are missing.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="factory">The factory that opened the connection.</param>
    /// <param name="replicatesEffects">See <see cref="ReplicatesEffects"/>.</param>
    /// <exception cref="SqliteException">A call to SQLite failed.</exception>
    internal WriterSession(SqliteConnection connection, ConnectionFactory factory, bool replicatesEffects = false)
    {
        (Connection, Vfs, Rules) = (connection, factory.Writer, factory.Rules);
        Measure = new SqlMeasure(Rules.ReadsAsSqlite);
        var temporary = new TemporarySchema(Vfs, replicatesEffects, factory.TemporaryNames);
        Hooks = new WriterHooks(connection, Rules, temporary) { Times = factory.Times };
        Functions = new MeteredFunctions(
            connection,
            factory.OpenFunctions(entryClock: true),
            Errors,
            isQuery: false,
            Rules.MarksSubtypes,
            Rules.HasDecimals,
            Rules.BoundsCollectedTexts
        )
        {
            AllowsMathInWrites = replicatesEffects,
        };
        Functions.Recorded.AreSupported = Rules.TellsResults;
        try
        {
            if (!replicatesEffects)
            {
                Functions.MeterPatterns(connection);
            }

            connection.Execute($"BEGIN IMMEDIATE; {OwnTables} COMMIT");
            var settings = ClusterSettings.Parse(replicatesEffects ? Setting(ClusterSettings.RowName) : null);
            SizeLimit? size = replicatesEffects && Rules.HasNamedDatabases ? SizeLimit.Of(connection) : null;
            Limits = new WriteLimits(Rules, settings[ClusterSetting.WriteTimeLimit]) { Size = size };
            if (replicatesEffects && !Limits.IsTimed)
            {
                Functions.MeterPatterns(connection);
            }

            // SQLite opens the temp database when a statement first refers to it, even unsuccessfully, and from then on
            // some statements take one more step. Open the temp database now so that all nodes count the same steps.
            connection.Execute("CREATE TEMP TABLE opened(x); DROP TABLE temp.opened;");
            if (replicatesEffects)
            {
                connection.Execute($"PRAGMA temp.max_page_count={TemporarySchema.BytesMax / FixedSettings.PageSize}");
            }

            if (Rules.HidesOwnTables)
            {
                SchemaTable.Register(connection);
            }

            Functions.Vectors = replicatesEffects
                ? new VectorSearch(connection)
                {
                    WhyNotRead = table => Hooks.Authorizer.Rights?.WhyNotRead(table),
                    TryPay = Functions.TryPay,
                }
                : null;
            Clock = new WriteClock(this);
            Functions.Uuids = replicatesEffects && Rules.HasUuids ? new UuidFunctions(connection, Clock) : null;
            Hooks.Uuids = Functions.Uuids;
            Functions.Locales = LocaleFunction.Replace(connection, Hooks.Authorizer, Rules);
            Hooks.Ids = Rules.TakesTransactions ? new IdSource(this) : null;
            _batch = (Own("BEGIN IMMEDIATE"), Own("COMMIT"), Own("ROLLBACK"));
            _row = (
                Own("DELETE FROM _graft_row WHERE 0"),
                Own(
                    "INSERT INTO _graft_row(key, value) VALUES(?1, ?2) ON CONFLICT(key) DO UPDATE SET "
                        + "value=excluded.value"
                ),
                Own("DELETE FROM _graft_row WHERE key=?1"),
                Own(
                    "INSERT INTO _graft_setting(name, value) VALUES(?1, ?2) ON CONFLICT(name) DO UPDATE SET "
                        + "value=excluded.value"
                )
            );
            Cache.ExpiryProbe = Own("SELECT 1 WHERE 0");
            Entry = new Savepoint(this, "graft_entry");
            Transaction = new Savepoint(this, "graft_transaction");
            Single = new Savepoint(this, "graft_statement");
            _reload = new Savepoint(this, "graft_reload");
            DeferredKeys = new DeferredKeys(this);
            LoadTimeZone();
            DropTableCascade = ReadDropTableCascade();
            ReloadSchema();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    internal SqliteConnection Connection { get; }

    internal SqliteVfs Vfs { get; }

    /// <summary>The active rule set, used to authorize, meter and apply statements.</summary>
    internal SqlRules Rules { get; }

    internal SqlErrors Errors => SqlErrors.For(Rules);

    /// <summary>Whether only the leader executes the session's writes, so that they needn't be deterministic.</summary>
    internal bool ReplicatesEffects => Temporary.IsAllowed;

    /// <summary>Whether the session uses and returns the <see cref="ConnectionState"/> of a request.</summary>
    internal bool CarriesConnections => ReplicatesEffects && Rules.CarriesConnections;

    /// <summary>Whether the memory of a statement is bounded by an estimate.</summary>
    /// <remarks>
    /// An estimate is needed where every node must reach the same result, and where nothing measures the real use. An
    /// observed execution repeats one that has fit into the leader's memory.
    /// </remarks>
    internal bool EstimatesMemory =>
        !(ReplicatesEffects && Rules.MeasuresMemory && (MemoryScope.Current is not null || Hooks.Observer is not null));

    internal TemporarySchema Temporary => Hooks.Authorizer.Temporary;

    /// <inheritdoc cref="DeferredKeys.AreEnforced"/>
    internal bool EnforcesForeignKeys => DeferredKeys.AreEnforced;

    /// <summary>The agreed time zone; null if none has been agreed, in which case local time is UTC.</summary>
    internal SqlTimeZone? AgreedTimeZone { get; private set; }

    /// <summary>
    /// The committed value of <see cref="DropTableCascadeSetting"/>, for status reports. Thread-safe.
    /// </summary>
    internal bool DropTableCascade
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    internal WriterHooks Hooks { get; }

    internal WriteLimits Limits { get; }

    internal WriteClock Clock { get; }

    /// <summary>The metered SQL functions.</summary>
    internal MeteredFunctions Functions { get; }

    /// <summary>The compile costs of the schema's names.</summary>
    internal SchemaCosts Costs { get; private set; } = SchemaCosts.Empty;

    internal SqlMeasure Measure { get; }

    /// <summary>The schema's names.</summary>
    internal SchemaNames Names { get; private set; } = SchemaNames.Empty;

    /// <summary>The graph of which triggers fire which others, built on first use after each schema change.</summary>
    internal TriggerGraph TriggerGraph => _triggers.Graph ??= new TriggerGraph(Names.ObjectsWithTemporary, Costs);

    /// <summary>The savepoint around an entry.</summary>
    internal Savepoint Entry { get; }

    /// <summary>The savepoint around a request's <c>BEGIN</c> … <c>COMMIT</c>.</summary>
    internal Savepoint Transaction { get; }

    /// <summary>The savepoint around one of several standalone statements.</summary>
    internal Savepoint Single { get; }

    internal DeferredKeys DeferredKeys { get; }

    /// <summary>The limit on dirty pages in memory; null to keep as many as fit in SQLite's cache.</summary>
    internal ChangedPages? Pages { get; init; }

    /// <summary>Captures row changes; null unless they are on and the connection is the executor's.</summary>
    internal ChangeCapture? Capture { get; set; }

    internal StatementCache Cache { get; } = new(CachedStatementsMax);

    /// <summary>
    /// Whether the schema has changed since the last commit. If so, any partial rollback makes SQLite reload the
    /// schema.
    /// </summary>
    internal bool SchemaChanged { get; set; }

    /// <summary>
    /// Increases whenever the schema, statistics or time zone may have changed, which makes another connection's cached
    /// copies stale. Read only between transactions.
    /// </summary>
    internal long SchemaNumber { get; private set; }

    /// <summary>The number of rows that the last statement changed, as counted by SQLite.</summary>
    internal unsafe int Changes => Connection.Library.Changes(Connection.Handle);

    public void Dispose()
    {
        Cache.Dispose();
        Capture?.Dispose();
        Hooks.Ids?.Dispose();
        Pages?.Dispose();
        foreach (SqliteStatement statement in _own)
        {
            statement.Dispose();
        }

        Connection.Dispose();
        Functions.Dispose();
        Hooks.Dispose();
    }

    /// <summary>Sets the time zone for local time.</summary>
    internal void SetTimeZone(SqlTimeZone zone)
    {
        Connection.TimeZone = AgreedTimeZone = zone;
        SchemaNumber++;
    }

    /// <summary>Loads the agreed time zone from the database.</summary>
    internal void LoadTimeZone()
    {
        if (Rules.AgreesOnTimeZone && Setting(TimeZoneSetting) is { } zone && zone != AgreedTimeZone?.ToText())
        {
            SetTimeZone(SqlTimeZone.Parse(zone));
        }
    }

    /// <summary>Reads <see cref="DropTableCascadeSetting"/> as the current transaction sees it.</summary>
    internal bool ReadDropTableCascade() => Setting(DropTableCascadeSetting) == "1";

    /// <summary>Sets the maximum length of a string, blob or row.</summary>
    internal void LimitValues(int bytes)
    {
        Connection.LimitValues(bytes);
        Functions.LimitValues(bytes);
        Hooks.ValueBytesMax = bytes;
    }

    /// <summary>Sets the maximum length of a pattern, unless matching is charged in steps.</summary>
    internal void LimitPatterns(int bytes)
    {
        if (Limits.IsTimed)
        {
            Connection.SetLimit(FixedSettings.PatternLimit, bytes);
        }
    }

    internal SqliteStatement Own(string sql)
    {
        SqliteStatement statement = Connection.Prepare(sql);
        _own.Add(statement);
        return statement;
    }

    /// <summary>Begins a transaction.</summary>
    /// <exception cref="SqliteException">SQLite could not begin it, or an earlier file operation failed.</exception>
    internal void Begin()
    {
        ThrowIfFileFailed();
        Pages?.UpdateLimit(Connection);
        _batch.Begin.Run();
        Capture?.Begin();
    }

    /// <summary>Commits the transaction.</summary>
    /// <exception cref="SqliteException">
    /// The commit failed, or a file operation has failed since the transaction began. SQLite does not always report
    /// such a failure, which may have affected the results.
    /// </exception>
    internal void Commit()
    {
        ThrowIfFileFailed();
        DeferredKeys.Commit(_batch.Commit);
        SchemaChanged = false;
        Hooks.Merges.Forget();
    }

    /// <summary>Throws if a file operation has failed, even if SQLite ignored the failure.</summary>
    /// <exception cref="SqliteException">A file operation has failed.</exception>
    internal void ThrowIfFileFailed()
    {
        MemoryScope.ThrowIfRefused();
        if (Vfs.SawFailure)
        {
            throw new SqliteException(
                ResultCode.InputOutput,
                "I/O error on a database file; the data cached in memory may be invalid."
            );
        }
    }

    /// <summary>Rolls back the transaction, if one is open.</summary>
    internal void RollBack()
    {
        if (!Connection.IsAutocommit)
        {
            _batch.Rollback.Run();
        }

        DeferredKeys.Forget();
        Hooks.Settings.AreStale = true;

        // If a virtual table has an inner statement active, as R-trees do, OR ROLLBACK ends only the write transaction.
        // The inner statement finishes afterwards, and SQLite keeps the read transaction open until another statement
        // completes (sqlite3BtreeRollback and btreeEndTransaction in btree.c).
        if (Connection.IsReading)
        {
            Connection.Execute("PRAGMA schema_version");
        }
    }

    /// <summary>
    /// Resets <c>changes()</c> to zero by running a no-op DELETE, because SQLite has no API for that.
    /// </summary>
    internal void ResetChanges() => _row.DeleteNone.Run();

    /// <inheritdoc cref="SqliteConnection.HasOpenForeignKeys"/>
    internal bool HasOpenForeignKeys() => Connection.HasOpenForeignKeys();

    internal void SetRow(ReadOnlySpan<byte> key, ReadOnlyMemory<byte>? value)
    {
        SqliteStatement statement = value is null ? _row.Delete : _row.Set;
        statement.BindBlob(1, key);
        if (value is { } bytes)
        {
            statement.BindBlob(2, bytes.Span);
        }

        statement.Run();
    }

    internal void DeleteRows() => Connection.Execute("DELETE FROM _graft_row");

    internal void SetSetting(string name, long value)
    {
        _row.SetSetting.BindText(1, Encoding.UTF8.GetBytes(name));
        _row.SetSetting.BindInteger(2, value);
        _row.SetSetting.Run();
    }

    internal void SetSetting(string name, string value)
    {
        _row.SetSetting.BindText(1, Encoding.UTF8.GetBytes(name));
        _row.SetSetting.BindText(2, Encoding.UTF8.GetBytes(value));
        _row.SetSetting.Run();
    }

    internal void DeleteSetting(string name)
    {
        using SqliteStatement delete = Connection.Prepare("DELETE FROM _graft_setting WHERE name=?1");
        delete.BindText(1, Encoding.UTF8.GetBytes(name));
        delete.Run();
    }

    /// <summary>
    /// Returns the trigger names, excluding those shared with a view, because the authorizer reports both in the same
    /// way.
    /// </summary>
    internal IReadOnlySet<string> Triggers() =>
        _triggers.Names ??= TableShape
            .Column(
                Connection,
                "SELECT name FROM sqlite_master WHERE type='trigger' AND name NOT IN (SELECT name FROM "
                    + "sqlite_master WHERE type='view')"
            )
            .ToHashSet(StringComparer.Ordinal);

    /// <summary>Applies an account's permissions to the following statements; null lifts the restriction.</summary>
    /// <remarks>
    /// Under statement replication, such statements aren't cached, as on nodes of earlier releases: in rule sets 1 to
    /// 3, that affects the value length limit.
    /// </remarks>
    internal void LimitTo(StatementRights? rights, bool skipsCache = false)
    {
        (Hooks.Authorizer.Rights, Connection.KeepsViewsApart) = (rights, false);
        Cache.Select(rights, isPaused: skipsCache || (rights is not null && !ReplicatesEffects));
        Forbid(null);
    }

    /// <summary>Rejects the following statements that call one of the functions; null lifts the restriction.</summary>
    internal void Forbid(ClientFunctions? functions) =>
        Hooks.Authorizer.ClientFunctions = Cache.ClientFunctions = functions;

    /// <summary>
    /// Reloads the schema information: clears the statement cache, finds the virtual tables and connects them.
    /// </summary>
    internal void ReloadSchema()
    {
        SchemaObject[] objects = SchemaObject.ReadAll(Connection);
        BeginSchema(objects);
        Temporary.Reload(Connection);
        objects = [.. objects, .. Temporary.Objects];
        DeferredKeys.ScanSchema(objects);

        // Turning row changes on must not change the cost of schema statements and rollbacks.
        SchemaObject[] charged = Array.FindAll(objects, static each => !ChangeTable.Is(each.Name));
        Costs = new SchemaCosts(charged, Rules.ReadsAsSqlite, Rules.BoundsEstimates);
        Names = new SchemaNames(Connection, objects, Costs);
        Hooks.Authorizer.Names = Names;
        (string Name, string Sql)[] tables =
        [
            .. objects
                .Where(static schemaObject => schemaObject.IsVirtual)
                .Select(static schemaObject =>
                    (NameText.Of(schemaObject.Name), Encoding.UTF8.GetString(schemaObject.Sql))
                ),
        ];
        Hooks.Authorizer.SetVirtualTables(tables);
        Hooks.Authorizer.Blockers = (
            FindShadowReferences(objects),
            Rules.ChecksColumnCalls ? ColumnCalls.FindForbidden(objects) : null
        );

        Connect(Connection, tables.Select(static table => table.Name));
        Hooks.Settings.AreStale = true;
    }

    /// <summary>
    /// Like <see cref="ReloadSchema"/>, if the only change since the last reload is the creation of objects. Analyzes
    /// only those, unless they need more than an addition to the schema information.
    /// </summary>
    internal void LoadCreated()
    {
        SchemaObject[] created = SchemaObject.ReadCreated(Connection, Names.Objects.Count);

        // The costs of views can depend on the order in which they are analyzed.
        if (
            Temporary.IsUsed
            || Array.Exists(created, static each => each.IsVirtual || each.Type[0] == (byte)'v')
            || ColumnCalls.FindForbidden(created).Count > 0
        )
        {
            ReloadSchema();
            return;
        }

        SchemaObject[] objects = SchemaObject.Merge(Names.Objects, created);
        BeginSchema(objects);
        DeferredKeys.ScanCreated(created);
        Costs = new SchemaCosts(created, Rules.ReadsAsSqlite, Rules.BoundsEstimates, earlier: Costs);
        Hooks.Authorizer.Names = Names = new SchemaNames(Connection, objects, Costs, (Names, created));
        Hooks.Authorizer.Blockers = (FindShadowReferences(objects), Hooks.Authorizer.Blockers.Calls);

        // A virtual table may have lacked a table that it reads.
        Connect(Connection, Names.VirtualTables);
        Hooks.Settings.AreStale = true;
    }

    /// <summary>
    /// Connects the virtual tables. Otherwise each connects on first use, running its own inner statements.
    /// </summary>
    /// <remarks>
    /// This way the tables connect at the same point on every node, and outside the preparation of a client's
    /// statement. A table that cannot be connected reports the error when it is used.
    /// </remarks>
    internal static void Connect(SqliteConnection connection, IEnumerable<string> virtualTables)
    {
        foreach (string name in virtualTables)
        {
            byte[] read = NameText.Bytes($"SELECT 1 FROM {TableShape.Quoted(name)}");
            connection.TryPrepare(read, keep: false, out SqliteStatement? statement, out _);
            statement?.Dispose();
        }
    }

    /// <summary>Returns a setting as a string; null if it does not exist.</summary>
    internal string? Setting(string name)
    {
        using SqliteStatement read = Connection.Prepare("SELECT value FROM _graft_setting WHERE name=?1");
        read.BindText(1, Encoding.UTF8.GetBytes(name));
        return read.StepOrThrow() ? Encoding.UTF8.GetString(read.Bytes(0)) : null;
    }

    internal bool HasTable(string table)
    {
        using SqliteStatement find = Connection.Prepare(
            "SELECT 1 FROM sqlite_master WHERE type='table' AND name=?1 COLLATE NOCASE"
        );
        find.BindText(1, NameText.Bytes(table));
        return find.StepOrThrow();
    }

    /// <summary>Stores a chunk of an upload.</summary>
    internal void AddPiece(long offset, ReadOnlySpan<byte> bytes)
    {
        using SqliteStatement write = Connection.Prepare(
            "INSERT OR REPLACE INTO _graft_load(offset, bytes) VALUES(?1, ?2)"
        );
        write.BindInteger(1, offset);
        write.BindBlob(2, bytes);
        write.Run();
    }

    /// <summary>Returns the length of an already stored chunk; zero if there is none.</summary>
    internal long PieceLength(long offset)
    {
        using SqliteStatement read = Connection.Prepare("SELECT length(bytes) FROM _graft_load WHERE offset=?1");
        read.BindInteger(1, offset);
        return read.StepOrThrow() ? read.Integer(0) : 0;
    }

    /// <summary>Whether the schema has enough objects to risk a stack overflow in SQLite's compiler.</summary>
    internal bool HasTooManyObjects() =>
        Temporary.IsUsed
            ? HasTooManyObjects(
                Connection,
                "(SELECT type FROM sqlite_master UNION ALL SELECT type FROM sqlite_temp_master)"
            )
            : HasTooManyObjects(Connection);

    /// <summary>Whether a database's schema has enough objects to risk a stack overflow in SQLite's compiler.</summary>
    internal static bool HasTooManyObjects(SqliteConnection connection, string objects = "sqlite_master")
    {
        using SqliteStatement count = connection.Prepare(
            $"SELECT total(type='view'), total(type IN ('table', 'trigger')) FROM {objects}"
        );
        count.StepOrThrow();
        return count.Integer(0) > FixedSettings.ViewsMax || count.Integer(1) > FixedSettings.TablesAndTriggersMax;
    }

    /// <summary>Whether a client's object has taken a name that is reserved for Graft.</summary>
    internal bool HasReservedNameConflict() =>
        Connection.Scalar(
            $"SELECT count(*)<>{OwnNames.TableCount} + EXISTS (SELECT 1 FROM _graft_setting WHERE name="
                + $"'{ChangeTable.RetentionSetting}') FROM sqlite_master WHERE name LIKE '\\_graft\\_%' ESCAPE '\\'"
        ) != "0";

    /// <summary>The reason to reject a foreign key to one of Graft's tables; null if there is none.</summary>
    internal string? FindKeyToOwnTable()
    {
        if (!Names.MentionsInternalTables)
        {
            return null;
        }

        // Every entry starts with this statement. Nodes have always halted if it does not compile, so rejecting the key
        // in that case is safe under older rule sets too.
        using SqliteStatement? first = Connection.PrepareIfValid("DELETE FROM _graft_row WHERE 0");
        return Rules.RejectsKeysToOwnTables || first is null
            ? OwnTableReferences.Find(Connection, Names.Objects, Rules)
            : null;
    }

    /// <summary>
    /// Makes the query planner use the statistics stored in the database rather than its cached ones
    /// (docs/internals/sqlite.md, D6).
    /// </summary>
    internal void ReloadStatistics()
    {
        // ANALYZE of the schema table would also reload the statistics, but keeps the old sizes of tables that no
        // longer have any. Rolling back a schema change makes SQLite discard the whole cached schema.
        _reload.Begin();
        TouchSchema();
        _reload.Undo();
        SchemaChanged = true;
        ReloadSchema();
    }

    /// <summary>
    /// Like <see cref="ReloadStatistics"/>, but begins the transaction again, which must not have written yet. SQLite
    /// would otherwise discard the schema once more at any rollback (OP_Savepoint in vdbe.c).
    /// </summary>
    internal void RestartWithNewSchema()
    {
        TouchSchema();
        RollBack();
        Begin();
        ReloadSchema();
    }

    private void BeginSchema(SchemaObject[] objects)
    {
        SchemaNumber++;
        _triggers = default;
        Cache.Clear();
        Hooks.Ids?.Forget();
        Hooks.Observer?.SchemaChanged(objects);
        Capture?.FollowSchema(objects);
    }

    private ShadowTableReferences FindShadowReferences(SchemaObject[] objects) =>
        Rules.GuardsShadowTables && Names.VirtualTables.Count > 0
            ? ShadowTableReferences.Find(objects, EnforcesForeignKeys)
            : ShadowTableReferences.None;

    // Makes a schema change. While foreign keys are on, a foreign key to a column of sqlite_master makes every CREATE
    // fail to compile, so they are turned off if necessary.
    private void TouchSchema()
    {
        const string Create = "CREATE VIEW _graft_reload AS SELECT 1";
        Hooks.Settings.MayHaveChanged = false;
        using SqliteStatement? create = Connection.PrepareIfValid(Create);
        if (create is not null)
        {
            create.Run();
            return;
        }

        int wereOn = Connection.Scalar("PRAGMA foreign_keys") == "1" ? 1 : 0;
        Connection.Library.Configure(Connection.Handle, EnableForeignKeys, 0);
        try
        {
            Connection.Execute(Create);
        }
        finally
        {
            Connection.Library.Configure(Connection.Handle, EnableForeignKeys, wereOn);
        }
    }
}
