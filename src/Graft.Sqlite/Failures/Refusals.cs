using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Error messages for rejected statements and requests, with suggested alternatives. They are part of replicated
/// results, so they must be the same on every node.
/// </summary>
internal static class Refusals
{
    internal const string Attach =
        "ATTACH and DETACH aren't allowed: a database of this cluster has one file on each node; "
        + "put the tables here, or join the data in the client";

    internal const string VacuumAmong =
        "VACUUM can't be part of a transaction; send the one word alone in its request. "
        + "VACUUM INTO would write a file on every node; use a backup";

    internal const string Code = "isn't allowed: code has to be the same on every node; ask for it to be built in";
    internal const string Endless =
        "isn't allowed: with long polygons it would hold up a node, and nothing could interrupt it; "
        + "an R-tree finds what overlaps";
    internal const string Digits =
        "isn't allowed in a write: its last digits differ between machines; "
        + "ask for the value in a query, and write that";

    internal const string Locale =
        "fts5_locale isn't allowed here: its result differs between nodes; in a write, use it only in an INSERT into a"
        + " full-text index, which keeps the locale and the text";

    internal const string Regexp =
        "regexp isn't allowed in a write or an open transaction: nodes with different releases of .NET could decide"
        + " otherwise; ask in a query, and write by the keys that it finds";

    internal const string RegexpInWrite =
        "regexp isn't allowed in a write: nodes with different releases of .NET could decide otherwise; ask in a query,"
        + " and write by the keys that it finds";

    internal const string DecimalInSchema =
        "the collation EF_DECIMAL can't be part of a schema: other programs that open a backup don't have it; write it"
        + " in statements";

    internal const string Temporary =
        "temporary objects aren't allowed: they would live in one connection of one node; use an ordinary table";

    internal const string Savepoint =
        "SAVEPOINT, RELEASE and ROLLBACK TO aren't allowed: a request is a transaction; "
        + "make it all or nothing, or write BEGIN … COMMIT in one request";

    internal const string SavepointBesideCounts =
        "savepoints can't be begun or ended in a request that expects row counts, because it's undone as a whole; send"
        + " them by themselves";

    internal const string OwnSavepoint = "savepoints whose names begin with graft_ are Graft's";

    internal const string OwnFunction = "the function graft_id is Graft's";

    internal const string NoRoomForAnswer =
        "the answer is longer than this node has room for; ask for less at a time. Nothing of the transaction has "
        + "taken effect";

    internal const string RunAgain = " Nothing of the transaction has taken effect; run it again";

    internal const string EndsApart =
        "COMMIT and ROLLBACK can't stand among the statements of an open transaction; send the word alone, or over HTTP"
        + " POST /api/v1/transactions/commit or DELETE /api/v1/transactions";

    /// <summary>The message for SQL rules 1, which keep the wording of the first release.</summary>
    private const string LeftOpenOnce =
        "the request began a transaction and didn't end it; a transaction can't wait for another request, so send "
        + "the statements together. Nothing of the request has taken effect";

    internal const string Own = "names that begin with _graft_ are Graft's";
    internal const string Statistics =
        "dropping statistics isn't allowed: plans would differ between nodes until a restart; delete the rows instead";
    internal const string Explain = "EXPLAIN in a write isn't allowed: it shows this node's memory; send it as a query";
    internal const string RowBesideFrom =
        "UPDATE … SET (columns)=(SELECT …) with a FROM beside it isn't allowed: it may end the process; "
        + "select the values in the FROM. Nothing of the request has taken effect";

    internal const string ViewRowId = "a view has no rowid that RETURNING could show; return a column of it";
    internal const string Inner = "isn't allowed: it shows what differs between nodes";

    internal const string SchemaCopied =
        "sqlite_master can't be copied as a whole: the pages in it differ between nodes; "
        + "name the columns that you need, without rootpage";

    internal const string LastRowId =
        "a row with the highest rowid, 9223372036854775807, isn't allowed: behind it SQLite chooses rowids at "
        + "random, on each node another one. Nothing of the request has taken effect";

    internal const string Automerge =
        "the option automerge of FTS4 isn't allowed: when it merges depends on what each node keeps in memory; "
        + "merge by 'merge=X,Y' or 'optimize', or use FTS5. Nothing of the request has taken effect";

    internal const string TooManyRollbacks =
        "more than 16 statements of the request rolled their transaction back (OR ROLLBACK, RAISE(ROLLBACK)); "
        + "send fewer together, or use OR ABORT. Nothing of the request has taken effect";

    internal const string ForeignKey = "FOREIGN KEY constraint failed";

