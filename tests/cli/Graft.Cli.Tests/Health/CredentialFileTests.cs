using Graft.Network;
using Graft.Server;
using Graft.Sqlite;

namespace Graft.Cli.Tests;

/// <summary>Tests credential files that load, but with which the other nodes would reject this node.</summary>
public sealed class CredentialFileTests : IDisposable
{
    private const string Host = "127.0.0.1";

    private readonly TestAuthority _root = TestAuthority.Create("root", 10);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("graft-cli-");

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

    [Theory]
    [InlineData("a", "ab", true)]
    [InlineData("ab", "ba", true)]
    [InlineData("b", "b", true)]
    [InlineData("a", "b", false)]
    [InlineData("a", "ba", false)]
    public void No_server_may_restart_while_two_of_them_reject_each_others_secrets(
        string most,
        string one,
        bool canRestart
    )
    {
        Assert.Equal(canRestart, CanRestart(Report(most), Report(most), Report(one)));

        NodeVitals Report(string letters) =>
            new NodeAuthenticator(
                new(WriteSecrets(letters), TimeProvider.System),
                static () => AccountList.Empty,
                TimeProvider.System
            ).AddFacts(new NodeVitals());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_certificate_from_a_new_authority_needs_the_trust_of_the_other_nodes(bool isTrusted)
    {
        var next = TestAuthority.Create("root", 10);
        string both = _root.Certificate + next.Certificate;

        NodeVitals old = Report(_root, isTrusted ? both : _root.Certificate);

        Assert.Equal(isTrusted, CanRestart(old, old, Report(next, next.Certificate + _root.Certificate)));

        NodeVitals Report(TestAuthority issuer, string authorities)
        {
            var files = new CertificateFiles(Install(TestAuthority.Create(Host, 5, issuer)), null);
            Write("ca", authorities);
            files.Read();
            return CredentialFileRules.CertificateTrust.Set(
                new NodeVitals(),
                CertificateFiles.TrustOf(files)!.ToString()
            );
        }
    }

    [Fact]
    public void A_configuration_that_could_not_be_checked_does_not_pass()
    {
        NodeVitals intact = new();

        NodeVitals unknown = CredentialFileRules.ConfigurationProblem.SetUnknown(intact, "Too many open files");

        Assert.Equal((true, false), (CanRestart(intact, intact, intact), CanRestart(unknown, intact, intact)));
    }

    internal static bool CanRestart(params NodeVitals[] reports)
    {
        ClusterFacts facts = FactsOf(reports);
        return !HealthReport.Evaluate(facts).ForRestart(facts.Default.View!.Leader).Any(static each => each.FailsCheck);
    }

    internal static ClusterFacts FactsOf(NodeVitals[] reports)
    {
        MembersView view = ReplicationProgressTests.View(1, 1);
        MemberFacts[] members =
        [
            .. view.Members.Zip(reports, static (each, vitals) =>
                new MemberFacts(each.Member, $"{each.Node}", true, vitals with { Version = "0.4.0" })
            ),
        ];
        return new ClusterFacts(view.Membership, members, new GroupFacts(GraftNode.DefaultGroup, view));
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
