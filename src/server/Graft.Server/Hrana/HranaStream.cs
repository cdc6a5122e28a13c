using System.Runtime.CompilerServices;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>A Hrana stream: one database connection that runs requests sequentially.</summary>
/// <param name="resources">Opens the connection on first use.</param>
/// <param name="client">The stream's owner.</param>
internal sealed class HranaStream(HranaResources resources, HranaClient client) : IAsyncDisposable
{
    private static readonly HranaError Refusal = new(
        "this node is stopping, so the transaction was not started; reconnect and retry",
        "SQLITE_BUSY"
    );

    private readonly ResponseMemoryLease _lease = resources.ResponseLeaseFor(client);
    private ISqlConnection? _connection;
    private bool _hasRun;
    private bool _hasRefused;

    /// <summary>Whether no transaction is open.</summary>
    internal bool IsAutocommit => _connection?.IsAutocommit ?? true;

    /// <summary>The state left by earlier requests, which ran on another connection.</summary>
    internal PortableState Before { private get; init; }

    /// <summary>
    /// The state with which another stream can replace this one, or null if this stream isn't replaceable.
    /// </summary>
    internal PortableState? Portable => _connection is { } connection ? connection.Portable : Before;

    /// <summary>Whether the client closes the stream directly after the next request.</summary>
    internal bool IsClosing { private get; set; }

    /// <summary>Whether the client may close the stream unannounced after its first request or transaction.</summary>
    /// <remarks>
    /// libSQL's client opens a stream for each call, although its calls on a local file share a connection. On a
    /// WebSocket, the close can follow the response (ws.ts and sqlite3.ts in libsql-client-ts).
    /// </remarks>
    internal bool MayClose { private get; set; }

    /// <summary>The connection, which is opened on first use.</summary>
    /// <exception cref="HranaException">The client has too many open streams.</exception>
    internal ISqlConnection Connection => _connection ??= OpenConnection();

    /// <summary>Closes the connection, rolling back any open transaction.</summary>
    public async ValueTask DisposeAsync()
    {
        _lease.Release();
        if (_connection is { } connection)
        {
            _connection = null;
            await resources.CloseAsync(connection, client);
        }
    }

    /// <summary>Opens the connection unless already open.</summary>
    /// <returns>The error if the connection can't be opened, otherwise null.</returns>
    internal HranaError? Open()
    {
        try
        {
            _ = Connection;
            return null;
        }
        catch (HranaException exception)
        {
            return HranaError.Of(exception);
        }
    }

    // The refusal is permanent. Otherwise, statements that were pipelined behind BEGIN would commit one by one.
    private bool Refuses(HranaRequest request) =>
        _hasRefused |= client.Stopping.IsCancellationRequested && IsAutocommit && request.LeavesTransactionOpen();

    private ISqlConnection BeginRequest()
    {
        ISqlConnection connection = Connection;
        MayClose &= !_hasRun || !IsAutocommit;
        _hasRun = true;
        connection.IsClosing = IsClosing;
        connection.MayClose = (MayClose || IsClosing) && !connection.HasTemporary;
        return connection;
    }

    private ISqlConnection OpenConnection()
    {
        ISqlConnection connection = resources.Open(client, _lease);
        connection.ResumeFrom(Before);
        return connection;
    }

    /// <summary>Runs a request and writes the response or error.</summary>
    /// <param name="request">The request, with stored SQL texts already resolved.</param>
    /// <param name="writer">Receives the response.</param>
    /// <param name="id">The request id.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    /// <exception cref="OperationCanceledException">The client disconnected.</exception>
    internal async ValueTask RespondAsync(
        HranaRequest request,
        HranaWriter writer,
        int id,
        CancellationToken cancellation
    )
    {
        try
        {
            if (Refuses(request))
            {
                writer.WriteError(Refusal, id);
                return;
            }

            // Requests that return no rows, such as COMMIT, still run.
            if (
                writer.IsFull
                && (
                    request.Kind == HranaKind.Describe
                    || (request.Statement is { } statement && HranaBatch.MayReturnRows(statement))
                )
            )
            {
                throw new HranaException("RESPONSE_TOO_LARGE", HranaWriter.Full);
            }

            switch (request.Kind)
            {
                case HranaKind.Execute:
                    StepOutcome outcome = await HranaBatch.RunAsync(BeginRequest(), request.Statement!, cancellation);
                    writer.WriteOutcome(request.Kind, outcome, id);
                    break;
                case HranaKind.Sequence:
                    await RunSequenceAsync(request, writer, id, cancellation);
                    break;
                case HranaKind.Batch:
                    await RunBatchAsync(request, writer, id, cancellation);
                    break;
                case HranaKind.Describe:
                    await DescribeAsync(request, writer, id, cancellation);
                    break;
                case HranaKind.GetAutocommit:
                    writer.BeginResponse(request.Kind, id);
                    writer.WriteAutocommit(IsAutocommit);
                    writer.EndResponse();
                    break;
                case HranaKind.CloseStream:
                    await DisposeAsync();
                    WriteEmpty(request.Kind, writer, id);
                    break;
                default:
                    throw new HranaException(
                        HranaException.Malformed,
                        $"a request of type {request.Kind} is not supported on a stream"
                    );
            }
        }
        catch (Exception failure) when (HranaBatch.IsKnown(failure, cancellation))
        {
            writer.WriteError(HranaError.Of(failure), id);
        }
        finally
        {
            _lease.Release();
        }
    }

