using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The error messages for rejected statements and commands.</summary>
/// <remarks>
/// The result of a write is replicated state, so its message must be identical on every node. Code that applies an
/// entry, or runs a transaction that will be replayed, gets the catalog from <see cref="For"/>. All other code uses
/// <see cref="Standard"/>. A virtual member has a frozen counterpart in <see cref="ReleasedSqlErrors"/>. Later rule
/// sets were released with the wording of this class, so CONTRIBUTING.md describes how to reword a message.
/// </remarks>
internal partial class SqlErrors
{
    internal const string GeneratedColumnsTooDeep =
        "the request is too expensive: a chain of generated columns that refer to each other has more than 10,000 "
        + "tokens; compute some of them in the application. Nothing was applied";

    internal const string SubqueriesTooDeep =
        "the request is too expensive: with its views and common table expressions, subqueries are nested more than "
        + "5,000 levels deep; store intermediate results in a table";

    private protected SqlErrors() { }

    /// <summary>The current wording.</summary>
    internal static SqlErrors Standard { get; } = new();

    /// <summary>Returns the wording that a rule set requires.</summary>
    internal static SqlErrors For(SqlRules rules) =>
        rules.ExplainsResultLimit ? FifthSqlErrors.Instance
        : rules.HasStandardErrors ? Standard
        : rules.Number == RuleSets.First.Number ? ReleasedSqlErrors.First
        : ReleasedSqlErrors.SecondAndThird;

    /// <summary>The command that switches to effects replication was applied as an ordinary command.</summary>
    internal static string NoExecutor =>
        "can't switch to effects replication: the leader's state machine is wrapped or driven by the application, and "
        + "supports only statement replication";

    /// <summary>The leader's executor threw an unexpected exception.</summary>
    internal static string ExecutorFailed(Exception exception) =>
        $"the request failed because of an internal error in Graft ({exception.GetType().Name}: {exception.Message}). "
        + "Nothing was applied; please report the request";

    /// <summary>The structure of the database is damaged on every node.</summary>
    internal static string Damaged(string error) =>
        $"the database is damaged: {error}. Nothing was applied. Restore the database from a backup or the archive";

    internal static string LeaderLacksEngine(string? engine) =>
        $"can't switch to {engine}, because the leader wasn't started with that library";

    /// <summary>A statement that Graft runs to check a request has failed on the client's schema.</summary>
    internal static string UncheckableSchema(string error) =>
        $"Graft can't check the request against this schema: {error}. Rename or correct the object that this error "
        + "names. Nothing was applied";

    /// <summary>
    /// Returns SQLite's error, or our more specific one if SQLite's only reports an authorizer denial. A virtual table
    /// may tolerate a denial of one of its inner statements, in which case the denial is not the error.
    /// </summary>
    internal (int Code, string Message) Translate(int code, string message, string? refusal) =>
        refusal is not null
        && (
            ResultCode.Primary(code) == ResultCode.Authorization
            || message.StartsWith("not authorized", StringComparison.Ordinal)
            // The inner statements that ALTER TABLE compiles fail with only this generic message.
            || message == "SQL logic error"
        )
            ? (refusal == QueryErrors.ReadOnly ? ResultCode.ReadOnly : ResultCode.Authorization, refusal)
        : message == "local time unavailable" ? (code, LocalTimeNotAllowed)
        : (code, code == ResultCode.CorruptSequence ? InvalidSequenceTable : message);

    /// <summary>Adds to an error that the whole request was rolled back.</summary>
    internal virtual string NotApplied(string error) => $"{error}. Nothing was applied";

    // Unsupported SQL

    internal virtual string AttachNotAllowed =>
        "ATTACH and DETACH aren't allowed because Graft replicates a single database file; "
        + "move the tables into this database, or join the data in the client";

    internal virtual string VacuumNotAlone =>
        "VACUUM must be the only statement in its request and can't run in a transaction. "
        + "VACUUM INTO isn't allowed; take a backup instead";

    internal virtual string TemporaryObject =>
        $"a temporary table, view or trigger {NeedsEffects}, or use a regular one";

