using System.Net.WebSockets;
using System.Reflection;
using System.Text;
using System.Text.Json.Nodes;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;
using Tenant = Graft.Server.Tests.TenantServer.Tenant;

namespace Graft.Server.Tests;

/// <summary>Tests that no login of one database is valid in another, on every route and native call.</summary>
/// <remarks><see cref="ForeignWorkTests"/> covers sessions and transactions.</remarks>
[Trait("Tier", "All")]
public sealed class DatabaseIsolationTests(TenantServer server) : IClassFixture<TenantServer>
{
    private const string Select = "/db/query?q=SELECT+a+FROM+t";

    private static readonly byte[] Read = new ReadCall(
        ReadConsistency.Local,
        SqlWire.Encode(new SqlQuery([new SqlStatement("SELECT a FROM t")]))
    ).Encode();

    /// <summary>The owner of the credentials or the work, and the database in which they are tried.</summary>
    public static TheoryData<string, string> Pairs =>
        new()
        {
            { "blog", "shop" },
            { "dropped", "shop" },
            { "default", "shop" },
            { "shop", "default" },
        };

    private static CancellationToken Over => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Pairs))]
    [InlineData("shop", "missing")]
    public async Task Every_route_refuses_a_foreign_password_and_token(string owner, string target)
    {
        Tenant other = server.Tenants[owner];
        HttpCaller client = server.Cluster.First.Client;
        foreach (
            (string, string) login in new[]
            {
                SecuredServer.Basic("app", other.Password),
                SecuredServer.Bearer(other.Token),
            }
        )
        {
            // This also puts the password into the node's cache.
            Assert.Matches(
                owner == "dropped" ? "^401" : $"row of {owner}",
                await client.AskAsync(HttpMethod.Get, $"/dev/{owner}{Select}", headers: login)
            );
            foreach ((string method, Route route) in server.Protected)
            {
                string response = await client.AskAsync(
                    new HttpMethod(method),
                    $"/dev/{target}{route.Path}",
                    headers: login
                );
                Assert.True(response.StartsWith("401", StringComparison.Ordinal), $"{method} {route.Path}: {response}");
            }
        }

        using ClientWebSocket socket = await OpenSocketAsync(target, other.Token);
        Assert.Matches("hello_error", await ReceiveAsync(socket));
    }

    [Theory]
    [MemberData(nameof(Pairs))]
    public async Task Every_native_call_refuses_a_foreign_user(string owner, string target)
    {
        (Tenant other, GroupId group) = (server.Tenants[owner], server.Tenants[target].Id);
        Credential token = Credential.OfToken(other.Token);

        Assert.Equal(RefusalCode.Unauthorized, await RefusalAsync(Credential.OfUser("app", other.Password), target));
        Assert.Equal(RefusalCode.Unauthorized, await RefusalAsync(token, target));
        Assert.Equal(RefusalCode.Unauthorized, await RefusalAsync(token, null, group));
        Assert.Equal(RefusalCode.Unauthorized, await RefusalAsync(token, "missing"));
        if (owner == "dropped")
        {
            Assert.Equal(HelloRefusal.NoSuchGroup, await RefusalAsync(token, null, other.Id));
            return;
        }

        await using CallConnection connection = await server.ConnectAsync(token, owner);
        List<string> permitted = [];
        foreach (
            FieldInfo method in typeof(CallMethod).GetFields(
                BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic
            )
        )
        {
            byte[] body = method.Name is nameof(CallMethod.Read) or nameof(CallMethod.Sql)
                ? Read
                : WriteOf("DELETE FROM t");
            if (
                await TenantServer.CallAsync(connection, (ushort)method.GetValue(null)!, group, body)
                != RejectReason.Unauthorized
            )
            {
                permitted.Add(method.Name);
            }
        }

        Assert.Equal(owner == "blog" ? "" : "Describe Ready ListMembers", string.Join(' ', permitted));
        Assert.Null(await TenantServer.CallAsync(connection, CallMethod.Read, other.Id, Read));
    }

    [Fact]
    public async Task A_tenant_cannot_administer_and_learns_nothing_about_other_databases()
    {
        string others = $"blog|row of default|{server.Tenants["blog"].Id.Value}|{server.Tenants["blog"].Id}";
        foreach ((string method, Route route) in server.Protected)
        {
            bool isRefused = route.IsClusterWide || route.NeedsOf(method) == RequiredPermission.Administrator;
            if (isRefused || method == "GET")
            {
                string response = await server.AskAsync($"{method} /dev/shop{route.Path}", server.Shop.Token);
                Assert.Matches(isRefused ? "^403" : "^[24]", response + route.Path);
                Assert.DoesNotMatch(others, response);
            }
        }

        Assert.Matches(
            "^400 a named database can't have",
            await server.AskAsync(
                "POST /dev/shop/api/v1/users",
                server.Root,
                """{"name":"app","permissions":["admin"]}"""
            )
        );
    }

    [Fact]
    public async Task An_account_of_default_monitors_other_databases_but_sees_none_of_their_contents()
    {
        Tenant blog = server.Tenants["blog"];
        await server.ReadAsync("POST /dev/blog/api/v1/users", server.Root, """{"name":"hidden_user"}""");
        await server.ReadAsync("POST /dev/blog/db/execute", blog.Token, """["CREATE TABLE hidden_table(a)"]""");
        await using ForeignWork work = await ForeignWork.BeginAsync(server, "blog", blog.Token);

        foreach (
            Route route in server.Server.Routes.Where(static each =>
                each is { Get: not null, Path: not "/api/v1/events" }
            )
        )
        {
            string response = await server.AskAsync($"GET {route.Path}", server.Tenants["default"].Token);

            Assert.DoesNotMatch($"hidden_(user|table)|row of blog|{work.Activity}", response);
            Assert.True(route.Path != "/metrics" || response.Contains("\"blog\"", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Every_route_of_the_default_database_also_serves_a_named_one()
    {
        foreach ((string method, Route route) in server.Protected.Where(static each => !each.Route.IsClusterWide))
        {
            string body = SampleBodies.For(route.Path, "SELECT a FROM t");

            string first = await server.AskAsync($"{method} {route.Path}", server.Root, body);
            string named = await server.AskAsync($"{method} {route.Path}?database=shop", server.Root, body);

            Assert.True(first[..2] == named[..2], $"{method} {route.Path}: {first}, but {named}");
            Assert.DoesNotMatch("row of default|endpoint not found", named);
        }

        await server.Cluster.Log.ExpectAsync(1501, @"\(GET /dump in database shop\); user: 'default:root'");
    }

    [Fact]
    public async Task An_administrator_reaches_a_database_until_the_permission_is_revoked()
    {
        await server.Cluster.SetAsync("ada", "admin");
        string token = await server.Cluster.AddTokenAsync("ada");
        await using CallConnection selected = await server.ConnectAsync(Credential.OfToken(token), "shop");
        await using CallConnection plain = await server.ConnectAsync(Credential.OfToken(token), null);

        // The database's own user of that name has no permissions, which must not limit the administrator's token.
        await server.ReadAsync("POST /dev/shop/api/v1/users", token, """{"name":"ada"}""");
        await server.ReadAsync("POST /dev/shop/db/execute", token, """["UPDATE t SET a = a"]""");
        await server.ReadAsync($"GET /dev/shop{Select}", token);
        await server.ReadAsync("GET /dev/shop/api/v1/timeline", token);
        Assert.Matches(
            "^401",
            await server.Cluster.First.Client.AskAsync(
                HttpMethod.Get,
                $"/dev/shop{Select}",
                headers: SecuredServer.Basic("ada")
            )
        );
        Assert.Matches(
            "row of blog",
            await server.Cluster.First.Client.AskAsync(
                HttpMethod.Get,
                $"/dev/blog{Select}",
                headers: SecuredServer.Basic("ada")
            )
        );
        Assert.Matches("^404", await server.AskAsync($"GET /dev/missing{Select}", token));
        Assert.Equal(HelloRefusal.NoSuchGroup, await RefusalAsync(Credential.OfToken(token), "missing"));
        Assert.Null(await TenantServer.CallAsync(selected, CallMethod.Read, server.Shop.Id, Read));
        Assert.Null(await TenantServer.CallAsync(plain, CallMethod.Read, server.Shop.Id, Read));
        Assert.Equal(
            RejectReason.Unauthorized,
            await TenantServer.CallAsync(selected, CallMethod.Read, GraftNode.DefaultGroup, Read)
        );

        await server.Cluster.SetAsync("ada", "read", "write");

        Assert.Matches("^401", await server.AskAsync($"GET /dev/shop{Select}", token));
        Assert.Equal(
            RejectReason.Unauthorized,
            await TenantServer.CallAsync(plain, CallMethod.Read, server.Shop.Id, Read)
        );
    }

    [Fact]
    public async Task Each_selector_reaches_the_database_and_an_index_is_valid_only_there()
    {
        (Tenant shop, ulong dropped) = (server.Shop, server.Tenants["dropped"].Id.Value);
        foreach (
            (string, string) header in new[]
            {
                ("x-namespace", "Shop"),
                ("x-namespace-bin", "c2hvcA=="),
                ("X-Graft-Database-Id", $"{shop.Id.Value}"),
            }
        )
        {
            Assert.Matches("row of shop", await server.AskAsync($"GET {Select}", shop.Token, null, header));
            Assert.Matches(
                "^400 .*two databases",
                await server.AskAsync($"GET /dev/blog{Select}", server.Root, null, header)
            );
        }

        foreach (
            (string index, string level) in new[] { ($"{shop.Id.Value}.1", "at_least"), ("999999", "linearizable") }
        )
        {
            using HttpResponseMessage read = await server.Cluster.First.Client.SendAsync(
                HttpMethod.Get,
                $"{Select}&database=shop&min_index={index}",
                headers: SecuredServer.Bearer(shop.Token)
            );
            Assert.Equal(level, HttpCaller.Header(read, "X-Graft-Level"));
            Assert.Matches($"^{shop.Id.Value}[.][0-9]+$", HttpCaller.Header(read, "X-Graft-Index"));
        }

        Assert.Matches("^410", await server.AskAsync($"GET /dev/shop{Select}&min_index={dropped}.1", shop.Token));
        Assert.Matches("^410", await server.AskAsync($"GET {Select}&min_index={shop.Id.Value}.1", server.Root));
        Assert.Matches("^410", await server.AskAsync($"GET /dev/shop{Select}&database_id={dropped}", server.Root));
    }

    [Fact]
    public async Task A_drop_closes_sockets_and_a_repeated_creation_is_recognized()
    {
        const string Create = """{"name":"news","max_size":"5MiB","request_id":"one"}""";
        JsonNode created = await server.ReadAsync("POST /api/v1/databases", server.Root, Create);
        using ClientWebSocket socket = await OpenSocketAsync("news", server.Root);
        Assert.Matches("hello_ok", await ReceiveAsync(socket));
        (string Request, string? Body, string Expected)[] steps =
        [
            ("POST /api/v1/databases", Create, $"^200.*{created["id"]}"),
            ("POST /api/v1/databases", """{"name":"NEWS"}""", "^409"),
            ("POST /api/v1/databases", """{"name":"v2"}""", "^400"),
            ("POST /api/v1/databases", """{"name":"other","max_size":-1}""", "^400 max_size"),
            ("POST /v1/namespaces/news/create", "{}", "^400.*already exists"),
            ("POST /v1/namespaces/other/create", """{"jwt_key":"key"}""", "^400.*jwt_key"),
            ("POST /v1/namespaces/news/checkpoint", "{}", "^404"),
            ("POST /v1/namespaces/missing/fork/other", null, "^404"),
            ("POST /v1/namespaces/shop/fork/news", null, "^400.*already exists"),
            ("POST /v1/namespaces/shop/fork/other", """{"timestamp":"2026-01-01T00:00:00"}""", "^400.*timestamp"),
            ("POST /api/v1/databases", """{"name":"other","from":""}""", "^400"),
            ("POST /api/v1/databases", """{"name":"other","from":"shop","restoring":true}""", "^400"),
            ("POST /v1/namespaces/shop/fork/other", "{}", "^200"),
            ($"GET /dev/other{Select}", null, "row of shop"),
            ("GET /dev/other/api/v1/users", null, "^200(?!.*app)"),
            ("DELETE /v1/namespaces/other", null, "^200"),
            ("DELETE /v1/namespaces/news", """{"keep_backup":false}""", "^400"),
            ("DELETE /v1/namespaces/default", null, "^400"),
            ("DELETE /v1/namespaces/news", null, "^200"),
            ("DELETE /v1/namespaces/news", null, "^404"),
            ("POST /v1/namespaces/news/create", """{"max_db_size":"7.0 MB","dump_url":null}""", "^200"),
            ($"DELETE /api/v1/databases?id={created["id"]}", null, "^404"),
            ("GET /api/v1/databases", null, "\"max_size\":7000000"),
        ];

        foreach ((string request, string? body, string expected) in steps)
        {
            Assert.Matches(expected, await server.AskAsync(request, server.Root, body) + request);
        }

        Assert.Equal("the database was dropped", await ReceiveAsync(socket));
    }

    [Fact]
    public async Task A_tenants_health_report_names_no_other_database()
    {
        JsonNode expiring = await server.ReadAsync(
            "POST /dev/blog/api/v1/tokens",
            server.Root,
            """{"user":"app","lifetime":"24h"}"""
        );
        await server.ReadAsync($"GET /dev/blog{Select}", (string)expiring["token"]!);

        foreach (string database in (string[])["default", "shop"])
        {
            Tenant tenant = server.Tenants[database];
            await using CallConnection connection = await server.ConnectAsync(
                Credential.OfToken(tenant.Token),
                database
            );
            CallReply reply = await connection.CallAsync(
                CallMethod.Vitals,
                tenant.Id,
                default,
                HangLimit.Duration,
                Over
            );
            Assert.Equal(ReplyStatus.Done, reply.Status);
            Assert.Equal(database == "default", reply.Body.Span.IndexOf("blog"u8) >= 0);
        }
    }

    [Theory]
    [InlineData("database=shop,app", "", "row of shop")]
    [InlineData("database=blog,app", "", "^401")]
    [InlineData("database=shop", "", "^401")]
    [InlineData("database=,app", "", "^400")]
    [InlineData("database=shop,app", "/dev/blog", "^400 .*two databases")]
    public async Task A_username_can_select_the_database(string user, string prefix, string expected)
    {
        (string, string) login = SecuredServer.Basic(user, server.Shop.Password);

        string response = await server.Cluster.First.Client.AskAsync(HttpMethod.Get, prefix + Select, headers: login);

        Assert.Matches(expected, response);
    }

    [Theory]
    [InlineData("basic ")]
    [InlineData("Basic  ")]
    public async Task A_username_selects_the_database_with_any_spelling_of_the_scheme(string scheme)
    {
        await using SqliteServer open = await SqliteServer.StartAsync();
        Assert.Matches("^200", await open.Client.PostAsync("/v1/namespaces/shop/create"));
        (string, string) login = ("Authorization", scheme + Convert.ToBase64String("database=blog:"u8));

        string response = await open.Client.AskAsync(HttpMethod.Get, Select, headers: login);

        Assert.Matches("^404 .*blog", response);
    }

    [Fact]
    public async Task Without_a_secret_an_account_in_any_database_turns_logins_on_for_all()
    {
        await using SqliteServer open = await SqliteServer.StartAsync();
        Assert.Matches("^200", await open.Client.PostAsync("/v1/namespaces/shop/create"));
        HostedDatabase shop = open.Server.Databases!.Find("shop")!;
        var user = new AccountChange.Put(shop.Machine.Accounts.Revision, "app", AccountRights.None, null);

        await shop.Group.WriteAsync(SqlWire.Encode(user), default, Over);

        Assert.Matches("^401", await open.Client.AskAsync(HttpMethod.Delete, "/v1/namespaces/shop"));
        Assert.Matches("^401", await open.Client.GetAsync($"/dev/shop{Select}"));
    }

    internal static byte[] WriteOf(string sql) =>
        new WriteCall(WriteForm.Command, default, SqlWire.Encode(new SqlRequest([new SqlStatement(sql)]))).Encode();

    private static async Task<string> ReceiveAsync(ClientWebSocket socket)
    {
        byte[] buffer = new byte[1024];
        WebSocketReceiveResult received = await socket.ReceiveAsync(buffer, Over);
        return received.CloseStatusDescription ?? Encoding.UTF8.GetString(buffer, 0, received.Count);
    }

    private async Task<RefusalCode> RefusalAsync(Credential credential, string? name, GroupId? group = null) =>
        (await Assert.ThrowsAsync<HelloRefusedException>(() => server.ConnectAsync(credential, name, group).AsTask()))
            .Refusal
            .Code;

    private async Task<ClientWebSocket> OpenSocketAsync(string database, string token)
    {
        var socket = new ClientWebSocket();
        await socket.ConnectAsync(new Uri($"ws://{server.Server.Address}/dev/{database}"), Over);
        byte[] hello = Encoding.UTF8.GetBytes($$"""{"type":"hello","jwt":"{{token}}"}""");
        await socket.SendAsync(hello, WebSocketMessageType.Text, endOfMessage: true, Over);
        return socket;
    }
}
