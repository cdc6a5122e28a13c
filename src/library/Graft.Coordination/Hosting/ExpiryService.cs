using Graft.Network;

namespace Graft.Coordination;

/// <summary>
/// A member's background work for the coordination group. On the leader, this service writes an entry whenever a
/// deadline passes, because log time advances only with writes. It also expires the leases of dead lock holders.
/// </summary>
/// <param name="group">The group on this node.</param>
/// <param name="time">The node's clock.</param>
internal sealed class ExpiryService(GraftGroup group, TimeProvider time)
{
    // Prevents a busy loop of premature ticks after the clock is set back.
    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(5);

    // Recheck regularly, because the wall clock may be adjusted, and timers stop while a machine sleeps.
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan EarlyMax = TimeSpan.FromSeconds(1);

    /// <summary>Runs until canceled, or until the group stops on this node.</summary>
    internal async Task RunAsync(CancellationToken ended)
    {
        Task leases = new LeaseWatch(group, time).RunAsync(ended);
        await KeepTimeAsync(ended);
        await leases;
    }

    private async Task KeepTimeAsync(CancellationToken ended)
    {
        try
        {
            CoordinationMachine machine = await FindMachineAsync(ended);
            while (true)
            {
                await KeepTimeAsync(machine, await group.LeadAsync(ended), ended);
            }
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            // Expected on cancellation.
        }
        catch (RejectedException)
        {
            // The node has stopped.
        }
    }

    private async Task<CoordinationMachine> FindMachineAsync(CancellationToken ended)
    {
        while (true)
        {
            try
            {
                CoordinationMachine? found = null;
                await group.VisitAsync(
                    machine => found = (CoordinationMachine)machine,
                    ReadConsistency.Local,
                    default,
                    ended
                );
                return found!;
            }
            catch (GraftException exception) when (exception is ReadFailedException or OverloadedException)
            {
                // The state machine is being restored, has halted at a command from a newer version, or has a backlog
                // of reads.
                await Task.Delay(RetryPause, time, ended);
            }
        }
    }

    private async Task KeepTimeAsync(CoordinationMachine machine, CancellationToken leading, CancellationToken ended)
    {
        var signal = new AsyncSignal();
        await using CancellationTokenRegistration onLost = leading.Register(signal.Set);
        await using CancellationTokenRegistration onEnd = ended.Register(signal.Set);
        await using ITimer timer = time.CreateTimer(
            static woken => ((AsyncSignal)woken!).Set(),
            signal,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        machine.Listen(signal.Set);
        try
        {
            while (!leading.IsCancellationRequested)
            {
                ended.ThrowIfCancellationRequested();
                timer.Change(await TickAsync(machine, ended), Timeout.InfiniteTimeSpan);
                await signal.WaitAsync();
            }
        }
        finally
        {
            machine.StopListening(signal.Set);
        }
    }

    // Writes a tick if a deadline has passed, and returns the time until the next check.
    private async Task<TimeSpan> TickAsync(CoordinationMachine machine, CancellationToken ended)
    {
        if (machine.NextDeadline is not { } deadline)
        {
            return Timeout.InfiniteTimeSpan;
        }

        // Add a millisecond, because timers have millisecond resolution and one that fired early would be rearmed
        // repeatedly. Log time may be ahead of our clock for a while if some clock once ran ahead.
        DateTimeOffset now = time.GetUtcNow();
        TimeSpan left = deadline - (machine.Time > now ? machine.Time : now) + TimeSpan.FromMilliseconds(1);
        if (left > TimeSpan.FromMilliseconds(1))
        {
            return left < PauseMax ? left : PauseMax;
        }

        try
        {
            await group.WriteAsync(CoordinationMachine.Tick, new WriteOptions { IsLocalOnly = true }, ended);
        }
        catch (GraftException)
        {
            // A new leader checks the deadlines itself. If we are still leader, we retry.
            return RetryPause;
        }

        // If most nodes' clocks are behind ours, so is log time, and writing more entries won't help.
        TimeSpan early = deadline - machine.Time;
        return early < PauseMin ? PauseMin
            : early < EarlyMax ? early
            : EarlyMax;
    }
}
