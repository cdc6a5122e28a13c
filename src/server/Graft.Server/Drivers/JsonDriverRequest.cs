using System.Globalization;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Translates one request of <see cref="JsonDriverApi"/> into frames, up to the first error, and their results to JSON.
/// </summary>
internal sealed class JsonDriverRequest : IDriverOutput, IDisposable
{
    private readonly RequestContext _exchange;
    private readonly HranaPipeline _pipeline;
    private readonly HranaResources _resources;
    private readonly WriteKey _key;
    private readonly PooledBufferWriter _output = new();
    private readonly HranaJsonWriter _writer;

    // The chunks of the current statement's rows, unless a cursor sends them as they arrive.
    private readonly List<SqlRows> _chunks = [];
#pragma warning disable CA2213 // The caller owns the connection.
    private DriverConnection _connection = null!;
#pragma warning restore CA2213
    private (int Index, bool WantsRows, bool HasBegun)? _step;
    private long _heldBytes;
    private long _sentBytes;
    private long _repeatedBytes;
    private HranaError? _error;
    private bool _isLost;

    internal JsonDriverRequest(RequestContext exchange, HranaPipeline pipeline, HranaResources resources)
    {
        (_exchange, _pipeline, _resources, _key) = (exchange, pipeline, resources, pipeline.Key ?? new WriteKey(0, 0));
        _key.DigestRequest = pipeline.Baton is null ? () => HranaDigest.Of(pipeline.Requests) : null;
        _writer = new HranaJsonWriter(_output, isSocket: false)
        {
            ToDriverError = error => _error = DriverErrors.Convert(error, _key),
        };
    }

    private Utf8JsonWriter Json => _writer.Json;

    /// <summary>Runs the request, and writes the response except for its end.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="before">The driver's state, or null if the request continues a transaction.</param>
    /// <param name="isCursor">Whether the request is a batch whose rows are streamed.</param>
    /// <returns>The token and the state for the next request.</returns>
    internal async ValueTask<(TransactionToken, DriverState?)> RunAsync(
        DriverConnection connection,
        DriverState? before,
        bool isCursor
    )
    {
        _connection = connection;
        if (before is not null)
        {
            connection.Resume(before);
        }

        await (isCursor ? RunCursorAsync() : RunPipelineAsync());
        _isLost =
            connection.IsTransactionLost
            || (connection.IsInTransaction && _error is not null && DriverErrors.EndsTransaction(_error));
        await (_isLost ? connection.RollbackAsync() : default);
        DriverState? state = connection.EndRequest(out _);

        // After these errors the driver repeats the request, or looks it up.
        bool isRepeated =
            _error?.Code is DriverErrors.Unavailable or DriverErrors.SessionExpired or DriverErrors.UnknownOutcome;
        return (connection.Token, isRepeated ? null : state);
    }

    /// <summary>Completes the response with everything that the driver needs for its next request.</summary>
    internal async Task EndAsync(bool isCursor, string? baton, DriverState? state, bool isLeader)
    {
        if (isCursor)
        {
            Json.WriteStartObject();
            Json.WriteString("type", "end");
        }

        Json.WriteString("baton", baton);
        Json.WriteNull("base_url");
        Json.WriteString("state", state?.Format());
        Json.WriteString(
            "transaction",
            baton is not null ? "open"
                : _isLost ? "lost"
                : "none"
        );
        Json.WriteBoolean("is_leader", isLeader);
        Json.WriteEndObject();
        _writer.EndLine();
        if (_exchange.Response.HasStarted)
        {
            await _output.SendAsync(_exchange.Response.BodyWriter, _exchange.Aborted);
            return;
        }

        await _exchange.RespondLargeAsync(_output, _writer.ContentType);
    }

    public async ValueTask SendRowsAsync(SqlRows rows, CancellationToken cancellationToken)
    {
        if (_step is not null)
        {
            await WriteEntriesAsync(rows, cancellationToken);
            return;
        }

        _heldBytes += rows.Encoded.Values.Length;
        _chunks.Add(rows);
        if (_heldBytes > new SqlQuery([]).AnswerBytesMax)
        {
            throw new RequestRefusedException(HranaWriter.Full) { Code = "RESPONSE_TOO_LARGE" };
        }

        _exchange.Memory.TakeValues((long)rows.Count * rows.Columns.Count);
    }

    public void Dispose()
    {
        _writer.Dispose();
        _output.Dispose();
    }

    private static SqlValue[] Bind(HranaStatement statement, StatementScan scan) =>
        Array.ConvertAll(StatementBinder.Bind(statement, scan), static each => each.Value);

