using Graft.Network;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests the command lines and the copies of <c>graft run --trial</c>.</summary>
public sealed class TrialTests : IDisposable
{
    private const int TakenPort = 8002;

    private readonly string _root = Directory.CreateTempSubdirectory("graft-trial-test-").FullName;

    public TrialTests() => Directory.CreateDirectory(Path.Join(Site, "data"));

    private string Site => Path.Join(_root, "site");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Each_node_gets_a_free_loopback_port_and_the_applications_options()
    {
        TrialPlan plan = Read("--database", "data/a.db", "--listen", ":8000=8001", "--health", "/up", "--keep-wal");
        NodeAddress[] cluster = [new("127.0.0.1", 1), new("127.0.0.1", 2), new("127.0.0.1", 3)];

        string[] arguments = plan.ArgumentsOf(1, "n2", "d2", cluster, static text => text);
        NodeStart start = RunVerb.Read(GraftProgram.Read(arguments, new TestTerminal().Terminal));

        Assert.Equal(
            ["http://127.0.0.1:8000/", "http://127.0.0.1:8003/", "http://127.0.0.1:8004/"],
            Enumerable.Range(0, 3).SelectMany(plan.UrlsOf)
        );
        Assert.Equal(cluster[1], start.Server.Listen);
        Assert.Equal("127.0.0.1:8003=8001", Assert.Single(start.Unchanged!.Doors).Rule.ToString());
        Assert.Equal("data/a.db", Assert.Single(start.Unchanged.Databases).Path);
        Assert.Equal("http://127.0.0.1:8001/up", start.Unchanged.Health!.Url.AbsoluteUri);
        Assert.True(start.Unchanged.KeepsWal);
        Assert.Equal(["serve", "--trial"], start.Unchanged.Command);
    }

    [Theory]
    [InlineData("requires a relative path", "--database", "../a.db")]
    [InlineData("requires a relative path", "--database", "/srv/a.db")]
    [InlineData("requires a relative path", "--database", "outside/a.db")]
    [InlineData("--data can't be used with --trial", "--database", "a.db", "--data", "d")]
    [InlineData("--cluster can't be used with --trial", "--database", "a.db", "-c", "127.0.0.1:1")]
    [InlineData("chooses the nodes' addresses", "127.0.0.1:1", "--database", "a.db")]
    [InlineData("can't listen on port 8002", "--database", "a.db", "--listen", ":8002=8001")]
    [InlineData("stop the application first", "--database", "a.db", "--listen", ":8000=8002")]
    [InlineData("--health: invalid value", "--database", "a.db", "--health", "up")]
    public void A_trial_that_could_reach_the_original_or_a_real_cluster_is_refused(
        string expected,
        params string[] typed
    )
    {
        Prerequisite.RequireLinuxX64();
        Directory.CreateSymbolicLink(Path.Join(Site, "outside"), _root);

        Assert.Contains(
            expected,
            Assert.Throws<FailureException>(() => Read(typed)).Failure.Message,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("--files", "instances/default", "instances")]
    [InlineData("--database", "data/instances/a.db", "data/instances")]
    public void The_error_names_the_link_that_leads_outside(string option, string path, string link)
    {
        Prerequisite.RequireLinuxX64();
        string target = Directory.CreateDirectory(Path.Join(_root, "real")).FullName;
        Directory.CreateSymbolicLink(Path.Join(Site, link), target);

        Failure failure = Assert.Throws<FailureException>(() => Read(option, path)).Failure;

        Assert.Contains(
            $"'{link}' is a symbolic link that leads outside the current directory, to {target}",
            failure.Facts
        );
    }

    [Theory]
    [InlineData("data/uploads/a.jpg", true)]
    [InlineData("data/cache/page", false)]
    [InlineData("data.txt", false)]
    public void Standbys_get_a_copy_of_every_file_that_is_not_replicated(string path, bool isReplicated)
    {
        Prerequisite.RequireLinuxX64();
        TrialPlan plan = Read("--files", "data", "--exclude", "cache");

        Assert.Equal(isReplicated, plan.IsReplicated(Path.Join(plan.Source, path)));
    }

    [Theory]
    [InlineData("SITE/manage.py", "/copy/manage.py")]
    [InlineData("--db=SITE/a.db SITE", "--db=/copy/a.db /copy")]
    [InlineData("sqlite:///SITE/a.db", "sqlite:////copy/a.db")]
    [InlineData("/bin:SITE-link/venv/bin", "/bin:/copy/venv/bin")]
    [InlineData("SITE2/a.db /oldSITE", null)]
    public void Absolute_paths_of_the_original_lead_to_the_copy(string text, string? expected)
    {
        Prerequisite.RequireLinuxX64();
        TrialPlan plan = Read("--database", "a.db");
        string alias = Directory.CreateSymbolicLink($"{plan.Source}-link", plan.Source).FullName;
        text = text.Replace("SITE", plan.Source, StringComparison.Ordinal);

        Assert.Equal(expected ?? text, plan.Relocate(text, "/copy", alias));
    }

    [Fact]
    public void Links_in_a_copy_never_lead_back_into_the_original()
    {
        Prerequisite.RequireLinuxX64();
        string copy = Path.Join(Site, "copy");
        File.WriteAllText(Path.Join(_root, "shared"), "shared");
        File.WriteAllText(Path.Join(Site, "data", ".env"), "original");
        File.WriteAllText(Path.Join(Site, "a.db-wal"), "frames");
        File.CreateSymbolicLink(Path.Join(Site, "absolute"), Path.Join(Site, "data", ".env"));
        File.CreateSymbolicLink(Path.Join(Site, "outside"), "../shared");
        Directory.CreateSymbolicLink(Path.Join(Site, "data", "parent"), "..");

        new TrialCopy(Site, [copy]).CopyTo(
            copy,
            Read("--database", "a.db").IsReplicated,
            TestContext.Current.CancellationToken
        );
        File.AppendAllText(Path.Join(copy, "data", "parent", "absolute"), " and changed");

        Assert.Equal("original", File.ReadAllText(Path.Join(Site, "data", ".env")));
        Assert.Equal("original and changed", File.ReadAllText(Path.Join(copy, "data", ".env")));
        Assert.Equal("shared", File.ReadAllText(Path.Join(copy, "outside")));
        Assert.False(File.Exists(Path.Join(copy, "a.db-wal")));
    }

    private TrialPlan Read(params string[] typed) =>
        RunVerb.ReadTrial(
            GraftProgram.Read(["run", "--trial", .. typed, "--", "serve", "--trial"], new TestTerminal().Terminal),
            Site,
            static endPoint => endPoint.Port != TakenPort
        );
}
