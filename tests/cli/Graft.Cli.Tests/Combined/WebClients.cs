using System.Net.WebSockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Graft.Grpc;

namespace Graft.Cli.Tests;

/// <summary>The base of the clients whose requests and responses are JSON.</summary>
internal abstract class JsonClient(ProtocolClient.Target target) : ProtocolClient
{
    protected HttpClient Http { get; } =
        new()
        {
            BaseAddress = new Uri($"http://{target.Address}/dev/{target.Database}/"),
            Timeout = Timeout.InfiniteTimeSpan,
            DefaultRequestHeaders = { Authorization = target.Token is { } token ? new("Bearer", token) : null },
        };

    public override ValueTask DisposeAsync()
    {
        Http.Dispose();
        return default;
    }

    protected static JsonArray ArrayOf(IEnumerable<string> statements) =>
        [.. statements.Select(static sql => JsonValue.Create(sql))];

    // Hrana reports a failed step of a batch as an object in step_errors.
    protected static JsonNode Check(string response)
    {
        Assert.False(
            response.Contains("\"error\":", StringComparison.Ordinal)
                || response.Contains("\"message\":", StringComparison.Ordinal),
            response
        );
        return JsonNode.Parse(response)!;
    }

    protected async Task<string> PostAsync(string path, JsonNode body)
    {
        using var content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await Http.PostAsync(
            new Uri(path, UriKind.Relative),
            content,
            Cancellation
        );
        string text = await response.Content.ReadAsStringAsync(Cancellation);
        return response.IsSuccessStatusCode ? text : throw new HttpRequestException(text, null, response.StatusCode);
    }
}

/// <summary>Uses the HTTP API.</summary>
internal sealed class HttpApiClient(ProtocolClient.Target target) : JsonClient(target)
{
    private string? _transaction;

    internal override async Task ExecuteAsync(string sql)
    {
        if (sql == "ROLLBACK")
        {
            var transaction = new Uri($"api/v1/transactions?tx={_transaction}", UriKind.Relative);
            using HttpResponseMessage response = await Http.DeleteAsync(transaction, Cancellation);
            response.EnsureSuccessStatusCode();
            return;
        }

        string path = sql switch
        {
            "BEGIN IMMEDIATE" => "api/v1/transactions?lock",
            "BEGIN" => "api/v1/transactions",
            "BEGIN CONCURRENT" => "api/v1/transactions?optimistic",
            "COMMIT" => $"api/v1/transactions/commit?tx={_transaction}",
            _ => _transaction is null ? "db/request" : $"db/request?tx={_transaction}",
        };
        _transaction = (string?)Check(await PostAsync(path, ArrayOf([sql])))["transaction"] ?? _transaction;
    }

    // A transaction in the request must be as atomic as the option, also in the archive and for an undo.
    internal override async Task ExecuteBatchAsync(IReadOnlyList<string> statements) =>
        Check(
            statements.Count % 2 == 0
                ? await PostAsync("db/request", ArrayOf(["BEGIN", .. statements, "COMMIT"]))
                : await PostAsync("db/request?transaction", ArrayOf(statements))
        );
}

/// <summary>Uses the gRPC client.</summary>
internal sealed class GrpcClient : JsonClient
{
    private readonly GraftGrpcClient _client;

    internal GrpcClient(Target target)
        : base(target) =>
        _client = new GraftGrpcClient(
            new GraftGrpcClientOptions
            {
                Addresses = { new Uri($"http://{target.Address}") },
                Database = target.Database,
                DefaultTimeout = TimeSpan.FromMinutes(4),
                ConfigureChannel = channel => (channel.HttpHandler, channel.HttpClient) = (null, Http),
            }
        );

    public override ValueTask DisposeAsync()
    {
        _client.Dispose();
        return base.DisposeAsync();
    }

    internal override Task ExecuteAsync(string sql) => ExecuteBatchAsync([sql]);

