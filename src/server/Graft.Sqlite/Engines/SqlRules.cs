namespace Graft.Sqlite;

/// <summary>
/// A rule set: the decisions in Graft's own code that all nodes must make identically, such as which SQL is accepted,
/// how its cost is computed, and which limits apply. This type holds everything that differs between sets.
/// </summary>
/// <remarks>
/// <para>
/// Every build contains all <see cref="RuleSets"/>. The log determines which one is active for each entry
/// (docs/internals/sqlite.md, section 13).
/// </para>
/// <para>
/// To add a rule, add a property whose default is the behavior of set 1, assign the property in the newest set, and
/// check it in the code that applies the rule. A released set must never change: later rules go into the next set.
/// <c>RulesTests</c> enforces this.
/// </para>
/// </remarks>
internal sealed record SqlRules
{
    /// <summary>The set's number, starting at 1.</summary>
    public required int Number { get; init; }

    /// <summary>
    /// <c>PRAGMA foreign_keys=ON</c> is accepted, without effect, in a cluster that doesn't enforce foreign keys. Rule
    /// sets 1 to 3 reject the pragma in such a cluster.
    /// </summary>
    public bool AcceptsForeignKeysOn { get; init; }

    /// <summary>
    /// A command can name the client that sent it (<see cref="CommandSender"/>), who is authorized at the command's log
    /// position. Rule sets 1 to 3 reject such a command as unknown.
    /// </summary>
    public bool AuthorizesSenders { get; init; }

    /// <summary>
    /// A command can set the cluster-wide time zone (<see cref="SqlTimeZone"/>). Rule set 1 has no such command.
    /// </summary>
    public bool AgreesOnTimeZone { get; init; }

    /// <summary>
    /// The value limit of a statement (see the levels in <see cref="EntryMeter"/>) covers every token in the statement
    /// and in the schema, because SQLite may treat an identifier as a string. Rule sets 1 to 3 count only blobs and
    /// strings in single quotes.
    /// </summary>
    public bool ChargesForLongTokens { get; init; }

    /// <summary>
    /// If a full-text index reports corruption, the statement is retried with a higher value limit, because FTS3
    /// reports a value over the current limit as corruption. Rule sets 1 and 2 accept the first report.
    /// </summary>
    public bool ChecksLongTexts { get; init; }

    /// <summary>
    /// A request that ran with foreign keys off may leave a row in violation only if that row was already in violation.
    /// Rule set 2 compares only the number of violations per table.
    /// </summary>
    public bool ComparesBrokenRows { get; init; }

    /// <summary>
    /// The indexes of a loaded database are checked against their tables and rebuilt if they are inconsistent
    /// (<see cref="IndexRepair"/>), and all pages are checked (<see cref="PageCheck"/>). Rule sets 1 and 2 accept a
    /// database with inconsistent indexes unchanged.
    /// </summary>
    public bool ComparesIndexes { get; init; }

    /// <summary>
    /// A transaction conflicts if it has an <c>INSERT</c> without a column list and the table's columns have since
    /// changed. Rule set 2 inserts the values into the original columns.
    /// </summary>
    public bool ComparesInsertedColumns { get; init; }

    /// <summary>
    /// <c>ALTER TABLE … ADD COLUMN … CHECK (…)</c> is accepted. SQLite checks the existing rows with <c>PRAGMA
    /// quick_check</c>, which rule sets 1 and 2 reject.
    /// </summary>
    public bool ChecksAddedColumns { get; init; }

    /// <summary>
    /// Functions that accumulate strings fail as soon as their result exceeds the value limit
    /// (<see cref="CollectingFunctions"/>). Rule sets 1 and 2 use SQLite's versions, which accumulate up to 2 GiB.
    /// </summary>
    public bool BoundsCollectedTexts { get; init; }

    /// <summary>
    /// Cost estimates limit their own work (<see cref="WalkEffort"/>), the nesting of subqueries across views, and
    /// chains of generated columns. They also ignore ASCII case in names with non-ASCII letters, as SQLite does. Rule
    /// sets 1 to 3 have no such limits, miss a view that is referenced in another case, and don't count the
    /// <c>jsonb_group_*</c> and <c>ef_*</c> aggregates.
    /// </summary>
    public bool BoundsEstimates { get; init; }