    internal const string TooManyObjects =
        "a database may have 1,000 views, and 10,000 tables and triggers: SQLite compiles them by recursion, and "
        + "its stack ends there; drop what isn't used. Nothing of the request has taken effect";

    internal const string ForeignKeysValue = "PRAGMA foreign_keys takes ON or OFF";

    internal const string ForeignKeysTooLate =
        "PRAGMA foreign_keys isn't allowed while a foreign key is violated: "
        + "write it in front of the statements that it's for";

    internal const string ForeignKeysAlone =
        "PRAGMA foreign_keys=OFF holds for one request: send it together with the statements that it's for, "
        + "in front of them";

    internal const string RecursiveTriggersAlone =
        "PRAGMA recursive_triggers=ON holds for one request: send it together with the statements that it's for, in"
        + " front of them; or write INSERT … ON CONFLICT … DO UPDATE in the place of INSERT OR REPLACE";

    internal const string ForeignKeysFixed = "foreign keys aren't enforced in this cluster, which was founded so";

    internal const string DeferredTooLate =
        "PRAGMA defer_foreign_keys isn't allowed while a foreign key is violated: "
        + "write it in front of the statements that it's for";

    internal const string ManyPaths =
        "json_extract, json_remove and json_replace take at most 127 arguments here: "
        + "each path is followed from the beginning; use several calls, or json_each";

    internal const string TooDeep =
        "the request is too expensive: views or common table expressions are nested more than 1,000 deep; "
        + "keep what they select in a table. Nothing of it has taken effect";

    internal const string CostlyView =
        "the request is too expensive: SQLite writes out a view or a generated column wherever it's mentioned, and one "
        + "comes to millions of words; keep what it computes in a table. Nothing of the request has taken effect";

    internal const string DeepColumns =
        "the request is too expensive: a chain of generated columns that refer to each other has more than 10,000 "
        + "tokens; compute some of them in the application. Nothing of the request has taken effect";

    internal const string CostlyQuery =
        "the query is too expensive: SQLite writes out each view and common table expression wherever it's "
        + "mentioned, and here that comes to millions of words; ask for less at a time";

    internal const string CostlyText =
        "the request is too expensive: SQLite writes out each view and common table expression wherever it's "
        + "mentioned, and here that comes to millions of words; do less at a time. Nothing of it has taken effect";

    internal const string Zero = "the text has a NUL in it, behind which SQLite would ignore everything; remove it";
    internal const string NotAgreed =
        "the cluster hasn't agreed on a version of SQLite yet: a node proposes its own once it's in touch with a "
        + "quorum; try again shortly";

    internal const string LocalTime =
        "local time isn't allowed: each machine has a time zone of its own; use UTC, and convert it in the client";
    internal const string UnusedValues = "more values were given than there are parameters";
    internal const string Nested = "cannot start a transaction within a transaction";
    internal const string NoTransaction = "cannot commit - no transaction is active";
    internal const string NoRollback = "cannot rollback - no transaction is active";
    internal const string LargerThanSqliteAllows =
        "string or blob too big: the statement needs more memory in one piece than SQLite ever asks for";

    internal const string LargeQuery =
        "the query needs more memory than SQLite or this node has for it; read or collect less at a time";

    internal const string NotAsked =
        "this wasn't run: a query in front of it has reached a limit that ends the request";
    internal const string InTheWay =
        "the query was ended because it held back the checkpoint; read in smaller portions, or from a backup";
    internal const string OthersWait =
        "the query was ended because others wait to read, and this user or address has the most queries under way; "
        + "ask again, with fewer at a time";

    internal const string TemporaryFull =
        "the query needs more room on the disk than queries have: what it sorts, groups or mentions twice doesn't "
        + "fit; select fewer rows or columns, or make an index that has the order";

    internal const string Sequence =
        "no row can be inserted into a table with AUTOINCREMENT: sqlite_sequence isn't as SQLite makes it, with the "
        + "columns name and seq; dump the database as SQL, and load that";

    internal const string ReadOnly = "a query can't change the database; send the statement as a write";

    /// <summary>
    /// Returns SQLite's error, or our more specific one if SQLite's only reports an authorizer denial. A virtual table
    /// may tolerate a denial of one of its inner statements, in which case the denial is not the error.
    /// </summary>
    internal static (int Code, string Message) Instead(int code, string message, string? refusal) =>
        refusal is not null
        && (
            ResultCode.Primary(code) == ResultCode.Authorization
            || message.StartsWith("not authorized", StringComparison.Ordinal)
            // The inner statements that ALTER TABLE compiles fail with only this generic message.
            || message == "SQL logic error"
        )
            ? (refusal == ReadOnly ? ResultCode.ReadOnly : ResultCode.Authorization, refusal)
        : message == "local time unavailable" ? (code, LocalTime)
        : (code, code == ResultCode.CorruptSequence ? Sequence : message);