    internal override async Task ExecuteBatchAsync(IReadOnlyList<string> statements)
    {
        WriteResult written = await _client.WriteAsync(
            JsonSerializer.SerializeToUtf8Bytes(ArrayOf(statements)),
            default,
            Cancellation
        );
        Check(Encoding.UTF8.GetString(written.Answer.Span));
    }
}

/// <summary>Sends the requests of one stream of Hrana, the libSQL protocol.</summary>
internal abstract class LibsqlClient(ProtocolClient.Target target) : JsonClient(target)
{
    internal override Task ExecuteAsync(string sql) =>
        SendAsync(
            new JsonObject
            {
                ["type"] = "execute",
                ["stmt"] = new JsonObject { ["sql"] = sql },
            }
        );

    // The steps that libSQL's clients send for a batch.
    internal override Task ExecuteBatchAsync(IReadOnlyList<string> statements)
    {
        JsonArray steps = [];
        foreach (string sql in statements.Prepend("BEGIN IMMEDIATE").Append("COMMIT"))
        {
            steps.Add(Step(sql, steps.Count == 0 ? null : LastSucceeded()));
        }

        steps.Add(Step("ROLLBACK", new JsonObject { ["type"] = "not", ["cond"] = LastSucceeded() }));
        return SendAsync(
            new JsonObject
            {
                ["type"] = "batch",
                ["batch"] = new JsonObject { ["steps"] = steps },
            }
        );

        JsonObject LastSucceeded() => new() { ["type"] = "ok", ["step"] = steps.Count - 1 };

        static JsonNode Step(string sql, JsonNode? condition) =>
            new JsonObject
            {
                ["stmt"] = new JsonObject { ["sql"] = sql },
                ["condition"] = condition,
            };
    }

    protected abstract Task SendAsync(JsonObject request);
}

/// <summary>Uses the libSQL protocol over HTTP.</summary>
internal sealed class LibsqlHttpClient(ProtocolClient.Target target) : LibsqlClient(target)
{
    private string? _baton;
    private bool _isOpen;

    protected override async Task SendAsync(JsonObject request)
    {
        Assert.False(_isOpen && _baton is null, "The stream has ended.");
        var pipeline = new JsonObject { ["baton"] = _baton, ["requests"] = new JsonArray(request) };
        (_isOpen, _baton) = (true, null);
        string response = await PostAsync("v3/pipeline", pipeline);
        _baton = (string?)JsonNode.Parse(response)!["baton"];
        Check(response);
    }
}

/// <summary>Uses the libSQL protocol over a WebSocket.</summary>
internal sealed class LibsqlSocketClient : LibsqlClient
{
    private readonly ClientWebSocket _socket = new();
    private readonly Target _target;

    internal LibsqlSocketClient(Target target)
        : base(target) => _target = target;

    public override ValueTask DisposeAsync()
    {
        _socket.Dispose();
        return base.DisposeAsync();
    }

    protected override async Task SendAsync(JsonObject request)
    {
        if (_socket.State == WebSocketState.None)
        {
            _socket.Options.AddSubProtocol("hrana3");
            await _socket.ConnectAsync(new Uri($"ws://{_target.Address}/dev/{_target.Database}/"), Cancellation);
            await ExchangeAsync(new JsonObject { ["type"] = "hello", ["jwt"] = _target.Token });
            await SendAsync(new JsonObject { ["type"] = "open_stream" });

            // A node assumes that a stream's first request is its only one, and so rejects unused temporary objects.
            await ExecuteAsync("SELECT 1");
        }

        request["stream_id"] = 1;
        await ExchangeAsync(
            new JsonObject
            {
                ["type"] = "request",
                ["request_id"] = 1,
                ["request"] = request,
            }
        );
    }

    private async Task ExchangeAsync(JsonObject message)
    {
        await _socket.SendAsync(
            JsonSerializer.SerializeToUtf8Bytes(message),
            WebSocketMessageType.Text,
            endOfMessage: true,
            Cancellation
        );
        using var response = WebSocketStream.CreateReadableMessageStream(_socket);
        using var reader = new StreamReader(response);
        Check(await reader.ReadToEndAsync(Cancellation));
    }
}
