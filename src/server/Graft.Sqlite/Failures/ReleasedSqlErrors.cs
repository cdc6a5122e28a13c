using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// The error messages of rule sets 1 to 3. Never change them: nodes of older releases produce the same bytes for the
/// same log entry, and results are part of the replicated state.
/// </summary>
/// <param name="isFirst">Whether this is the wording of rule set 1, which differs in two messages.</param>
internal sealed class ReleasedSqlErrors(bool isFirst) : SqlErrors
{
    /// <summary>
    /// The error for an entry that precedes the cluster's choice of an engine. No rule set is active at that point, so
    /// all releases must use this wording.
    /// </summary>
    internal const string NoEngineYet =
        "the cluster hasn't agreed on a version of SQLite yet: a node proposes its own once it's in touch with a "
        + "quorum; try again shortly";

    private const string RunAgain = " Nothing of the transaction has taken effect; run it again";

    internal static ReleasedSqlErrors First { get; } = new(isFirst: true);

    internal static ReleasedSqlErrors SecondAndThird { get; } = new(isFirst: false);

    internal override string NotApplied(string error) => $"{error}. Nothing of the request has taken effect";

    // Unsupported SQL

    internal override string AttachNotAllowed =>
        "ATTACH and DETACH aren't allowed: a database of this cluster has one file on each node; "
        + "put the tables here, or join the data in the client";

    internal override string VacuumNotAlone =>
        "VACUUM can't be part of a transaction; send the one word alone in its request. "
        + "VACUUM INTO would write a file on every node; use a backup";

    internal override string TemporaryObject =>
        "temporary objects aren't allowed: they would live in one connection of one node; use an ordinary table";

    internal override string ReservedName => "names that begin with _graft_ are Graft's";

    internal override string ReservedFunction => "the function graft_id is Graft's";

    internal override string DropStatistics =>
        "dropping statistics isn't allowed: plans would differ between nodes until a restart; delete the rows instead";

    internal override string ExplainInWrite =>
        "EXPLAIN in a write isn't allowed: it shows this node's memory; send it as a query";

    internal override string RowValueUpdateFrom =>
        "UPDATE … SET (columns)=(SELECT …) with a FROM beside it isn't allowed: it may end the process; "
        + "select the values in the FROM. Nothing of the request has taken effect";

    internal override string ViewRowId => "a view has no rowid that RETURNING could show; return a column of it";

    internal override string SchemaCopy =>
        "sqlite_master can't be copied as a whole: the pages in it differ between nodes; "
        + "name the columns that you need, without rootpage";

    internal override string MaximumRowId =>
        "a row with the highest rowid, 9223372036854775807, isn't allowed: behind it SQLite chooses rowids at "
        + "random, on each node another one. Nothing of the request has taken effect";

    internal override string Automerge =>
        "the option automerge of FTS4 isn't allowed: when it merges depends on what each node keeps in memory; "
        + "merge by 'merge=X,Y' or 'optimize', or use FTS5. Nothing of the request has taken effect";

    internal override string DecimalCollationInSchema =>
        "the collation EF_DECIMAL can't be part of a schema: other programs that open a backup don't have it; write it"
        + " in statements";

    internal override string NulCharacter =>
        "the text has a NUL in it, behind which SQLite would ignore everything; remove it";

    internal override string TooManyParameterValues => "more values were given than there are parameters";

    internal override string MissingParameterValue(int position) =>
        $"parameter {position} has no value: more are used than were given";

    internal override string NodeLocalTable(string table) =>
        $"{table} isn't allowed: it shows what differs between nodes";

    internal override string ShadowTable(string name) =>
        $"table {name} may not be modified: a virtual table keeps what it has there";

    internal override string ModuleNotAllowed(string name) =>
        $"the module {name} isn't allowed: what it reads differs between nodes";

    internal override string InvalidVirtualTableRow(string name) =>
        $"the row of sqlite_schema for {name} isn't that of a new virtual table";

    internal override string TableExists(string name) =>
        $"there is already another table named {name}. Nothing of the request has taken effect";

    // Functions

    internal override string LoadsCode(string function) =>
        $"{function} isn't allowed: code has to be the same on every node; ask for it to be built in";

    internal override string Uninterruptible(string function) =>
        $"{function} isn't allowed: with long polygons it would hold up a node, and nothing could interrupt it; "
        + "an R-tree finds what overlaps";