    /// <summary>
    /// A statement's memory limit accounts for every frame of the triggers that the statement fires
    /// (<see cref="TriggerGraph"/>). Rule sets 1 to 3 count each trigger once, regardless of nesting.
    /// </summary>
    public bool BoundsTriggerMemory { get; init; }

    /// <summary>
    /// A table belongs to a virtual table only if the virtual table's module uses a shadow table with that name. Rule
    /// sets 1 to 3 mistake a table <c>places_stat</c> for part of a full-text index if there is an R-tree named
    /// <c>places</c>.
    /// </summary>
    public bool MatchesShadowTablesByModule { get; init; }

    /// <summary>
    /// No foreign key may refer to one of Graft's internal tables (<see cref="OwnTableReferences"/>). Rule sets 1 to 3
    /// accept such a key unless it prevents the next commit.
    /// </summary>
    public bool RejectsKeysToOwnTables { get; init; }

    /// <summary>
    /// A table named like a pragma function doesn't affect Graft's own SQL (<see cref="PragmaFunctions"/>). Under rule
    /// sets 1 to 3 such a table can make a request or a load fail.
    /// </summary>
    public bool QualifiesPragmaFunctions { get; init; }

    /// <summary>
    /// A load accepts a full-text index that SQLite can't compare with its content, for example because the index names
    /// an unknown <c>uncompress</c> function. Rule set 3 rejects such a database as corrupt.
    /// </summary>
    public bool LoadsUncheckableIndexes { get; init; }

    /// <summary>
    /// A write to a virtual table is rejected if a foreign key, index or trigger on a shadow table makes the write
    /// unsafe (<see cref="ShadowTableReferences"/>). A write that violates a permitted foreign key is undone
    /// completely. Rule sets 1 to 3 leave both cases to SQLite.
    /// </summary>
    public bool GuardsShadowTables { get; init; }

    /// <summary>
    /// Rows can't be written to a table whose definition calls <c>rtreecheck</c> or a function of Geopoly
    /// (<see cref="ColumnCalls"/>). Rule sets 1 to 3 run such calls without charging for them.
    /// </summary>
    public bool ChecksColumnCalls { get; init; }

    /// <summary>
    /// <c>DROP TABLE sqlite_stat1</c> is accepted, because tools that drop all tables send this statement. Rule set 1
    /// rejects it.
    /// </summary>
    public bool DropsStatistics { get; init; }

    /// <summary>
    /// <c>DROP TABLE</c> neither changes nor checks the rows that reference the table, unless the cluster setting
    /// <c>drop-table-cascade</c> is on. Rule sets 1 to 3 always run SQLite's implicit <c>DELETE</c> and lack the
    /// setting.
    /// </summary>
    public bool DropsWithoutCascade { get; init; }

    /// <summary>
    /// Statements may specify an expected row count (<see cref="SqlStatement.ExpectedRowCount"/>). Rule set 1 treats a
    /// command with such counts as malformed.
    /// </summary>
    public bool ExpectsRowCounts { get; init; }

    /// <summary>
    /// <c>now</c> returns to the correct time after a leader's clock has been ahead. In rule set 2, <c>now</c> never
    /// goes backward, and stalls until the clocks catch up.
    /// </summary>
    public bool FollowsClock { get; init; }

    /// <summary>
    /// The maximum number of arguments to a function. Older SQLite versions allow only 127. Newer versions store the
    /// count in more than 7 bits and allow 1,000 (SQLITE_MAX_FUNCTION_ARG in sqliteLimit.h).
    /// </summary>
    public int FunctionArgumentsMax { get; init; } = 127;

    /// <summary>
    /// The decimal functions that EF Core requires, and the collation <c>EF_DECIMAL</c>, are available
    /// (<see cref="DecimalFunctions"/>). Rule set 1 has none of them.
    /// </summary>
    public bool HasDecimals { get; init; }

    /// <summary>
    /// <c>'localtime'</c> and <c>'utc'</c> are accepted. Local time is UTC until the cluster agrees on a time zone.
    /// Rule set 1 rejects them.
    /// </summary>
    public bool HasLocalTime { get; init; }

    /// <summary>
    /// Errors hide the text of a <c>CHECK</c> constraint from an account that has write access to the table but no read
    /// access. Rule set 2 shows the text.
    /// </summary>
    public bool HidesConditions { get; init; }

