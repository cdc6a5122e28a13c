using System.Text;
using System.Text.Json.Nodes;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Sqlite.Tests;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests that every interface knows every row of <see cref="ReplicatedSettings"/>.</summary>
[Trait("Tier", "All")]
public sealed class ReplicatedSettingsTests : IDisposable
{
    // A value for HTTP and its text, and another value for the CLI, which must not be the default.
    private static readonly Dictionary<string, (string Json, string Text, string Other)> Samples = new()
    {
        ["time-zone"] = ("\"Asia/Kolkata\"", "Asia/Kolkata", "+02:00"),
        ["drop-table-cascade"] = ("false", "off", "on"),
        ["changes"] = ("""{"max_age_seconds":7200,"max_bytes":65536}""", "2h,64KiB", "3d,64MiB"),
        ["extensions"] = ("\"none\"", "none", "bucket@1"),
        ["write-time-limit"] = ("\"1m30s\"", "90s", "0s"),
        ["write-lock"] = ("\"1500ms\"", "1.5s", "20s"),
        ["optimize-interval"] = ("\"0\"", "0s", "7200s"),
        ["max-size"] = ("1048576", "1MiB", "5GiB"),
        ["default-max-size"] = ("\"2MiB\"", "2MiB", "3GiB"),
    };

    private readonly ScratchDirectory _scratch = new();
    private readonly HttpClient _http = new() { Timeout = HangLimit.Duration };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _http.Dispose();
        _scratch.Dispose();
    }

    [Fact]
    public async Task Every_setting_is_set_over_HTTP_and_by_the_CLI_read_back_and_restored()
    {
        (string archive, string backup) = (_scratch.CreateDirectory("archive"), _scratch.PathOf("backup"));
        (string Database, ReplicatedSetting Setting)[] cases =
        [
            .. from database in (string[])["default", "shop"]
            from setting in ReplicatedSettings.All
            where setting.AppliesTo(isNamed: database == "shop")
            select (database, setting),
        ];
        await using (GraftServer lost = await StartAsync("lost", archive))
        {
            await RunAsync(lost, "database", "create", "shop");
            foreach ((string database, ReplicatedSetting setting) in cases)
            {
                (string json, string text, string other) = Samples[setting.Key];
                await RunAsync(lost, "configuration", "set", $"{setting.Key}={other}", "--database", database);
                await AssertValueAsync(lost, database, setting, other);
                await PostAsync(lost, $"dev/{database}/api/v1/settings", $$"""{"{{setting.HttpName}}":{{json}}}""");
                await AssertValueAsync(lost, database, setting, text);
                await RunAsync(lost, "configuration", "set", $"{setting.Key}={other}", "--database", database);
            }

            await RunAsync(lost, "backup", backup, "--all");
            await Task.WhenAll(
                RunAsync(lost, "archive", "snapshot"),
                RunAsync(lost, "archive", "snapshot", "--database", "shop")
            );
            await Poll.UntilAsync(() =>
                Directory.GetFiles(archive, "*-created-*", SearchOption.AllDirectories).Length > 0
            );
        }

        foreach (string source in (string[])[archive, backup])
        {
            await using GraftServer server = await StartAsync($"from-{Path.GetFileName(source)}", archive: null);
            await RunAsync(server, "restore", source, "--all");
            foreach ((string database, ReplicatedSetting setting) in cases)
            {
                await AssertValueAsync(server, database, setting, Samples[setting.Key].Other);
            }
        }
    }

    [Fact]
    public async Task The_default_size_limits_every_new_database_but_no_existing_or_restored_one()
    {
        string backup = _scratch.PathOf("backup");
        await using (GraftServer lost = await StartAsync("lost", archive: null))
        {
            await RunAsync(lost, "database", "create", "old");
            await RunAsync(lost, "configuration", "set", "default-max-size=1MiB");
            await RunAsync(lost, "database", "create", "cli");
            await RunAsync(lost, "database", "create", "own", "--max-size", "2MiB");
            await RunAsync(lost, "database", "create", "free", "--max-size", "off");
            await PostAsync(lost, "api/v1/databases", """{"name":"http"}""");
            await PostAsync(lost, "v1/namespaces/libsql/create", "{}");
            Assert.Equal("cli=1 default=0 free=0 http=1 libsql=1 old=0 own=2", LimitsOf(lost));
            await RunAsync(lost, "backup", backup, "--all");
        }

        await using GraftServer server = await StartAsync("new", archive: null);
        await RunAsync(server, "configuration", "set", "default-max-size=3MiB");
        await RunAsync(server, "restore", backup, "--all");
        await RunAsync(server, "database", "create", "later");

        Assert.Equal("cli=1 default=0 free=0 http=1 later=3 libsql=1 old=0 own=2", LimitsOf(server));
    }

    private static string LimitsOf(GraftServer server) =>
        string.Join(
            ' ',
            server
                .Databases!.Lifecycle.List()
                .Select(static each => $"{each.Name}={each.MaxBytes >> 20}")
                .Order(StringComparer.Ordinal)
        );

    private static Task<TestTerminal> RunAsync(GraftServer server, params string[] typed) =>
        new TestTerminal().ExpectAsync(0, [.. typed, "-c", $"{server.Address}"]);

    private async Task AssertValueAsync(GraftServer server, string database, ReplicatedSetting setting, string text)
    {
        string name = setting.Key.Replace("-", "", StringComparison.Ordinal);
        string shown = (await RunAsync(server, "configuration", "--database", database)).Out;
        JsonNode? field = JsonNode.Parse(shown, new() { PropertyNameCaseInsensitive = true })![name];
        string status = await _http.GetStringAsync(new Uri($"http://{server.Address}/dev/{database}/status"), Token);

        Assert.Equal(text, setting.Read(server.Databases!.Find(database)!.Machine)?.Text);
        Assert.Equal(
            text,
            $"{field ?? setting.Default}" switch
            {
                "true" => "on",
                "false" => "off",
                var other => other,
            }
        );
        Assert.Equal(
            SettingJson.Of(setting.Parse(text)).ToJsonString(),
            JsonNode.Parse(status)!["store"]!["sqlite3"]!["settings"]![setting.HttpName]!.ToJsonString()
        );
    }

    private async Task PostAsync(GraftServer server, string path, string body)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using HttpResponseMessage response = await _http.PostAsync(
            new Uri($"http://{server.Address}/{path}"),
            content,
            Token
        );
        Assert.True(response.IsSuccessStatusCode, $"{body}: {await response.Content.ReadAsStringAsync(Token)}");
    }

    private Task<GraftServer> StartAsync(string name, string? archive) =>
        GraftServer.StartAsync(
            new ServerOptions
            {
                Name = name,
                DataDirectory = _scratch.PathOf(name),
                Listen = new NodeAddress("127.0.0.1", 0),
                DefaultTimeout = HangLimit.Duration,
                Found = true,
                Archive = archive,
                Extensions = { ManagedExtensions.First },
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            },
            Token
        );
}
