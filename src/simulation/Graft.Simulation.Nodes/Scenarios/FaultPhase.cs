namespace Graft.Simulation.Nodes;

/// <summary>The first phase: callers use the cluster while random faults are injected.</summary>
internal sealed class FaultPhase(
    WorldLoop loop,
    NodeRunSettings settings,
    RunPhase phase,
    CallTracker calls,
    Callers callers,
    OtherGroups groups,
    FaultSchedule schedule,
    FaultInjector injector,
    MajorityCheck majorityCheck
)
{
    /// <summary>Runs this phase, and leaves the callers and the faults running.</summary>
    /// <param name="run">Completes at the end of the whole run. The deadlines of calls are checked until then.</param>
    internal async Task PlayAsync(Task run)
    {
        majorityCheck.Start();
        phase.IsCalm = false;
        callers.StartCallers();
        groups.StartCallers();
        loop.Root.Start(() => calls.WatchCallsAsync(run));
        loop.Root.Start(() => schedule.InjectFaultsAsync(injector.Inject));
        await loop.DelayAsync(TimeSpan.FromSeconds(settings.Seconds));
    }
}
