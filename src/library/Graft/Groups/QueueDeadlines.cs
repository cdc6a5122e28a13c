using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Ends the calls whose deadline passes while their writes are in the leader's queue.</summary>
/// <remarks>
/// A deadline ends the call, but not an execution. Otherwise a command that takes longer than its timeout could never
/// take effect, and a client that retries would execute the command forever.
/// </remarks>
internal sealed class QueueDeadlines(
    GroupId group,
    RaftCore core,
    SeededRandom random,
    Applier applier,
    WriteIntake intake,
    WriteQueue queue,
    InFlightNumbers numbers
)
{
    /// <summary>
    /// How far the session time in the log may lag a started write. With <see cref="NumberLifetime"/>, this is less
    /// than <see cref="SingleWrite.LifetimeMax"/>, so the next leader accepts a fence for the write's number.
    /// </summary>
    internal static readonly TimeSpan ClockLagMax = SingleWrite.LifetimeMax / 4;

    private static readonly TimeSpan NumberLifetime = SingleWrite.LifetimeMax / 2;

    /// <summary>What the queue's writes wait for, in the words of an error; null for earlier commands.</summary>
    internal string? Awaited { private get; init; }

    /// <summary>The slot that the queue's writes need, if any.</summary>
    internal WriteSlot? Slot { private get; init; }

    private string Cause =>
        Slot is { IsWaiting: true }
            ? "the writes of other databases on the leader"
            : Awaited ?? $"the leader of {group} to complete earlier commands";

    /// <param name="now">The current time.</param>
    /// <param name="isDraining">Whether the log may have unapplied entries whose numbers are not tracked.</param>
    /// <returns>The next deadline.</returns>
    internal Instant Expire(Instant now, bool isDraining) =>
        queue.Expire(now, queued => EndUnstarted(queued, isDraining), EndStarted);

    private bool MayHaveEarlierAttempt(QueuedWrite queued, bool isDraining) =>
        queued.Write.Form == WriteForm.Command
        && queued.Number != default
        && (
            isDraining
            || queued.IsFenced
            || numbers.Contains(queued.Number)
            || applier.State.Sessions.Peek(queued.Envelope) != SessionVerdict.Apply
        );

    private void EndUnstarted(QueuedWrite queued, bool isDraining)
    {
        PendingWrite write = queued.Write;
        if (write.IsEnded)
        {
            intake.Drop(write);
        }
        else if (MayHaveEarlierAttempt(queued, isDraining))
        {
            intake.Refuse(
                write,
                new UnknownOutcomeException(
                    "Timed out waiting for the outcome of any earlier attempt with the same sequence number.",
                    write.Id
                )
            );
        }
        else
        {
            intake.Refuse(
                write,
                new RejectedException(
                    RejectReason.TimedOut,
                    $"Timed out waiting for {Cause}. The command had no effect.",
                    core.Leader
                )
            );
        }
    }

    private void EndStarted(QueuedWrite queued)
    {
        if (queued.Number == default)
        {
            AssignNumber(queued);
        }

        queued.Write.TryFail(
            new UnknownOutcomeException(
                $"Timed out while the leader of {group} was executing the command. The write may still take effect.",
                queued.Write.Id
            )
        );
    }

    // The write has no index yet, so a sequence number is the only name under which the caller can resolve it.
    private void AssignNumber(QueuedWrite queued)
    {
        EntryEnvelope envelope = queued.Envelope;
        ulong drawn = intake.Origin.MarkSingle(random.NextUInt64());
        WriteOptions name = SingleWrite.Name(drawn, envelope.SessionTicks + NumberLifetime.Ticks);
        envelope = envelope with { Session = name.Session, Sequence = name.Sequence, AnsweredBelow = 0 };

        // A full session table would refuse the number, and with it the write.
        if (applier.State.Sessions.Peek(envelope) == SessionVerdict.Apply)
        {
            queued.Write.Options = name;
            numbers.Add(queued.Number);
        }
    }
}
