using System.Globalization;
using System.Text;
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
    private const int ScriptDepthMax = 25;

    private static readonly TimeSpan NamesTimeout = TimeSpan.FromSeconds(2);

    private readonly List<Connection> _opened = [];
    private readonly DumpCounters _counters = new(needsHead: true);
    private readonly PendingSql _pending = new();
    private ShellConnection _sql = new(run, connection, settings);
    private int _scriptDepth;

    private Invocation _run = run;

    /// <summary>Whether the user has asked to quit.</summary>
    internal bool IsOver { get; private set; }

    /// <summary>Whether a statement or comment is incomplete.</summary>
    internal bool IsPending => !_pending.IsEmpty;

    /// <summary>Whether a <c>BEGIN</c> has not yet been committed or rolled back.</summary>
    internal bool IsInTransaction => _sql.IsInTransaction;

    /// <summary>The exit code of the first error that a script has continued after, or zero.</summary>
    internal int ExitCode { get; private set; }

    /// <summary>The current connection, which is the last one made by <c>.open</c>, if any.</summary>
    private Connection Connected => _opened.Count > 0 ? _opened[^1] : connection;

    public async ValueTask DisposeAsync()
    {
        await RollBackAsync();
        foreach (Connection opened in _opened)
        {
            await opened.DisposeAsync();
        }
    }

    /// <summary>Discards the incomplete statement.</summary>
    internal void Abandon() => _pending.Clear();

    /// <summary>Adds a line of input and runs any statements that are now complete.</summary>
    /// <param name="line">The line, without its terminator.</param>
    /// <param name="confirm">
    /// Asks the user to confirm a statement that changes every row, or null if not interactive.
    /// </param>
    /// <param name="cancellation">Cancels the running statement.</param>
    /// <exception cref="FailureException">A statement or command failed. The rest of the line is not run.</exception>
    internal async Task ProcessLineAsync(string line, Func<string, bool>? confirm, CancellationToken cancellation)
    {
        _sql.IsInScript = confirm is null;
        ReadOnlySpan<char> trimmed = line.AsSpan().Trim();
        bool hasInnerReturn = trimmed.Contains('\r');
        if (!IsPending && hasInnerReturn && trimmed[0] is '#' or '.')
        {
            throw Failure.Usage(
                "a dot command or # comment ends with a carriage return instead of a line feed; save the script with "
                    + "LF or CRLF line ends"
            );
        }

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

        if (hasInnerReturn && ScriptCheck.FindProblem(Pending + line) is { } problem)
        {
            Abandon();
            throw Failure.Usage(problem);
        }

        foreach (string statement in IsOver ? [] : _pending.Add(line))
        {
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
    }

    /// <summary>
    /// Handles the end of the input. Runs the last statement even if the terminating semicolon is missing.
    /// </summary>
    internal async Task EndAsync(CancellationToken cancellation)
    {
        if (IsPending)
        {
            string last = Pending;
            Abandon();
            await RunAsync(last.Trim(), null, cancellation);
        }

        if (_counters.Note is { } note)
        {
            _run.Warn(note);
        }

        if (IsInTransaction)
        {
            await RollBackAsync();
            throw new FailureException(
                new Failure(FailureCode.Sql, "the input ended before COMMIT") { Outcome = Outcome.NotApplied }
            );
        }

        await _sql.EndScriptAsync(ConnectionFuture.Ends, cancellation);
    }

    /// <summary>Runs part of a script. With <c>.bail off</c>, an error is reported instead of thrown.</summary>
    internal async Task TryAsync(Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (FailureException failed) when (!settings.Bails)
        {
            ExitCode = ExitCode == 0 ? (int)failed.Failure.Code : ExitCode;
            await ReportAsync(failed.Failure);
        }
    }

    /// <summary>Prints a failure, with suggested commands for the current database.</summary>
    internal Task ReportAsync(Failure failure) => _run.Terminal.ReportFailureAsync(_run.Selection.Apply(failure));

    /// <summary>The lines of the incomplete statement.</summary>
    internal string Pending => _pending.ToString();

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
        if (confirm is null && _counters.Rewrite(Encoding.UTF8.GetBytes(sql)) is { } rewritten)
        {
            sql = Encoding.UTF8.GetString(rewritten);
        }

        if (_counters.Damage is { } damage)
        {
            _counters.Damage = null;
            await RollBackAsync();
            throw Failure.Usage(damage);
        }

        if (SqlScript.IsEmpty(sql))
        {
            return;
        }

        var statement = ConnectionStatement.Of(Statement(sql));
        StatementInfo info = statement.Info;
        bool isBuffered = _sql.TryBuffer(statement);
        if (!isBuffered || info.Kind == StatementKind.Commit)
        {
            await FlushAsync(cancellation);
        }

        if (isBuffered)
        {
            return;
        }

        if (info.Kind == StatementKind.Read && !IsInTransaction && !_sql.IsHeld)
        {
            await ReadAsync(sql, cancellation);
            return;
        }

        SqlResponse response = await _sql.ExecuteAsync([statement], ExecutionOptions.Atomic, cancellation);
        await PrintAsync(response.First, sql, info.Writes, cancellation);
    }

    private Task FlushAsync(CancellationToken cancellation) =>
        _sql.FlushAsync(
            (response, sql) => TryAsync(() => PrintAsync(response, sql, isWrite: true, cancellation)),
            cancellation
        );

    private async ValueTask RollBackAsync()
    {
        if (_sql.IsHeld)
        {
            await _run.Terminal.Error.WriteLineAsync($"warning: {SqlConnection.HeldRolledBack}");
        }

        await _sql.DisposeAsync();
    }

    // Lets a dot-command write on the shell's connection, within its transaction.
    private async Task<SqlAnswer> ExecuteAtomicAsync(
        IReadOnlyList<SqlStatement> statements,
        CancellationToken cancellation
    )
    {
        const ExecutionOptions Atomic = ExecutionOptions.Atomic | ExecutionOptions.AtomicInTransaction;
        await FlushAsync(cancellation);
        return (await _sql.ExecuteAsync([.. statements.Select(ConnectionStatement.Of)], Atomic, cancellation)).First;
    }

    // The result includes the uncommitted changes of the current transaction, if there is one.
    private Task<SqlAnswer> QueryAsync(string sql, CancellationToken cancellation) =>
        ExecuteAtomicAsync([Statement(sql)], cancellation);

    private SqlStatement Statement(string sql) => new(sql, [.. settings.Parameters.Values]);

    private async Task ReadAsync(string sql, CancellationToken cancellation)
    {
        if (settings.ShowsPlan && SqlScript.FirstWord(sql) != "EXPLAIN")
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
        SqlResponse response = await _sql.ExecuteAsync(
            [ConnectionStatement.Of(Statement(sql))],
            ExecutionOptions.Streamed,
            cancellation
        );
        await using RemainingChunks? rest = response.Rest;
        bool hasHeader = settings.HasHeaders;
        for (SqlAnswer? chunk = response.First; chunk is not null; )
        {
            foreach (SqlRows rows in chunk.Results.OfType<SqlRows>())
            {
                string text = RowsText.Csv(_run.Shape.Pick(rows), hasHeader, settings.Mode == ShellMode.Sheet);
                await (settings.Mode == ShellMode.Sheet ? output.WriteSheetAsync(text) : output.WriteAsync(text));
                hasHeader = false;
            }

            if (chunk.FirstFailure is { } failure)
            {
                throw new FailureException(FailureMap.OfSql(failure, sql, Outcome.None));
            }

            chunk = rest is null
                ? null
                : await Connected.CallAsync(CallKind.Read, (_, cancel) => rest.TakeAsync(cancel), cancellation);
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
        Invocation targetRun = Resolve(target, isSameCluster);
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
        (_run, _sql) = (targetRun, new ShellConnection(targetRun, opened, settings));
        _run.Inform($"connected to {_run.Seeds}{(_run.Database is { } database ? $", database {database}" : "")}");
    }

    private Invocation Resolve(string target, bool isSameCluster)
    {
        try
        {
            return _run.ForTarget(target, isSameCluster);
        }
        catch (FailureException failed) when (GroupNames.IsValid(target))
        {
            // In sqlite3, .open selects a database.
            throw new FailureException(
                failed.Failure with
                {
                    Facts = [.. failed.Failure.Facts, ".open selects a cluster; for a database, start another shell"],
                    Hints = [$"graft sql --database {target}{_run.Seeds.CommandSuffix}"],
                }
            );
        }
    }

    private void ThrowIfInTransaction()
    {
        if (IsInTransaction || _sql.IsHeld)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, "this command can't run inside a transaction")
                {
                    Facts =
                    [
                        IsInTransaction
                            ? "end the transaction with COMMIT or ROLLBACK first"
                            : "drop the large temporary tables first",
                    ],
                }
            );
        }
    }

    private async Task PrintAsync(SqlAnswer response, string sql, bool isWrite, CancellationToken cancellation)
    {
        if (response.FirstFailure is { } failure)
        {
            // In a transaction, OR FAIL keeps the rows that the statement changed before a constraint failed.
            bool mayKeepRows =
                (IsInTransaction || _sql.IsHeld) && ResultCode.Primary(failure.Code) == ResultCode.Constraint;
            throw new FailureException(
                FailureMap.OfSql(failure, sql, isWrite && !mayKeepRows ? Outcome.NotApplied : Outcome.None)
            );
        }

        foreach (SqlRows rows in response.Results.OfType<SqlRows>())
        {
            SqlRows shown = _run.Shape.Pick(rows);
            if (
                settings.Mode == ShellMode.Insert
                && (!isWrite || IsInTransaction)
                && ShellText.SourceTable(shown) is { } table
            )
            {
                SqlAnswer columns = await QueryAsync(TableColumn.Query(table), cancellation);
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
