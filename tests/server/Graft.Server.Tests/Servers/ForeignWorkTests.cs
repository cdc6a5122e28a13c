using Google.Protobuf;
using Google.Protobuf.Reflection;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;
using Grpc.Core;
using Grpc.Net.Client;

namespace Graft.Server.Tests;

/// <summary>
/// Tests that no route or call accepts another database's session or transaction, whether from a user of the same name
/// or from the administrator who began it. <see cref="ForeignWork.DisposeAsync"/> checks that the work is unharmed.
/// </summary>
[Trait("Tier", "All")]
public sealed class ForeignWorkTests(TenantServer server) : IClassFixture<TenantServer>
{
    /// <summary>The work's database, the one in which it is tried, and whether an administrator does both.</summary>
    public static TheoryData<string, string, bool> Cases =>
        new()
        {
            { "blog", "shop", false },
            { "blog", "shop", true },
            { "dropped", "shop", false },
            { "dropped", "shop", true },
            { "default", "shop", false },
            { "default", "shop", true },
            { "shop", "default", false },
            { "shop", "default", true },
        };

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Every_route_refuses_a_foreign_session(string owner, string target, bool isRoot)
    {
        await using ForeignWork work = await BeginAsync(owner, isRoot);
        string token = TokenOf(target, isRoot);

        // IdempotencyKeyTests checks that the other routes need no key.
        foreach (
            (string method, Route route) in RoutesOf(target, isRoot)
                .Where(static each =>
                    each.Method != "GET"
                    && each.Route is { Keys: KeyHandling.ByHandler } or { Keys: KeyHandling.Claimed, PostReads: false }
                )
        )
        {
            string query = route.Path switch
            {
                "/db/query" => "?tx=begin&commit",
                "/api/v1/transactions/commit" =>
                    $"?tx={(await server.ReadAsync($"POST /dev/{target}/api/v1/transactions", token))["transaction"]}",
                _ => "",
            };
            string body = route.Path switch
            {
                "/api/v1/settings" => """{"drop_table_cascade":true}""",
                "/boot" => "SQLite format 3\0",
                _ => SampleBodies.For(route.Path, ForeignWork.Sql),
            };

            string response = await server.AskAsync(
                $"{method} /dev/{target}{route.Path}{query}",
                token,
                body,
                (IdempotencyKey.Header, $"{work.Session}/2")
            );

            Assert.True(
                response.Contains("belongs to another", StringComparison.Ordinal),
                $"{method} {route.Path}: {response}"
            );
        }

        Assert.Matches(
            "\"outcome\":\"unknown\"",
            await server.AskAsync($"GET /dev/{target}/api/v1/outcome?session={work.Session}&sequence=1", token)
        );
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Every_route_refuses_a_foreign_transaction(string owner, string target, bool isRoot)
    {
        await using ForeignWork work = await BeginAsync(owner, isRoot);
        string token = TokenOf(target, isRoot);
        List<string> refusing = [];

        foreach (
            (string method, Route route) in RoutesOf(target, isRoot).Where(static each => !each.Route.IsClusterWide)
        )
        {
            string query = route.OptionsOf(method).PositionOf("tx") < 0 ? "" : $"?tx={work.Transaction}";
            bool refuses = true;
            foreach (
                string body in work
                    .Batons.Select(baton => SampleBodies.For(route.Path, ForeignWork.Sql, baton))
                    .Distinct(StringComparer.Ordinal)
            )
            {
                string response = await server.AskAsync($"{method} /dev/{target}{route.Path}{query}", token, body);
                Assert.DoesNotMatch($"row of {owner}", response);
                refuses &= response.StartsWith("410", StringComparison.Ordinal);
            }

            refusing.AddRange(refuses ? [$"{method} {route.Path}"] : []);
        }

        // The other routes have no transactions.
        Assert.Equal(
            [
                "POST /db/execute",
                "GET /db/query",
                "POST /db/query",
                "POST /db/request",
                "DELETE /api/v1/transactions",
                "POST /api/v1/transactions/commit",
                "POST /v2/pipeline",
                "POST /v3/pipeline",
                "POST /v3/cursor",
                "POST /v3-protobuf/pipeline",
                "POST /v3-protobuf/cursor",
                "POST /v3-graft/pipeline",
                "POST /v3-graft/cursor",
            ],
            refusing
        );
        Assert.Matches(
            "^409",
            await server.AskAsync(
                $"DELETE /dev/{target}/api/v1/activity?id={work.Activity}",
                TokenOf(target, isRoot: false)
            )
        );
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Every_native_call_refuses_a_foreign_session_and_transaction(
        string owner,
        string target,
        bool isRoot
    )
    {
        await using ForeignWork work = await BeginAsync(owner, isRoot);
        (string token, GroupId group) = (TokenOf(target, isRoot), server.Tenants[target].Id);
        await using CallConnection connection = await server.ConnectAsync(Credential.OfToken(token), target);
        var session = new WriteOptions { Session = work.Session, Sequence = 2 };

        foreach (WriteForm form in Enum.GetValues<WriteForm>().Except([WriteForm.OpenSession]))
        {
            byte[] call = new WriteCall(form, session, form == WriteForm.Command ? ForeignWork.Command : []).Encode();
            RejectReason? reason = await TenantServer.CallAsync(connection, CallMethod.Write, group, call);
            Assert.Equal(
                (form, isRoot || form <= WriteForm.Fence ? RejectReason.SessionExpired : RejectReason.Unauthorized),
                (form, reason)
            );
        }

        // The calls that only discard work succeed without finding any.
        foreach (
            RemoteCallKind kind in Enum.GetValues<RemoteCallKind>().Except([RemoteCallKind.Begin, RemoteCallKind.Read])
        )
        {
            (_, SqlFailure? failure) = await work.CallAsync(target, token, kind);
            Assert.True(failure is not null || kind is RemoteCallKind.End or RemoteCallKind.Forget, $"{kind}");
        }

        var commit = new WriteCall(WriteForm.Command, default, new CommitReference(work.NativeTransaction, 1).Encode());
        CallReply reply = await connection.CallAsync(
            CallMethod.Write,
            group,
            commit.Encode(),
            HangLimit.Duration,
            Over
        );
        Assert.True(WriteReply.TryRead(reply.Body, out WriteResult written));
        Assert.True(CommitReference.IsUnknown(SqlAnswerCodec.FindFailure(written.Answer)));
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Every_gRPC_call_refuses_a_foreign_token_group_and_session(
        string owner,
        string target,
        bool isRoot
    )
    {
        await using ForeignWork work = await BeginAsync(owner, isRoot);
        using var channel = GrpcChannel.ForAddress($"http://{server.Server.Address}");
        string token = TokenOf(target, isRoot);

        foreach (Route route in server.Server.Calls.Where(static each => each.Needs != RequiredPermission.Nothing))
        {
            MethodDescriptor method = RpcApi.Group.FindMethodByName(route.Path.Split('/')[^1]);

            Assert.Matches("^Unauthenticated", await RefusalAsync(method, server.Tenants[owner].Token, 0));
            Assert.Matches("unknown group", await RefusalAsync(method, token, server.Tenants[owner].Id.Value));
            if (method.InputType.FindFieldByName("session") is not null)
            {
                Assert.Matches($"[Ss]ession {work.Session}", await RefusalAsync(method, token, 0));
            }
        }

        async Task<string> RefusalAsync(MethodDescriptor method, string login, ulong group)
        {
            IMessage request = method.InputType.Parser.ParseFrom(ByteString.Empty);
            (string Name, object Value)[] fields =
            [
                ("group", group),
                ("session", work.Session),
                ("number", 1UL),
                ("command", ByteString.CopyFromUtf8($"[\"{ForeignWork.Sql}\"]")),
            ];
            Array.ForEach(fields, each =>
                method.InputType.FindFieldByName(each.Name)?.Accessor.SetValue(request, each.Value)
            );
            var bytes = new Marshaller<byte[]>(static message => message, static message => message);
            using AsyncUnaryCall<byte[]> call = channel
                .CreateCallInvoker()
                .AsyncUnaryCall(
                    new Method<byte[], byte[]>(MethodType.Unary, method.Service.FullName, method.Name, bytes, bytes),
                    null,
                    new CallOptions(
                        [new("x-namespace", target), new("authorization", $"Bearer {login}")],
                        cancellationToken: Over
                    ),
                    request.ToByteArray()
                );
            RpcException refusal = await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync);
            return $"{refusal.StatusCode} {refusal.Status.Detail}";
        }
    }

    // The HTTP routes that the caller may use. Those of the whole cluster use the default database's sessions.
    private IEnumerable<(string Method, Route Route)> RoutesOf(string target, bool isRoot) =>
        server.Protected.Where(each =>
            !RpcApi.IsAt(each.Route.Path)
            && (target == "default" || !each.Route.IsClusterWide)
            && (isRoot || each.Route.NeedsOf(each.Method) != RequiredPermission.Administrator)
        );

    private string TokenOf(string database, bool isRoot) => isRoot ? server.Root : server.Tenants[database].Token;

    private async Task<ForeignWork> BeginAsync(string owner, bool isRoot) =>
        owner != "dropped" ? await ForeignWork.BeginAsync(server, owner, TokenOf(owner, isRoot))
        : isRoot ? server.Dropped.OfRoot
        : server.Dropped.OfUser;
}
