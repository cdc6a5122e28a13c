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
    /// <returns>The next deadline.</returns>
    internal Instant Expire(Instant now) => queue.Expire(now, EndUnstarted, EndStarted);

    private void EndUnstarted(QueuedWrite queued)
    {
        PendingWrite write = queued.Write;
        if (write.IsEnded)
        {
            intake.Drop(write);
        }
        else if (write.Form == WriteForm.Command && (queued.IsFenced || numbers.Contains(queued.Number)))
        {
            intake.Refuse(
                write,
                new UnknownOutcomeException(
                    "Timed out waiting for the outcome of an earlier attempt with the same sequence number.",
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
                    $"Timed out waiting for the leader of {group} to complete earlier commands. "
                        + "The command had no effect.",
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
        WriteOptions name = SingleWrite.Name(
            random.NextUInt64(),
            envelope.SessionTicks + SingleWrite.LifetimeMax.Ticks
        );
        envelope = envelope with { Session = name.Session, Sequence = name.Sequence, AnsweredBelow = 0 };

        // A full session table would refuse the number, and with it the write.
        if (applier.State.Sessions.Peek(envelope) == SessionVerdict.Apply)
        {
            queued.Write.Options = name;
            numbers.Add(queued.Number);
        }
    }
}
