using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;
using Microsoft.Extensions.Logging;

namespace Graft.Server.Tests;

/// <summary>
/// A secured server in which <c>default</c>, <c>blog</c>, <c>shop</c> and a dropped <c>shop</c> each have a user named
/// <c>app</c>, with a password and a token.
/// </summary>
public sealed class TenantServer : IAsyncLifetime
{
    internal SecuredServer Cluster { get; } = new() { Log = new KeptLog { Least = LogLevel.Information } };

    internal GraftServer Server => Cluster.First.Server;

    internal Dictionary<string, Tenant> Tenants { get; } = new(StringComparer.Ordinal);

    internal Tenant Shop => Tenants["shop"];

    /// <summary>The token of an administrator.</summary>
    internal string Root { get; private set; } = "";

    /// <summary>The work that <c>app</c> and the administrator left in the dropped database.</summary>
    internal (ForeignWork OfUser, ForeignWork OfRoot) Dropped { get; private set; }

    /// <summary>All routes that require a login.</summary>
    internal IEnumerable<(string Method, Route Route)> Protected =>
        from route in Server.Routes.Concat(Server.Calls)
        where route.Needs != RequiredPermission.Nothing || route.Authenticates
        from method in route.Methods.Split(", ")
        select (method, route);

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await Cluster.InitializeAsync();
        await Cluster.SetAsync("root", "admin");
        Root = await Cluster.AddTokenAsync("root");
        Tenants["default"] = await AddAsync("default");
        Tenants["dropped"] = await AddAsync("shop");
        Dropped = (
            await ForeignWork.BeginAsync(this, "shop", Tenants["dropped"].Token),
            await ForeignWork.BeginAsync(this, "shop", Root)
        );
        await ReadAsync("DELETE /api/v1/databases?name=shop", Root);
        Tenants["shop"] = await AddAsync("shop");
        Tenants["blog"] = await AddAsync("blog");
    }

    public ValueTask DisposeAsync() => Cluster.DisposeAsync();

    /// <summary>Sends a native call, and returns null on success.</summary>
    internal static async Task<RejectReason?> CallAsync(
        CallConnection connection,
        ushort method,
        GroupId group,
        byte[] body
    )
    {
        CallReply reply = await connection.CallAsync(method, group, body, HangLimit.Duration, Over);
        return reply.Status == ReplyStatus.Done ? null
            : FailureReply.TryRead(reply.Body.Span, out FailureReply failure) ? failure.Reason
            : RejectReason.None;
    }

    /// <summary>Sends a request such as <c>GET /status</c>, and returns the status and the body.</summary>
    internal Task<string> AskAsync(
        string request,
        string token,
        string? body = null,
        params (string, string)[] headers
    ) =>
        Cluster.First.Client.AskAsync(
            new HttpMethod(request.Split(' ')[0]),
            request.Split(' ')[1],
            body,
            headers: [SecuredServer.Bearer(token), .. headers]
        );

    internal async Task<JsonNode> ReadAsync(string request, string token, string? body = null)
    {
        string response = await AskAsync(request, token, body);
        Assert.True(
            response[0] == '2' && !response.Contains("\"error\"", StringComparison.Ordinal),
            $"{request}: {response}"
        );
        return JsonNode.Parse(response[4..])!;
    }

    internal ValueTask<CallConnection> ConnectAsync(Credential credential, string? name, GroupId? group = null) =>
        CallConnection.OpenAsync(
            new CallConnectionOptions
            {
                Credential = credential,
                GroupName = name,
                Group = group,
            },
            new SocketNetwork(),
            Server.Address,
            SlowClock.WithoutStalls,
            Over
        );

    internal async Task<Tenant> AddAsync(string name)
    {
        if (name != "default")
        {
            await ReadAsync("POST /api/v1/databases", Root, $$"""{"name":"{{name}}"}""");
        }

        HostedDatabase database = Server.Databases!.Find(name)!;
        (string post, string password) = ($"POST /dev/{name}", $"password of {database.Id}");
        AccountRights rights = AccountRights.None with { Everywhere = TableAccess.Read | TableAccess.Write };
        var user = new AccountChange.Put(
            database.Machine.Accounts.Revision,
            "app",
            rights,
            SecuredServer.Hash(100_000, password)
        );
        await database.Group.WriteAsync(SqlWire.Encode(user), default, Over);
        string token = (string)(await ReadAsync($"{post}/api/v1/tokens", Root, """{"user":"app"}"""))["token"]!;
        await ReadAsync($"{post}/db/execute", token, $"[\"CREATE TABLE t AS SELECT 'row of {name}' AS a\"]");
        return new Tenant(database.Id, password, token);
    }

    internal sealed record Tenant(GroupId Id, string Password, string Token);
}
