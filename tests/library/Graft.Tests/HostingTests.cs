using System.Globalization;
using System.Reflection;
using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using HostHealth = Microsoft.Extensions.Diagnostics.HealthChecks.HealthReport;

namespace Graft.Tests;

public sealed class HostingTests
{
    [Theory]
    [InlineData("0.0.0.0:7000", null, false)]
    [InlineData("[::]:7000", null, false)]
    [InlineData("0.0.0.0:7000", "0.0.0.0:7000", false)]
    [InlineData("10.0.0.1:7000", "[::]:7000", false)]
    [InlineData("0.0.0.0:7000", "n1:7000", true)]
    [InlineData("127.0.0.1:0", null, true)]
    public void A_wildcard_listener_must_advertise(string listen, string? advertised, bool isRight)
    {
        var options = new GraftOptions
        {
            DataDirectory = "data",
            Listen = listen,
            Advertised = advertised,
            AllowAnonymousBeyondLoopback = true,
            AllowNoTls = true,
        };

        ValidateOptionsResult result = new GraftOptionsValidator().Validate(null, options);

        Assert.Equal(isRight, result.Succeeded);
        Assert.Equal(
            !isRight,
            result.FailureMessage?.StartsWith("Advertised must be set to", StringComparison.Ordinal) == true
        );
    }

