using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Resolves the outcome of a write that received no response.</summary>
internal sealed class WriteResolver(WritePath path, GroupReads reads, PublishedView view)
{
    private static readonly TimeSpan DiskPause = TimeSpan.FromMilliseconds(10);

    private WriteOrigin Origin => path.Intake.Origin;

    /// <summary>Returns whether a sequence number is known to be used up, without fencing the number.</summary>
    internal async ValueTask<bool> IsSettledAsync(WriteOptions write, CancellationToken cancellation)
    {
        if (!HasNumber(write))
        {
            return false;
        }

        try
        {
            await reads.ReadAsync(ReadConsistency.Linearizable, query: null, default, cancellation);
        }
        catch (ReadFailedException)
        {
            return false;
        }

        return IsSettled(write);
    }

    /// <summary>Like <see cref="IsSettledAsync"/>, but considers only the entries that this node has applied.</summary>
    internal bool IsSettled(in WriteOptions write)
    {
        // The table of a node that is restoring a snapshot may lack a live session, so "expired" proves nothing.
        var envelope = new EntryEnvelope { Session = write.Session, Sequence = write.Sequence };
        return HasNumber(write)
            && path.Applier.State.Sessions.Peek(envelope) is not (SessionVerdict.Apply or SessionVerdict.Expired);
    }

    private static bool HasNumber(in WriteOptions write) => write.Session != 0 && !SingleWrite.Is(write.Session);

    /// <summary>Determines the outcome of a write by sequence number or by log position.</summary>
    /// <remarks>
    /// A sequence number is fenced: a write that wasn't applied before the fence entry will never be applied. A log
    /// position is decided once a leader of a later term has committed an entry from that term. An entry missing from
    /// that leader's log can no longer be committed, because a node that still has the entry cannot win an election
    /// against that commit (thesis §3.6.3).
    /// </remarks>
    internal async ValueTask<ResolvedWrite> ResolveAsync(WriteId write, TimeSpan timeout)
    {
        TimeSpan allowed = timeout > TimeSpan.Zero ? timeout : path.Settings.DefaultTimeout;
        if (write.Session == 0 && write.Entry != EntryId.Zero && write.Origin != Origin.Value)
        {
            throw UnknownOutcomeException.OfOtherOrigin(write);
        }

        try
        {
            return write.Session != 0 ? await FenceAsync(write, allowed) : await LookUpAsync(write, allowed);
        }
        catch (RejectedException fenced) when (IsVerdict(fenced, write) && Origin.IsForeignSingle(write.Session))
        {
            throw UnknownOutcomeException.OfOtherOrigin(write);
        }
        catch (RejectedException expired) when (expired.Reason == RejectReason.SessionExpired)
        {
            throw UnknownOutcomeException.OfExpiredSession(write);
        }
        catch (GraftException other) when (!IsVerdict(other, write))
        {
            // Replace the message, which describes the failed lookup. If the message said that nothing was applied, a
            // reader would wrongly conclude that the write was not applied.
            throw new UnknownOutcomeException(
                $"The outcome of the write is unknown: {DescribeLookupFailure(other)}. Retry the lookup.",
                write
            );
        }
    }

    // Whether the exception states the outcome of the write itself, rather than a failure of the lookup.
    private static bool IsVerdict(GraftException exception, in WriteId write) =>
        exception switch
        {
            RejectedException rejected => rejected.Reason
                == (write.Session != 0 ? RejectReason.Fenced : RejectReason.Superseded),
            UnknownOutcomeException unknown => write.Session == 0 || unknown.IsAnswerLost || unknown.IsForgotten,
            _ => exception is SessionExpiredException,
        };

    private static string DescribeLookupFailure(GraftException exception)
    {
        RejectReason reason = exception switch
        {
            RejectedException rejected => rejected.Reason,
            ReadFailedException unread => unread.Reason,
            _ => RejectReason.None,
        };
        return reason switch
        {
            RejectReason.NoQuorum => "too few voters are reachable to look it up",
            RejectReason.Overloaded => "the cluster is too overloaded to look it up",
            RejectReason.DiskFull => "the lookup failed because the leader's disk is full",
            RejectReason.Stopping => "the node that received the lookup is stopping",
            RejectReason.Removed => "the node that received the lookup is no longer a member",
            _ => "the lookup timed out waiting for a leader to respond",
        };
    }

    private async ValueTask<ResolvedWrite> FenceAsync(WriteId write, TimeSpan allowed)
    {
        var fence = new WriteOptions
        {
            Session = write.Session,
            Sequence = write.Sequence,
            Timeout = allowed,
        };
        WriteResult result = await path.Intake.WriteAsync(WriteForm.Fence, default, fence, CancellationToken.None);
        return ResolvedWrite.Of(result.Index, result.Answer);
    }

