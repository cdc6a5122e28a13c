using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;
using Microsoft.Extensions.Logging;

namespace Graft.Server.Tests;

/// <summary>
/// A cluster that requires authentication. It has a secret file, and tests add the accounts that they need.
/// </summary>
public sealed class SecuredServer : IAsyncLifetime
{
    internal const string Password = "correct horse";
    internal const string ShopHost = "shop.db.example";

    // Hashing is slow by design, so all accounts share one verifier, with the fewest iterations that a client accepts.
    private static readonly Verifier Hashed = Hash(iterations: 100_000);
    private static readonly ConcurrentDictionary<string, Credential> Logins = new(StringComparer.Ordinal);

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-secret-").FullName;
    private readonly List<SqliteServer> _servers = [];

    internal string Secret { get; } = Convert.ToHexString(RandomNumberGenerator.GetBytes(32));

    internal string SecretFile => Path.Combine(_directory, "secret");

    internal SqliteServer First => _servers[0];

    internal KeptLog Log { get; init; } = new() { Least = LogLevel.Warning };

    /// <summary>The nodes' clock, which is slow unless a node starts or stops. Null for the default.</summary>
    internal SlowClock? Time { get; init; }

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(
            SecretFile,
            $"# the secret of a test\n{Secret}\n",
            TestContext.Current.CancellationToken
        );
        await AddServerAsync();
    }

    public async ValueTask DisposeAsync()
    {
        Time?.SetSlow(false);
        foreach (SqliteServer server in Enumerable.Reverse(_servers))
        {
            await server.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    internal async Task<SqliteServer> AddServerAsync(MemberKind kind = MemberKind.Voter)
    {
        Time?.SetSlow(false);
        SqliteServer server = await SqliteServer.StartAsync(_servers.FirstOrDefault(), time: Time, configure: options =>
        {
            (options.SecretFile, options.LoggerFactory) = (SecretFile, Log);
            options.AllowedHosts.Add(ShopHost);
            TestServer.BeCalm(options);

            // Make nodes that join after a snapshot receive the snapshot instead of the whole log.
            options.ConfigureNode += node => (node.TrailingEntries, node.JoinAs) = (1, kind);
        });
        _servers.Add(server);
        Time?.SetSlow(true);
        return server;
    }

    /// <summary>Creates an account, or changes its permissions.</summary>
    internal Task SetAsync(string name, params string[] permissions) =>
        ChangeAsync(list => new AccountChange.Put(
            list.Revision,
            name,
            permissions.Aggregate(AccountRights.None, static (so, permission) =>
                so.Change(permission, isGranted: true)!
            ),
            Hashed
        ));

    internal async Task<string> AddTokenAsync(string user, DateTimeOffset? expires = null)
    {
        (string text, string id, Verifier verifier) = Credential.NewToken();
        await ChangeAsync(list => new AccountChange.AddToken(
            list.Revision,
            new AccountToken(id, user, "", expires, verifier)
        ));
        return text;
    }

    /// <summary>Changes accounts as an operator would, and waits until every server has applied the change.</summary>
    internal async Task ChangeAsync(Func<AccountList, AccountChange> change)
    {
        GraftGroup group = First.Server.Node.Group();
        AccountList list = First.Server.Database.Machine.Accounts;
        WriteResult written = await group.WriteAsync(
            SqlWire.Encode(change(list)),
            default,
            TestContext.Current.CancellationToken
        );
        Assert.Null(SqlWire.DecodeAnswer(written.Answer).Refusal);
        foreach (SqliteServer server in _servers)
        {
            await server
                .Server.Node.Group()
                .WaitAsync(ReadConsistency.AtLeast(written.Index), default, TestContext.Current.CancellationToken);
        }
    }

    /// <summary>Returns a user's credential, with the password already hashed.</summary>
    /// <remarks>
    /// The handshake times out after five seconds, and on a busy machine hashing alone can take longer.
    /// </remarks>
    internal static Credential LoginOf(string user)
    {
        Credential login = Logins.GetOrAdd(user, static name => Credential.OfUser(name, Password));
        login.KeysFor(Hashed.Salt.ToArray(), Hashed.Iterations);
        return login;
    }

    internal static (string, string) Basic(string user, string password = Password) =>
        ("Authorization", $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"))}");

    internal static (string, string) Bearer(string token) => ("Authorization", $"Bearer {token}");

    internal static Verifier Hash(int iterations, string password = Password)
    {
        byte[] salt = RandomNumberGenerator.GetBytes(16);
        LoginKeys keys = LoginKeys.Of(password, salt, iterations);
        return new Verifier(salt, iterations, SHA256.HashData(keys.Client), keys.Server);
    }
}