    internal virtual string ReservedName => "names that begin with _graft_ are reserved for Graft";

    internal virtual string ReservedFunction => "the function graft_id is reserved for Graft";

    internal virtual string DropStatistics =>
        "dropping a statistics table isn't allowed because query plans would differ between nodes; "
        + "delete its rows instead";

    internal virtual string ExplainInWrite =>
        "EXPLAIN isn't allowed in a write because its output differs between connections; send it as a query. "
        + $"EXPLAIN QUERY PLAN in a write {NeedsEffects}, if the cluster hasn't switched yet";

    internal virtual string RowValueUpdateFrom =>
        "UPDATE … SET (columns)=(SELECT …) isn't allowed with a FROM clause because it can crash SQLite; "
        + "select the values in the FROM clause. Nothing was applied";

    internal virtual string ViewRowId => "RETURNING can't return a rowid from a view; return one of the view's columns";

    internal virtual string SchemaCopy =>
        $"copying rootpage from sqlite_master {NeedsEffects}, or select the other columns by name";

    internal virtual string MaximumRowId =>
        "the maximum rowid, 9223372036854775807, isn't allowed because SQLite would then choose rowids at random; "
        + "use a smaller rowid. Nothing was applied";

    internal virtual string Automerge =>
        "the FTS4 option automerge isn't allowed because an index keeps it even after a rollback; "
        + "use 'merge=X,Y', 'optimize' or FTS5. Nothing was applied";

    internal virtual string DecimalCollationInSchema =>
        "the collation EF_DECIMAL isn't allowed in a schema because other programs couldn't use a backup without "
        + "it; specify it in statements instead";

    internal virtual string NulCharacter =>
        "the SQL contains a NUL character, after which SQLite would ignore the rest; remove it";

    internal virtual string TooManyParameterValues => "more values were supplied than the SQL has parameters";

    internal virtual string MissingParameterValue(int position) =>
        $"parameter {position} has no value: the SQL has more parameters than values";

    internal virtual string NodeLocalTable(string table) =>
        $"{table} isn't allowed in a write because it describes one node's file or connection; use it in a query";

    internal virtual string ShadowTable(string name) =>
        $"table {name} may not be modified: it is a shadow table of a virtual table";

    internal virtual string ModuleNotAllowed(string name) =>
        $"the module {name} isn't allowed because it reads one node's file or connection, or can't be interrupted";

    internal static string ReservedByVectorTable(string name) =>
        $"this vec0 table reserves the name {name}, which is already in use; choose another name for one of them";

    internal static string RenamedVectorTable =>
        "a vec0 table can't be renamed, because sqlite-vec would lose its shadow tables; copy the rows to a new table";

    internal static string ModuleMissing(string name) =>
        $"the module {name} is missing, because no enabled extension provides it; see graft help extensions";

    internal virtual string InvalidVirtualTableRow(string name) =>
        $"the sqlite_schema row for {name} must define a new virtual table";

    internal virtual string TableExists(string name) => $"table {name} already exists. Nothing was applied";

    // Functions

    internal virtual string LoadsCode(string function) =>
        $"{function} isn't allowed because all nodes must run the same code; "
        + "use an extension that is built into SQLite";

    internal virtual string Uninterruptible(string function) =>
        $"{function} isn't allowed because it can't be interrupted and large polygons would block the node; "
        + "use an R-tree to find overlaps";

    internal virtual string InexactFunction(string function) =>
        $"{function} isn't allowed in a write because its last digits can differ between machines. Such a write "
        + $"{NeedsEffects}, or compute the value in a query";

    internal virtual string LocaleNotAllowed =>
        "fts5_locale isn't allowed here because its result differs between nodes; "
        + "in a write, use it only in an INSERT into a full-text index";

    internal virtual string RegexpInWriteOrTransaction =>
        "regexp isn't allowed in a write or a transaction because its result can differ between .NET versions; "
        + "find the keys with a query and write by key";