    private void DemandKey()
    {
        if (_pipeline.Key is { } key)
        {
            _connection.Database.Sessions.Demand(key, _exchange.Caller);
        }
    }

    private async Task RunPipelineAsync()
    {
        _writer.BeginPipeline();
        try
        {
            DemandKey();
            for (int at = 0; at < _pipeline.Requests.Count && _error is null; at++)
            {
                _exchange.Aborted.ThrowIfCancellationRequested();
                await RespondAsync(_pipeline.Requests[at]);
            }
        }
        catch (Exception failure) when (HranaBatch.IsKnown(failure, _exchange.Aborted))
        {
            _writer.WriteError(HranaError.Of(failure), 0);
        }

        Json.WriteEndArray();
    }

    private async Task RunCursorAsync()
    {
        _writer.WriteCursor(null);
        _exchange.Response.ContentType = _writer.ContentType;
        List<bool?> done = [];
        try
        {
            DemandKey();
            foreach ((HranaCondition? condition, HranaStatement statement) in _pipeline.Requests[0].Steps)
            {
                bool runs = _error is null && condition?.Holds(done, !_connection.IsInTransaction) != false;
                if (runs)
                {
                    _step = (done.Count, statement.WantsRows, HasBegun: false);
                    StepOutcome outcome = StepOutcome.Of(await ExecuteAsync(statement), statement.WantsRows);
                    await (outcome.Result is { } last ? WriteEntriesAsync(last, _exchange.Aborted) : default);
                    _writer.WriteCursorEntry(new HranaEntry(done.Count, outcome, HranaEntry.End));
                }

                done.Add(runs ? true : null);
            }
        }
        catch (Exception failure) when (HranaBatch.IsKnown(failure, _exchange.Aborted))
        {
            var outcome = StepOutcome.Failed(HranaError.Of(failure));
            _writer.WriteCursorEntry(new HranaEntry(done.Count, outcome, HranaEntry.End));
        }
    }

    private async ValueTask WriteEntriesAsync(SqlResult chunk, CancellationToken cancellationToken)
    {
        (int index, bool wantsRows, bool hasBegun) = _step!.Value;
        var outcome = StepOutcome.Of(chunk, wantsRows);
        if (!hasBegun)
        {
            _step = (index, wantsRows, HasBegun: true);
            _writer.WriteCursorEntry(new HranaEntry(index, outcome, HranaEntry.Begin));
        }

        foreach (HranaEntry row in HranaEntry.RowsOf(index, outcome))
        {
            _writer.WriteCursorEntry(row);
            if (_output.WrittenCount - _sentBytes >= HranaHttp.SentAtOnce)
            {
                await _output.SendAsync(_exchange.Response.BodyWriter, cancellationToken);
                _sentBytes = _output.WrittenCount;
            }
        }
    }

    private async ValueTask RespondAsync(HranaRequest request)
    {
        ReadOnlyMemory<byte> sql = request.Text.Sql.GetValueOrDefault();
        switch (request.Kind)
        {
            case HranaKind.Execute when _writer.IsFull && HranaBatch.MayReturnRows(request.Statement!):
                throw new HranaException("RESPONSE_TOO_LARGE", HranaWriter.Full);
            case HranaKind.Execute:
                SqlResult? result = JoinChunks(await ExecuteAsync(request.Statement!));
                _writer.WriteOutcome(request.Kind, StepOutcome.Of(result, request.Statement!.WantsRows), 0);
                return;
            case HranaKind.ExecuteMany:
                _writer.WriteOutcome(request.Kind, await ExecuteManyAsync(sql, request.Steps), 0);
                return;
            case HranaKind.Sequence:
                if (await RunAsync(new RequestFrame(DriverOperation.Script) { Sql = sql }) is SqlFailure failure)
                {
                    _writer.WriteError(HranaError.Of(failure), 0);
                    return;
                }

                _writer.BeginResponse(request.Kind, 0);
                break;
            case HranaKind.Split:
                var sizes = (SqlRows)(await RunAsync(new RequestFrame(DriverOperation.Split) { Sql = sql }))!;
                _writer.BeginResponse(request.Kind, 0);
                Json.WriteStartArray("parts");
                for (int part = 0; part < sizes.Count; sql = sql[(int)sizes[part++][0].Integer..])
                {
                    Json.WriteStringValue(sql.Span[..(int)sizes[part][0].Integer]);
                }

                Json.WriteEndArray();
                break;
            case HranaKind.OpenSession:
                ulong? session = await _connection.Database.Sessions.OpenAsync(_exchange.Caller, _exchange.Aborted);
                _writer.BeginResponse(request.Kind, 0);
                Json.WriteString("session", session?.ToString(CultureInfo.InvariantCulture));
                break;
            case HranaKind.Outcome:
                await ResolveAsync(request.Key!);
                break;
            case HranaKind.Describe:
                SqlDescription description = await _resources.DescribeAsync(
                    SqlStatement.FromUtf8(sql),
                    _connection.Client,
                    _exchange.Aborted
                );
                if (description.Failure is { } invalid)
                {
                    _writer.WriteError(HranaError.Of(invalid), 0);
                    return;
                }

                _writer.BeginResponse(request.Kind, 0);
                _writer.WriteDescription(description);
                break;
            case HranaKind.GetAutocommit:
                _writer.BeginResponse(request.Kind, 0);
                _writer.WriteAutocommit(!_connection.IsInTransaction);
                break;
            case HranaKind.CloseStream:
                await _connection.RollbackAsync();
                _writer.BeginResponse(request.Kind, 0);
                break;
            default:
                throw new HranaException(
                    HranaException.Malformed,
                    $"a request of type {request.Kind} is not supported in a driver's pipeline"
                );
        }

        _writer.EndResponse();
    }

