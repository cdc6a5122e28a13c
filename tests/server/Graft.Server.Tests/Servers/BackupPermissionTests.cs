using System.Reflection;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests that the permission <c>backup</c> reads every database, and changes none.</summary>
[Trait("Tier", "All")]
public sealed class BackupPermissionTests(TenantServer server) : IClassFixture<TenantServer>
{
    private const string Select = "/db/query?q=SELECT+a+FROM+t";

    [Theory]
    [InlineData("default", "backup")]
    [InlineData("shop", "backup")]
    [InlineData("shop", "backup read write")]
    public async Task No_route_or_native_call_changes_a_database(string database, string permissions)
    {
        const string Sql = "DELETE FROM t";
        string token = await AddAsync(permissions.Split(' '));
        GroupId group = server.Tenants[database].Id;
        byte[] command = SqlWire.Encode(new SqlRequest([new SqlStatement(Sql)]));
        List<string> permitted = [];

        foreach ((string method, Route route) in server.Protected.Where(static each => each.Method != "GET"))
        {
            string request = $"{method} /dev/{database}{route.Path}";
            string response = await server.AskAsync(request, token, SampleBodies.For(route.Path, Sql));
            bool isGuarded =
                route.NeedsOf(method)
                is RequiredPermission.Writing
                    or RequiredPermission.Everything
                    or RequiredPermission.Administrator;
            Assert.True(!isGuarded || response.StartsWith("403", StringComparison.Ordinal), $"{request}: {response}");
        }

        await using CallConnection connection = await server.ConnectAsync(Credential.OfToken(token), database);
        foreach (
            FieldInfo method in typeof(CallMethod).GetFields(
                BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic
            )
        )
        {
            byte[] body = method.Name == nameof(CallMethod.Write) ? DatabaseIsolationTests.WriteOf(Sql) : command;
            if (
                await TenantServer.CallAsync(connection, (ushort)method.GetValue(null)!, group, body)
                != RejectReason.Unauthorized
            )
            {
                permitted.Add(method.Name);
            }
        }

        Assert.Empty(
            permitted.Except(
                [
                    "Read",
                    "Sql",
                    "Describe",
                    "Ready",
                    "ListMembers",
                    "Vitals",
                    "ProbeBackup",
                    "ListKnownGroups",
                    "MemberVitals",
                ],
                StringComparer.Ordinal
            )
        );
        Assert.Matches($"row of {database}", await server.AskAsync($"GET /dev/{database}{Select}", token));
        Assert.Matches("^403", await server.AskAsync($"GET /dev/{database}/api/v1/users", token));
    }

    [Theory]
    [InlineData("default", "backup")]
    [InlineData("shop", "backup")]
    [InlineData("shop", "backup read write")]
    public async Task A_transaction_reads_but_cannot_write(string database, string permissions)
    {
        string token = await AddAsync(permissions.Split(' '));
        IEnumerable<string> requests = (
            (string[])["BEGIN IMMEDIATE", "SELECT a FROM t", "DELETE FROM t", "COMMIT"]
        ).Select(static sql => $$$"""{"type":"execute","stmt":{"sql":"{{{sql}}}"}}""");

        string response = await server.AskAsync(
            $"POST /dev/{database}/v2/pipeline",
            token,
            $$"""{"requests":[{{string.Join(',', requests)}},{"type":"close"}]}"""
        );

        Assert.Matches($"row of {database}.*nightly lacks the permission write", response);
        Assert.Matches($"row of {database}", await server.AskAsync($"GET /dev/{database}{Select}", token));
    }

    [Fact]
    public async Task Only_the_permission_lists_and_downloads_other_databases_until_it_is_revoked()
    {
        string token = await AddAsync("read", "write", "read:*BACKUP*");
        string without = await TryAsync();
        await server.Cluster.SetAsync("nightly", "backup");
        string granted = await TryAsync();
        await server.Cluster.SetAsync("nightly", "read");

        Assert.Equal(("403 401", "200 200", "403 401"), (without, granted, await TryAsync()));

        async Task<string> TryAsync() =>
            $"{(await server.AskAsync("GET /api/v1/databases", token))[..3]} "
            + (await server.AskAsync("GET /dev/shop/db/backup?fmt=sql", token))[..3];
    }

    [Fact]
    public async Task A_named_database_cannot_grant_the_permission()
    {
        HostedDatabase shop = server.Server.Databases!.Find("shop")!;
        var put = new AccountChange.Put(
            shop.Machine.Accounts.Revision,
            "app",
            AccountRights.None with
            {
                MayBackUp = true,
            },
            null
        );

        string response = await server.AskAsync(
            "POST /dev/shop/api/v1/users",
            server.Root,
            """{"name":"app","permissions":["backup"]}"""
        );
        WriteResult written = await shop.Group.WriteAsync(
            SqlWire.Encode(put),
            default,
            TestContext.Current.CancellationToken
        );

        Assert.Equal($"400 {DatabaseErrors.NoBackupPermission}", response);
        Assert.Equal(DatabaseErrors.NoBackupPermission, SqlWire.DecodeAnswer(written.Answer).Refusal?.Message);
    }

    [Fact]
    public void The_permission_is_stored_as_an_entry_that_grants_nothing_in_older_releases()
    {
        AccountRights rights = AccountRights.None.Change("write:orders", isGranted: true)!;
        AccountRights seenByOlder = rights with { Tables = rights.Tables.Add("*BACKUP*", TableAccess.None) };

        string stored = AccountCodec.ToText(new Account("nightly", rights with { MayBackUp = true }, null));

        Assert.Equal(AccountCodec.ToText(new Account("nightly", seenByOlder, null)), stored);
        Assert.Equal("write:orders", $"{seenByOlder}");
        Assert.Equal("backup, write:orders", $"{AccountCodec.AccountOf(stored).Rights}");
    }

    private async Task<string> AddAsync(params string[] permissions)
    {
        await server.Cluster.SetAsync("nightly", permissions);
        return await server.Cluster.AddTokenAsync("nightly");
    }
}