    /// <summary>Writes a response that has no fields except the type.</summary>
    internal static void WriteEmpty(HranaKind kind, HranaWriter writer, int id)
    {
        writer.BeginResponse(kind, id);
        writer.EndResponse();
    }

    /// <summary>Runs a batch lazily, as the entries are enumerated.</summary>
    /// <param name="steps">The steps of the batch.</param>
    /// <param name="cancellation">Canceled when the client disconnects.</param>
    internal async IAsyncEnumerable<HranaEntry> StreamAsync(
        IReadOnlyList<HranaStep> steps,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        if (Refuses(new HranaRequest(HranaKind.OpenCursor) { Steps = steps }))
        {
            yield return new HranaEntry(0, StepOutcome.Failed(Refusal), HranaEntry.End);
            yield break;
        }

        await foreach (HranaEntry entry in HranaBatch.StreamAsync(BeginRequest(), steps, cancellation))
        {
            yield return entry;
            if (entry.IsLast)
            {
                // The consumer has written the step's entries by now.
                _lease.Release();
            }
        }
    }

    private async ValueTask RunSequenceAsync(
        HranaRequest request,
        HranaWriter writer,
        int id,
        CancellationToken cancellation
    )
    {
        SqlAnswer answer = await BeginRequest()
            .ExecuteAsync([SqlStatement.FromUtf8(request.Text.Sql.GetValueOrDefault())], cancellation);
        if (answer.FirstFailure is { } failure)
        {
            writer.WriteError(HranaError.Of(failure), id);
            return;
        }

        WriteEmpty(request.Kind, writer, id);
    }

    // Output can't be retracted once the first step is written, so later failures are reported as step errors.
    private async ValueTask RunBatchAsync(
        HranaRequest request,
        HranaWriter writer,
        int id,
        CancellationToken cancellation
    )
    {
        if (Open() is { } error)
        {
            writer.WriteError(error, id);
            return;
        }

        writer.BeginResponse(request.Kind, id);
        writer.BeginSteps();
        int step = 0;
        await foreach (
            StepOutcome outcome in HranaBatch.RunAsync(BeginRequest(), request.Steps, () => writer.IsFull, cancellation)
        )
        {
            writer.WriteStep(step++, outcome);
            _lease.Release();
        }

        writer.EndSteps();
        writer.EndResponse();
    }

    private async ValueTask DescribeAsync(
        HranaRequest request,
        HranaWriter writer,
        int id,
        CancellationToken cancellation
    )
    {
        SqlDescription description = await DescribeAsync(request.Text.Sql.GetValueOrDefault(), cancellation);
        if (description.Failure is { } failure)
        {
            writer.WriteError(HranaError.Of(failure), id);
            return;
        }

        writer.BeginResponse(request.Kind, id);
        writer.WriteDescription(description);
        writer.EndResponse();
    }

    // Clients describe every statement they prepare, and run the statement only if the describe request succeeds.
    private async ValueTask<SqlDescription> DescribeAsync(ReadOnlyMemory<byte> sql, CancellationToken cancellation)
    {
        var scan = StatementScan.Of(sql.Span);
        var statement = SqlStatement.FromUtf8(sql);
        if (scan.Info.IsControl || ConnectionPragmas.IsSet(scan.Info))
        {
            // The connection handles these statements itself, and a read connection can't prepare them.
            return new SqlDescription([], []) { IsReadOnly = true };
        }

        SqlDescription description = await resources.DescribeAsync(statement, client, cancellation);
        bool isQuery = scan.Info is { Kind: StatementKind.Read, Keyword: not "EXPLAIN" };
        bool hasTemporary = _connection is { HasTemporary: true };
        if (description.Failure is null ? !(hasTemporary && isQuery && IsAutocommit) : IsAutocommit && !hasTemporary)
        {
            return description;
        }

        // Read connections can't see a temporary table, or a table created by the open transaction.
        string?[] parameters = new string?[scan.ParameterCount];
        foreach ((string name, int number) in scan.Names)
        {
            parameters[number - 1] = name;
        }

        if (!isQuery)
        {
            return new SqlDescription(parameters, []);
        }

        string query = statement.Sql.TrimEnd(' ', '\t', '\r', '\n', ';');
        SqlAnswer answer = await Connection.ExecuteAsync(
            [
                new SqlStatement(
                    $"SELECT * FROM ({query}\n) LIMIT 0",
                    [.. parameters.Select(static name => new SqlParameter(name?[1..], SqlValue.Null))]
                ),
            ],
            cancellation
        );
        return answer.Results is [SqlRows rows]
            ? new SqlDescription(parameters, rows.Columns) { IsReadOnly = true }
            : description;
    }
}
