using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Graft.Data;
using Graft.Network;

namespace Graft.Chaos;

/// <summary>The cluster secret and certificates for all machines, and a token for all clients.</summary>
internal sealed class ClusterLogin
{
    private readonly string _directory;
    private string _token = "";

    private ClusterLogin(string directory) => _directory = directory;

    internal Credential Credential => Credential.OfToken(_token);

    internal TlsOptions Tls => new() { AuthorityPath = Authority };

    private string Authority => Path.Join(_directory, "ca.pem");

    /// <summary>Creates the secret and the certificates.</summary>
    /// <param name="directory">The directory for their files.</param>
    /// <param name="machine">The machine that runs the command.</param>
    /// <param name="hosts">The hosts of all nodes.</param>
    internal static async Task<ClusterLogin> CreateAsync(string directory, Machine machine, IEnumerable<string> hosts)
    {
        string names = string.Join(',', hosts.Distinct(StringComparer.Ordinal));
        (int code, string output) = await machine.TypeAsync(
            ["init", directory, "--secret", "--cert", names],
            CancellationToken.None
        );
        return code == 0
            ? new ClusterLogin(directory)
            : throw new IOException($"graft init exited with status {code}: {output}");
    }

    /// <summary>Configures a machine's nodes and commands to use the secret and the certificates.</summary>
    internal void Give(Machine machine) => machine.Environment["GRAFT_CONFIG"] = Path.Join(_directory, "graft.yml");

    /// <summary>Creates the user and token that all clients share.</summary>
    /// <returns>An error message; null on success.</returns>
    internal async Task<string?> MakeTokenAsync(ClusterCommands commands, CancellationToken cancellation)
    {
        const string User = "clients";
        return await ClusterCommands.InsistAsync(
            async () =>
            {
                await commands.TypeAsync(cancellation, "user", "add", User, "read", "write", "--no-password");
                (int code, string output) = await commands.TypeAsync(cancellation, "token", "create", User, "--quiet");
                _token = output.Trim();
                return code == 0 ? null : output;
            },
            cancellation
        );
    }

    /// <summary>
    /// Creates an HTTP client that sends the token and trusts only the cluster's certificate authority.
    /// </summary>
    internal HttpClient NewHttp()
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(Authority);
        var handler = new SocketsHttpHandler
        {
            SslOptions = new SslClientAuthenticationOptions { CertificateChainPolicy = policy },
        };
        var http = new HttpClient(handler);
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", _token);
        return http;
    }

    /// <summary>Adds the token and the certificate authority to an ADO.NET connection string.</summary>
    internal void Give(GraftConnectionStringBuilder settings) =>
        (settings.Tls, settings.CertificateAuthority, settings.Token) = (true, Authority, _token);
}
