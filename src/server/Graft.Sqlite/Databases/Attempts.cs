using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>The deadline of an operation whose steps can be repeated safely.</summary>
/// <param name="clock">The node's clock.</param>
/// <param name="timeout">The time for all steps; zero for the default.</param>
/// <param name="cancellation">Cancels the operation.</param>
internal sealed class Attempts(NodeClock clock, TimeSpan timeout, CancellationToken cancellation)
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Instant _deadline =
        clock.Now + (timeout > TimeSpan.Zero ? WaitTime.Clamp(timeout) : DefaultTimeout);

    internal CancellationToken Cancellation => cancellation;

    /// <summary>The remaining time, which is always positive.</summary>
    internal TimeSpan Left => WaitTime.Clamp(_deadline - clock.Now);

    internal bool IsOver => Left <= Pause;

    /// <summary>Whether an attempt has failed that may have taken effect.</summary>
    internal bool SawUnknownOutcome { get; private set; }

    internal TimeSpan AtMost(TimeSpan limit) => Left < limit ? Left : limit;

    /// <summary>Returns a deadline for a step that must leave time for two more.</summary>
    internal Attempts TakeThird() => new(clock, Left / 3, cancellation);

    /// <summary>Repeats a step until it succeeds. At the deadline, throws the last failure.</summary>
    internal async Task RetryAsync(Func<Task> step)
    {
        while (true)
        {
            try
            {
                await step();
                return;
            }
            catch (GraftException failure)
            {
                SawUnknownOutcome |= failure is UnknownOutcomeException;
                if (IsOver || failure is RejectedException { Reason: RejectReason.DiskFull })
                {
                    throw;
                }
            }

            await Task.Delay(Pause, clock.Time, cancellation);
        }
    }

    /// <summary>Waits before local state is checked again.</summary>
    internal Task PauseAsync() => Task.Delay(Pause / 4, clock.Time, cancellation);
}
