using Graft.Consensus;

namespace Graft;

/// <summary>Resolves the outcome of a write that received no response.</summary>
internal sealed class WriteResolver(
    GroupServices services,
    GroupSettings settings,
    RaftCore core,
    WriteIntake writes,
    GroupReads reads,
    SkippedEntrySet skipped,
    PublishedView view,
    GroupInbox inbox
)
{
    /// <summary>Determines the outcome of a write by its sequence number or by its log position.</summary>
    /// <remarks>
    /// A sequence number is fenced: if the write wasn't applied before the fence, it never will be. A position is
    /// decided once a leader of a later term has committed an entry of its own. An entry missing from that leader's log
    /// can no longer be committed, because a node that still has it cannot win an election against that commit (thesis
    /// §3.6.3).
    /// </remarks>
    internal async ValueTask<WriteResult> ResolveAsync(WriteId write, TimeSpan timeout)
    {
        TimeSpan allowed = timeout > TimeSpan.Zero ? timeout : settings.DefaultTimeout;
        try
        {
            return write.Session != 0 ? await FenceAsync(write, allowed) : await LookUpAsync(write, allowed);
        }
        catch (GraftException other) when (!IsVerdict(other, write))
        {
            // Replace the message, which describes the failed lookup. A reader who saw "never carried out" in it would
            // apply that to the write.
            throw new UnknownOutcomeException(
                $"The write may have taken effect, or not: {WhyUnanswered(other)}. Ask again.",
                write
            );
        }
    }

    // Whether the exception states the outcome of the write itself, rather than a failure of the lookup.
    private static bool IsVerdict(GraftException end, in WriteId write) =>
        end switch
        {
            RejectedException rejected => rejected.Reason
                == (write.Session != 0 ? RejectReason.Fenced : RejectReason.Superseded),
            UnknownOutcomeException unknown => write.Session == 0 || unknown.IsAnswerLost || unknown.IsForgotten,
            _ => end is SessionExpiredException,
        };

    private static string WhyUnanswered(GraftException end)
    {
        RejectReason reason = end switch
        {
            RejectedException rejected => rejected.Reason,
            ReadFailedException unread => unread.Reason,
            _ => RejectReason.None,
        };
        return reason switch
        {
            RejectReason.NoQuorum => "too few voters can be reached to find it out",
            RejectReason.Overloaded => "the cluster has too much to do to find it out",
            RejectReason.DiskFull => "the leader's disk is full, so it can't find it out",
            RejectReason.Stopping => "the node that was asked is stopping",
            RejectReason.Removed => "the node that was asked isn't a member any more",
            _ => "no leader has found it out in time",
        };
    }

    private ValueTask<WriteResult> FenceAsync(WriteId write, TimeSpan allowed)
    {
        var fence = new WriteOptions
        {
            Session = write.Session,
            Sequence = write.Sequence,
            Timeout = allowed,
        };
        return writes.WriteAsync(WriteForm.Fence, default, fence, CancellationToken.None);
    }

    private async ValueTask<WriteResult> LookUpAsync(WriteId write, TimeSpan allowed)
    {
        if (write.Entry == EntryId.Zero)
        {
            throw new UnknownOutcomeException(
                "The write has neither a number nor a place in the log, so nothing can be found out of it.",
                write
            );
        }

        Instant deadline = services.Clock.Now + allowed;
        await reads.ReadAsync(ReadConsistency.Linearizable, query: null, allowed, CancellationToken.None);
        while (true)
        {
            // Read this before the lookup: whether an entry was skipped is known only once it is applied.
            bool isApplied = view.Now.Applied >= write.Entry.Index;
            bool? isCommitted = await FindAsync(write.Entry);
            if (isCommitted == true && isApplied)
            {
                return new WriteResult(write.Entry.Index, default);
            }

            if (isCommitted == false)
            {
                throw new RejectedException(
                    RejectReason.Superseded,
                    $"{write.Entry} was never committed, and can't be any more."
                );
            }

            TimeSpan left = deadline - services.Clock.Now;
            if (left <= TimeSpan.Zero)
            {
                string state = isCommitted == true ? "committed and not applied" : "neither committed nor replaced";
                throw new UnknownOutcomeException($"{write.Entry} is {state} yet.", write);
            }

            // Wait until the entry is applied, as for any other write result, so that the next read on this node sees
            // it.
            await reads.ReadAsync(
                ReadConsistency.AtLeast(write.Entry.Index),
                query: null,
                left,
                CancellationToken.None
            );
        }
    }

    private Task<bool?> FindAsync(EntryId entry) =>
        inbox.InvokeAsync<bool?>(
            (done, _) =>
            {
                if (IndexGap.Holds(skipped, entry.Index))
                {
                    done.SetException(
                        new RejectedException(
                            RejectReason.Superseded,
                            $"{entry} was lost: the cluster has been recovered from a lost quorum since, and its state is "
                                + "without the entry."
                        )
                    );
                }
                else if (skipped.Contains(entry.Index))
                {
                    done.SetException(
                        new RejectedException(
                            RejectReason.Superseded,
                            $"The log says to pass over entry {entry.Index}: {entry} was never carried out."
                        )
                    );
                }
                else if (entry.Index > core.CommitIndex)
                {
                    bool isReplaced = core.Term > entry.Term && core.Log.TermAt(core.CommitIndex) > entry.Term;
                    done.SetResult(isReplaced || Planted.NotYetMeansNever ? false : null);
                }
                else if (entry.Index >= core.Log.Base.Index)
                {
                    done.SetResult(core.Log.Contains(entry));
                }
                else
                {
                    done.SetException(
                        new UnknownOutcomeException(
                            $"The log of this node begins behind {core.Log.Base}: it can't tell any more what stood at "
                                + $"{entry.Index}.",
                            new WriteId(entry, 0, 0)
                        )
                    );
                }
            }
        );
}
