using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using Graft.Network.Tests.Sockets;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Sets up authentication and TLS on real processes, following docs/operations/security.md.</summary>
[Trait("Tier", "All")]
public sealed class SecurityTests : IAsyncDisposable
{
    private static readonly string Secret = Convert.ToHexString(
        System.Security.Cryptography.RandomNumberGenerator.GetBytes(32)
    );

    private readonly CancellationTokenSource _bound = HangLimit.Start();
    private readonly List<ExampleProcess> _nodes = [];
    private readonly List<string> _addresses = [];
    private readonly string _root = Directory.CreateTempSubdirectory("graft-security-").FullName;

    private CancellationToken Bound => _bound.Token;

    private string SecretFile => Path.Join(_root, "secret");

    [Fact]
    public async Task Only_clients_with_valid_credentials_are_accepted_over_tls()
    {
        using var certificates = new Certificates();
        certificates.Write("node", "node");
        string[] tls = ["--ca", certificates.AuthorityPath];
        await File.WriteAllTextAsync(SecretFile, Secret, Bound);
        await File.WriteAllTextAsync(Path.Join(_root, "password"), "correct horse\n", Bound);
        for (int i = 0; i < 3; i++)
        {
            await StartAsync(
                i,
                "127.0.0.1:0",
                [.. tls, "--secret-file", SecretFile, "--cert", certificates.PathOf("node")]
            );
        }

        string peer = _addresses[1];
        string[] asRoot = [.. tls, "--user", "root", "--password-file", Path.Join(_root, "password")];
        Assert.Contains(
            "[auth]",
            (await ExpectAsync(4, ["status", "-c", peer, .. tls])).Error,
            StringComparison.Ordinal
        );
        await ExpectAsync(
            0,
            [
                "user",
                "add",
                "root",
                "admin",
                "--new-password-file",
                Path.Join(_root, "password"),
                "-c",
                peer,
                .. tls,
                "--secret-file",
                SecretFile,
            ]
        );
        await ExpectAsync(
            0,
            [
                "command",
                "CREATE TABLE orders(id INTEGER PRIMARY KEY, what); CREATE TABLE salaries(x); "
                    + "INSERT INTO orders(what) VALUES('tea')",
                "-c",
                peer,
                .. asRoot,
            ]
        );
        await ExpectAsync(
            0,
            ["user", "add", "app", "read:orders", "write:orders", "--no-password", "-c", peer, .. asRoot]
        );
        string token = (await ExpectAsync(0, ["token", "create", "app", "-c", peer, .. asRoot])).Out.Trim();
        await File.WriteAllTextAsync(Path.Join(_root, "token"), token, Bound);
        string[] asApp = [.. tls, "--token-file", Path.Join(_root, "token")];

        Assert.Equal(
            "WHAT\ntea\n",
            (await ExpectAsync(0, ["query", "SELECT what FROM orders", "-c", _addresses[2], .. asApp])).Out
        );
        Assert.Contains(
            "app lacks the permission read:salaries",
            (await ExpectAsync(4, ["query", "SELECT * FROM salaries", "-c", peer, .. asApp])).Error,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "app lacks the permission admin",
            (await ExpectAsync(4, ["user", "list", "-c", peer, .. asApp])).Error,
            StringComparison.Ordinal
        );
        Assert.Equal(
            "NAME  LOGIN     TOKENS  PERMISSIONS\napp   token          1  read:orders, write:orders\nroot  password "
                + "      0  admin\n",
            (await ExpectAsync(0, ["user", "list", "-c", peer, .. asRoot])).Out
        );

        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(certificates, null));
        Assert.Equal(HttpStatusCode.OK, await AskAsync(certificates, token));
        await ExpectAsync(0, ["token", "revoke", token.Split('_')[1], "-c", peer, .. asRoot]);
        Assert.Equal(HttpStatusCode.Unauthorized, await AskAsync(certificates, token));
        await ExpectAsync(4, ["query", "SELECT what FROM orders", "-c", peer, .. asApp]);
    }

    [Fact]
    public async Task Authentication_is_enabled_without_interrupting_writes()
    {
        for (int i = 0; i < 3; i++)
        {
            await StartAsync(i, "127.0.0.1:0", []);
        }

        string all = string.Join(',', _addresses);
        await ExpectAsync(0, ["command", "CREATE TABLE t(x)", "-c", all]);
        await File.WriteAllTextAsync(SecretFile, $"{Secret}\n*\n", Bound);
        for (int i = 0; i < 3; i++)
        {
            await _nodes[i].StopAsync(Bound);
            await WriteAsync(all);
            await StartAsync(i, _addresses[i], ["--secret-file", SecretFile]);
            await WriteAsync(all);
        }

        await File.WriteAllTextAsync(Path.Join(_root, "password"), "correct horse\n", Bound);
        await ExpectAsync(
            0,
            ["user", "add", "root", "admin", "--new-password-file", Path.Join(_root, "password"), "-c", all]
        );
        await WriteAsync(all);
        await File.WriteAllTextAsync(SecretFile, Secret, Bound);

        // The change takes effect within a second.
        await Poll.UntilAsync(
            () => GraftCommand.RunAsync("", ["query", "SELECT 1", "-c", _addresses[0]], Bound),
            static query => query.Code == 4
        );

        string[] asRoot = ["--user", "root", "--password-file", Path.Join(_root, "password")];
        await WriteAsync(all, asRoot);
        Assert.Equal(
            "N\n8\n",
            (await ExpectAsync(0, ["query", "SELECT count(*) AS n FROM t", "-c", _addresses[2], .. asRoot])).Out
        );
    }

    [Fact]
    public async Task The_secret_is_rotated_without_interrupting_writes()
    {
        string next = new('n', 40);
        string[] files = [.. Enumerable.Range(0, 3).Select(i => Path.Join(_root, $"secret{i}"))];
        string old = Path.Join(_root, "old");
        string rotated = Path.Join(_root, "rotated");
        await File.WriteAllTextAsync(old, Secret, Bound);
        await File.WriteAllTextAsync(rotated, next, Bound);
        foreach (string file in files)
        {
            await File.WriteAllTextAsync(file, Secret, Bound);
        }

        for (int i = 0; i < 3; i++)
        {
            await StartAsync(i, "127.0.0.1:0", ["--secret-file", files[i]]);
        }

        string all = string.Join(',', _addresses);
        await ExpectAsync(0, ["command", "CREATE TABLE t(x)", "-c", all, "--secret-file", old]);

        // Follow the documented steps. Within a step, the nodes have different secrets.
        foreach (string content in new[] { $"{Secret}\n{next}", $"{next}\n{Secret}", next })
        {
            foreach (string file in files)
            {
                await File.WriteAllTextAsync(file, content, Bound);
                await WriteAsync(all, "--secret-file", file);
            }

            // A node caches its file for a second.
            await UntilAllRespondAsync(rotated, code: 0);
        }

        // All earlier connections have been reopened: no node accepts the old secret, and there is still a quorum.
        await UntilAllRespondAsync(old, code: 4);

        await _nodes[2].StopAsync(Bound);
        await StartAsync(2, _addresses[2], ["--secret-file", files[2]]);
        Assert.Equal(
            "N\n9\n",
            (
                await ExpectAsync(
                    0,
                    ["query", "SELECT count(*) AS n FROM t", "-c", _addresses[2], "--secret-file", files[0]]
                )
            ).Out
        );
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ExampleProcess node in _nodes)
        {
            await node.DisposeAsync();
        }

        _bound.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    private async Task UntilAllRespondAsync(string secret, int code)
    {
        foreach (string address in _addresses)
        {
            await Poll.UntilAsync(
                () => GraftCommand.RunAsync("", ["query", "SELECT 1", "-c", address, "--secret-file", secret], Bound),
                query => query.Code == code
            );
        }
    }

    private async Task WriteAsync(string peers, params string[] login) =>
        await ExpectAsync(0, ["command", "INSERT INTO t VALUES (1)", "-c", peers, .. login]);

    private async Task StartAsync(int at, string address, string[] more)
    {
        string[] how = at == 0 && _nodes.Count == 0 ? ["--bootstrap"] : ["-c", _addresses[at == 0 ? 1 : 0]];
        ExampleProcess node = ExampleProcess.Start(
            GraftCommand.Project,
            ["start", address, "--data", Path.Join(_root, $"n{at}"), "--tied", "--json", .. how, .. more]
        );
        if (at == _nodes.Count)
        {
            _nodes.Add(node);
            _addresses.Add("");
        }
        else
        {
            await _nodes[at].DisposeAsync();
            _nodes[at] = node;
        }

        _addresses[at] = (await node.ReadAsync("\"address\":\"", Bound)).Split('"')[0];
    }

    private async Task<HttpStatusCode> AskAsync(Certificates certificates, string? token)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(certificates.AuthorityPath);
        using var client = new HttpClient(new SocketsHttpHandler { SslOptions = { CertificateChainPolicy = policy } });
        client.DefaultRequestHeaders.Authorization = token is null
            ? null
            : new AuthenticationHeaderValue("Bearer", token);
        using HttpResponseMessage answer = await client.GetAsync(
            new Uri($"https://{_addresses[0]}/db/query?q=SELECT+what+FROM+orders"),
            Bound
        );
        return answer.StatusCode;
    }

    private async Task<GraftCommand> ExpectAsync(int code, string[] typed)
    {
        GraftCommand ended = await GraftCommand.RunAsync("", typed, Bound, expectedCode: code);
        Assert.True(
            ended.Code == code,
            $"graft {string.Join(' ', typed)} ended with {ended.Code}, not {code}:\n{ended.Out}{ended.Error}\n"
                + $"{string.Join('\n', _nodes.Select(node => node.Said))}"
        );
        return ended;
    }
}
