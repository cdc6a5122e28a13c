using System.Net;
using System.Net.Sockets;
using Graft.Network;
using Graft.Run;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests what a node reports about settings that would fail at its next start or at a failover.</summary>
public sealed class NextStartCheckTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-next-").FullName;
    private readonly TestTerminal _terminal = new();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void A_new_listen_address_must_be_free()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        NextStartCheck check = Start("listen: 127.0.0.1:0", "--data", _root);
        Assert.Null(FindProblem(check));

        Write("graft.yml", $"listen: {other.LocalEndpoint}");

        Assert.Contains($"couldn't listen on {other.LocalEndpoint}", FindProblem(check), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ca: CA\nadvertise: 127.0.0.1:2", null)]
    [InlineData("ca: CA\nadvertise: 127.0.0.2:1", "is not valid for 127.0.0.2")]
    [InlineData("advertise: 127.0.0.1:1", "fails validation")]
    public void New_settings_must_suit_the_certificate(string next, string? problem)
    {
        var root = TestAuthority.Create("root", 10);
        var leaf = TestAuthority.Create("127.0.0.1", 5, root);
        string authorities = Write("ca.pem", root.Certificate);
        string common = $"listen: 127.0.0.1:0\ncert: {Write("node.pem", leaf.Certificate + leaf.Key)}\n";
        NextStartCheck check = Start($"{common}ca: {authorities}\nadvertise: 127.0.0.1:1");

        Write("graft.yml", common + next.Replace("CA", authorities, StringComparison.Ordinal));

        Assert.Contains(problem ?? "none", FindProblem(check) ?? "none", StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_that_would_lack_TLS_beyond_loopback_is_reported_before_the_restart()
    {
        const string Common = "listen: node.example:1\nallow-anonymous: true\n";
        NextStartCheck check = Start($"{Common}allow-no-tls: true", "--data", _root);
        Assert.Null(FindProblem(check));

        Write("graft.yml", Common);

        Assert.Contains("but TLS is off", FindProblem(check), StringComparison.Ordinal);
    }

    [Fact]
    public void A_removed_archive_key_is_reported_before_the_restart()
    {
        string common = $"listen: 127.0.0.1:0\narchive: {_root}\n";
        NextStartCheck check = Start($"{common}archive-key: {Write("key", new string('a', 64))}");
        Assert.Empty(List());

        Write("graft.yml", common);

        Assert.Contains("at its next start", Assert.Single(List()).Reason, StringComparison.Ordinal);

        IEnumerable<Condition> List() =>
            ArchiveEncryptionRules.Rules.Evaluate(
                CredentialFileTests.FactsOf([
                    check.AddFacts(ArchiveEncryptionRules.Mode.Set(new NodeVitals(), ArchiveEncryptionRules.On)),
                ])
            );
    }

    [Fact]
    public void A_relative_data_directory_must_not_move_with_a_symbolic_link()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no PWD.");
        string link = Path.Join(_root, "current");
        Directory.CreateSymbolicLink(link, Environment.CurrentDirectory);
        _terminal.Variables["PWD"] = link;
        NextStartCheck check = Start("listen: 127.0.0.1:0", "--data", "data");
        Assert.Null(FindProblem(check));

        File.Delete(link);
        Directory.CreateSymbolicLink(link, _root);

        Assert.Contains("would use the data directory", FindProblem(check), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--database")]
    [InlineData("--files")]
    [InlineData("--exclude")]
    [InlineData("application ports")]
    public void A_standby_with_other_options_is_reported(string option)
    {
        Prerequisite.RequireLinuxX64();
        var usual = new ProgramOptions
        {
            Command = ["sh"],
            Databases = [],
            Machines = [],
            Supervisor = [],
            Home = _root,
        };
        ProgramOptions other = option switch
        {
            "--database" => usual with { Databases = [new("a.db", Path.Join(_root, "a.db"))] },
            "--files" => usual with { Roots = [new("media", _root)] },
            "--exclude" => usual with { Excludes = ["*.jpg"] },
            _ => usual with { Doors = [new(new ListenRule(null, 8000, 8001), default)] },
        };
        Write("graft.yml", "");
        Invocation run = GraftProgram.Read(["start", "--config", Path.Join(_root, "graft.yml")], _terminal.Terminal);

        Condition[] found = [.. List(usual, usual, other)];

        Assert.Contains($"differ in {option}", Assert.Single(found).Reason, StringComparison.Ordinal);
        Assert.Empty(List(other, other, other));

        IEnumerable<Condition> List(params ProgramOptions[] nodes) =>
            SharedSettingRules.Rules.Evaluate(
                CredentialFileTests.FactsOf([
                    .. nodes.Select(each =>
                        new NextStartCheck(run, StartVerb.Read(run) with { Unchanged = each }).AddFacts(
                            new NodeVitals()
                        )
                    ),
                ])
            );
    }

    private static string? FindProblem(NextStartCheck check)
    {
        NodeVitals vitals = check.AddFacts(new NodeVitals());
        return CredentialFileRules.ConfigurationProblem.Text(vitals)
            ?? CredentialFileRules.CertificateProblem.Text(vitals);
    }

    private NextStartCheck Start(string configuration, params string[] flags)
    {
        string path = Write("graft.yml", configuration);
        Invocation run = GraftProgram.Read(["start", "--config", path, .. flags], _terminal.Terminal);
        return new NextStartCheck(run, StartVerb.Read(run));
    }

    private string Write(string name, string text)
    {
        string path = Path.Join(_root, name);
        File.WriteAllText(path, text);
        return path;
    }
}