    [Theory]
    [InlineData("Graft:Join", "n1:7000", "must be a list of addresses")]
    [InlineData("Graft:Jion:0", "n1:7000", "Did you mean Join?")]
    [InlineData("Graft:electiontimeot", "00:00:01", "Did you mean ElectionTimeout?")]
    [InlineData("Graft:Colour", "red", "Valid options are Advertised,")]
    [InlineData("Graft:ElectionTimeout", "200", "would be read as 200 days")]
    [InlineData("Graft:Tls:CertificatPath", "node.pem", "Did you mean CertificatePath?")]
    [InlineData("Graft:CompareInterval", "48:00:00", "would be read as 48 days")]
    [InlineData("Graft:Tls", "true", "must be a section with CertificatePath")]
    [InlineData("Graft:Tls:AuthorityPath:0", "ca.pem", "must be a single value")]
    [InlineData("Graft:SecretFile:0", "secret", "must be a single value")]
    [InlineData("Graft:DataDirectory", "~/graft", "'~' isn't expanded")]
    [InlineData("Graft:CompareInterval", "2.00:00:00", null)]
    [InlineData("Graft:Tls:KeyPath", "node.key", null)]
    [InlineData("Graft:Join:0", "n1:7000", null)]
    [InlineData("Graft:electionTimeout", "00:00:00.2", null)]
    public void Settings_the_binder_would_ignore_are_reported(string key, string value, string? expected)
    {
        IConfiguration configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new KeyValuePair<string, string?>(key, value)])
            .Build();

        ValidateOptionsResult result = new GraftSectionValidator(configuration.GetSection("Graft")).Validate(
            null,
            new GraftOptions()
        );

        Assert.Equal(expected is null, result.Succeeded);
        Assert.Contains(expected ?? "", result.FailureMessage ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void The_client_connection_limit_is_configurable()
    {
        Assert.Equal(
            7,
            new GraftOptions { DataDirectory = "data", ClientConnectionsMax = 7 }
                .ToNodeOptions()
                .ClientConnectionsMax
        );
        Assert.Throws<ArgumentException>(() => new NodeOptions { ClientConnectionsMax = 0 }.Validate(hasDisk: true));
    }

    [Fact]
    public void Every_property_of_GraftOptions_and_TlsOptions_is_bound()
    {
        PropertyInfo[] properties = typeof(TlsOptions).GetProperties();
        Dictionary<string, string?> section = properties.ToDictionary(
            static property => $"Tls:{property.Name}",
            static string? (property) => property.PropertyType == typeof(bool) ? bool.TrueString : property.Name
        );

        TlsOptions? tls = Bind(section).Tls;

        Assert.All(properties, property => Assert.Equal(section[$"Tls:{property.Name}"], $"{property.GetValue(tls)}"));
        Assert.Equal(
            [nameof(GraftOptions.ConfigureNode)],
            typeof(GraftOptions).GetProperties().Select(static property => property.Name).Except(GraftSection.Names)
        );
    }

    [Theory]
    [InlineData("ForceNew", "yes", "ForceNew must be true or false, but was 'yes'.")]
    [InlineData("JoinAs", "Guest", "JoinAs must be Voter, Learner or Witness, but was 'Guest'.")]
    [InlineData("LogCacheBytes", "4294967296", "LogCacheBytes must be a 32-bit integer, but was '4294967296'.")]
    [InlineData("TrailingEntries", "-1", "TrailingEntries must be a non-negative integer, but was '-1'.")]
    [InlineData("JoinTimeout", "5s", "JoinTimeout must be a duration as hours:minutes:seconds, but was '5s'.")]
    [InlineData("Tls:AllowsPlain", "1", "Tls:AllowsPlain must be true or false, but was '1'.")]
    public void A_value_of_the_wrong_type_is_rejected(string key, string value, string expected) =>
        Assert.Equal(expected, Assert.Throws<InvalidOperationException>(() => Bind(new() { [key] = value })).Message);

    [Theory]
    [InlineData((16 << 20) + 1, 16 << 20, "SegmentBytes (16777217) must be a multiple of 4 KiB")]
    [InlineData(16 << 20, int.MaxValue, "LogCacheBytes (2147483647) must be between")]
    public void Log_sizes_are_validated_before_the_log_is_opened(int segment, int cache, string expected)
    {
        var options = new NodeOptions { SegmentBytes = segment, LogCacheBytes = cache };

        ArgumentException invalid = Assert.Throws<ArgumentException>(() => options.Validate(hasDisk: true));

        Assert.StartsWith(expected, invalid.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_Join_element_that_is_not_an_address_does_not_bootstrap_a_cluster()
    {
        GraftOptions options = Bind(new() { ["DataDirectory"] = "data", ["Join:0:Host"] = "n1" });

        ArgumentException invalid = Assert.Throws<ArgumentException>(options.ToNodeOptions);

        Assert.StartsWith("Join: ", invalid.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("true", true)]
    public void A_hosted_node_bootstraps_a_cluster_only_with_Found(string? found, bool expected) =>
        Assert.Equal(expected, Bind(new() { ["DataDirectory"] = "data", ["Found"] = found }).ToNodeOptions().Found);

    /// <summary>Fails if a new option of <see cref="NodeOptions"/> is missing in <see cref="GraftSection"/>.</summary>
    [Fact]
    public void Each_option_of_a_node_is_set_by_the_section_or_by_ConfigureNode()
    {
        Dictionary<string, string?> section = new()
        {
            ["DataDirectory"] = "data",
            ["Listen"] = "n1:1",
            ["Advertised"] = "n2:2",
            ["Join:0"] = "n3:3",
            ["Tls:CertificatePath"] = "node.pem",
        };
        List<string> inCode = [];
        var usual = new NodeOptions();

        // These exclude Join, so other tests cover them.
        string[] done = [.. section.Keys.Select(static key => key.Split(':')[0]), "Found", "Peers", "BootstrapExpect"];
        foreach (
            PropertyInfo option in typeof(NodeOptions).GetProperties().Where(option => !done.Contains(option.Name))
        )
        {
            string? other = option.GetValue(usual) switch
            {
                bool flag => $"{!flag}",
                int or long or ulong =>
                    $"{Convert.ToInt64(option.GetValue(usual), CultureInfo.InvariantCulture) - 4096}",
                TimeSpan time => $"{(time == TimeSpan.MaxValue ? TimeSpan.Zero : time) + TimeSpan.FromSeconds(1)}",
                MemberKind => nameof(MemberKind.Learner),
                null when option.PropertyType == typeof(string) => "n",
                _ => null,
            };
            (
                other is null ? inCode
                : section.TryAdd(option.Name, other) ? []
                : inCode
            ).Add(option.Name);
        }

        section[nameof(NodeOptions.ClientConnectionsMax)] = "7";
        section[nameof(NodeOptions.LeaderPriority)] = "7";
        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(section).Build();
        using ServiceProvider host = new ServiceCollection()
            .AddGraft<Machine, string, string>(configuration)
            .Configure<GraftOptions>(static options =>
                options.ConfigureNode = static node => node.Groups.Add(new GroupId(9))
            )
            .BuildServiceProvider();

        NodeOptions told = host.GetRequiredService<IOptions<GraftOptions>>().Value.ToNodeOptions();

        // Options that cannot be expressed as configuration strings. Add new options of that kind here.
        Assert.Equal(["Groups", "JoinProgress", "OnAlarm", "Logger"], inCode);
        Assert.Equal([new GroupId(9)], told.Groups);
        Assert.Equal([NodeAddress.Parse("n3:3")], told.Join);
        Assert.Equal("node.pem", told.Tls?.CertificatePath);
        foreach (
            PropertyInfo option in typeof(NodeOptions).GetProperties().Where(option => section.ContainsKey(option.Name))
        )
        {
            string value = Convert.ToString(option.GetValue(told), CultureInfo.InvariantCulture)!;
            Assert.True(
                value == section[option.Name],
                $"{option.Name} is {value}, and the section says {section[option.Name]}"
            );
        }
    }

    [Fact]
    public void A_second_node_in_one_host_is_rejected_with_a_clear_message()
    {
        IConfiguration section = new ConfigurationBuilder().Build();
        IServiceCollection services = new ServiceCollection().AddGraft<Machine, string, string>(section);

        InvalidOperationException refused = Assert.Throws<InvalidOperationException>(() =>
            services.AddGraft<Machine, string, string>(section)
        );

        Assert.StartsWith("AddGraft was already called", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_group_is_added_once_and_never_in_place_of_the_first()
    {
        IServiceCollection services = new ServiceCollection()
            .AddGraftGroup(new GroupId(2), static _ => new TestMachine())
            .AddGraft(new ConfigurationBuilder().Build());

        Assert.Throws<InvalidOperationException>(() =>
            services.AddGraftGroup(new GroupId(2), static _ => new TestMachine())
        );
        Assert.Throws<ArgumentException>(() =>
            services.AddGraftGroup(GraftNode.DefaultGroup, static _ => new TestMachine())
        );
    }

    [Fact]
    public void Each_group_of_a_host_has_the_state_machine_that_was_added_for_it()
    {
        using ServiceProvider host = new ServiceCollection().BuildServiceProvider();
        var first = new TestMachine();
        var own = new TestMachine();
        var machines = new HostedMachines(host, (_, _) => first, [new HostedGroup(new GroupId(2), _ => own)]);

        Assert.Same(first, machines.New(GraftNode.DefaultGroup, []));
        Assert.Same(own, machines.New(new GroupId(2), []));
        Assert.Same(first, machines.New(new GroupId(3), [new GroupId(3)]));
        Assert.Null(machines.New(new GroupId(4), [new GroupId(3)]));
    }

    [Fact]
    public async Task A_host_that_has_health_checks_has_those_of_its_node_by_their_tags()
    {
        await using ServiceProvider host = new ServiceCollection()
            .AddLogging()
            .AddGraft<Machine, string, string>(new ConfigurationBuilder().Build())
            .AddHealthChecks()
            .Services.BuildServiceProvider();
        HealthCheckService checks = host.GetRequiredService<HealthCheckService>();

        HostHealth live = await checks.CheckHealthAsync(
            static check => check.Tags.Contains("live"),
            TestContext.Current.CancellationToken
        );
        HostHealth ready = await checks.CheckHealthAsync(
            static check => check.Tags.Contains("ready"),
            TestContext.Current.CancellationToken
        );

        Assert.Equal(("graft-live", HealthStatus.Healthy), (live.Entries.Single().Key, live.Status));
        Assert.Equal(("graft-ready", HealthStatus.Unhealthy), (ready.Entries.Single().Key, ready.Status));
    }

    // A background service that lets the exception escape stops its host. A host that is still starting would then
    // terminate with a signal instead of exit code 1.
    [Fact]
    public async Task Calls_are_refused_once_the_host_has_started_if_the_node_can_not_start()
    {
        using var lifetime = new Lifetime();
        await using ServiceProvider host = new ServiceCollection()
            .AddLogging()
            .AddSingleton<IHostApplicationLifetime>(lifetime)
            .AddGraft<Machine, string, string>(new ConfigurationBuilder().Build())
            .BuildServiceProvider();
        int exitCode = Environment.ExitCode;
        IHostedService service = host.GetRequiredService<IHostedService>();
        Task<GraftNode> waiting = host.GetRequiredService<RaftNode<Machine, string, string>>()
            .StartedAsync(TestContext.Current.CancellationToken);

        await service.StartAsync(TestContext.Current.CancellationToken);

        // The startup has already failed, because nothing in it is asynchronous.
        Assert.Equal(1, Environment.ExitCode);
        Environment.ExitCode = exitCode;
        Assert.False(waiting.IsCompleted);
        await lifetime.StartAsync();
        await Assert.ThrowsAsync<OptionsValidationException>(() => waiting);
        Assert.True(lifetime.ApplicationStopping.IsCancellationRequested);
        await service.StopAsync(TestContext.Current.CancellationToken);
    }

    [Fact]
    public void The_client_limit_does_not_apply_to_members() =>
        MemoryCluster.Play(async world =>
        {
            world.Configure = static (_, options) => options.ClientConnectionsMax = 1;
            await world.StartAsync("a");
            await world.StartAsync("b", "a");
            await world.StopAsync("b");
            await using CallConnection client = await OpenAsync(world);

            HelloRefusedException busy = await Assert.ThrowsAsync<HelloRefusedException>(() => OpenAsync(world));
            GraftNode again = await world.StartAsync("b");

            Assert.Equal(RefusalCode.Busy, busy.Refusal.Code);
            Assert.Equal("1:x", await MemoryCluster.WriteAsync(again, "x"));

            // A joining node counts as a client until it is a member.
            Task<GraftNode> joining = world.StartAsync("c", "a");
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            Assert.False(joining.IsCompleted);
            await client.DisposeAsync();
            await joining;
        });

    private static GraftOptions Bind(Dictionary<string, string?> section)
    {
        var options = new GraftOptions();
        GraftSection.Bind(new ConfigurationBuilder().AddInMemoryCollection(section).Build(), options);
        return options;
    }

    private static Task<CallConnection> OpenAsync(MemoryCluster world) =>
        CallConnection
            .OpenAsync(
                new CallConnectionOptions(),
                world.Network.At("client"),
                MemoryCluster.At("a"),
                world.World.Time,
                CancellationToken.None
            )
            .AsTask();

    private sealed class Lifetime : IHostApplicationLifetime, IDisposable
    {
        private readonly CancellationTokenSource _started = new();
        private readonly CancellationTokenSource _stopping = new();

        public CancellationToken ApplicationStarted => _started.Token;

        public CancellationToken ApplicationStopping => _stopping.Token;

        public CancellationToken ApplicationStopped => default;

        public void StopApplication() => _stopping.Cancel();

        public void Dispose()
        {
            _started.Dispose();
            _stopping.Dispose();
        }

        internal Task StartAsync() => _started.CancelAsync();
    }

    private sealed class Machine : IStateMachine<string, string>
    {
        public string Apply(string command, AppliedAt at) => command;

        public void Save(Stream snapshot) { }

        public void Load(Stream snapshot) { }
    }
}