    /// <summary>
    /// <c>substr(x, start)</c> extends to the end of the string (<see cref="SubstringFunction"/>). In rule sets 1 and 2
    /// the result has at most as many characters as the current value limit has bytes, and is empty if the start is
    /// further than that from the end.
    /// </summary>
    public bool HasOwnSubstring { get; init; }

    /// <summary>
    /// Graft's internal tables are hidden from the schema in writes, as they are in queries
    /// (<see cref="VisibleSchema"/>). Rule set 1 shows them.
    /// </summary>
    public bool HidesOwnTables { get; init; }

    /// <summary>
    /// Among the standalone statements of a request, violations that one statement fixes do not offset violations that
    /// a later one introduces. In rule sets 1 and 2 they do, for deferred foreign keys.
    /// </summary>
    public bool JudgesKeysByStatement { get; init; }

    /// <summary>
    /// A statement from an account with per-table permissions is authorized based on the tables that its bytecode opens
    /// (<see cref="BytecodePermissionCheck"/>), and no statement may open an internal table. Rule set 1 relies on the
    /// authorizer callbacks (<see cref="AuthorizerPermissionCheck"/>), which are incomplete.
    /// </summary>
    public bool JudgesOpenedTables { get; init; }

    /// <summary>
    /// A statement is retried with a higher value limit if the limit made a full-text index lose a block
    /// (<see cref="FtsSegmentLossDetector"/>). In rule sets 1 and 2 the block stays lost.
    /// </summary>
    public bool KeepsLongPieces { get; init; }

    /// <summary>
    /// If a statement fails in an interactive transaction, the later calls cost the same at commit as they did on the
    /// originating node. In rule set 2 they may cost more, as if their values were as long as the failed statement's.
    /// </summary>
    public bool KeepsLevels { get; init; }

    /// <summary>
    /// In a write, <c>fts5_locale</c> is accepted only as a column value of a row inserted into an FTS5 table
    /// (<see cref="LocaleCalls"/>). The function's result starts with random per-connection bytes, which rule sets 1
    /// and 2 store in any table.
    /// </summary>
    public bool KeepsLocalesInIndexes { get; init; }

    /// <summary>
    /// Converting a loaded database to 4 KiB pages preserves rowids. Rule set 1 renumbers the rows of a table that has
    /// neither an INTEGER PRIMARY KEY nor an index.
    /// </summary>
    public bool KeepsRowIds { get; init; }

    /// <summary>
    /// <c>sqlite_stat4</c> and similar tables, which not every SQLite build creates, are dropped from a loaded
    /// database. Rule set 1 rejects a database that has them.
    /// </summary>
    public bool LeavesOutStatistics { get; init; }

    /// <summary>
    /// A database can be loaded even if one of its virtual tables cannot be opened, such as a full-text index whose
    /// content table is missing. Rule set 1 rejects the database if SQLite's check opens such tables.
    /// </summary>
    public bool LeavesUnopenedIndexes { get; init; }

    /// <summary>
    /// Graft's replacements for SQLite's JSON functions carry the same flags as the originals (SQLITE_SUBTYPE,
    /// SQLITE_RESULT_SUBTYPE). SQLite then does not read their results from an index where the JSON subtype matters.
    /// Rule set 1 omits the flags, so JSON read from an index becomes a quoted string.
    /// </summary>
    public bool MarksSubtypes { get; init; }

    /// <summary>Under effects replication, a request's <see cref="ConnectionState"/> is used and returned.</summary>
    public bool CarriesConnections { get; init; }

    /// <summary>A commit may have the flag <see cref="TransactionHead.IsCheap"/>, which rule set 4 rejects.</summary>
    public bool MarksCheapCommits { get; init; }

    /// <summary>
    /// Compile cost is measured on the same tokens and names that SQLite finds in the SQL
    /// (<see cref="ExpansionWalk"/>), and generated columns are charged for their expressions. Rule sets 1 and 2
    /// tokenize some SQL differently, such as <c>:p(;)</c>, and so find different words.
    /// </summary>
    public bool ReadsAsSqlite { get; init; }

    /// <summary>
    /// An FTS3 or FTS4 index merges only on an explicit command, even in a loaded database (<see cref="IndexMerges"/>).
    /// In rule sets 1 and 2 such an index may merge at the end of a batch, and batch boundaries differ between nodes.
    /// </summary>
    public bool MergesByCommand { get; init; }

