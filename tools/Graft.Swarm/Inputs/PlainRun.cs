using System.Text;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>Runs the statements of a request in order on a plain connection.</summary>
/// <param name="connection">The connection.</param>
/// <param name="request">The statements.</param>
/// <param name="answered">The state machine's results. Statements that it rejected are skipped.</param>
/// <param name="isOpen">
/// Whether the request is a call in an interactive transaction, which stops at a statement that rolls the transaction
/// back.
/// </param>
internal sealed class PlainRun(
    SqliteConnection connection,
    SqlRequest request,
    IReadOnlyList<SqlResult> answered,
    bool isOpen = false
)
{
    private static readonly string[] FullTextTables = ["f0", "f1"];

    private readonly SqlTokens _tokens = new(isExact: true);
    private readonly ParameterBinder _binder = new(SqlErrors.Standard);
    private bool _hasFailed;
    private bool _hasItemFailed;
    private bool _wasInTransaction;
    private bool _isCommit;
    private bool _isOfSchema;

    internal List<SqlResult> Results { get; } = [];

    /// <summary>
    /// Whether each statement in the transaction is rolled back completely if it fails. After some errors SQLite would
    /// keep the statement's earlier writes, but Graft doesn't (docs/internals/sqlite.md, A3).
    /// </summary>
    internal bool SavesStatements { get; set; }

    /// <summary>
    /// Whether the last rowid may differ from the state machine's, because a statement that was rejected while running
    /// was skipped here, or a statement failed in an open transaction.
    /// </summary>
    internal bool HasOtherRowId { get; set; }

    /// <summary>
    /// Whether a table was dropped while deferred violations were pending. The drop may have removed them.
    /// </summary>
    internal bool HasStaleViolations { get; set; }

    /// <summary>Whether the request is a query, whose items are independent although they share a snapshot.</summary>
    internal bool IsQuery { get; init; }

    private bool IsOver =>
        (_hasFailed && request.AllOrNothing)
        || (isOpen && connection.IsAutocommit)
        || (Results is [.., SqlFailure last] && last.Message == SqlErrors.DropAfterFailure);

    internal void RunAll()
    {
        SqlCommandCodec.ReadHead(SqlCommandCodec.EncodeCall(request), out SqlItemReader items);
        while (!IsOver && items.ReadItem())
        {
            bool hasSurplus = request.BindStrictly && default(SurplusValues).AreIn(items);
            _binder.Begin(ref items);
            (_hasItemFailed, _wasInTransaction) = (false, !connection.IsAutocommit);
            if (hasSurplus)
            {
                Fail(items.Item, ResultCode.Range, SqlErrors.Standard.TooManyParameterValues);
            }
            else
            {
                RunText(items.Sql.Span, items.Item);
            }

            // A failure ends a request's own transaction, and with it the request (docs/internals/sqlite.md, A3).
            if (
                _hasItemFailed
                && !(isOpen || IsQuery || request.AllOrNothing)
                && (_wasInTransaction || TransactionTracker.LeavesOpen(items.Sql.Span))
            )
            {
                if (!connection.IsAutocommit)
                {
                    connection.Execute("ROLLBACK");
                }

                return;
            }
        }
    }

    /// <summary>Commits or rolls back the transaction of an all-or-nothing request.</summary>
    internal void End()
    {
        using SqliteStatement end = connection.Prepare(_hasFailed ? "ROLLBACK" : "COMMIT");
        if (Commit(connection, end, HasStaleViolations) != ResultCode.Done)
        {
            Fail(Math.Max(0, request.Statements.Count - 1), ResultCode.ConstraintForeignKey, connection.Message);
            end.Reset();
            connection.Execute("ROLLBACK");
        }
    }

    /// <summary>
    /// Commits or rolls back a transaction. Unlike Graft, SQLite rejects a COMMIT that repairs more foreign key
    /// violations than it creates (docs/internals/sqlite.md, A3).
    /// </summary>
    /// <returns>The SQLite result code.</returns>
    /// <exception cref="PlainFault">
    /// An FTS3 or FTS4 index accesses a table that no longer exists (docs/internals/sqlite.md, section 8).
    /// </exception>
    internal static int Commit(SqliteConnection connection, SqliteStatement end, bool hasStaleViolations)
    {
        int code = end.Step();
        if (code == ResultCode.ConstraintForeignKey && hasStaleViolations)
        {
            end.Reset();
            if (PlainDrop.AreKeysIntact(connection))
            {
                connection.Execute("PRAGMA defer_foreign_keys=OFF");
            }

            code = end.Step();
        }

        if (code == ResultCode.ConstraintForeignKey && !connection.HasOpenForeignKeys())
        {
            end.Reset();
            connection.Execute("PRAGMA defer_foreign_keys=OFF");
            code = end.Step();
        }

        return code == ResultCode.Error && connection.Message == "SQL logic error"
            ? throw new PlainFault("plain SQLite can't commit after a full-text index merge")
            : code;
    }

    private void RunText(ReadOnlySpan<byte> sql, int item)
    {
        if (sql.Contains((byte)0))
        {
            Fail(item, ResultCode.Error, SqlErrors.Standard.NulCharacter);
            return;
        }

        // A connection caches index settings even after they were rolled back, so reload them.
        if (sql.IndexOf("rebuild"u8) >= 0 || sql.IndexOf("delete-all"u8) >= 0)
        {
            new IndexSettings().Reload(connection, FullTextTables);
        }

        for (ReadOnlySpan<byte> rest = sql; !rest.IsEmpty && !IsOver && !_hasItemFailed; )
        {
            _wasInTransaction = !connection.IsAutocommit;
            SqlFailure? failed = Results.Count < answered.Count ? answered[Results.Count] as SqlFailure : null;
            SqlFailure? refused = failed is not null && KnownRefusals.Knows(failed) ? failed : null;
            _tokens.Read(rest);
            bool isDrop = _tokens.Is(rest, 0, "DROP"u8) && _tokens.Is(rest, 1, "TABLE"u8);
            HasStaleViolations |= isDrop && connection.HasOpenForeignKeys();
            using PlainDrop? drop = isDrop ? new PlainDrop(connection) : null;
            int code = connection.TryPrepare(rest, keep: false, out SqliteStatement? statement, out int used);
            if (ResultCode.Primary(code) == ResultCode.Error)
            {
                // If a view's columns can't be computed, SQLite reports that only to the first statement, so prepare
                // again.
                code = connection.TryPrepare(rest, keep: false, out statement, out used);
            }

            using (statement)
            {
                if (refused is not null && (statement is not null || code != ResultCode.Ok))
                {
                    // A statement that is rejected while running has already consumed its parameters.
                    if (statement is not null && refused.Code != ResultCode.Authorization)
                    {
                        _binder.TryBind(statement);
                    }

                    Fail(item, refused.Code, refused.Message);
                    HasOtherRowId = true;
                    return;
                }
                else if (code != ResultCode.Ok)
                {
                    Fail(item, code, connection.Message);
                    return;
                }
                else if (statement is not null)
                {
                    SavesStatements |=
                        failed is not null
                        && !IsKept(failed.Code, statement)
                        && !connection.IsAutocommit
                        && !statement.IsReadOnly
                        && isOpen;
                    if (_tokens.Is(rest, 0, "ALTER"u8))
                    {
                        ViewColumns.ComputeAll(connection);
                    }

                    FollowRowId(statement, rest[..used]);
                    _isCommit = _tokens.Is(rest, 0, "COMMIT"u8) || _tokens.Is(rest, 0, "END"u8);
                    _isOfSchema =
                        _tokens.Is(rest, 0, "CREATE"u8)
                        || _tokens.Is(rest, 0, "ALTER"u8)
                        || _tokens.Is(rest, 0, "DROP"u8);
                    Run(statement, item);
                    FollowVirtualRowId(rest[..used]);
                }
            }

            rest = rest[used..];
        }
    }

    private void FollowRowId(SqliteStatement statement, ReadOnlySpan<byte> sql)
    {
        if (HasOtherRowId && !statement.IsReadOnly && sql.IndexOf("last_insert_rowid"u8) >= 0)
        {
            throw new PlainFault("a write uses a last_insert_rowid() that may differ from the state machine's");
        }

        if (
            HasOtherRowId
            && statement.IsReadOnly
            && Results.Count < answered.Count
            && answered[Results.Count] is SqlRows { LastRowId: long last }
        )
        {
            SetLastRowId(last);
        }
    }

    // After a command to a full-text index SQLite's last rowid is undefined (docs/internals/sqlite.md, D10).
    private void FollowVirtualRowId(ReadOnlySpan<byte> sql)
    {
        if (
            Results is [.., SqlChange]
            && Results.Count <= answered.Count
            && answered[Results.Count - 1] is SqlChange { LastRowId: long last }
            && last != LastRowId()
            && IsFullTextCommand(sql)
        )
        {
            SetLastRowId(last);
        }
    }

    // A command is an insert into the column that is named after its table (sqlite.org/fts5.html, section 6).
    private static bool IsFullTextCommand(ReadOnlySpan<byte> sql) =>
        sql.IndexOf("f0(f0"u8) >= 0 || sql.IndexOf("f1(f1"u8) >= 0;

    private void Run(SqliteStatement statement, int item)
    {
        if (!_binder.TryBind(statement))
        {
            Fail(item, _binder.Code, _binder.Message ?? connection.Message);
            return;
        }

        bool isSaved = SavesStatements && !connection.IsAutocommit && !statement.IsReadOnly;
        if (isSaved)
        {
            connection.Execute("SAVEPOINT one");
        }

        int columns = statement.ColumnCount;
        int before = TotalChanges();
        var values = new List<SqlValue>();
        int code;
        while (
            (code = _isCommit ? Commit(connection, statement, HasStaleViolations) : statement.Step()) == ResultCode.Row
        )
        {
            for (int column = 0; column < columns; column++)
            {
                values.Add(statement.Value(column));
            }
        }

        if (code != ResultCode.Done)
        {
            Fail(item, code, connection.Message);
            statement.Reset();

            // In an open transaction, the row may have been assigned its id before the error (docs/internals/sqlite.md,
            // A10).
            HasOtherRowId |= isOpen;
            if (isSaved && !connection.IsAutocommit)
            {
                connection.Execute(IsKept(code, statement) ? "RELEASE one" : "ROLLBACK TO one; RELEASE one");
            }

            return;
        }

        // An FTS3 index may flush pending data while a table is created, altered or dropped. SQLite then reports the
        // change count of some earlier statement.
        long affected = statement.IsReadOnly || TotalChanges() == before ? 0 : Changes();
        if (_isOfSchema && Results.Count < answered.Count)
        {
            affected = answered[Results.Count] switch
            {
                SqlChange change => change.RowsAffected,

                // ALTER TABLE … ADD COLUMN … NOT NULL returns one column and no rows.
                SqlRows rows => rows.RowsAffected,
                _ => affected,
            };
        }

        long last = LastRowId();
        Results.Add(
            columns == 0
                ? new SqlChange(item, affected, last)
                : new SqlRows(item, [.. Columns(statement, columns)], values.ToArray(), affected, last)
        );
        if (isSaved)
        {
            statement.Reset();
            connection.Execute("RELEASE one");
        }
    }

    // After a foreign key failure SQLite keeps no rows, but may keep its count of violations.
    private static bool IsKept(int code, SqliteStatement statement) =>
        ErrorClass.IsConflict(code, statement) && code != ResultCode.ConstraintForeignKey;

    private static IEnumerable<SqlColumn> Columns(SqliteStatement statement, int columns)
    {
        for (int column = 0; column < columns; column++)
        {
            yield return new SqlColumn(
                Encoding.UTF8.GetString(statement.Name(column)),
                Encoding.UTF8.GetString(statement.DeclaredType(column)),
                Encoding.UTF8.GetString(statement.Table(column))
            );
        }
    }

    private unsafe int TotalChanges() => connection.Library.TotalChanges(connection.Handle);

    private unsafe long Changes() => connection.Library.Changes(connection.Handle);

    private unsafe long LastRowId() => connection.Library.LastInsertRowId(connection.Handle);

    private unsafe void SetLastRowId(long rowId) => connection.Library.SetLastInsertRowId(connection.Handle, rowId);

    private void Fail(int item, int code, string message)
    {
        _hasFailed = _hasItemFailed = true;
        Results.Add(new SqlFailure(item, code, SqlErrors.WithValueLimit(code, message)));
    }
}
