using Graft.Tests;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Graft.Coordination.Tests;

/// <summary>Runs the same application on each node.</summary>
internal sealed class JobProgram
{
    private readonly MemoryCluster _world;
    private readonly GraftScheduleBuilder _schedule = new();
    private readonly Dictionary<string, LeaderServiceHost<Scheduler>> _hosts = [];

    internal JobProgram(MemoryCluster world, Action<GraftScheduleBuilder> configure)
    {
        _world = world;
        _world.Others = static (_, group) => GraftCoordination.MachineOf(group);
        configure(_schedule);
    }

    /// <summary>How far ahead the clock is for schedulers started from now on.</summary>
    internal TimeSpan Skew { get; set; }

    internal ListLogger<Scheduler> Log { get; } = new();

    /// <summary>Whether the application has all the jobs.</summary>
    internal bool IsWhole { get; init; }

    internal async Task StartAsync(string name, params string[] join)
    {
        GraftNode node = await _world.StartAsync(name, join);
        GraftCoordination coordination = GraftCoordination.Of(node, new SkewedTime(_world.World.Time, Skew));
        IServiceProvider services = new ServiceCollection().BuildServiceProvider();
        IServiceScopeFactory scopes = services.GetRequiredService<IServiceScopeFactory>();
        var scheduler = new Scheduler(_schedule.Jobs, coordination, scopes, NullLogger<Scheduler>.Instance);
        _hosts[name] = new LeaderServiceHost<Scheduler>(scheduler, coordination, Log);
        await _hosts[name].StartAsync(CancellationToken.None);
    }

    internal async Task StopAsync(string name)
    {
        await _hosts[name].StopAsync(CancellationToken.None);
        await _world.StopAsync(name);
    }
}
