using System.Globalization;
using System.Text.Json;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Runs one HTTP request of a driver on its stream, up to the first error, and writes the response.</summary>
internal sealed class DriverRequest : IDisposable
{
    private readonly RequestContext _exchange;
    private readonly HttpStream _stream;
    private readonly HranaPipeline _pipeline;
    private readonly DriverSessions _sessions;
    private readonly LibsqlConnection _connection;
    private readonly DriverSettings _settings;
    private readonly DriverState _before;
    private readonly PooledBufferWriter _output = new();
    private readonly HranaJsonWriter _writer;
    private readonly long _repeatedBytesMax;
    private long _repeatedBytes;
    private HranaError? _error;

    internal DriverRequest(
        RequestContext exchange,
        HttpStream stream,
        HranaPipeline pipeline,
        DriverSessions sessions,
        long repeatedBytesMax
    )
    {
        _repeatedBytesMax = repeatedBytesMax;
        (_exchange, _stream, _pipeline, _sessions) = (exchange, stream, pipeline, sessions);
        (_connection, _settings) = ((LibsqlConnection)stream.Stream.Connection, stream.Client.Driver!);
        _before = State;
        WriteKey key = _settings.Key = pipeline.Key ?? WriteKey.None();
        key.DigestRequest = pipeline.Baton is null ? () => HranaDigest.Of(pipeline.Requests) : null;
        _settings.LockTimeout = pipeline.LockTimeout ?? _settings.LockTimeout;
        _writer = new HranaJsonWriter(_output, isSocket: false)
        {
            ToDriverError = error => _error = DriverErrors.Convert(error, key),
        };
    }

    /// <summary>Whether the stream has a transaction that can continue.</summary>
    internal bool KeepsTransaction => !_connection.IsAutocommit && !IsTransactionLost;

    private bool IsTransactionLost =>
        !_connection.IsAutocommit
        && (_connection.IsAborted || (_error is not null && DriverErrors.EndsTransaction(_error)));

    private DriverState State => DriverState.Of(_connection.Memory, !_connection.IsAutocommit);

    private Utf8JsonWriter Json => _writer.Json;

    internal async Task RunPipelineAsync()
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

    internal async Task RunCursorAsync()
    {
        _writer.WriteCursor(null);
        IReadOnlyList<HranaStep> steps;
        try
        {
            DemandKey();
            steps = _stream.Resolve(_pipeline.Requests[0]).Steps;
        }
        catch (Exception failure) when (HranaBatch.IsKnown(failure, _exchange.Aborted))
        {
            _writer.WriteCursorEntry(new HranaEntry(0, StepOutcome.Failed(HranaError.Of(failure)), HranaEntry.End));
            return;
        }

        long sent = 0;
        _exchange.Response.ContentType = _writer.ContentType;
        await foreach (HranaEntry entry in _stream.Stream.StreamAsync(steps, _exchange.Aborted))
        {
            _writer.WriteCursorEntry(entry);
            if (_error is not null)
            {
                break;
            }

            if (_output.WrittenCount - sent >= HranaHttp.SentAtOnce)
            {
                await _output.SendAsync(_exchange.Response.BodyWriter, _exchange.Aborted);
                sent = _output.WrittenCount;
            }
        }
    }

    /// <summary>Completes the body with everything that the driver needs for its next request.</summary>
    internal void WriteEnd(bool isCursor, string? baton, bool isLeader)
    {
        if (isCursor)
        {
            Json.WriteStartObject();
            Json.WriteString("type", "end");
        }

        Json.WriteString("baton", baton);
        Json.WriteNull("base_url");
        Json.WriteString("state", EncodeNewState());
        Json.WriteString(
            "transaction",
            KeepsTransaction ? "open"
                : IsTransactionLost ? "lost"
                : "none"
        );
        Json.WriteBoolean("is_leader", isLeader);
        Json.WriteEndObject();
        _writer.EndLine();
    }

    /// <summary>Sends the rest of the response.</summary>
    internal async Task SendAsync()
    {
        if (_exchange.Response.HasStarted)
        {
            await _output.SendAsync(_exchange.Response.BodyWriter, _exchange.Aborted);
            return;
        }

        await _exchange.RespondLargeAsync(_output, _writer.ContentType);
    }

    public void Dispose()
    {
        _writer.Dispose();
        _output.Dispose();
    }

    // Returns the result that the original request would have had. A commit has none.
    private static SqlResult? Summarize(SqlAnswer stored) =>
        stored.Results.Count == 0 ? null
        : stored.Results.OfType<SqlRows>().ToArray() is [var rows] ? rows
        : Total(stored);

    private static SqlChange Total(SqlAnswer answer) =>
        answer
            .Results.Select(HranaWriter.ChangesOf)
            .Aggregate(new SqlChange(0, 0, 0), static (total, each) =>
                new SqlChange(0, total.RowsAffected + each.Affected, each.RowId ?? total.LastRowId)
            );