    /// <summary>
    /// A statement that SQLite rejects is prepared a second time, because SQLite's errors about a view may depend on
    /// the connection's history. For the same reason, <see cref="ViewColumns.ComputeAll"/> runs before <c>ALTER
    /// TABLE</c>. Rule sets 1 and 2 use the first attempt.
    /// </summary>
    public bool PreparesTwice { get; init; }

    /// <summary>
    /// The module of a virtual table is parsed from the table's SQL with SQLite's grammar. Rule set 1 searches for
    /// substrings, so it finds <c>USING</c> in a table named <c>housing</c>, and mistakes an R-tree named <c>gifts</c>
    /// for a full-text index.
    /// </summary>
    public bool ReadsVirtualTables { get; init; }

    /// <summary>
    /// <c>fts5_locale</c> is an error in a column default (<see cref="LocaleFunction"/>), and in a <c>UNION</c> that
    /// sorts by its result (<see cref="LocaleCalls"/>). Rule set 3 accepts both.
    /// </summary>
    public bool RestrictsLocales { get; init; }

    /// <summary>
    /// A request whose <c>COMMIT</c> fails on a deferred foreign key is refused with that error. Rule sets 1 to 3
    /// report a missing <c>COMMIT</c>, because the transaction is still open.
    /// </summary>
    public bool ReportsFailedCommits { get; init; }

    /// <summary>
    /// After a request has attempted a schema change, each rollback within that request reloads the planner's row
    /// estimates. In rule sets 1 to 3, the query plans after a failed schema change can depend on earlier entries of
    /// the batch, so nodes apply such a request in a transaction of its own.
    /// </summary>
    public bool ResetsEstimatesOnRollback { get; init; }

    /// <summary>Results use the current error messages instead of the frozen wording of rule sets 1 to 3.</summary>
    public bool HasStandardErrors { get; init; }

    /// <summary>
    /// The maximum length of a statement in bytes. A blob literal takes twice the blob's size in the SQL text.
    /// </summary>
    public int SqlBytesMax { get; init; } = 1 << 20;

    /// <summary>
    /// The number of steps that count as one in <c>CREATE INDEX</c>, <c>REINDEX</c>, <c>ANALYZE</c>, <c>ALTER
    /// TABLE</c>, and the foreign key check after a request that ran with foreign keys off. This work cannot be split
    /// into smaller statements, and its cost depends on the existing rows. The largest budget times this value must fit
    /// SQLite's 32-bit step counter.
    /// </summary>
    public int StepsOfUpkeep { get; init; } = 1;

    /// <summary>
    /// <c>PRAGMA foreign_keys</c> applies to the rest of the request, which then becomes atomic. Rule set 1 rejects the
    /// pragma.
    /// </summary>
    public bool SwitchesForeignKeys { get; init; }

    /// <summary>
    /// The parameters <c>graft_last_insert_rowid</c> and <c>graft_changes</c> of a request's first item set the initial
    /// values of <c>last_insert_rowid()</c> and <c>changes()</c>. Rule set 2 ignores them.
    /// </summary>
    public bool TakesCounters { get; init; }

    /// <summary>
    /// A request that is too large for one log entry may be sent in parts (<see cref="CommandParts"/>). Rule set 1 has
    /// no such commands.
    /// </summary>
    public bool TakesParts { get; init; }

    /// <summary>
    /// Pragmas that are no-ops here, such as <c>busy_timeout</c>, are accepted. Rule set 1 rejects them.
    /// </summary>
    public bool TakesSettings { get; init; }

    /// <summary>
    /// An interactive transaction is committed by one command that contains all its calls. Rule set 1 has no such
    /// command.
    /// </summary>
    public bool TakesTransactions { get; init; }

    /// <summary>
    /// <c>PRAGMA journal_mode=WAL</c> returns <c>wal</c>. In rule sets 1 and 2 the pragma returns no rows.
    /// </summary>
    public bool TellsJournal { get; init; }

    /// <summary>
    /// A query in an interactive transaction may call functions whose results can differ between nodes, such as
    /// <c>pow</c> and <c>regexp</c> (<see cref="RecordedFunctionResults"/>). Rule set 2 rejects these functions in such
    /// queries as well as in writes.
    /// </summary>
    public bool TellsResults { get; init; }

    /// <summary>
    /// Views and triggers may call full-text functions and read table-valued pragmas (<see cref="SchemaFunctions"/>).
    /// Rule set 1 rejects both.
    /// </summary>
    public bool TrustsSchema { get; init; }

