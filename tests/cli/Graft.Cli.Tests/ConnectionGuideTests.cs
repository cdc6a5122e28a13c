using System.Diagnostics;
using System.Text.Json;
using Graft.Data;
using Graft.Network;
using Graft.Server;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>
/// Connects applications to a node with the production guide's certificate authority and token, using the lines of the
/// guide and of the console's Connect panel.
/// </summary>
[Trait("Tier", "All")]
public sealed class ConnectionGuideTests : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-connect-").FullName;
    private readonly string _guide = File.ReadAllText(Path.Join(SourceTree.Root, "docs/operations/three-machines.md"));
    private readonly CancellationTokenSource _limit = HangLimit.Start();
    private GraftServer _server = null!;
    private string _token = "";

    public async ValueTask InitializeAsync()
    {
        await new TestTerminal().ExpectAsync(0, "init", _directory, "--secret", "--cert", "127.0.0.1");
        _server = await GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = PathOf("data"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                SecretFile = PathOf("secret"),
                Tls = new TlsOptions
                {
                    AuthorityPath = PathOf("ca.pem"),
                    CertificatePath = PathOf("node.pem"),
                    KeyPath = PathOf("node-key.pem"),
                },
            },
            _limit.Token
        );
        string[] access = ["-c", $"{_server.Address}", "--config", PathOf("graft.yml")];
        await new TestTerminal().ExpectAsync(0, [.. Quote("user add app", "\n").Split(' '), .. access]);
        _token = (
            await new TestTerminal().ExpectAsync(0, [.. Quote("token create app", " >").Split(' '), .. access])
        ).Out.Trim();
        await File.WriteAllTextAsync(PathOf("app.token"), $"{_token}\n", _limit.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _limit.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    [Trait("Needs", "LibsqlJs")]
    public async Task The_lines_of_the_guide_and_the_console_connect()
    {
        Prerequisite.RequireProgram("node");
        Prerequisite.RequireProgram("curl");
        Directory.CreateSymbolicLink(PathOf("node_modules"), Path.Join(Prepared.PathOf("LibsqlJs"), "node_modules"));
        string program = Quote("import { readFileSync", "```");
        await File.WriteAllTextAsync(PathOf("app.mjs"), program, _limit.Token);
        Dictionary<string, string> panel = await ReadPanelAsync();
        await File.WriteAllTextAsync(
            PathOf("panel.mjs"),
            program.Replace($"https://{_server.Address}", panel["libSQL"], StringComparison.Ordinal),
            _limit.Token
        );

        Assert.Equal("1\n", await RunAsync(Quote("NODE_EXTRA_CA_CERTS", "`")));
        Assert.Equal("2\n", await RunAsync($"{panel["Node.js"]}; node panel.mjs"));
        Assert.Contains("\"values\":[[1]]", await RunAsync(panel["HTTP"]), StringComparison.Ordinal);
        Assert.Equal(3L, await InsertAsync(Quote("Host=", "\n")));
        Assert.Equal(4L, await InsertAsync(panel[".NET"]));

        // Python 3.13 and later validate certificates this strictly.
        Prerequisite.RequireProgram("openssl");
        await RunAsync("openssl verify -x509_strict -CAfile ca.pem node.pem");
    }

    [Fact]
    public async Task Wrong_TLS_settings_fail_at_once_with_the_cause_and_the_remedy()
    {
        await using ArchivedServer plain = await ArchivedServer.StartAsync();
        await new TestTerminal().ExpectAsync(0, "init", PathOf("other"), "--cert", "127.0.0.1");
        string node = $"Host={_server.Address}";
        const string Untrusted =
            "The node's TLS certificate isn't trusted: specify its certificate authority with Cert";
        (string Settings, string Start)[] cases =
        [
            (node, "The node requires TLS, but this client doesn't use it: add Certificate Authority=ca.pem"),
            ($"{node};TLS=True", Untrusted),
            ($"{node};Certificate Authority={PathOf("other/ca.pem")}", Untrusted),
            ($"{node};Certificate Authority={PathOf("missing.pem")}", "This client can't load its TLS files"),
            (
                $"Host=localhost:{_server.Address.Port};Certificate Authority={PathOf("ca.pem")}",
                "The node's TLS certificate is for another host"
            ),
            ($"Host={plain.Peer};TLS=True", "This client uses TLS, but the node doesn't: set TLS=False"),
        ];

        foreach ((string settings, string start) in cases)
        {
            // A client that waited for the timeout would exceed the test's deadline.
            await using var connection = new GraftConnection($"{settings};Connect Timeout=86400;Pooling=False");
            GraftSqlException failure = await Assert.ThrowsAsync<GraftSqlException>(() =>
                connection.OpenAsync(_limit.Token)
            );
            Assert.StartsWith($"SQLite Error 14: '{start}", failure.Message, StringComparison.Ordinal);
            Assert.False(failure.IsTransient);
        }

        string[][] commands =
        [
            ["query", "SELECT 1"],
            ["command", "CREATE TABLE t(a)"],
            ["status"],
            ["member", "list"],
        ];
        foreach (string[] command in commands)
        {
            TestTerminal graft = await new TestTerminal()
                .ExpectAsync((int)FailureCode.Unreachable, [.. command, "-c", $"{_server.Address}", "--timeout", "24h"])
                .WaitAsync(_limit.Token);
            Assert.Contains(
                "error: the node requires TLS, but this client doesn't use it add --ca FILE",
                graft.Talk,
                StringComparison.Ordinal
            );
        }
    }

    [Fact]
    public async Task A_pool_connects_once_the_node_has_a_trusted_certificate()
    {
        await new TestTerminal().ExpectAsync(0, "init", PathOf("other"), "--cert", "127.0.0.1");
        await using var connection = new GraftConnection(
            $"Host={_server.Address};Certificate Authority={PathOf("other/ca.pem")};Token={_token}"
        );
        await Assert.ThrowsAsync<GraftSqlException>(() => connection.OpenAsync(_limit.Token));

        File.Copy(PathOf("other/node.pem"), PathOf("node.pem"), overwrite: true);
        File.Copy(PathOf("other/node-key.pem"), PathOf("node-key.pem"), overwrite: true);

        await Poll.UntilAsync(
            async () => await Record.ExceptionAsync(() => connection.OpenAsync(_limit.Token)),
            static failure => failure is null,
            static () => "Expected the connection to open."
        );
        GraftConnection.ClearPool(connection);
    }

    private string PathOf(string name) => Path.Join(_directory, name);

    // Returns a passage of the guide, with this node in place of all three.
    private string Quote(string start, string end)
    {
        int at = _guide.IndexOf(start, StringComparison.Ordinal);
        string text = _guide[at.._guide.IndexOf(end, at, StringComparison.Ordinal)].TrimEnd('\r');
        return Enumerable
            .Range(1, 3)
            .Aggregate(text, (each, machine) =>
                each.Replace($"10.0.0.{machine}:8080", $"{_server.Address}", StringComparison.Ordinal)
            );
    }

    private async Task<Dictionary<string, string>> ReadPanelAsync()
    {
        var module = new Uri(Path.Join(SourceTree.Root, "src/server/Graft.Console/Assets/parts/connect.js"));
        await File.WriteAllTextAsync(
            PathOf("lines.mjs"),
            $$"""
            import { connections } from "{{module.AbsoluteUri}}";
            const headers = { Authorization: "Bearer {{_token}}" };
            const response = await fetch("https://{{_server.Address}}/status", { headers });
            const { tls } = (await response.json()).http;
            const access = { usesTls: tls.enabled === "true", privateCa: tls.private_ca, needsLogin: true };
            const nodes = [{ address: "{{_server.Address}}", role: "voter" }];
            const lines = connections(nodes, { page: "https://{{_server.Address}}/ui/", ...access });
            console.log(JSON.stringify(Object.fromEntries(lines)));
            """,
            _limit.Token
        );
        return JsonSerializer.Deserialize<Dictionary<string, string>>(
            await RunAsync("NODE_EXTRA_CA_CERTS=ca.pem node lines.mjs")
        )!;
    }

    private async Task<object?> InsertAsync(string connectionString)
    {
        var settings = new GraftConnectionStringBuilder(
            connectionString.Replace("TOKEN", _token, StringComparison.Ordinal)
        )
        {
            Pooling = false,
            ConnectTimeout = (int)HangLimit.Duration.TotalSeconds,
        };
        settings.CertificateAuthority = PathOf(settings.CertificateAuthority);
        await using var connection = new GraftConnection(settings.ConnectionString);
        await connection.OpenAsync(_limit.Token);
        await using GraftCommand command = connection.CreateCommand();
        command.CommandText = "INSERT INTO visits VALUES (datetime()) RETURNING rowid";
        return await command.ExecuteScalarAsync(_limit.Token);
    }

    private async Task<string> RunAsync(string line)
    {
        var start = new ProcessStartInfo("sh", ["-c", line.Replace("TOKEN", _token, StringComparison.Ordinal)])
        {
            WorkingDirectory = _directory,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        using Process shell = Process.Start(start)!;
        await using CancellationTokenRegistration hung = _limit.Token.Register(() =>
            shell.Kill(entireProcessTree: true)
        );
        string[] output = await Task.WhenAll(
            shell.StandardOutput.ReadToEndAsync(_limit.Token),
            shell.StandardError.ReadToEndAsync(_limit.Token)
        );
        await shell.WaitForExitAsync(_limit.Token);
        Assert.True(shell.ExitCode == 0, $"'{line}' exited with {shell.ExitCode}:\n{output[0]}{output[1]}");
        return output[0];
    }
}