    private async ValueTask<ResolvedWrite> LookUpAsync(WriteId write, TimeSpan allowed)
    {
        if (write.Entry == EntryId.Zero)
        {
            throw new UnknownOutcomeException(
                "The write has neither a sequence number nor a log position, so its outcome cannot be determined.",
                write
            );
        }

        if (view.Now.IsWitness)
        {
            throw new UnknownOutcomeException("This node is a witness and has no results. Ask another node.", write);
        }

        Instant deadline = path.Services.Clock.Now + allowed;
        await reads.ReadAsync(ReadConsistency.Linearizable, query: null, allowed, CancellationToken.None);
        while (true)
        {
            // Read the applied index before the lookup: whether an entry was skipped or void is known only after the
            // state machine has reached that entry.
            bool isApplied = view.Processed >= write.Entry.Index;
            bool? isCommitted = await FindAsync(write.Entry);
            if (isCommitted == true && isApplied)
            {
                ThrowIfVoid(write);
                return await FindResultAsync(write, deadline);
            }

            if (isCommitted == false)
            {
                throw new RejectedException(
                    RejectReason.Superseded,
                    $"Entry {write.Entry} was not committed and never will be."
                );
            }

            TimeSpan left = deadline - path.Services.Clock.Now;
            if (left <= TimeSpan.Zero)
            {
                string state = isCommitted == true ? "committed but not yet applied" : "not yet committed or replaced";
                throw new UnknownOutcomeException($"Entry {write.Entry} is {state}.", write);
            }

            // Wait until the entry is applied, as for any other write result, so that the next read on this node sees
            // the write.
            await reads.ReadAsync(
                ReadConsistency.AtLeast(write.Entry.Index),
                query: null,
                left,
                CancellationToken.None
            );
        }
    }

    // A committed entry has taken effect unless the entry was void.
    private void ThrowIfVoid(in WriteId write)
    {
        bool isVoid = path.Applier.State.Executions.Voids.IsVoid(write.Entry.Index)
            ?? throw new UnknownOutcomeException(
                $"Entry {write.Entry} was committed, but is too old for this node to determine whether it was applied.",
                write
            );
        if (isVoid && !Planted.VoidTakenForDone)
        {
            throw new RejectedException(
                RejectReason.Superseded,
                $"Entry {write.Entry} was committed but not applied, because the leader had prepared it for a "
                    + "different state."
            );
        }
    }

    private async Task<ResolvedWrite> FindResultAsync(WriteId write, Instant deadline)
    {
        ResolvedWrite? retained = await path.Inbox.InvokeAsync<ResolvedWrite?>(
            (done, _) => done.SetResult(path.Appended.FindResult(write.Entry))
        );
        if (retained is not null || path.Applier.Executing is null)
        {
            return retained ?? new ResolvedWrite(write.Entry.Index);
        }

        // A node may apply a committed entry before that entry is on its own disk.
        while (view.Readable < write.Entry.Index)
        {
            if (path.Services.Clock.Now >= deadline)
            {
                throw new UnknownOutcomeException($"Entry {write.Entry} is not yet on this node's disk.", write);
            }

            await Task.Delay(DiskPause, path.Services.Clock.Time, CancellationToken.None);
        }

        return await LoggedResults.ReadAsync(path.Log.Reader, write.Entry.Index);
    }

    private Task<bool?> FindAsync(EntryId entry) =>
        path.Inbox.InvokeAsync<bool?>(
            (done, _) =>
            {
                (RaftCore core, SkippedEntrySet skipped) = (path.Core, path.Poison.Skipped);
                if (IndexGap.Holds(skipped, entry.Index))
                {
                    done.SetException(
                        new RejectedException(
                            RejectReason.Superseded,
                            $"Entry {entry} was lost: the cluster has since been recovered from quorum loss, and "
                                + "the recovered state does not include the entry."
                        )
                    );
                }
                else if (skipped.Contains(entry.Index))
                {
                    done.SetException(
                        new RejectedException(
                            RejectReason.Superseded,
                            $"The log marks entry {entry.Index} as skipped, so {entry} was never applied."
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
                else if (path.Appended.FindResult(entry) is not null)
                {
                    done.SetResult(true);
                }
                else
                {
                    done.SetException(
                        new UnknownOutcomeException(
                            $"The log of this node has been compacted up to {core.Log.Base}, so the entry at index "
                                + $"{entry.Index} can no longer be looked up. Ask the node that received the "
                                + "write, or check the data before you retry.",
                            new WriteId(entry, 0, Origin.Value)
                        )
                    );
                }
            }
        );
}