    /// <summary>
    /// Removes a nondeterministic name from a <c>VACUUM</c> error. SQLite gives the new database a random name
    /// (sqlite3RunVacuum in vacuum.c), which qualifies the table name in the message.
    /// </summary>
    internal static string Vacuum(string why)
    {
        const string Prefix = "vacuum_";
        const int Drawn = 16;
        int at = why.IndexOf(Prefix, StringComparison.Ordinal);
        int end = at + Prefix.Length + Drawn;
        return at >= 0 && end < why.Length && why[end] == '.' ? why[..at] + why[(end + 1)..] : why;
    }

    /// <summary>The message for a full-text index that cannot flush its pending data.</summary>
    internal static string CorruptIndex(string why) =>
        Corrupt(
            "a full-text index can't write what it was given, because its own tables are damaged "
                + $"({why}). Build it anew: INSERT INTO name(name) VALUES ('rebuild')"
        );

    /// <summary>The message for a corruption error when the file is intact, except possibly for an index.</summary>
    internal static string Corrupt(string why) => $"{why}. Nothing of the request has taken effect";

    /// <summary>A statement that Graft runs to check a request has failed on the client's schema.</summary>
    internal static string UncheckableSchema(string why) =>
        $"Graft can't check the request against this schema: {why}. Rename or correct the object that this error "
        + "names. Nothing of the request has taken effect";

    internal static string Pragma(string name) =>
        $"PRAGMA {name} isn't allowed here: it is fixed for the whole cluster, concerns one node, or changes "
        + "nothing that lasts";

    /// <summary>
    /// The message for an exceeded step budget. Results are stored with the session and must be the same on all nodes,
    /// so SQL rules 1 keep the wording of the first release.
    /// </summary>
    internal static string OverBudget(long steps, SqlRules rules)
    {
        string advice =
            rules == SqlRules.First ? ", or give it more"
            : steps < SqlRequest.StepBudgetMax ? ", or allow more (over HTTP by step_budget)"
            : "";
        return $"the request is too expensive: it took more than its {steps} steps, of which long values and texts "
            + $"take several; do less at a time{advice}. Nothing of it has taken effect";
    }

    /// <summary>
    /// The message for a transaction whose replay from the log gave a different result than on the originating node.
    /// </summary>
    /// <param name="call">The zero-based index of the call that differed.</param>
    /// <param name="calls">The number of calls.</param>
    internal static string Conflict(int call, int calls)
    {
        string what =
            call < calls ? string.Create(CultureInfo.InvariantCulture, $"call {call + 1} of {calls}") : "its COMMIT";
        return "conflict: since the transaction began, others have written something that changes the answer to"
            + $" {what}.{RunAgain}";
    }

    /// <summary>The message for a transaction whose row cannot have the rowid that the client was given.</summary>
    internal static string ConflictOfId(string table) =>
        $"conflict: since the transaction began, others have inserted rows into {table} with the ids of its rows."
        + RunAgain;

    internal static string TooManyLongValues(long words, int bytes) =>
        $"the request is too expensive: a statement of {words} words, with those of its tables and views, may hold "
        + $"values of {bytes} bytes, or it might need more memory than there is; "
        + "use long values in short statements. Nothing of the request has taken effect";

    internal static string TooLong(int bytes) =>
        $"the answer would be longer than {bytes} bytes; return less, or allow more. "
        + "Nothing of the request has taken effect";

    /// <summary>The message for a request that began a transaction and left it open.</summary>
    internal static string LeftOpen(SqlRules rules) =>
        !rules.TakesTransactions
            ? LeftOpenOnce
            : "the request began a transaction and didn't end it; send all its statements together, or begin "
                + "one that stays"
                + " open between requests: by POST /api/v1/transactions, in graft sql, or with the library. "
                + "Nothing of the"
                + " request has taken effect";

    internal static string OtherRowCount(SqlRowCountMismatch mismatch) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"the number of rows is {mismatch.Actual}, and {mismatch.Expected} was expected. "
                + $"Nothing of the request has "
        ) + "taken effect";

    internal static string LongStatement(int bytes) =>
        $"a statement of the text has more than {bytes >> 20} MiB; make a database of it (sqlite3 new.db < "
        + $"dump.sql) and load that, as graft restore does. Nothing of the text has taken effect";

    internal static string Shadow(string name) =>
        $"table {name} may not be modified: a virtual table keeps what it has there";

    internal static string Module(string name) =>
        $"the module {name} isn't allowed: what it reads differs between nodes";
}