    internal override string InexactFunction(string function) =>
        $"{function} isn't allowed in a write: its last digits differ between machines; "
        + "ask for the value in a query, and write that";

    internal override string LocaleNotAllowed =>
        "fts5_locale isn't allowed here: its result differs between nodes; in a write, use it only in an INSERT into a"
        + " full-text index, which keeps the locale and the text";

    internal override string RegexpInWriteOrTransaction =>
        "regexp isn't allowed in a write or an open transaction: nodes with different releases of .NET could decide"
        + " otherwise; ask in a query, and write by the keys that it finds";

    internal override string RegexpInWrite =>
        "regexp isn't allowed in a write: nodes with different releases of .NET could decide otherwise; ask in a query,"
        + " and write by the keys that it finds";

    internal override string RegexpInputTooLarge(int inputMebibytes, int patternBytes) =>
        $"regexp takes texts of up to {inputMebibytes} MiB, and patterns of up to {patternBytes} bytes";

    internal override string RegexpTimeout(double seconds) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"regexp took longer than {seconds} s for one text; use a simpler pattern"
        );

    internal override string LocalTimeNotAllowed =>
        "local time isn't allowed: each machine has a time zone of its own; use UTC, and convert it in the client";

    internal override string TooManyJsonPaths =>
        "json_extract, json_remove and json_replace take at most 127 arguments here: "
        + "each path is followed from the beginning; use several calls, or json_each";

    internal override string JsonPathTooLong(string function, int bytes) =>
        $"a path in {function} has more than {bytes} bytes";

    internal override string FunctionOverBudget(string function) => $"{function} would take too long";

    internal override string RecordingOverBudget => "the results of functions would take too long";

    internal override string DecimalsOverBudget => "the functions on decimals would take too long";

    // Pragmas and foreign keys

    internal override string PragmaNotAllowed(string name) =>
        $"PRAGMA {name} isn't allowed here: it is fixed for the whole cluster, concerns one node, or changes "
        + "nothing that lasts";

    internal override string InvalidForeignKeysValue => "PRAGMA foreign_keys takes ON or OFF";

    internal override string ForeignKeysPragmaTooLate =>
        "PRAGMA foreign_keys isn't allowed while a foreign key is violated: "
        + "write it in front of the statements that it's for";

    internal override string DeferPragmaTooLate =>
        "PRAGMA defer_foreign_keys isn't allowed while a foreign key is violated: "
        + "write it in front of the statements that it's for";

    internal override string ForeignKeysPragmaAlone =>
        "PRAGMA foreign_keys=OFF holds for one request: send it together with the statements that it's for, "
        + "in front of them";

    internal override string RecursiveTriggersPragmaAlone =>
        "PRAGMA recursive_triggers=ON holds for one request: send it together with the statements that it's for, in"
        + " front of them; or write INSERT … ON CONFLICT … DO UPDATE in the place of INSERT OR REPLACE";

    internal override string ForeignKeysDisabled =>
        "foreign keys aren't enforced in this cluster, which was founded so";

    internal override string MissingParentRows(string table, string parent) =>
        $"of {table} refer to rows of {parent} that aren't there";

    internal override string UncheckableForeignKey(string table, string error) =>
        $"of {table} have a key that can't be checked ({error})";

    internal override string NewViolations(long count, string description) =>
        $"{SqliteMessages.ForeignKey}: with this request, {count} more rows {description}";

    // Transactions

    internal override string BeginWithoutCommit =>
        isFirst
            ? "the request began a transaction and didn't end it; a transaction can't wait for another request, "
                + "so send the statements together. Nothing of the request has taken effect"
            : "the request began a transaction and didn't end it; send all its statements together, or begin "
                + "one that stays"
                + " open between requests: by POST /api/v1/transactions, in graft sql, or with the library. "
                + "Nothing of the"
                + " request has taken effect";

    internal override string SavepointNotAllowed =>
        "SAVEPOINT, RELEASE and ROLLBACK TO aren't allowed: a request is a transaction; "
        + "make it all or nothing, or write BEGIN … COMMIT in one request";

    internal override string SavepointWithRowCounts =>
        "savepoints can't be begun or ended in a request that expects row counts, because it's undone as a whole; send"
        + " them by themselves";

    internal override string ReservedSavepoint => "savepoints whose names begin with graft_ are Graft's";

    internal override string CommitNotAlone =>
        "COMMIT and ROLLBACK can't stand among the statements of an open transaction; send the word alone, or over HTTP"
        + " POST /api/v1/transactions/commit or DELETE /api/v1/transactions";

    internal override string RowCountMismatch(SqlRowCountMismatch mismatch) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"the number of rows is {mismatch.Actual}, and {mismatch.Expected} was expected. "
                + $"Nothing of the request has taken effect"
        );

    internal override string ResultConflict(int call, int calls) =>
        "conflict: since the transaction began, others have written something that changes the answer to "
        + $"{(call < calls ? CallName(call, calls) : "its COMMIT")}.{RunAgain}";

    internal override string RowIdConflict(string table) =>
        $"conflict: since the transaction began, others have inserted rows into {table} with the ids of its "
        + $"rows.{RunAgain}";

    internal override string TransactionTooOld(double minutes) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"conflict: the transaction began more than {minutes} minutes ago.{RunAgain}"
        );

    internal override string ClockAhead(double seconds) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"the clock of the node where the transaction began is {seconds} seconds ahead. Correct it, and try again"
        );

    internal override string NoSpaceForResult =>
        "the answer is longer than this node has room for; ask for less at a time. Nothing of the transaction has "
        + "taken effect";

    // Limits

    internal override string OverBudget(long steps) =>
        $"the request is too expensive: it took more than its {steps} steps, of which long values and texts take "
        + "several; do less at a time"
        + (
            isFirst ? ", or give it more"
            : steps < SqlRequest.StepBudgetMax ? ", or allow more (over HTTP by step_budget)"
            : ""
        )
        + ". Nothing of it has taken effect";

    internal override string NestedTooDeeply =>
        "the request is too expensive: views or common table expressions are nested more than 1,000 deep; "
        + "keep what they select in a table. Nothing of it has taken effect";

    internal override string ViewTooExpensive =>
        "the request is too expensive: SQLite writes out a view or a generated column wherever it's mentioned, and one "
        + "comes to millions of words; keep what it computes in a table. Nothing of the request has taken effect";

    internal override string ValuesTooLarge(long words, int bytes) =>
        $"the request is too expensive: a statement of {words} words, with those of its tables and views, may hold "
        + $"values of {bytes} bytes, or it might need more memory than there is; "
        + "use long values in short statements. Nothing of the request has taken effect";

    internal override string ResultTooLarge(int bytes) =>
        $"the answer would be longer than {bytes} bytes; return less, or allow more. "
        + "Nothing of the request has taken effect";

    internal override string StatementTooLong(int bytes) =>
        $"a statement of the text has more than {bytes >> 20} MiB; make a database of it (sqlite3 new.db < "
        + "dump.sql) and load that, as graft restore does. Nothing of the text has taken effect";

    internal override string AllocationTooLarge =>
        "string or blob too big: the statement needs more memory in one piece than SQLite ever asks for";

    internal override string TooManyRollbacks =>
        "more than 16 statements of the request rolled their transaction back (OR ROLLBACK, RAISE(ROLLBACK)); "
        + "send fewer together, or use OR ABORT. Nothing of the request has taken effect";

    internal override string TooManyObjects =>
        "a database may have 1,000 views, and 10,000 tables and triggers: SQLite compiles them by recursion, and "
        + "its stack ends there; drop what isn't used. Nothing of the request has taken effect";

    // Multi-part requests

    internal override string InvalidMultipartCommand => "only statements and transactions may come in parts";

    internal override string PartsDiscarded =>
        "the parts of this request aren't there any more: it took too long, or other data were loaded; send it again";

    internal override string LogIndexTooLarge => "the log has grown too long for requests in parts";

    internal override string TooManyLargeRequests =>
        "as many large requests are on their way as may be; try again shortly";

    internal override string WrongPartLength => "a part has another length than was announced";

    internal override string RequestIncomplete(long received, long size) =>
        $"{received} of {size} bytes of the request have arrived; send it again";

    // Loads

    internal override string NoUpload =>
        "there's no load of this name under way: it has ended, expired, or another was begun; begin it again";

    internal override string UploadTooLarge(long size) =>
        $"more has arrived than the {size} bytes that were announced; begin the load again";

    internal override string ChunkMissing(long offset) => $"a piece is missing at byte {offset}; begin the load again";

    internal override string UploadMismatch(long received, long size) =>
        $"what has arrived ({received} of {size} bytes) isn't what was announced: its SHA-256 differs; load it again";

    internal override string NotADatabase =>
        "that isn't a database of SQLite: it doesn't begin with 'SQLite format 3'; a text of SQL is sent as a write";

    internal override string UnreadableDatabase(string error) =>
        $"the database is damaged, or of a version that isn't known here: {error}";

    internal override string CorruptDatabase(string fault) => $"the database is damaged: {fault}";

    internal override string WrongEncoding(string encoding) =>
        $"the database is encoded as {encoding}, and here it has to be UTF-8; dump it as SQL and load that";

    internal override string ContainsReservedName(string name) =>
        $"{ReservedName}, and the database has {name}; make a backup of it, which has none";

    internal override string UnsupportedStatistics(string table) =>
        $"the database has {table}, statistics that not every SQLite has; drop the table first";

    internal override string ContainsMaximumRowId(string table) =>
        $"the table {table} has a row with the highest rowid, 9223372036854775807, behind which rowids are chosen "
        + "at random; give it another";

    // Corruption

    internal override string InvalidSequenceTable =>
        "no row can be inserted into a table with AUTOINCREMENT: sqlite_sequence isn't as SQLite makes it, with the "
        + "columns name and seq; dump the database as SQL, and load that";

    internal override string InvalidSequenceTableInLoad =>
        "the table sqlite_sequence isn't as SQLite makes it, with the columns name and seq, and no row could be "
        + "inserted into a table with AUTOINCREMENT; sqlite3 puts it right: PRAGMA writable_schema=ON; "
        + "UPDATE sqlite_schema SET sql='CREATE TABLE sqlite_sequence(name,seq)' WHERE name='sqlite_sequence'";

    internal override string CorruptFullTextIndex(string error) =>
        NotApplied(
            $"a full-text index can't write what it was given, because its own tables are damaged ({error}). "
                + "Build it anew: INSERT INTO name(name) VALUES ('rebuild')"
        );

    internal override string InconsistentIndex(string fault) =>
        $"an index doesn't fit its table: {fault}; REINDEX builds it anew";

    internal override string RebuildFailed(string index, string error, string remedy) =>
        $"{index} doesn't fit its table, and can't be built anew: {error}. The program that made it compares or "
        + $"computes otherwise than SQLite does; change the rows that are alike, or {remedy}";

    internal override string UnsupportedIndex(string index, string error, string remedy) =>
        $"{index} needs what Graft doesn't have: {error}; {remedy}";

    internal override string RemoveConstraint => "make the table anew without the constraint";

    // Accounts and permissions

    internal override string UserRemoved(string user) => $"there is no user {user} any more";

    internal override string SchemaChangeDenied(string user) =>
        $"{user} lacks the permissions read and write for all tables, which a change of the schema takes";

    internal override string CommandDenied(string user) =>
        $"{user} lacks the permissions read and write for all tables, which this takes";

    internal override string ReadDenied(string user, string operation) =>
        $"{user} lacks the permission read, which {operation} takes";

    internal override string IndirectExplain =>
        "EXPLAIN of a statement that uses other tables by a view, a trigger or a foreign key";

    internal override string AccountsChanged =>
        "the accounts were changed by somebody else meanwhile; look at them again";

    internal override string TooManyUsers(int limit) => $"there are {limit} accounts, as many as may be";

    internal override string TooManyTokens(int limit) => $"there are {limit} tokens, as many as may be; revoke some";

    internal override string NoSuchUser(string user) => $"there is no user {user}";

    internal override string NoSuchToken(string id) => $"there is no token {id}";

    internal override string TokenExists(string id) => $"there is a token {id} already";

    internal override string InvalidToken(int noteLength) =>
        $"a token has a secret, and a note of at most {noteLength} characters";

    // Engine changes

    internal override string DifferentEngine(string current, string proposed) =>
        $"the cluster has agreed on {current}, and {proposed} computes otherwise; "
        + "it takes over once all members were started with it";

    internal override string EngineAlreadyChanged(string? current) =>
        $"the cluster has agreed on {current} by now; look again";

    internal override string EngineNotOffered(string engine) =>
        $"no node was started with {engine}, and each would have to be";

    internal override string EngineIncompatible(string current, string next, string sql, string error) =>
        $"SQLite {next} can't take over from {current}: '{sql}' would fail: {error}. "
        + "Drop what it lacks, or stay with what is in force";

    internal override string StaleIndex(string table, string error) =>
        $"an index of {table} can't be built anew: {error}. Change the rows, or drop the index";
}
