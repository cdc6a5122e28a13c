using System.Buffers.Binary;
using System.Globalization;
using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Server.Tests;

/// <summary>A session and open transactions of every protocol, which a test tries in another database.</summary>
internal sealed class ForeignWork(TenantServer server, string database, string token) : IAsyncDisposable
{
    /// <summary>A write that changes nothing, and shows in which database it ran.</summary>
    internal const string Sql = "UPDATE t SET a = a RETURNING a";

    internal static readonly byte[] Command = SqlWire.Encode(new SqlRequest([new SqlStatement(Sql)]));

    private readonly HostedDatabase _database = server.Server.Databases!.Find(database)!;

    /// <summary>A session that has used the number 1.</summary>
    internal ulong Session { get; private set; }

    internal string Transaction { get; private set; } = "";

    /// <summary>The ID by which <see cref="Transaction"/> can be canceled.</summary>
    internal string Activity { get; private set; } = "";

    internal ulong NativeTransaction { get; private set; }

    /// <summary>The libSQL batons of a stream without state, of a transaction, and of a cursor.</summary>
    internal string[] Batons { get; private set; } = [];

    internal static async Task<ForeignWork> BeginAsync(TenantServer server, string database, string token)
    {
        var work = new ForeignWork(server, database, token);
        await work.BeginAsync();
        return work;
    }

    /// <summary>Sends a call of the native transaction to a database, and returns the result or the error.</summary>
    internal async Task<(ReadOnlyMemory<byte> Result, SqlFailure? Failure)> CallAsync(
        string target,
        string login,
        RemoteCallKind kind
    )
    {
        await using CallConnection connection = await server.ConnectAsync(Credential.OfToken(login), target);
        byte[] body = kind switch
        {
            RemoteCallKind.Begin => RemoteCall.EncodeOptions(
                new SqlTransactionOptions { IdleMax = SqlTransactionOptions.LifeCeiling }
            ),
            RemoteCallKind.End => RemoteCall.EncodeAnswer([]),
            _ => SqlWire.Encode(new SqlRequest([new SqlStatement("SELECT a FROM t")])),
        };
        var call = new RemoteCall(
            kind,
            server.Server.Node.Id.Value,
            NativeTransaction,
            kind == RemoteCallKind.End ? 2 : 1,
            body
        );
        CallReply reply = await connection.CallAsync(
            CallMethod.Read,
            server.Server.Databases!.Find(target)!.Id,
            new ReadCall(ReadConsistency.Local, call.Encode()).Encode(),
            HangLimit.Duration,
            TestContext.Current.CancellationToken
        );
        Assert.Equal(ReplyStatus.Done, reply.Status);
        Assert.True(ReadReply.TryRead(reply.Body, out QueryResult result));
        return (RemoteCall.ReadAnswer(result.Answer, out SqlFailure? failure, out _).ToArray(), failure);
    }

    /// <summary>Checks that the owner can still finish the work, unless its database was dropped.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_database.IsRetired)
        {
            await WriteAsync(2);
            await PostAsync($"/api/v1/transactions/commit?tx={Transaction}");
            Assert.Null((await CallAsync(database, token, RemoteCallKind.Execute)).Failure);
            await CallAsync(database, token, RemoteCallKind.End);
        }
    }

    private async Task BeginAsync()
    {
        Session = ulong.Parse((string)(await PostAsync("/api/v1/sessions"))["session"]!, CultureInfo.InvariantCulture);
        await WriteAsync(1);
        Transaction = (string)(await PostAsync("/api/v1/transactions?idle=10m"))["transaction"]!;
        Activity = _database
            .Machine.Activity.List(includesSql: false)
            .Last(static each => each.Kind == SqlActivityKind.Transaction)
            .Id;
        (ReadOnlyMemory<byte> name, _) = await CallAsync(database, token, RemoteCallKind.Begin);
        NativeTransaction = BinaryPrimitives.ReadUInt64LittleEndian(name.Span[sizeof(ulong)..]);
        Batons =
        [
            await OpenAsync("/v2/pipeline", "SELECT 1"),
            await OpenAsync("/v2/pipeline", "BEGIN"),
            await OpenAsync("/v3/cursor", "UPDATE t SET a = a"),
        ];
    }

    private async Task<string> OpenAsync(string path, string sql)
    {
        string response = await server.AskAsync($"POST /dev/{database}{path}", token, SampleBodies.For(path, sql));
        return JsonNode.Parse(response[4..].Split('\n')[0])!["baton"]!.GetValue<string>();
    }

    private async Task WriteAsync(int number) =>
        Assert.Matches(
            $"^200 .*row of {database}",
            await server.AskAsync(
                $"POST /dev/{database}/db/execute",
                token,
                $"[\"{Sql}\"]",
                (IdempotencyKey.Header, $"{Session}/{number}")
            )
        );

    private Task<JsonNode> PostAsync(string path) => server.ReadAsync($"POST /dev/{database}{path}", token);
}