    internal virtual string RegexpInWrite =>
        "regexp isn't allowed in a write because the step budget can't limit its running time; "
        + "find the keys with a query and write by key";

    internal virtual string RegexpInputTooLarge(int inputMebibytes, int patternBytes) =>
        $"regexp input must not exceed {inputMebibytes} MiB, and the pattern must not exceed {patternBytes} bytes";

    internal virtual string RegexpTimeout(double seconds) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"regexp timed out after {seconds} s on one value; use a simpler pattern"
        );

    internal const string RegexpMemory =
        "regexp could use too much memory for this pattern and input; use fewer repeated groups";

    internal virtual string LocalTimeNotAllowed =>
        "local time isn't allowed because nodes may be in different time zones; use UTC and convert it in the client";

    internal virtual string TooManyJsonPaths =>
        "json_extract, json_remove and json_replace accept at most 127 arguments; use several calls, or json_each";

    internal virtual string JsonPathTooLong(string function, int bytes) =>
        $"a JSON path in {function} must not exceed {bytes} bytes";

    internal virtual string FunctionOverBudget(string function) => $"{function} would exceed the step budget";

    internal virtual string RecordingOverBudget => "recording function results would exceed the step budget";

    internal virtual string DecimalsOverBudget => "decimal functions would exceed the step budget";

    // Pragmas and foreign keys

    internal virtual string PragmaNotAllowed(string name) =>
        $"PRAGMA {name} isn't allowed here: it is a cluster-wide setting, is specific to one node, or has no "
        + "lasting effect";

    internal static string UnsafePragma(string name) =>
        $"PRAGMA {name} isn't allowed here: rows and indexes written with this setting can be invalid for all other "
        + "connections; remove the pragma"
        + (name.EndsWith("like", StringComparison.OrdinalIgnoreCase) ? ", and use GLOB to match with case" : "");

    internal virtual string InvalidForeignKeysValue => "PRAGMA foreign_keys must be set to ON or OFF";

    internal virtual string ForeignKeysPragmaTooLate =>
        "PRAGMA foreign_keys isn't allowed while a foreign key is violated; "
        + "put it before the statements that it applies to";

    internal virtual string DeferPragmaTooLate =>
        "PRAGMA defer_foreign_keys isn't allowed while a foreign key is violated; "
        + "put it before the statements that it applies to";

    internal virtual string ForeignKeysPragmaAlone =>
        "PRAGMA foreign_keys=OFF lasts for one request; send it in the same request, before the statements "
        + "that it applies to";

    internal virtual string RecursiveTriggersPragmaAlone =>
        "PRAGMA recursive_triggers=ON lasts for one request; send it in the same request, before the statements "
        + "that it applies to, or use INSERT … ON CONFLICT … DO UPDATE instead of INSERT OR REPLACE";

    internal virtual string ForeignKeysDisabled =>
        "foreign keys can't be enabled because this cluster was created without them";

    internal virtual string MissingParentRows(string table, string parent) =>
        $"rows in {table} would reference missing rows in {parent}";

    internal virtual string UncheckableForeignKey(string table, string error) =>
        $"a foreign key of {table} can't be checked: {error}";

    internal virtual string NewViolations(long count, string description) =>
        $"{SqliteMessages.ForeignKey}: {description} (new violations: {count})";

    // Transactions

    internal virtual string BeginWithoutCommit =>
        "BEGIN without COMMIT. Send the whole transaction in one request, or use an interactive transaction (graft "
        + "sql, a client library, or POST /api/v1/transactions). Nothing was applied";

    internal static string SavepointWithoutRelease =>
        "SAVEPOINT without RELEASE. Send the whole transaction in one request, or use an interactive transaction "
        + "(graft sql, a client library, or POST /api/v1/transactions). Nothing was applied";

    internal static string InStatement(string error, int number, string sql) =>
        string.Create(CultureInfo.InvariantCulture, $"{error}{StatementPrefix}{number} of the script: {sql})");

    /// <summary>Removes the user's SQL that <see cref="InStatement"/> has appended to an error.</summary>
    internal static string WithoutStatement(string text) => text.Split(StatementPrefix, 2)[0];

    private static string StatementPrefix => " (in statement ";

    internal static string RolledBack => "the transaction was rolled back, and the rest of the request didn't run";

    internal static string DropAfterFailure =>
        "DROP TABLE and DROP COLUMN aren't allowed after a failed statement, which may have been meant to copy the "
        + "data. The rest of the request didn't run; correct that statement, or send the drop in its own request";

    internal virtual string SavepointNotAllowed =>
        "SAVEPOINT, RELEASE and ROLLBACK TO aren't allowed outside an interactive transaction; "
        + "make the request atomic, or send BEGIN … COMMIT in one request";

    internal virtual string SavepointWithRowCounts =>
        "savepoint statements aren't allowed in a request with expected row counts, which is rolled back as a "
        + "whole; send them in a separate request";

    internal virtual string ReservedSavepoint => "savepoint names that begin with graft_ are reserved for Graft";

    internal static string DryRun => "the request was a dry run, and was rolled back";

    internal virtual string CommitNotAlone =>
        "in an interactive transaction, COMMIT and ROLLBACK must be sent on their own; "
        + "over HTTP, use POST /api/v1/transactions/commit or DELETE /api/v1/transactions";

    internal virtual string RowCountMismatch(SqlRowCountMismatch mismatch) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"expected a row count of {mismatch.Expected}, but it was {mismatch.Actual}. Nothing was applied"
        );

    /// <summary>A transaction's replay from the log gave a different result than on the originating node.</summary>
    /// <param name="call">
    /// The zero-based index of the call that differed; <paramref name="calls"/> for the commit.
    /// </param>
    /// <param name="calls">The number of calls.</param>
    internal virtual string ResultConflict(int call, int calls) =>
        $"conflict: a concurrent write changed the result of {(call < calls ? CallName(call, calls) : "COMMIT")}. "
        + "Nothing was applied; retry the transaction";

    internal virtual string RowIdConflict(string table) =>
        $"conflict: a concurrent write inserted rows into {table} with the ids that this transaction generated. "
        + "Nothing was applied; retry the transaction";

    internal static string TimeConflict(int call, int calls) =>
        $"conflict: {CallName(call, calls)} used the current time, and a concurrent write has since committed a later "
        + "time. Nothing was applied; retry the transaction";

    internal virtual string TransactionTooOld(double minutes) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"conflict: the transaction began more than {minutes} minutes ago. Nothing was applied; "
                + $"retry the transaction"
        );

    internal virtual string ClockAhead(double seconds) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"the clock of the node where the transaction began is {seconds} seconds ahead; "
                + $"synchronize the clocks and retry"
        );

    internal virtual string NoSpaceForResult =>
        "this node doesn't have enough space for the result; select less data at a time. "
        + "The transaction was rolled back";

    // Limits

    internal virtual string OverBudget(long steps) =>
        $"the request is too expensive: it exceeded its budget of {steps} steps (large values cost extra steps); "
        + "do less in one request"
        + (steps < SqlRequest.StepBudgetMax ? ", or raise the budget (step_budget over HTTP)" : "")
        + ". Nothing was applied";

    internal static string OverStandardBudget(long steps, string flag = "") =>
        $"the request is too expensive: it exceeded its budget of {steps} steps (large values cost extra steps); "
        + "do less in one request"
        + (steps < SqlRequest.StepBudgetMax ? ", raise the budget (step_budget over HTTP)" : "")
        + $", or limit writes by time instead with 'graft configuration set write-time-limit=60s{flag}', which "
        + "requires effects replication. Nothing was applied";

    internal virtual string NestedTooDeeply =>
        "the request is too expensive: views or common table expressions are nested more than 1,000 levels deep; "
        + "store intermediate results in a table. Nothing was applied";

    internal virtual string ViewTooExpensive =>
        "the request is too expensive: a view or generated column expands to millions of tokens; "
        + "store its result in a table. Nothing was applied";

    internal virtual string ValuesTooLarge(long words, int bytes) =>
        $"the request is too expensive: a statement of {words} tokens, including its tables and views, is limited "
        + $"to values of {bytes} bytes to bound its memory use; use large values in shorter statements. "
        + "Nothing was applied";

    internal virtual string ResultTooLarge(int bytes) =>
        $"the result would exceed {bytes} bytes; return less data, or raise the limit. Nothing was applied";

    internal virtual string StatementTooLong(int bytes) =>
        $"a statement in the script exceeds {bytes >> 20} MiB; convert the script to a database (sqlite3 new.db < "
        + "dump.sql) and load that, as graft restore does. Nothing was applied";

    /// <summary>Adds the limit to SQLite's error for an oversized value. Other errors stay unchanged.</summary>
    internal static string WithValueLimit(int code, string message) =>
        code == ResultCode.TooBig && message == SqliteMessages.TooBig
            ? $"{message}: a value or row can have at most {FixedSettings.ValueBytesMax >> 20} MiB; use smaller values"
            : message;

    internal virtual string AllocationTooLarge =>
        "string or blob too big: the statement exceeds SQLite's maximum allocation size";

    internal virtual string TooManyRollbacks =>
        "more than 16 statements in the request rolled back their transaction (OR ROLLBACK, RAISE(ROLLBACK)); "
        + "send fewer per request, or use OR ABORT. Nothing was applied";

    internal virtual string TooManyObjects =>
        "a database can have at most 1,000 views, and 10,000 tables and triggers; drop unused ones. "
        + "Nothing was applied";

    // Multi-part requests

    internal virtual string InvalidMultipartCommand => "a multi-part request must contain statements or a transaction";

    internal virtual string PartsDiscarded =>
        "the parts of this request were discarded because it timed out or a database was loaded; retry the request";

    internal virtual string LogIndexTooLarge => "the log index is too large for multi-part requests";

    internal virtual string TooManyLargeRequests => "too many large requests are in progress; retry shortly";

    internal virtual string WrongPartLength => "the length of a part doesn't match the declared size of the request";

    internal virtual string RequestIncomplete(long received, long size) =>
        $"the request is incomplete ({received} of {size} bytes received); retry the request";

    // Loads

    internal virtual string NoUpload =>
        "the upload is not in progress: it completed, expired or was replaced by another; restart the load";

    internal virtual string UploadTooLarge(long size) =>
        $"the upload exceeds its declared size of {size} bytes; restart the load";

    internal virtual string ChunkMissing(long offset) =>
        $"the upload is missing a chunk at byte {offset}; restart the load";

    internal virtual string UploadMismatch(long received, long size) =>
        received == size
            ? "the upload doesn't match its declared SHA-256 hash; restart the load"
            : $"the upload is incomplete ({received} of {size} bytes received); restart the load";

    internal virtual string NotADatabase =>
        "not a SQLite database: the file must begin with 'SQLite format 3'; send a SQL script as a write instead";

    internal virtual string UnreadableDatabase(string error) =>
        $"the database is corrupt or requires a newer SQLite version: {error}";

    internal virtual string CorruptDatabase(string fault) =>
        fault.StartsWith("NUMERIC value in ", StringComparison.Ordinal)
        || fault.StartsWith("TEXT value in ", StringComparison.Ordinal)
            ? $"a column contains values of another type ({fault}), as after libSQL's ALTER COLUMN; dump the database "
                + "as SQL and load the dump, which converts the values to the column's type, for example '007' to 7"
            : $"the database is corrupt: {fault}";

    internal virtual string WrongEncoding(string encoding) =>
        $"the database must be encoded as UTF-8, but is {encoding}; dump it as SQL and load the dump";

    internal virtual string ContainsReservedName(string name) =>
        $"{ReservedName}, but the database contains {name}; load a backup instead, which omits internal tables";

    internal virtual string UnsupportedStatistics(string table) =>
        $"the statistics table {table} isn't supported; drop it first";

    internal virtual string ContainsMaximumRowId(string table) =>
        $"the table {table} has a row with the maximum rowid, 9223372036854775807, after which SQLite chooses "
        + "rowids at random; change that row's rowid";

    // Corruption

    internal virtual string InvalidSequenceTable =>
        "can't insert into an AUTOINCREMENT table because sqlite_sequence is missing or lacks the columns name and "
        + "seq; dump the database as SQL and load the dump";

    internal virtual string InvalidSequenceTableInLoad =>
        "sqlite_sequence is missing or lacks the columns name and seq, so inserts into AUTOINCREMENT tables would "
        + "fail; to repair it, run in sqlite3: PRAGMA writable_schema=ON; "
        + "UPDATE sqlite_schema SET sql='CREATE TABLE sqlite_sequence(name,seq)' WHERE name='sqlite_sequence'";

    internal virtual string CorruptFullTextIndex(string error) =>
        $"a full-text index can't be updated because its shadow tables are corrupt ({error}). "
        + "Rebuild it with INSERT INTO name(name) VALUES ('rebuild'). Nothing was applied";

    internal virtual string InconsistentIndex(string fault) =>
        $"an index is inconsistent with its table: {fault}; run REINDEX to rebuild it";

    internal virtual string RebuildFailed(string index, string error, string remedy) =>
        $"{index} is inconsistent with its table and can't be rebuilt: {error}. The application that created it "
        + $"uses a different collation or function than SQLite; change the duplicate rows, or {remedy}";

    internal virtual string UnsupportedIndex(string index, string error, string remedy) =>
        $"{index} requires a collation or function that Graft doesn't provide: {error}; {remedy}";

    internal virtual string RemoveConstraint => "recreate the table without the constraint";

    // Accounts and permissions

    internal virtual string UserRemoved(string user) => $"user {user} no longer exists";

    internal virtual string SchemaChangeDenied(string user) =>
        $"{user} lacks the permissions read and write for all tables, which schema changes require";

    internal virtual string CommandDenied(string user) =>
        $"{user} lacks the permissions read and write for all tables, which this command requires";

    internal virtual string ReadDenied(string user, string operation) =>
        $"{user} lacks the permission read, which {operation} requires";

    internal virtual string IndirectExplain =>
        "EXPLAIN of a statement that accesses other tables through a view, trigger or foreign key";

    internal virtual string AccountsChanged => "the accounts were modified concurrently; reload them and retry";

    internal virtual string TooManyUsers(int limit) =>
        $"the limit of {limit} users has been reached; remove unused users";

    internal virtual string TooManyTokens(int limit) =>
        $"the limit of {limit} tokens has been reached; revoke unused tokens";

    internal virtual string NoSuchUser(string user) => $"user {user} does not exist";

    internal virtual string NoSuchToken(string id) => $"token {id} does not exist";

    internal virtual string TokenExists(string id) => $"token {id} already exists";

    internal virtual string InvalidToken(int noteLength) =>
        $"a token must have a secret, and its note must not exceed {noteLength} characters";

    // Engine changes

    internal virtual string DifferentEngine(string current, string proposed) =>
        $"the cluster uses {current}, and {proposed} may produce different results; "
        + "the cluster switches once all members have been started with it";

    internal virtual string EngineAlreadyChanged(string? current) =>
        $"the cluster has already switched to {current}; check the status and retry";

    internal virtual string EngineNotOffered(string engine) => $"all nodes must be started with {engine}, but none was";

    internal virtual string EngineIncompatible(string current, string next, string sql, string error) =>
        $"the switch from SQLite {current} to {next} isn't possible: '{sql}' would fail: {error}. "
        + "Drop the objects that use the missing feature, or keep the current version";

    internal virtual string StaleIndex(string table, string error) =>
        $"an index of {table} can't be rebuilt: {error}. Fix the rows, or drop the index";

    // ConflictTable parses this text, and the table name in RowIdConflict, to find the table that caused a conflict.
    private protected static string CallName(int call, int calls) =>
        string.Create(CultureInfo.InvariantCulture, $"call {call + 1} of {calls}");
}
