namespace Graft.Sqlite.Tests;

/// <summary>
/// Reference model: ordinary SQLite on one connection, in autocommit mode outside explicit transactions, using each
/// entry's timestamp and random seed.
/// </summary>
internal sealed class PlainSqlite : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-plain-").FullName;
    private readonly ConnectionFactory _factory;
    private readonly WriterSession _session;
    private readonly ParameterBinder _binder = new(SqlErrors.Standard);
    private readonly SqlAnswerWriter _answer = new();
    private readonly SqlTokens _tokens = new(isExact: true);
    private readonly bool _continues;
    private int _results;
    private bool _failed;
    private bool _hasStatistics;
    private bool _hasItemFailed;
    private bool _saves;

    // The index of the result that began the transaction in which the last statement ran; null outside one.
    private int? _transactionStart;

    /// <summary>Opens a copy of a database file, or an empty database.</summary>
    /// <param name="file">The file's bytes.</param>
    /// <param name="mode">Statement entries use rule set 7, under which a request continues after an error.</param>
    internal PlainSqlite(byte[]? file = null, ReplicationMode mode = ReplicationMode.Effects)
    {
        _continues = mode == ReplicationMode.Statements;
        File.WriteAllBytes(DatabasePath, file ?? []);
        _factory = new ConnectionFactory(
            new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Newest),
            _directory
        );
        _session = new WriterSession(_factory.OpenWriter(DatabasePath), _factory);
    }

    private string DatabasePath => Path.Combine(_directory, "plain.db");

    public void Dispose()
    {
        _answer.Dispose();
        _session.Dispose();
        _factory.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Runs the statements that Graft did not reject and returns SQLite's result.</summary>
    /// <param name="request">The request.</param>
    /// <param name="index">The log index, which determines the time and seed.</param>
    /// <param name="answered">
    /// The result from the state machine under test. Statements that it rejected are skipped here too.
    /// </param>
    /// <returns>
    /// The encoded result, or null if the whole request was rejected. The step count is copied from the state machine,
    /// because plain SQLite has fewer tables to analyze.
    /// </returns>
    internal byte[]? Run(SqlRequest request, ulong index, SqlAnswer answered)
    {
        if (answered.Refusal is not null)
        {
            return null;
        }

        // A connection may cache statistics that were rolled back or deleted. Reload them so that it behaves like a new
        // connection.
        if (_hasStatistics)
        {
            _session.ReloadStatistics();
        }

        _hasStatistics |= request.Statements.Any(static statement =>
            statement.Sql.Contains("ANALYZE", StringComparison.Ordinal)
        );
        _session.Vfs.SetTime(TestDatabase.TimeOf(index));
        _session.Hooks.BeginEntry(TestDatabase.SeedOf(index));
        _session.ResetChanges();
        _answer.Begin(SqlFormat.CommandAnswerBytesMax);
        (_results, _failed, _saves, _transactionStart) = (0, false, false, null);
        byte[] command = SqlWire.Encode(request);
        if (SqlCommandCodec.ReadKind(command, out ReadOnlyMemory<byte> body) == SqlCommandKind.Vacuum)
        {
            _session.Connection.Execute("VACUUM");
            _answer.WriteChange(0, 0, 0);
            return _answer.End(0);
        }

        SqlCommandHead head = SqlCommandCodec.ReadHead(body, out SqlItemReader items);
        if (head.AllOrNothing)
        {
            _session.Connection.Execute("BEGIN IMMEDIATE");
        }

        while (!(_failed && head.AllOrNothing) && items.ReadItem())
        {
            if (_continues)
            {
                _binder.Begin(ref items);
                RunContinuing(items.Sql.Span, items.Item, head, answered);
                continue;
            }

            bool hasSurplus = head.BindStrictly && default(SurplusValues).AreIn(items);
            _binder.Begin(ref items);
            _hasItemFailed = false;
            if (hasSurplus)
            {
                Fail(items.Item, ResultCode.Range, SqlErrors.Standard.TooManyParameterValues);
            }
            else
            {
                RunText(items.Sql.Span, items.Item, answered, stopsAtError: true);
                Assert.False(
                    head.BindStrictly && !_hasItemFailed && _binder.HasUnused(),
                    "SQLite left a value unused."
                );
            }

            EnforceKeys(true);

            if (
                _hasItemFailed
                && !head.AllOrNothing
                && (TryAbort(items.Item) || TransactionTracker.LeavesOpen(items.Sql.Span) || HasRefusedDrop(answered))
            )
            {
                break;
            }
        }

        if (head.AllOrNothing && !_session.Connection.IsAutocommit)
        {
            End(items.Item);
        }

        Assert.True(_session.Connection.IsAutocommit, "The request left its transaction open, and wasn't refused.");
        return _answer.End(answered.Steps);
    }

    internal async Task<UInt128> DigestAsync()
    {
        var reader = new Reader(
            _factory.OpenReader(DatabasePath),
            _factory.OpenFunctions(entryClock: false),
            _factory.Rules,
            TimeProvider.System,
            inline: true
        );
        reader.Begin();
        using var digest = new LogicalDigest(reader, TimeProvider.System, long.MaxValue);
        return await digest.ComputeAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>Returns the first column of each row.</summary>
    internal IReadOnlyList<string> Column(string sql)
    {
        var values = new List<string>();
        using SqliteStatement statement = _session.Connection.Prepare(sql);
        while (statement.StepOrThrow())
        {
            values.Add(System.Text.Encoding.UTF8.GetString(statement.Bytes(0)));
        }

        return values;
    }

    private void End(int item)
    {
        using SqliteStatement end = _session.Connection.Prepare(_failed ? "ROLLBACK" : "COMMIT");
        if (end.Step() != ResultCode.Done)
        {
            Fail(item, ResultCode.ConstraintForeignKey, _session.Connection.Message);
            end.Reset();
            _session.Connection.Execute("ROLLBACK");
        }
    }

    // A failure ends the request's own transaction (docs/internals/sqlite.md, A3).
    private bool TryAbort(int item)
    {
        if (_transactionStart is not { } first)
        {
            return false;
        }

        if (!_session.Connection.IsAutocommit)
        {
            _session.Connection.Execute("ROLLBACK");
        }

        _answer.WriteRollback(item, first, System.Text.Encoding.UTF8.GetBytes(SqlErrors.RolledBack));
        return true;
    }

    private bool HasRefusedDrop(SqlAnswer answered) =>
        answered.Results.ElementAtOrDefault(_results - 1) is SqlFailure last
        && last.Message == SqlErrors.DropAfterFailure;

    private void RunContinuing(ReadOnlySpan<byte> sql, int item, SqlCommandHead head, SqlAnswer answered)
    {
        _hasItemFailed = false;
        RunText(sql, item, answered, stopsAtError: head.AllOrNothing);
        EnforceKeys(true);
        if (head.BindStrictly && !sql.Contains((byte)0) && !(_failed && head.AllOrNothing) && _binder.HasUnused())
        {
            Fail(item, ResultCode.Range, SqlErrors.Standard.TooManyParameterValues);
        }
    }

    private void RunText(ReadOnlySpan<byte> sql, int item, SqlAnswer answered, bool stopsAtError)
    {
        if (sql.Contains((byte)0))
        {
            Fail(item, ResultCode.Error, SqlErrors.Standard.NulCharacter);
            return;
        }

        for (ReadOnlySpan<byte> rest = sql; !rest.IsEmpty && !(_hasItemFailed && stopsAtError); )
        {
            SqlFailure? refused = _results < answered.Results.Count ? answered.Results[_results] as SqlFailure : null;
            bool isRefused =
                refused is not null
                && (
                    refused.Code == ResultCode.Authorization
                    || refused.Message == SqlErrors.Standard.VacuumNotAlone
                    || refused.Message == SqlErrors.DropAfterFailure
                );

            _session.Measure.LengthOf(rest, out bool isEmpty);
            if (refused?.Message == SqlErrors.Standard.DeferPragmaTooLate && !isEmpty)
            {
                // This pragma takes effect when prepared, and reverting it makes SQLite forget pending foreign key
                // violations (seed 2868 committed them).
                Fail(item, refused.Code, refused.Message);
                return;
            }

            // The documented difference: DROP TABLE runs without foreign keys (docs/internals/sqlite.md, F4).
            _tokens.Read(rest);
            EnforceKeys(!(_tokens.Is(rest, 0, "DROP"u8) && _tokens.Is(rest, 1, "TABLE"u8)));
            int code = _session.Connection.TryPrepare(rest, keep: false, out SqliteStatement? statement, out int used);
            using (statement)
            {
                if (isRefused && (statement is not null || code != ResultCode.Ok))
                {
                    Fail(item, refused!.Code, refused.Message);
                    if (
                        refused.Message != SqlErrors.Standard.VacuumNotAlone
                        && refused.Message != SqlErrors.Standard.ExplainInWrite
                    )
                    {
                        return;
                    }
                }
                else if (code != ResultCode.Ok)
                {
                    Fail(item, code, _session.Connection.Message);
                    return;
                }
                else if (statement is not null)
                {
                    bool isUndone =
                        refused is not null && !stopsAtError && !ErrorClass.IsConflict(refused.Code, statement);
                    RunStatement(statement, item, isUndone);
                }
            }

            rest = rest[used..];
        }
    }

    // SQLITE_DBCONFIG_ENABLE_FKEY. Unlike the pragma, it works inside a transaction.
    private void EnforceKeys(bool isOn) =>
        _session.Connection.Library.Configure(_session.Connection.Handle, 1002, isOn ? 1 : 0);

    private void RunStatement(SqliteStatement statement, int item, bool needsSavepoint)
    {
        if (!_binder.TryBind(statement))
        {
            Fail(item, _binder.Code, _binder.Message ?? _session.Connection.Message);
            return;
        }

        // Inside a transaction, SQLite would keep the partial writes of such a statement (see FailedStatementTests).
        bool isWithin = !_session.Connection.IsAutocommit && !statement.IsReadOnly;
        _saves |= needsSavepoint && isWithin;
        bool isSaved = _saves && isWithin;
        if (isSaved)
        {
            _session.Single.Begin();
        }

        SqlAnswerMark mark = _answer.Mark();
        int columns = statement.ColumnCount;
        int before = TotalChanges();
        if (columns > 0)
        {
            _answer.BeginColumns(item, statement, columns);
        }

        int code;
        while ((code = statement.Step()) == ResultCode.Row)
        {
            _answer.WriteRow(statement, columns);
        }

        if (code != ResultCode.Done)
        {
            _answer.RollBack(mark);
            Fail(item, code, _session.Connection.Message);
            statement.Reset();
            if (isSaved && !_session.Connection.IsAutocommit)
            {
                EndSavepoint(keep: ErrorClass.IsConflict(code, statement));
            }

            // After a rollback, the state machine reloads the statistics if the request wrote them.
            bool isUndone =
                code == ResultCode.ConstraintForeignKey || ResultCode.Primary(code) != ResultCode.Constraint;
            if (_hasStatistics && _session.Connection.IsAutocommit && isUndone)
            {
                _session.ReloadStatistics();
            }

            return;
        }

        _transactionStart = _session.Connection.IsAutocommit ? null : _transactionStart ?? _results;
        _results++;
        (int affected, long lastRowId) = Changed(before);

        // A full-text index writes its buffered data at COMMIT. Do not count those rows as changed by the COMMIT.
        affected = statement.IsReadOnly ? 0 : affected;
        if (columns > 0)
        {
            _answer.EndRows(affected, lastRowId);
        }
        else
        {
            _answer.WriteChange(item, affected, lastRowId);
        }

        if (isSaved)
        {
            statement.Reset();
            EndSavepoint(keep: true);
        }
    }

    private void EndSavepoint(bool keep)
    {
        if (keep)
        {
            _session.Single.Release();
        }
        else
        {
            _session.Single.Undo();
        }
    }

    private unsafe int TotalChanges() => _session.Connection.Library.TotalChanges(_session.Connection.Handle);

    private unsafe (int Affected, long LastRowId) Changed(int before)
    {
        SqliteConnection connection = _session.Connection;
        return (
            TotalChanges() == before ? 0 : connection.Library.Changes(connection.Handle),
            connection.Library.LastInsertRowId(connection.Handle)
        );
    }

    private void Fail(int item, int code, string message)
    {
        _failed = _hasItemFailed = true;
        _results++;

        // Local time is rejected in a layer that both sides share; only the error message is Graft's.
        message = SqlErrors.Standard.Translate(code, message, refusal: null).Message;
        message = _continues ? message : SqlErrors.WithValueLimit(code, message);
        _answer.WriteFailure(item, code, System.Text.Encoding.UTF8.GetBytes(message));
    }
}
