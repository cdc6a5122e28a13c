using System.Net;
using Graft.Network;
using Graft.Run;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests how <c>graft run</c> parses its arguments.</summary>
public sealed class RunTests
{
    private const string Cluster = "127.0.0.1:4001,198.51.100.1:4001,198.51.100.2:4001";

    [Fact]
    public void The_program_keeps_its_own_flags_and_the_machine_is_found_in_the_list()
    {
        NodeStart start = Read("-c", Cluster, "--database", "data/shop.db", "--", "serve", "-c", "x", "--json", "--");

        ProgramOptions program = start.Unchanged!;
        Assert.Equal(["serve", "-c", "x", "--json", "--"], program.Command);
        Assert.Equal(new ProgramDatabase("shop.db", "data/shop.db"), Assert.Single(program.Databases));
        Assert.Equal(NodeAddress.Parse("127.0.0.1:4001"), start.Server.Listen);
        Assert.Equal(3, program.Machines.Count);
    }

    [Fact]
    public void Databases_and_exclusions_inside_a_directory_are_named_by_their_path_in_it()
    {
        Prerequisite.RequireLinuxX64();
        string[] paths = ["--files", "site/data/", "--database", "site/data/db/a.db", "--database", "site/b.db"];
        string[] excludes = ["--exclude", "*.log", "--exclude", "./site/data/cache/", "--exclude", "/tmp-*/x"];

        ProgramOptions program = Read(["127.0.0.1:1", .. paths, .. excludes, "--", "x"]).Unchanged!;

        Assert.Equal("data", Assert.Single(program.Roots).Name);
        Assert.Equal(["data/db/a.db", "b.db"], program.Databases.Select(static database => database.Name));
        Assert.Equal(["*.log", "data/cache/", "/tmp-*/x"], program.Excludes);
    }

