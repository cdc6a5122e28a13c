using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Graft.Server.Tests;

/// <summary>Tests how each protocol refuses a write whose key a different request has used.</summary>
public sealed class ReusedKeyApiTests : IAsyncLifetime
{
    private const string One = "INSERT INTO t VALUES (1)";
    private const string Two = "INSERT INTO t VALUES (2)";

    private SqliteServer _server = null!;
    private ulong _session;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private (string, string) Key => (IdempotencyKey.Header, $"{_session}/1");

    public async ValueTask InitializeAsync()
    {
        _server = await SqliteServer.StartAsync();
        await _server.Client.PostAsync("/db/execute", """["CREATE TABLE t(a)"]""");
        _session = await _server.Server.Node.Group().OpenSessionAsync(TimeSpan.FromHours(1));
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Another_write_is_refused_and_a_retry_through_any_interface_is_not()
    {
        string first = await PostAsync("/db/execute", $"[\"{One}\"]");

        using HttpResponseMessage other = await _server.Client.SendAsync(
            HttpMethod.Post,
            "/db/execute",
            $"[\"{Two}\"]",
            headers: Key
        );
        RpcException rpc = await Assert.ThrowsAsync<RpcException>(() => CallAsync(Two));

        Assert.Equal(
            (422, "KEY_REUSED", "rejected", (string?)null),
            (
                (int)other.StatusCode,
                HttpCaller.Header(other, "X-Graft-Error"),
                HttpCaller.Header(other, "X-Graft-Outcome"),
                HttpCaller.Header(other, "X-Graft-Write")
            )
        );
        Assert.Equal(StatusCode.AlreadyExists, rpc.StatusCode);
        Assert.Matches("^422 .*KEY_REUSED", await PostAsync("/v2/pipeline", Pipeline(Two)));
        Assert.Matches("^422", await PostAsync("/api/v1/settings", """{"drop_table_cascade":true}"""));
        Assert.Equal(first, await PostAsync("/db/request?transaction&timeout=1m&time_limit=1m", $"[ [\"{One}\"] ]"));
        Assert.Contains(first["200 ".Length..], await CallAsync(One), StringComparison.Ordinal);
        Assert.Matches("^409", await PostAsync("/v2/pipeline", Pipeline(One)));
        Assert.Contains("[[1]]", await StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_key_of_a_libsql_write_acknowledges_nothing_else()
    {
        Assert.Matches("^200", await PostAsync("/v2/pipeline", Pipeline(One)));

        Assert.Matches("^422 .*KEY_REUSED", await PostAsync("/v3/pipeline", Pipeline(Two)));
        Assert.Matches("^422", await PostAsync("/db/execute", $"[\"{Two}\"]"));
        Assert.Matches("^409", await PostAsync("/v3/pipeline", Pipeline(One)));
        Assert.Matches("^409", await PostAsync("/db/execute", $"[\"{One}\"]"));
        Assert.Contains("[[1]]", await StoredAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_script_is_the_same_request_whether_or_not_it_is_uploaded_in_chunks()
    {
        byte[] script = Encoding.UTF8.GetBytes($"\uFEFF{One};\nDELETE FROM t WHERE a = 'ü';\n");
        using var packed = new MemoryStream();
        await using (var gzip = new GZipStream(packed, CompressionMode.Compress, leaveOpen: true))
        {
            await gzip.WriteAsync(script, Cancellation);
        }

        Assert.Matches("^200", await _server.Client.SendBytesAsync("/db/load", packed.ToArray(), Key));

        Assert.Matches("^200", await _server.Client.SendBytesAsync("/db/load", script, Key));
        Assert.Matches("^422", await _server.Client.SendBytesAsync("/db/load", Encoding.UTF8.GetBytes(Two), Key));
        Assert.Contains("[[1]]", await StoredAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("BEGIN")]
    public async Task A_driver_gets_a_final_error_for_another_request_with_its_key(string begin)
    {
        TestDriver driver = await TestDriver.OpenAsync(_server);
        JsonObject key = driver.NextKey();

        Assert.Null(await SendAsync(One));

        Assert.Equal("KEY_REUSED", await SendAsync(Two));
        Assert.Null(await SendAsync(One));
        Assert.Contains("[[1]]", await StoredAsync(), StringComparison.Ordinal);

        async Task<string?> SendAsync(string sql)
        {
            string[] statements = begin is "" ? [sql] : [begin, sql, "COMMIT"];
            return TestDriver.CodeOf(await driver.SendAsync(key, [.. statements.Select(TestDriver.Execute)]));
        }
    }

    private static string Pipeline(string sql) => $$"""{"requests":[{{TestDriver.Execute(sql)}}]}""";

    private Task<string> PostAsync(string path, string body) =>
        _server.Client.AskAsync(HttpMethod.Post, path, body, headers: Key);

    private Task<string> StoredAsync() => _server.Client.GetAsync("/db/query?q=SELECT+a+FROM+t");

    // GraftGrpcClient never reuses a number, so this encodes the messages of graft.proto itself.
    private async Task<string> CallAsync(string sql)
    {
        using var request = new MemoryStream();
        using (var fields = new CodedOutputStream(request, leaveOpen: true))
        {
            fields.WriteTag(1, WireFormat.WireType.LengthDelimited);
            fields.WriteString($"[\"{sql}\"]");
            fields.WriteTag(2, WireFormat.WireType.Varint);
            fields.WriteUInt64(_session);
            fields.WriteTag(3, WireFormat.WireType.Varint);
            fields.WriteUInt64(1);
        }

        Marshaller<byte[]> raw = Marshallers.Create<byte[]>(static bytes => bytes, static bytes => bytes);
        using var channel = GrpcChannel.ForAddress($"http://{_server.Server.Address}");
        byte[] response = await channel
            .CreateCallInvoker()
            .AsyncUnaryCall(
                new Method<byte[], byte[]>(MethodType.Unary, "graft.v1.Group", "Write", raw, raw),
                host: null,
                new CallOptions(cancellationToken: Cancellation),
                request.ToArray()
            );
        return Encoding.UTF8.GetString(response);
    }
}