    private ValueTask<SqlResult?> RunAsync(RequestFrame frame) =>
        _connection.RunAsync(
            frame with
            {
                LockTimeout = _pipeline.LockTimeout.GetValueOrDefault(),
            },
            frame.Operation is DriverOperation.Split or DriverOperation.Script ? null : DriverStatement.Of(frame.Sql),
            _key,
            this
        );

    private ValueTask<SqlResult?> ExecuteAsync(HranaStatement statement)
    {
        ReadOnlyMemory<byte> sql = statement.Text.Sql.GetValueOrDefault();
        SqlValue[] values = Bind(statement, StatementScan.Of(sql.Span));
        return RunAsync(new RequestFrame(DriverOperation.Execute) { Sql = sql }.WithRows([values]));
    }

    private SqlResult? JoinChunks(SqlResult? last)
    {
        SqlRows[] chunks = [.. _chunks];
        _chunks.Clear();
        if (chunks.Length == 0 || last is not SqlRows end)
        {
            return last;
        }

        SqlValue[] values =
        [
            .. chunks
                .Append(end)
                .SelectMany(static rows => Enumerable.Range(0, rows.Count).SelectMany(row => rows[row].ToArray())),
        ];
        return new SqlRows(0, end.Columns, values, end.RowsAffected, end.LastRowId);
    }

    private async ValueTask<StepOutcome> ExecuteManyAsync(ReadOnlyMemory<byte> sql, IReadOnlyList<HranaStep> steps)
    {
        _connection.CheckRepeatedSql(_repeatedBytes += (long)sql.Length * steps.Count);
        var scan = StatementScan.Of(sql.Span);
        var rows = new List<SqlValue[]>(steps.Count);
        HranaError? error = null;
        try
        {
            foreach (HranaStep row in steps)
            {
                rows.Add(Bind(row.Statement, scan));
            }
        }
        catch (HranaException invalid) when (_connection.IsInTransaction)
        {
            // In a transaction the earlier rows take effect, as they do before any other error.
            error = HranaError.Of(invalid);
        }

        SqlResult? total = await RunAsync(new RequestFrame(DriverOperation.ExecuteMany) { Sql = sql }.WithRows(rows));
        return total is SqlFailure || error is null
            ? StepOutcome.Of(total, wantsRows: false)
            : StepOutcome.Failed(error);
    }

    private async ValueTask ResolveAsync(WriteKey key)
    {
        if (_pipeline is not { Baton: null, Key: null, Requests.Count: 1 })
        {
            throw new HranaException(
                HranaException.Malformed,
                "send an outcome request alone, without a baton or a key of its own"
            );
        }

        WriteOutcome outcome = await _connection.Database.Sessions.ResolveAsync(key, _exchange.Caller);
        SqlResult? result = null;
        if (outcome.Answer is { } stored)
        {
            _connection.ResumeAfter(stored);
            result = DriverSessions.Summarize(stored);
        }

        _writer.BeginResponse(HranaKind.Outcome, 0);
        Json.WriteString("outcome", outcome.Name);
        Json.WriteString("message", outcome.Answer is null ? outcome.Message : null);
        _writer.WriteField("result", result is SqlFailure ? null : result);
        _writer.WriteField("error", result is SqlFailure failure ? HranaError.Of(failure) : null);
    }
}
