using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>Runs a <see cref="LeaderService"/> while this node is leader of the coordination group.</summary>
/// <remarks>
/// On an exception, .NET's <c>BackgroundService</c> either stops the host, or ignores the exception and never restarts
/// the work (<c>HostOptions.BackgroundServiceExceptionBehavior</c>). Neither suits a cluster node.
/// </remarks>
/// <typeparam name="T">The service type, by which <c>AddHostedService</c> detects duplicate registrations.</typeparam>
internal sealed partial class LeaderServiceHost<T>(T service, GraftCoordination coordination, ILogger<T> logger)
    : IHostedService,
        IDisposable
    where T : LeaderService
{
    private const string LeadershipEnded = "This node lost leadership or is shutting down.";

    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMax = TimeSpan.FromMinutes(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly string _name = service.GetType().Name;
    private Task _running = Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        MemberCaller member = coordination.Member
            ?? throw new InvalidOperationException(
                $"{_name} runs on the cluster's leader, but this application is not a node. Call AddGraft(section) "
                    + "instead of AddGraftCoordination, or protect the work with a lock from IGraftLocks."
            );
        foreach (string work in service.Work)
        {
            coordination.Work!.Add(work, reason => Log.Idle(logger, work, reason));
        }

        _running = RunAsync(member);
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        CallerContext.Leave();
        Cancel(_stop);
        try
        {
            await _running.WaitAsync(cancellationToken);
            await service.FinishAsync().WaitAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The host's shutdown timeout expired before the service finished.
        }
    }

    public void Dispose() => _stop.Dispose();

    // A separate method, because in an async one the analyzers demand CancelAsync, which leaves the scheduling context.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private async Task RunAsync(MemberCaller member)
    {
        CallerContext.Leave();
        try
        {
            while (true)
            {
                await LeadAsync(member);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The host is stopping.
        }
        catch (RejectedException exception) when (exception.Reason is RejectReason.Stopping or RejectReason.NoSuchGroup)
        {
            // The node has stopped or failed to start. The host reports the reason.
        }
    }

    /// <summary>Waits until this node is leader, and runs the service until leadership is lost.</summary>
    private async Task LeadAsync(MemberCaller member)
    {
        CancellationToken leading;
        GraftGroup group;
        try
        {
            group = await member.FindAsync(_stop.Token);
            leading = await group.LeadAsync(_stop.Token);
        }
        catch (GraftException exception)
            when (exception is not RejectedException { Reason: RejectReason.Stopping or RejectReason.NoSuchGroup })
        {
            // The node is joining, or the cluster has no leader yet.
            await Task.Delay(PauseMin, coordination.Time, _stop.Token);
            return;
        }

        using CancellationTokenSource ended = group.LinkLeadership(leading, _stop.Token);
        TimeSpan pause = PauseMin;
        while (!ended.IsCancellationRequested)
        {
            long began = coordination.Time.GetTimestamp();
            if (await TryRunAsync(group, ended.Token))
            {
                break;
            }

            // Reset the backoff after a run that lasted longer than the maximum delay.
            pause = coordination.Time.GetElapsedTime(began) > PauseMax ? PauseMin : pause;
            await coordination.Time.PauseAsync(pause, ended.Token);
            pause = pause * 2 < PauseMax ? pause * 2 : PauseMax;
        }

        await coordination.Time.PauseAsync(Timeout.InfiniteTimeSpan, ended.Token);
        _stop.Token.ThrowIfCancellationRequested();
    }

    // Returns false if the service should be restarted during this leadership.
    private async Task<bool> TryRunAsync(GraftGroup group, CancellationToken ended)
    {
        LeaderTerm term;
        try
        {
            // Write only as leader, without forwarding. Any later leader then has a later entry, and so a higher token.
            WriteResult entry = await group.WriteAsync(
                CoordinationMachine.Tick,
                new WriteOptions { IsLocalOnly = true },
                ended
            );
            term = new LeaderTerm(CoordinationMachine.ReadFence(entry.Answer.Span));
        }
        catch (Exception exception) when (exception is GraftException or OperationCanceledException)
        {
            // We lost leadership, or no quorum responded in time.
            return ended.IsCancellationRequested;
        }

        Log.Began(logger, _name, term.Fence.Value);
        try
        {
            await service.ExecuteAsync(term, ended);
            Log.Ended(
                logger,
                _name,
                ended.IsCancellationRequested ? LeadershipEnded : "The service completed its work."
            );
            return true;
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            Log.Ended(logger, _name, LeadershipEnded);
            return true;
        }
#pragma warning disable CA1031 // Application code may throw anything. The exception is logged.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Log.Failed(logger, _name, failure);
            return false;
        }
    }

    private static partial class Log
    {
        [LoggerMessage(2001, LogLevel.Information, "{Service} started on this node with fencing token {Fence}.")]
        internal static partial void Began(ILogger logger, string service, long fence);

        [LoggerMessage(2002, LogLevel.Information, "{Service} stopped on this node. {Why}")]
        internal static partial void Ended(ILogger logger, string service, string why);

        [LoggerMessage(2003, LogLevel.Error, "{Service} failed and will be restarted after a delay.")]
        internal static partial void Failed(ILogger logger, string service, Exception failure);

        [LoggerMessage(2005, LogLevel.Warning, "{Work} is not running on any node. {Why}")]
        internal static partial void Idle(ILogger logger, string work, string why);
    }
}