    /// <summary>
    /// A failed statement has no effect, unless it uses <c>OR FAIL</c> or <c>RAISE(FAIL)</c>. Rule sets 1 and 2 keep
    /// the partial changes that SQLite keeps inside a transaction, such as the first rows of an <c>INSERT</c> into a
    /// STRICT table.
    /// </summary>
    public bool UndoesWholeStatements { get; init; }

    /// <summary>
    /// The highest level of <see cref="EntryMeter"/>, which limits the size of a written value or row: 4 MiB at level
    /// 5, 64 MiB at level 7.
    /// </summary>
    public int ValueLevelMax { get; init; } = 5;

    /// <summary>Whether the cluster may switch to effects replication, which all members then support.</summary>
    public bool AllowsEffects { get; init; }

    /// <summary>The error for a write's oversized result doesn't suggest raising a fixed limit.</summary>
    public bool ExplainsResultLimit { get; init; }

    /// <summary>Under effects replication, a node's memory budget replaces the estimates of memory use.</summary>
    public bool MeasuresMemory { get; init; }

    /// <summary>Row changes describe renames in full, and webhooks can have size limits and copies of rows.</summary>
    public bool ExtendsRowChanges { get; init; }

    /// <summary>A command can change a <see cref="ClusterSetting"/>.</summary>
    public bool HasClusterSettings { get; init; }

    /// <summary><see cref="HidesOwnTables"/> also applies to <c>pragma_table_list()</c> with parentheses.</summary>
    public bool HidesTablesFromEmptyCall { get; init; }

    /// <summary>A database can enable extensions, and a missing module has its own error.</summary>
    public bool LoadsExtensions { get; init; }

    /// <summary>Under effects replication, writes can call the UUID functions, and the log records the seed.</summary>
    public bool HasUuids { get; init; }

    /// <summary>A command can update the query planner's statistics.</summary>
    public bool UpdatesStatistics { get; init; }

    /// <summary>The cluster may create named databases, which all members then support.</summary>
    public bool HasNamedDatabases { get; init; }

    /// <summary>
    /// After writes with foreign keys off and without a schema change, only the affected rows are checked
    /// (<see cref="ForeignKeyGraph"/>). Earlier sets charge for a check of all tables, and may repeat the violations of
    /// a failed commit after the transaction has repaired them.
    /// </summary>
    public bool ChecksAffectedKeys { get; init; }

    /// <summary>
    /// A rollback also resets the options of FTS5 indexes (<see cref="IndexSettings.MayHaveChanged"/>). In earlier sets
    /// under statement replication, later entries use such an option until their node reloads its schema.
    /// </summary>
    public bool ResetsIndexOptions { get; init; }

    /// <summary>Under effects replication, each call has its own time, and times follow the commit order.</summary>
    public bool OrdersTimes { get; init; }

    /// <summary>The creation of a database carries the cluster's limit, and the random start of its IDs.</summary>
    public bool HasUniqueDatabaseIds { get; init; }

    /// <summary>A database can be created as a copy, which stays closed until it is complete.</summary>
    public bool CopiesDatabases { get; init; }

    /// <summary>
    /// An extension can be enabled without its unsupported functions, and with declarations. Earlier sets accept only
    /// whole extensions that share no name.
    /// </summary>
    public bool FiltersExtensions { get; init; }

    /// <summary>
    /// An integrity check continues if the 100 faults after which SQLite stops are all ignored. Where it can't, all
    /// indexes are rebuilt. Earlier sets treat such a database as intact.
    /// </summary>
    public bool ChecksPastIgnoredFaults { get; init; }

    /// <summary>
    /// A load accepts other values in a <c>BLOB</c> column of a <c>STRICT</c> table, because plain SQL can store them
    /// and a backup may contain them. Earlier sets reject the file.
    /// </summary>
    public bool LoadsMistypedBlobs { get; init; }

    /// <summary>The default database has the setting <see cref="DefaultMaxSize"/>.</summary>
    public bool HasDefaultMaxSize { get; init; }

    /// <summary>A named database rejects the permission <c>backup</c>. Earlier sets store it.</summary>
    public bool ConfinesBackupPermission { get; init; }

    /// <summary>
    /// A SQL text stops at its first error. An error inside a request's transaction rolls that transaction back and
    /// stops the request, and a request can use savepoints. Earlier sets continue, and commit the other statements.
    /// </summary>
    public bool AbortsFailedTransactions { get; init; }