    // Returns null if the driver should keep the state that it has.
    private string? EncodeNewState()
    {
        // After these errors the driver repeats the request, or looks it up.
        if (_error?.Code is DriverErrors.Unavailable or DriverErrors.SessionExpired or DriverErrors.UnknownOutcome)
        {
            return null;
        }

        // Temporary objects can be large, so new counters alone don't justify resending them in a transaction.
        DriverState state = State;
        if (KeepsTransaction && state.Connection.HasTemporary && state.DiffersOnlyInCounters(_before))
        {
            return null;
        }

        string encoded = state.Encode();
        return encoded == _pipeline.State ? null : encoded;
    }

    private void DemandKey()
    {
        if (_pipeline.Key is { } key)
        {
            _sessions.Demand(key, _exchange.Caller);
        }
    }

    private ValueTask RespondAsync(HranaRequest request) =>
        _stream.IsClosed
            ? _stream.RespondAsync(request, _writer, _exchange.Aborted)
            : request.Kind switch
            {
                HranaKind.OpenSession => OpenSessionAsync(),
                HranaKind.Outcome => ResolveAsync(request.Key!),
                HranaKind.ExecuteMany => ExecuteManyAsync(request),
                HranaKind.Split => SplitAsync(request),
                _ => _stream.RespondAsync(request, _writer, _exchange.Aborted),
            };

    private async ValueTask OpenSessionAsync()
    {
        ulong? session = await _sessions.OpenAsync(_exchange);
        _writer.BeginResponse(HranaKind.OpenSession, 0);
        Json.WriteString("session", session?.ToString(CultureInfo.InvariantCulture));
        _writer.EndResponse();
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

        WriteOutcome outcome = await _sessions.ResolveAsync(_exchange, key);
        SqlFailure? failure = outcome.Answer?.FirstFailure;
        if (outcome.Answer is { } stored)
        {
            _before.After(stored).CopyTo(_connection.Memory);
        }

        _writer.BeginResponse(HranaKind.Outcome, 0);
        Json.WriteString("outcome", outcome.Name);
        Json.WriteString("message", outcome.Answer is null ? outcome.Message : null);
        _writer.WriteField("result", outcome.Answer is null || failure is not null ? null : Summarize(outcome.Answer));
        _writer.WriteField("error", failure is null ? null : HranaError.Of(failure));
        _writer.EndResponse();
    }

    private async ValueTask ExecuteManyAsync(HranaRequest request)
    {
        ReadOnlyMemory<byte> sql = request.Text.Sql.GetValueOrDefault();
        var scan = StatementScan.Of(sql.Span);
        if (scan.Info.Kind is not (StatementKind.Read or StatementKind.Write))
        {
            throw new HranaException(
                HranaException.Malformed,
                "execute_many can't run a pragma, VACUUM or a transaction control statement"
            );
        }

        // Each row becomes a statement, whose text is read again by later stages that have no time limit.
        _repeatedBytes += (long)sql.Length * request.Steps.Count;
        if (_repeatedBytes > _repeatedBytesMax)
        {
            throw new HranaException(
                "SQLITE_TOOBIG",
                $"execute_many counts its SQL once per row, which makes {_repeatedBytes} bytes, but the limit for a "
                    + $"request is {_repeatedBytesMax}; send fewer rows at a time"
            );
        }

        // Without trailing comments or whitespace, the text needn't be split again, so that all rows can share it.
        string text = SqlStatement.FromUtf8(sql).Split() is [var only] ? only.Sql : "";
        var statements = new List<SqlStatement>(request.Steps.Count);
        HranaError? error = null;
        try
        {
            foreach (HranaStep row in request.Steps)
            {
                statements.Add(new SqlStatement(text, StatementBinder.Bind(row.Statement, scan)));
            }
        }
        catch (HranaException invalid) when (!_connection.IsAutocommit)
        {
            // In a transaction the earlier rows take effect, as they do before any other error.
            error = HranaError.Of(invalid);
        }

        SqlAnswer answer =
            statements.Count == 0 ? new SqlAnswer([], 0, null)
            : _connection.IsAutocommit
                ? await _connection.ExecuteAsOneAsync(statements, isImmediate: false, _exchange.Aborted)
            : await _connection.ExecuteAsync(statements, _exchange.Aborted);
        error = answer.FirstFailure is { } failure ? HranaError.Of(failure) : error;
        _writer.WriteOutcome(
            request.Kind,
            error is null ? StepOutcome.Of(Total(answer), wantsRows: false) : StepOutcome.Failed(error),
            0
        );
    }

    private ValueTask SplitAsync(HranaRequest request)
    {
        string[] parts = [.. _connection.SplitAtCommits(SqlStatement.FromUtf8(request.Text.Sql.GetValueOrDefault()))];
        _writer.BeginResponse(request.Kind, 0);
        Json.WriteStartArray("parts");
        Array.ForEach(parts, Json.WriteStringValue);
        Json.WriteEndArray();
        _writer.EndResponse();
        return default;
    }
}