    [Theory]
    [InlineData("is already part of", "--files", "a", "--files", "a/b")]
    [InlineData("directory names must be unique", "--files", "a/data", "--files", "b/data")]
    [InlineData("file names must be unique", "--files", "a/data", "--database", "data")]
    [InlineData("is the node's data directory, or is inside it", "--files", "node/a", "--data", "node")]
    [InlineData("the root directory can't be replicated", "--files", "/")]
    [InlineData("the path is empty", "--files", "")]
    [InlineData("the path is empty", "--database", "")]
    [InlineData("is the whole replicated directory", "--files", "a/b", "--exclude", "a/b/")]
    public void Unusable_directories_are_refused(string reason, params string[] options)
    {
        Prerequisite.RequireLinuxX64();
        FailureException refusal = Assert.Throws<FailureException>(() => Read(["127.0.0.1:1", .. options, "--", "x"]));

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_database_must_not_be_named_through_a_replicated_link()
    {
        Prerequisite.RequireLinuxX64();
        string site = Directory.CreateTempSubdirectory("graft-site-").FullName;
        File.CreateSymbolicLink(Path.Join(site, "db"), "../elsewhere");

        Exception? refusal = Record.Exception(() =>
            Read("127.0.0.1:1", "--files", site, "--database", Path.Join(site, "db/app.db"), "--", "x")
        );
        Directory.Delete(site, recursive: true);

        Assert.Contains("Specify the link's target instead", refusal?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_address_before_the_separator_is_the_listen_address()
    {
        NodeStart start = Read("198.51.100.2:4001", "-c", Cluster, "--database", "shop.db", "--", "serve");

        Assert.Equal(NodeAddress.Parse("198.51.100.2:4001"), start.Server.Listen);
        Assert.Equal(["serve"], start.Unchanged!.Command);
    }

    [Theory]
    [InlineData(true, "a:1,b:1", "0.0.0.0:9", "--advertise", "a:1", "-c", "a:1,b:1")]
    [InlineData(false, "a:1,b:1", "127.0.0.1:9", "--advertise", "b:1", "-c", "a:1,b:1")]
    [InlineData(false, "c:1", "[::]:9", "--advertise", "c:1", "-c", "a:1,b:1")]
    [InlineData(true, "a:1", "--advertise", "a:1")]
    [InlineData(true, "a:1", "0.0.0.0:9", "--advertise", "a:1", "-c", "a:1")]
    [InlineData(true, Cluster, "0.0.0.0:4001", "-c", Cluster)]
    [InlineData(false, "127.0.0.1:1,127.0.0.1:2", "0.0.0.0:2", "-c", "127.0.0.1:1,127.0.0.1:2")]
    public void A_machine_is_identified_by_its_advertised_address(
        bool bootstraps,
        string machines,
        params string[] typed
    )
    {
        NodeStart start = Read([.. typed, "--database", "a.db", "--", "x"]);

        Assert.Equal((bootstraps, machines), (start.Server.Found, string.Join(',', start.Unchanged!.Machines)));
        Assert.Contains(start.Server.Advertised!.Value, start.Unchanged.Machines);
    }

    [Fact]
    public void A_new_cluster_must_list_the_advertised_addresses()
    {
        FailureException refusal = Assert.Throws<FailureException>(() =>
            Read("-c", Cluster, "--advertise", "a:1", "--database", "a.db", "--", "x")
        );

        Assert.Contains("127.0.0.1:4001 instead of a:1", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_election_timeout_defaults_to_three_seconds()
    {
        Assert.Equal(TimeSpan.FromSeconds(3), ElectionOf());
        Assert.Equal(TimeSpan.FromSeconds(1), ElectionOf("--election-timeout", "1s"));
    }

    [Fact]
    public void The_leader_priority_reaches_the_node()
    {
        var options = new NodeOptions();

        Read("127.0.0.1:1", "--leader-priority", "7", "--database", "a.db", "--", "x").Server.ConfigureNode!(options);

        Assert.Equal(7, options.LeaderPriority);
    }

    [Fact]
    public void Proxies_are_named_by_flags_or_a_variable()
    {
        string[] rest = ["127.0.0.1:1", "--database", "a.db", "--", "x"];
        string[] both = ["--trust-proxy", "10.0.0.9", "--trust-proxy", "10.1.0.0/16,::1", .. rest];
        var terminal = new TestTerminal { Variables = { ["GRAFT_TRUST_PROXY"] = "10.2.0.0/16, 10.0.0.8" } };

        Assert.Equal((false, false, false), Known(Read(rest)));
        Assert.Equal((true, true, false), Known(Read(both)));
        Assert.Equal((false, false, true), Known(Read(terminal, rest)));
        Assert.Equal((true, true, false), Known(Read(terminal, both)));

        static (bool One, bool Network, bool OfVariable) Known(NodeStart start)
        {
            TrustedProxies proxies = start.Unchanged!.Proxies;
            return (Has("10.0.0.9"), Has("10.1.2.3") && Has("::1"), Has("10.2.3.4") && Has("10.0.0.8"));

            bool Has(string caller) => proxies.Contains(IPAddress.Parse(caller));
        }
    }

    [Theory]
    [InlineData("graft.yml", "run", "--database", "a.db", "--", "x")]
    [InlineData("/etc/graft/graft.yml", "status")]
    public void Run_reads_the_local_config_file_as_a_node_does(string first, params string[] typed)
    {
        Terminal terminal = new TestTerminal { Variables = { ["GRAFT_CONFIG"] = "" } }.Terminal;
        SettingUse use = Settings.UseOf(GraftTree.Build(new Globals(), terminal).Parse(typed));

        Assert.Equal(first, ConfigFiles.Find(null, terminal, use).Paths[0]);
    }

    [Theory]
    [InlineData(
        "--trust-proxy: invalid value 'x'",
        "--trust-proxy",
        "x",
        "127.0.0.1:1",
        "--database",
        "a.db",
        "--",
        "x"
    )]
    [InlineData(
        "none of the addresses in -c belongs to this machine",
        "-c",
        "198.51.100.1:1,198.51.100.2:1",
        "--database",
        "a.db",
        "--",
        "x"
    )]
    [InlineData("2 of the addresses in -c belong", "-c", "127.0.0.1:1,127.0.0.1:2", "--database", "a.db", "--", "x")]
    [InlineData("put the application's command after --", "--database", "a.db", "serve")]
    [InlineData("more than one file is named 'a.db'", "--database", "a.db", "--database", "old/a.db", "--", "x")]
    [InlineData("--database is required", "--", "x")]
    public void Invalid_arguments_are_rejected_with_a_message(string expected, params string[] typed) =>
        Assert.Contains(
            expected,
            Assert.Throws<FailureException>(() => Read(typed)).Failure.Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void An_archive_inside_a_replicated_directory_is_refused()
    {
        Prerequisite.RequireLinuxX64();

        FailureException refusal = Assert.Throws<FailureException>(() =>
            Read("127.0.0.1:1", "--archive", "site/old", "--files", "site", "--", "x")
        );

        Assert.Contains("is inside a --files directory", refusal.Failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_archive_from_the_environment_is_used()
    {
        var terminal = new TestTerminal { Variables = { ["GRAFT_ARCHIVE"] = "backups" } };

        Assert.Equal("backups", Read(terminal, "127.0.0.1:1", "--database", "a.db", "--", "x").Server.Archive);
    }

    [Fact]
    public void The_doctor_does_not_count_an_archive_of_graft_start_as_a_backup_of_the_program()
    {
        var running = new NodeVitals { Program = "site", ProgramState = ProgramState.Up };

        Checks checks = SampleHealth.Doctor(SampleHealth.Facts("ann bob", running, new() { Archive = "/backups" }));

        Assert.Contains("doesn't contain the application's data", checks.ToString(), StringComparison.Ordinal);
        Assert.Contains("no node has a record of a backup", checks.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("writes are archived", checks.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("exec")]
    [InlineData("exec", "DELETE FROM t")]
    [InlineData("exec", "-")]
    [InlineData("exec", "-f", "more.sql")]
    [InlineData("--json", "exec", "-p", "name=ada", "INSERT INTO t VALUES (:name)")]
    [InlineData("exec", "python", "manage.py", "migrate")]
    public async Task Exec_without_the_separator_runs_nothing_and_names_both_commands(params string[] typed)
    {
        TestTerminal graft = await new TestTerminal().ExpectAsync((int)FailureCode.Usage, typed);

        Assert.Contains("graft command SQL", graft.Error, StringComparison.Ordinal);
        Assert.Contains("graft exec -- PROGRAM", graft.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Exec_is_refused_where_graft_run_is_unsupported()
    {
        Assert.SkipWhen(SuperviseVerb.WhyNot is null, "This platform supports graft run.");

        TestTerminal graft = await new TestTerminal().ExpectAsync((int)FailureCode.Usage, "exec", "--", "program");

        Assert.Contains("requires Linux", graft.Error, StringComparison.Ordinal);
    }

    private static TimeSpan ElectionOf(params string[] typed)
    {
        var options = new NodeOptions();
        Read(["127.0.0.1:1", .. typed, "--database", "a.db", "--", "x"]).Server.ConfigureNode!(options);
        return options.ElectionTimeout;
    }

    private static NodeStart Read(params string[] typed) => Read(new TestTerminal(), typed);

    private static NodeStart Read(TestTerminal terminal, params string[] typed) =>
        RunVerb.Read(GraftProgram.Read(["run", .. typed], terminal.Terminal));
}
