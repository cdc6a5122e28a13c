using Graft.Client;
using Graft.Network;
using Graft.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Graft.Coordination.Tests;

/// <summary>Tests cluster settings as a source of application configuration.</summary>
public sealed class SettingsTests
{
    [Fact]
    public async Task A_change_reaches_the_options_of_a_running_program()
    {
        await using GraftCoordination group = new LonelyGroup(TimeProvider.System).Coordination();
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await group.OpenSettings().SetAsync("Mail:Host", "first", cancellation);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        ConfigurationManager configuration = builder.Configuration;
        configuration.AddInMemoryCollection([new("mail:host", "of the file"), new("mail:port", "25")]);
        builder.Services.AddSingleton(group);
        builder.AddGraftSettings();
        builder.Services.Configure<Mail>(configuration.GetSection("Mail"));
        using IHost host = builder.Build();
        IGraftSettings settings = host.Services.GetRequiredService<IGraftSettings>();
        IOptionsMonitor<Mail> mail = host.Services.GetRequiredService<IOptionsMonitor<Mail>>();
        string? atFirst = mail.CurrentValue.Host;

        await ChangeAsync(mail, () => host.StartAsync(cancellation));
        Mail read = mail.CurrentValue;
        await ChangeAsync(mail, () =>
            settings
                .SetAsync(
                    new Dictionary<string, string?> { ["MAIL:HOST"] = "second", ["Mail:Ports:Tls"] = "465" },
                    cancellation
                )
                .AsTask()
        );
        Mail changed = mail.CurrentValue;
        await ChangeAsync(mail, () => settings.RemoveAsync("mail:host", cancellation).AsTask());
        Mail removed = mail.CurrentValue;
        await host.StopAsync(cancellation);

        Assert.Equal(
            "of the file, first, second, of the file",
            string.Join(", ", atFirst, read.Host, changed.Host, removed.Host)
        );
        Assert.Equal(25, changed.Port);
        Assert.Equal(("Tls", 465), (changed.Ports.Single().Key, changed.Ports.Single().Value));
    }

    [Fact]
    public void A_configuration_whose_sources_change_keeps_the_settings()
    {
        var source = new SettingsSource();
        using var configuration = new ConfigurationManager();
        ((IConfigurationBuilder)configuration).Add(source);
        source.Replace(new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase) { ["a"] = "1" });

        ((IConfigurationBuilder)configuration).Sources.Insert(0, new MemoryConfigurationSource());
        string? kept = configuration["a"];
        source.Replace(new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase) { ["a"] = "2" });

        Assert.Equal(("1", "2"), (kept, configuration["A"]));
    }

    [Fact]
    public async Task A_program_outside_of_the_cluster_has_the_settings_before_its_host_is_built()
    {
        var nodes = new LonelyGroup(TimeProvider.System);
        await nodes.Coordination().OpenSettings().SetAsync("a", "1", TestContext.Current.CancellationToken);

        using (var configuration = (ConfigurationRoot)new ConfigurationBuilder().Add(Source(isOptional: false)).Build())
        {
            Assert.Equal("1", configuration["A"]);
        }

        nodes.IsAway = true;
        RejectedException refused = Assert.Throws<RejectedException>(() =>
            new ConfigurationBuilder().Add(Source(isOptional: false)).Build()
        );
        Assert.Contains("Start the nodes first", refused.Message, StringComparison.Ordinal);
        using var without = (ConfigurationRoot)new ConfigurationBuilder().Add(Source(isOptional: true)).Build();
        Assert.Null(without["a"]);

        ClientSettingsSource Source(bool isOptional) =>
            new(
                nodes.Coordination,
                nodes.IsAway ? TimeSpan.FromMilliseconds(20) : TimeSpan.FromMinutes(1),
                "n1:7000",
                isOptional
            );
    }

    [Fact]
    public async Task A_program_outside_of_the_cluster_connects_through_the_network_that_it_specifies()
    {
        var network = new RecordingNetwork();
        var address = NodeAddress.Parse("n1:7000");
        var options = new ClientOptions { Seeds = [address], DefaultTimeout = TimeSpan.FromMilliseconds(20) };

        using var configuration = (ConfigurationRoot)
            new ConfigurationBuilder()
                .AddGraft(options, ClientSeams.OfMachine() with { Network = network }, optional: true)
                .Build();

        Assert.Equal(
            address,
            await network.Dialed.Task.WaitAsync(HangLimit.Duration, TestContext.Current.CancellationToken)
        );
    }

    [Fact]
    public async Task A_thread_with_a_context_of_its_own_may_build_the_configuration()
    {
        var nodes = new LonelyGroup(TimeProvider.System);
        await nodes.Coordination().OpenSettings().SetAsync("a", "1", TestContext.Current.CancellationToken);
        var source = new ClientSettingsSource(
            nodes.Coordination,
            TimeSpan.FromMinutes(1),
            "n1:7000",
            isOptional: false
        );
        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new CacheTests.Unmoved());
        try
        {
            using var configuration = (ConfigurationRoot)new ConfigurationBuilder().Add(source).Build();
            Assert.Equal("1", configuration["a"]);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    private static async Task ChangeAsync(IOptionsMonitor<Mail> mail, Func<Task> change)
    {
        var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable? registration = mail.OnChange(_ => changed.TrySetResult());
        await change();
        await changed.Task.WaitAsync(TestContext.Current.CancellationToken);
    }

    private sealed class RecordingNetwork : INetwork
    {
        internal TaskCompletionSource<NodeAddress> Dialed { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ValueTask<IConnection> ConnectAsync(NodeAddress address, CancellationToken cancellation)
        {
            Dialed.TrySetResult(address);
            return ValueTask.FromException<IConnection>(new IOException("The node is unreachable."));
        }

        public ValueTask<IListener> ListenAsync(NodeAddress address, CancellationToken cancellation) =>
            throw new NotSupportedException();
    }

    internal sealed class Mail
    {
        public string? Host { get; set; }

        public int Port { get; set; }

        public Dictionary<string, int> Ports { get; set; } = [];
    }
}
