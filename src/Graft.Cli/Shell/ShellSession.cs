using System.Globalization;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Executes the shell's input: SQL statements and dot-commands, in order.</summary>
internal sealed partial class ShellSession(
    Invocation run,
    Connection connection,
    ShellSettings settings,
    ShellOutput output
) : IAsyncDisposable
{
    private const int RowsMax = 100_000;
    private const int ScriptDepthMax = 25;

    private static readonly TimeSpan NamesTimeout = TimeSpan.FromSeconds(2);

    private readonly ShellTransaction _transaction = new();
    private readonly List<Connection> _opened = [];
    private readonly DumpCounters _counters = new(needsHead: true);
    private string _pending = "";
    private bool _areKeysOff;
    private int _scriptDepth;

    private Invocation _run = run;

    /// <summary>Whether the user has asked to quit.</summary>
    internal bool IsOver { get; private set; }

    /// <summary>Whether a statement or comment is incomplete.</summary>
    internal bool IsPending => !SqlScript.IsEmpty(_pending) || SqlScript.EndsInComment(_pending);

    /// <summary>Whether a <c>BEGIN</c> has not yet been committed or rolled back.</summary>
    internal bool IsInTransaction => _transaction.HasBegun;

    /// <summary>The current connection, which is the last one made by <c>.open</c>, if any.</summary>
    private Connection Connected => _opened.Count > 0 ? _opened[^1] : connection;

    public async ValueTask DisposeAsync()
    {
        await _transaction.DisposeAsync();
        foreach (Connection opened in _opened)
        {
            await opened.DisposeAsync();
        }
    }

    /// <summary>Discards the incomplete statement.</summary>
    internal void Abandon() => _pending = "";

    /// <summary>Adds a line of input and runs any statements that are now complete.</summary>
    /// <param name="line">The line, without its terminator.</param>
    /// <param name="confirm">
    /// Asks the user to confirm a statement that changes every row, or null if not interactive.
    /// </param>
    /// <param name="cancellation">Cancels the running statement.</param>
    /// <exception cref="FailureException">A statement or command failed. The rest of the line is not run.</exception>
    internal async Task ProcessLineAsync(string line, Func<string, bool>? confirm, CancellationToken cancellation)
    {
        if (!IsPending && line.StartsWith('#'))
        {
            // A comment, as in sqlite3.
            return;
        }

        if (!IsPending && line.TrimStart().StartsWith('.'))
        {
            string command = line.Trim();
            await CommandAsync(command, cancellation);
            if (!command.StartsWith(".once", StringComparison.Ordinal))
            {
                await output.EndAsync();
            }

            return;
        }

        _pending += line + "\n";
        while (!IsOver && SqlScript.TryTake(_pending, out string statement, out string rest))
        {
            _pending = rest;
            try
            {
                await RunAsync(statement.Trim(), confirm, cancellation);
                await output.EndAsync();
            }
            catch (FailureException)
            {
                Abandon();
                throw;
            }
        }

        if (!IsPending)
        {
            Abandon();
        }
    }

    /// <summary>
    /// Handles the end of the input. Runs the last statement even if the terminating semicolon is missing.
    /// </summary>
    internal async Task EndAsync(CancellationToken cancellation)
    {
        if (IsPending)
        {
            string last = _pending;
            Abandon();
            await RunAsync(last.Trim(), null, cancellation);
        }

        if (_counters.Note is { } note)
        {
            _run.Inform(note);
        }

        if (IsInTransaction)
        {
            await _transaction.DisposeAsync();
            throw new FailureException(
                new Failure(FailureCode.Sql, "the input ended before COMMIT") { Outcome = Outcome.NotApplied }
            );
        }
    }

    /// <summary>The lines of the incomplete statement.</summary>
    internal string Pending => _pending;

    /// <summary>
    /// Fetches table and column names from any member, for completion. Can run concurrently with other calls.
    /// </summary>
    internal async Task<ShellNames> NamesAsync(CancellationToken cancellation)
    {
        byte[] query = SqlWire.Encode(
            new SqlQuery([
                new SqlStatement(
                    "SELECT t.name, c.name FROM sqlite_master AS t, temp.pragma_table_info(t.name) AS c "
                        + "WHERE t.type IN "
                        + "('table', 'view') AND t.name NOT LIKE '\\_graft\\_%' ESCAPE '\\'"
                ),
            ])
        );
        SqlAnswer response = StateMachineResponse.OfDatabase(
            (await Connected.Client.QueryAsync(query, ReadConsistency.Local, NamesTimeout, cancellation)).Answer
        );
        return new ShellNames(
            response
                .Results.OfType<SqlRows>()
                .SelectMany(static rows =>
                    Enumerable.Range(0, rows.Count).Select(row => (Table: rows[row][0].Text, Column: rows[row][1].Text))
                )
                .GroupBy(static row => row.Table, StringComparer.Ordinal)
                .ToDictionary(
                    static rows => rows.Key,
                    static rows => rows.Select(static row => row.Column).ToArray(),
                    StringComparer.Ordinal
                )
        );
    }

    private async Task RunAsync(string sql, Func<string, bool>? confirm, CancellationToken cancellation)
    {
        if (SqlScript.IsEmpty(sql))
        {
            return;
        }

        if (settings.Echoes)
        {
            await output.WriteAsync($"{sql}\n");
        }

        if (
            confirm is not null
            && SqlScript.ChangesEverything(sql)
            && !confirm($"This {SqlScript.FirstWord(sql)} has no WHERE clause and would change every row.")
        )
        {
            _run.Inform("statement canceled");
            return;
        }

        // Statements that the user types run as written.
        sql = confirm is null ? _counters.RewriteScript(sql) : sql;
        if (SqlScript.IsEmpty(sql))
        {
            return;
        }

        // On a SQLite connection, PRAGMA foreign_keys stays in effect until changed. Emulate that by applying the
        // setting to every later request.
        if (!IsInTransaction && SqlScript.SwitchesForeignKeys(sql) is { } areKeysOn)
        {
            _areKeysOff = !areKeysOn;
            return;
        }

        if (IsInTransaction)
        {
            await RunWithinAsync(sql, cancellation);
            return;
        }

        switch (SqlScript.FirstWord(sql))
        {
            case "BEGIN":
                _transaction.Keep(sql);
                if (confirm is not null)
                {
                    // An interactive user expects to see the result of each statement.
                    await OpenTransactionAsync(sql, cancellation);
                }

                return;
            case "SELECT" or "VALUES" or "EXPLAIN":
                await ReadAsync(sql, cancellation);
                return;
            case "WITH" when !SqlScript.WritesAfterWith(sql):
                await ReadAsync(sql, cancellation);
                return;
            case "PRAGMA":
                // Only SQLite knows whether a pragma writes, so try a read first and fall back to a write.
                try
                {
                    await ReadAsync(sql, cancellation);
                }
                catch (FailureException failed) when (failed.Failure.Code == FailureCode.Sql)
                {
                    await WriteAsync(sql, cancellation);
                }

                return;
            default:
                await WriteAsync(sql, cancellation);
                return;
        }
    }

    private async Task RunWithinAsync(string sql, CancellationToken cancellation)
    {
        string word = SqlScript.FirstWord(sql);
        if (word == "ROLLBACK" && !SqlScript.Words(sql).Contains("TO", StringComparer.OrdinalIgnoreCase))
        {
            await _transaction.DisposeAsync();
            return;
        }

        if (_transaction.IsLost)
        {
            if (word is "COMMIT" or "END")
            {
                await _transaction.DisposeAsync();
            }

            throw ShellTransaction.WasRolledBack();
        }

        if (!_transaction.IsOpen && word is "SELECT" or "VALUES" or "EXPLAIN" or "SAVEPOINT" or "RELEASE" or "ROLLBACK")
        {
            await OpenTransactionAsync(sql, cancellation);
        }

        bool isEnd = word is "COMMIT" or "END";
        if (_transaction.IsOpen)
        {
            await PrintAsync(
                await Connected.CallAsync(
                    isEnd ? CallKind.Write : CallKind.Read,
                    (_, cancel) =>
                        isEnd ? _transaction.CommitAsync(cancel) : _transaction.ExecuteAsync([Statement(sql)], cancel),
                    cancellation
                ),
                sql,
                isWrite: !isEnd && word is not ("SELECT" or "VALUES" or "EXPLAIN" or "PRAGMA"),
                cancellation
            );
            if (isEnd)
            {
                await _transaction.DisposeAsync();
            }

            return;
        }

        _transaction.Keep(sql);
        if (isEnd)
        {
            string whole = _transaction.Text;
            await _transaction.DisposeAsync();
            await WriteAsync(whole, cancellation);
        }
    }

    // Returns a delegate that lets a dot-command write within the current transaction.
    private async Task<Func<IReadOnlyList<SqlStatement>, CancellationToken, Task<SqlAnswer>>> JoinTransactionAsync(
        string command,
        CancellationToken cancellation
    )
    {
        if (_transaction.IsLost)
        {
            throw ShellTransaction.WasRolledBack();
        }

        if (!_transaction.IsOpen)
        {
            await OpenTransactionAsync(command, cancellation);
        }

        if (!_transaction.IsOpen)
        {
            // A member runs an older release without interactive transactions.
            ThrowIfInTransaction();
        }

        return (statements, end) =>
            Connected.CallAsync(CallKind.Read, (_, cancel) => _transaction.ExecuteAtomicAsync(statements, cancel), end);
    }

    private async Task OpenTransactionAsync(string sql, CancellationToken cancellation)
    {
        SqlAnswer? failed = await Connected.CallAsync(
            CallKind.Read,
            (client, cancel) => _transaction.OpenAsync(client, _areKeysOff, Statement, cancel),
            cancellation
        );
        if (failed is not null)
        {
            await _transaction.DisposeAsync();
            await PrintAsync(failed, sql, isWrite: true, cancellation);
        }
    }

    private async Task<SqlAnswer> QueryAsync(string sql, CancellationToken cancellation)
    {
        byte[] query = SqlWire.Encode(new SqlQuery([Statement(sql)]) { TimeMax = _run.Timeout, RowsMax = RowsMax });
        return await Connected.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
                StateMachineResponse.OfDatabase(
                    (await client.QueryAsync(query, settings.Consistency, default, cancel)).Answer
                ),
            cancellation
        );
    }

    private SqlStatement Statement(string sql) => new(sql, [.. settings.Parameters.Values]);

    private async Task ReadAsync(string sql, CancellationToken cancellation)
    {
        if (settings.ShowsPlan && SqlScript.FirstWord(sql) is not ("EXPLAIN" or "PRAGMA"))
        {
            await ExplainAsync(sql, cancellation);
        }

        SqlAnswer response = await QueryAsync(sql, cancellation);
        if (
            response.FirstFailure?.Code == ResultCode.TooBig
            && settings is { Mode: ShellMode.Sheet } or { Mode: ShellMode.Csv, Separator: null }
            && !output.IsPaged
        )
        {
            await ExportAsync(sql, cancellation);
            return;
        }

        await PrintAsync(response, sql, isWrite: false, cancellation);
    }

    // The result is too large to buffer, so print rows as they arrive.
    private async Task ExportAsync(string sql, CancellationToken cancellation)
    {
        var query = new SqlQuery([Statement(sql)])
        {
            TimeMax = _run.LongTimeout,
            RowsMax = int.MaxValue,
            AnswerBytesMax = int.MaxValue,
        };
        SqlStream stream = await Connected.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
                await SqlStream.ReadAsync(
                    (request, consistency, end) => client.QueryAsync(request, consistency, default, end),
                    query,
                    settings.Consistency,
                    cancel
                ),
            cancellation
        );
        await using IAsyncEnumerator<SqlAnswer> chunks = stream.Pieces.GetAsyncEnumerator(cancellation);
        bool hasHeader = settings.HasHeaders;
        while (await Connected.CallAsync(CallKind.Read, async (_, _) => await chunks.MoveNextAsync(), cancellation))
        {
            foreach (SqlRows rows in chunks.Current.Results.OfType<SqlRows>())
            {
                string text = RowsText.Csv(_run.Shape.Pick(rows), hasHeader, settings.Mode == ShellMode.Sheet);
                await (settings.Mode == ShellMode.Sheet ? output.WriteSheetAsync(text) : output.WriteAsync(text));
                hasHeader = false;
            }

            if (chunks.Current.FirstFailure is { } failure)
            {
                throw new FailureException(FailureMap.OfSql(failure, sql, Outcome.None));
            }
        }
    }

    private async Task ExplainAsync(string sql, CancellationToken cancellation)
    {
        SqlAnswer plan = await QueryAsync($"{SqlInput.Explaining}{sql}", cancellation);
        await (
            plan.FirstFailure is null
                ? output.WriteAsync(string.Concat(plan.Results.OfType<SqlRows>().Select(ShellText.Plan)))
                : PrintAsync(plan, sql, isWrite: false, cancellation)
        );
    }

    // Implements .open. The previous connection stays open until the shell exits, because calls such as the completion
    // query may still be in flight.
    private async Task OpenAsync(string target, CancellationToken cancellation)
    {
        if (target.Length == 0)
        {
            await output.WriteAsync(
                $"{_run.Seeds} ({_run.Seeds.Origin}); to switch, use .open HOST:PORT or .open CONTEXT\n"
            );
            return;
        }

        ThrowIfInTransaction();
        GroupInfo? cluster = await Connected.TryDescribeAsync(cancellation);
        string[] known =
        [
            .. _run.Seeds.Addresses.Select(static seed => seed.ToString()),
            .. (cluster?.Addresses ?? []).Select(static row => NodeAddress.Divide(row.Address).Address),
        ];
        bool isSameCluster = target.Split(',').All(address => known.Contains(address, StringComparer.Ordinal));
        Invocation targetRun = _run.ForTarget(target, isSameCluster);
        var opened = new Connection(targetRun);
        try
        {
            // Test the new connection first, so that a mistyped address leaves the current one in place.
            await opened.CallAsync(
                CallKind.Read,
                async (client, cancel) => await client.DescribeAsync(default, cancel),
                cancellation
            );
        }
        catch
        {
            await opened.DisposeAsync();
            throw;
        }

        _opened.Add(opened);
        _run = targetRun;
        _run.Inform($"connected to {_run.Seeds}");
    }

    private void ThrowIfInTransaction()
    {
        if (IsInTransaction)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "this command can't run inside a transaction")
                {
                    Facts = ["end the transaction with COMMIT or ROLLBACK first"],
                }
            );
        }
    }

    private async Task WriteAsync(string sql, CancellationToken cancellation)
    {
        sql = _areKeysOff ? $"PRAGMA foreign_keys=OFF; {sql}" : sql;
        var request = new SqlRequest([Statement(sql)]) { AllOrNothing = true };
        TimeSpan timeout = LongRequests.ScansWholeTable(sql) ? _run.LongTimeout : default;
        SqlAnswer response = await Connected.CallAsync(
            CallKind.Write,
            async (client, cancel) =>
                StateMachineResponse.OfDatabase(
                    (await client.SendAsync(request, timeout, _run.LongTimeout, cancel)).Answer
                ),
            cancellation
        );
        await PrintAsync(response, sql, isWrite: true, cancellation);
    }

    private async Task PrintAsync(SqlAnswer response, string sql, bool isWrite, CancellationToken cancellation)
    {
        if (response.FirstFailure is { } failure)
        {
            throw new FailureException(FailureMap.OfSql(failure, sql, isWrite ? Outcome.NotApplied : Outcome.None));
        }

        foreach (SqlRows rows in response.Results.OfType<SqlRows>())
        {
            SqlRows shown = _run.Shape.Pick(rows);
            if (
                settings.Mode == ShellMode.Insert
                && (!isWrite || _transaction.IsOpen)
                && ShellText.SourceTable(shown) is { } table
            )
            {
                SqlAnswer columns = await QuerySchemaAsync(TableColumn.Query(table), cancellation);
                shown = ShellText.WithoutGenerated(shown, TableColumn.ReadAll(columns));
            }

            string text = ShellText.Of(shown, settings);
            await (settings.Mode == ShellMode.Sheet ? output.WriteSheetAsync(text) : output.WriteAsync(text));
        }

        long changed = response.Results.OfType<SqlChange>().Sum(change => change.RowsAffected);
        string time = settings.ShowsTime
            ? string.Create(CultureInfo.InvariantCulture, $"{Connected.Elapsed.TotalMilliseconds:0.0} ms")
            : "";
        if (settings.ShowsChanges && isWrite)
        {
            _run.Inform($"{Words.Count(changed, "row")} changed{(time.Length > 0 ? $" ({time})" : "")}");
        }
        else if (time.Length > 0)
        {
            _run.Inform(time);
        }
    }
}