    /// <summary>
    /// After a failed statement, <c>DROP TABLE</c> and <c>DROP COLUMN</c> fail and stop the request or call. Earlier
    /// sets run them.
    /// </summary>
    public bool RefusesDropsAfterFailure { get; init; }

    /// <summary>
    /// An item of a strict request that has surplus values fails before it runs. Earlier sets run the item, keep its
    /// changes, and add the error afterwards.
    /// </summary>
    public bool ChecksValuesFirst { get; init; }

    /// <summary>
    /// A session stores a digest of each request, and a different request with the same sequence number is rejected.
    /// Under earlier sets, that request gets the first one's result.
    /// </summary>
    public bool ComparesRequests { get; init; }

    /// <summary>
    /// A load rejects a value of the wrong type wherever it is. Earlier sets accept one that follows the 100 faults
    /// after which SQLite stops, if all of those are ignored.
    /// </summary>
    public bool ChecksAllValueTypes { get; init; }

    /// <summary>A request can be a dry run. Earlier sets refuse such a request as malformed.</summary>
    public bool HasDryRuns { get; init; }

    /// <summary>
    /// The parts of effects can contain a large commit (<see cref="CommitHandle"/>). Under earlier sets, the commit is
    /// sent in parts that are stored in the database, and is always replayed.
    /// </summary>
    public bool HasCommitHandles { get; init; }

    /// <summary>A request can have <see cref="ClientFunctions"/>. Earlier sets refuse such a request.</summary>
    public bool HasClientFunctions { get; init; }

    /// <summary>The error for a pragma that can invalidate rows or indexes gives that reason.</summary>
    public bool ExplainsUnsafePragmas { get; init; }

    /// <summary>Statements and schemas can call the <see cref="DjangoFunctions"/>. Earlier sets lack them.</summary>
    public bool HasDjangoFunctions { get; init; }

    /// <summary>
    /// <see cref="ChecksAffectedKeys"/> also applies to schema changes, bulk writes and deleted parent rows. Earlier
    /// sets charge for a check of all tables, or of whole child tables.
    /// </summary>
    public bool NarrowsKeyChecks { get; init; }

    /// <summary>The error for an oversized value or row names the limit.</summary>
    public bool ExplainsValueLimit { get; init; }

    /// <summary>
    /// A statement with <see cref="SqlCost.HasDeepSubqueries"/> is rejected. <see cref="BoundsEstimates"/> alone misses
    /// the subqueries of a view or common table expression that it has already measured.
    /// </summary>
    public bool LimitsNesting { get; init; }

    /// <summary>The pragmas and cluster settings that this set adds, so that they are part of its name.</summary>
    public string Additions =>
        string.Join(
            ' ',
            PragmaDefinition
                .All.Where(each => each.FirstRuleSet == Number)
                .Select(static each => each.Name)
                .Concat(ClusterSetting.All.Where(each => each.FirstRuleSet == Number).Select(static each => each.Key))
        );

    /// <summary>The highest command kind that this set supports.</summary>
    internal SqlCommandKind LastCommand =>
        HasNamedDatabases ? SqlCommandKind.Database
        : UpdatesStatistics ? SqlCommandKind.Optimize
        : HasClusterSettings ? SqlCommandKind.Setting
        : AllowsEffects ? SqlCommandKind.Webhooks
        : DropsWithoutCascade ? SqlCommandKind.DropTableCascade
        : TakesTransactions ? SqlCommandKind.Transaction
        : AgreesOnTimeZone ? SqlCommandKind.TimeZone
        : TakesParts ? SqlCommandKind.PartsEnd
        : SqlCommandKind.LoadRun;

    /// <summary>The name by which nodes identify a released set; null for an unreleased set.</summary>
    internal string? ReleasedAs { get; init; }

    /// <summary>
    /// A suffix for <see cref="ReleasedAs"/>, used if the library has functions that SQLite 3.35 lacks. Only rule set 1
    /// has one.
    /// </summary>
    internal string ReleasedForNewer { get; init; } = "";

    /// <summary>
    /// Returns the name by which nodes identify the set. The name of an unreleased set lists all properties, so that a
    /// build with different rules is detected.
    /// </summary>
    internal string NameFor(SqliteLibrary library) =>
        ReleasedAs is null ? ToString() : ReleasedAs + (library.HasNewerFunctions ? ReleasedForNewer : "");
}
