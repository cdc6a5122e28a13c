using Graft.Network;

namespace Graft.Cli.Tests;

/// <summary>Tests credential files that load, but with which the other nodes would reject this node.</summary>
public sealed class CredentialFileTests : IDisposable
{
    private const string Host = "127.0.0.1";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");
    private readonly TestAuthority _root = TestAuthority.Create("root", 10);

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData(Host, 5, true, 0, null)]
    [InlineData(Host, 5, false, 0, "fails validation")]
    [InlineData(Host, -1, true, 0, "has expired")]
    [InlineData(Host, 5, true, -3, "isn't valid before")]
    [InlineData("127.0.0.2", 5, true, 0, "no longer valid for")]
    public void A_renewed_certificate_is_validated(
        string host,
        int days,
        bool hasSameIssuer,
        int today,
        string? problem
    )
    {
        var files = new CertificateFiles(Install(TestAuthority.Create(Host, 5, _root)), null);
        files.Read();

        Install(TestAuthority.Create(host, days, hasSameIssuer ? _root : TestAuthority.Create("other", 10)));

        string? found = files.FindProblem(Host, TimeProvider.System.GetUtcNow().AddDays(today));
        Assert.Contains(problem ?? "none", found ?? "none", StringComparison.Ordinal);
    }

    [Fact]
    public void A_root_that_was_reissued_with_the_same_key_extends_the_chain()
    {
        var files = new CertificateFiles(Install(TestAuthority.Create(Host, 100, _root)), null);
        DateTimeOffset? before = files.GetExpiry();

        Write("ca", _root.Certificate + TestAuthority.Create("root", 50, existingKey: _root.Key).Certificate);

        Assert.Equal(40, Math.Round((files.GetExpiry() - before)!.Value.TotalDays));
    }

    [Theory]
    [InlineData("a", "ab", true)]
    [InlineData("ab", "ba", true)]
    [InlineData("ba", "b", true)]
    [InlineData("a", "b", false)]
    [InlineData("a", "ba", false)]
    [InlineData("ab", "b", false)]
    [InlineData("a", "", false)]
    public void An_embedded_node_can_restart_after_one_step_of_a_secret_rotation(
        string loaded,
        string onDisk,
        bool canRestart
    )
    {
        var guard = new SecretGuard(WriteSecrets(loaded));

        WriteSecrets(onDisk);

        Assert.Equal(canRestart, guard.AddFacts(new NodeVitals()) == new NodeVitals());
    }

    private string WriteSecrets(string letters) =>
        Write("secret", string.Join('\n', letters.Select(static letter => new string(letter, 40))));

    private TlsOptions Install(TestAuthority leaf) =>
        new()
        {
            CertificatePath = Write("node", leaf.Certificate + leaf.Key),
            AuthorityPath = Write("ca", _root.Certificate),
        };

    private string Write(string name, string text)
    {
        string path = Path.Join(_directory.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }
}
