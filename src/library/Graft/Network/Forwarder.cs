using System.Collections.Concurrent;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Forwards writes to the leader and reports their outcome.</summary>
/// <remarks>
/// A write may be resent only if no earlier attempt can have taken effect, or if a session sequence number guarantees
/// at-most-once execution (docs/internals/museum.md, bug I01). The caller's own session is used if there is one;
/// otherwise an application command gets a sequence number from this node's session.
/// </remarks>
/// <param name="endpoint">The transport to other nodes.</param>
/// <param name="self">This node.</param>
/// <param name="clock">The node's clock.</param>
internal sealed class Forwarder(Endpoint endpoint, NodeId self, NodeClock clock)
{
    private static readonly TimeSpan SessionLifetime = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    // This node's sessions, one for each group with forwarded writes.
    private readonly ConcurrentDictionary<GroupId, WriteSession> _sessions = new();

    internal void Forget(GroupId deleted) => _sessions.TryRemove(deleted, out _);

    /// <summary>Sends a write to the leader, retrying until the outcome is known or the deadline passes.</summary>
    /// <param name="group">The group, which supplies the current leader for each attempt.</param>
    /// <param name="write">The write. The forwarder takes over the group actor's reference.</param>
    internal async Task ForwardAsync(GroupActor group, PendingWrite write)
    {
        WriteSession session = _sessions.GetOrAdd(
            Planted.SessionForAllGroups ? default : group.Id,
            static _ => new WriteSession()
        );
        WriteOptions options = write.Options;
        bool isOurs = options.Session == 0 && write.Form == WriteForm.Command && !Planted.ForwardsWithoutNumber;
        bool isPassed = true;
        bool isUnresolved = true;
        var fate = new WriteFate($"No leader of {group.Id} was known.", write.IsInDoubt);
        try
        {
            while (!write.IsEnded && !group.IsStopped && clock.Now < write.Deadline)
            {
                if (group.WhyRemoved is { } removed && !fate.MayBeDone)
                {
                    write.TryFail(removed);
                    return;
                }

                if (group.OutageError is { } outage && !fate.MayBeDone)
                {
                    write.TryFail(outage);
                    return;
                }

                CancellationToken leaderChanged = group.Reign;
                if (group.View.Leader is not { } leader)
                {
                    await clock.Time.PauseAsync(Pause, leaderChanged);
                    continue;
                }

                if (leader == self)
                {
                    // A write that was sent elsewhere with a sequence number can safely be proposed here with the same
                    // number.
                    isPassed = false;
                    group.Resubmit(write, Planted.OwnLogNeedsNoNumber ? write.Options : options, fate.MayBeDone);
                    return;
                }

                if (isOurs && options.Session == 0)
                {
                    await session.OpenAsync(
                        () => OpenSessionAsync(group, leader, write.Deadline, leaderChanged),
                        WaitTime.Clamp(write.Deadline - clock.Now),
                        clock.Time,
                        CancellationToken.None
                    );
                    if (!session.TryNumber(write.Options, out WriteOptions numbered))
                    {
                        await clock.Time.PauseAsync(Pause, leaderChanged);
                        continue;
                    }

                    options = numbered;
                }

                byte[]? contract = group.Contracts.FindWriterContract(write, leader);
                var call = new WriteCall(write.Form, options with { WriterContract = contract }, write.Command);
                WriteAttempt attempt = await SendAsync(
                    group.Id,
                    leader,
                    call,
                    write.Hops,
                    write.Deadline,
                    options.Session == 0 ? CancellationToken.None : leaderChanged
                );
                if (attempt.Result is { } result)
                {
                    isUnresolved = false;
                    write.TryComplete(result);
                    return;
                }

                GraftException? error = fate.Judge(
                    attempt,
                    Planted.ForwardsWithoutNumber ? new WriteId(default, 1, 1) : NameOf(options)
                );
                if (attempt.Reason == RejectReason.SessionExpired && isOurs)
                {
                    session.Forget(options.Session);
                    if (!fate.MayBeDone)
                    {
                        // The old sequence number had no effect, so using a new one is safe.
                        options = write.Options;
                        continue;
                    }
                }

                if (error is not null)
                {
                    isUnresolved = error is UnknownOutcomeException;
                    write.TryFail(error);
                    return;
                }

                if (!leaderChanged.IsCancellationRequested)
                {
                    await PauseAsync(group, attempt, write.Deadline, leaderChanged, CancellationToken.None);
                }
            }

            isUnresolved = fate.MayBeDone;
            write.TryFail(fate.GiveUp(group.Id, NameOf(options)));
        }
#pragma warning disable CA1031 // This task is never awaited, so the caller would hang unless we fail the write.
        catch (Exception bug)
#pragma warning restore CA1031
        {
            write.TryFail(
                new UnknownOutcomeException(
                    $"Forwarding the command to the leader failed unexpectedly. The outcome is unknown. {bug.Message}",
                    NameOf(options)
                )
            );
        }
        finally
        {
            if (isOurs && options.Session != 0)
            {
                Release(session, options, isUnresolved);
            }

            if (isPassed)
            {
                group.OnForwarded(write);
            }
        }
    }

    /// <summary>
    /// Runs a query or change on the leader, locally or through an RPC. Retries only if the previous attempt cannot
    /// have had any effect.
    /// </summary>
    /// <param name="group">The group whose leader handles the request.</param>
    /// <param name="method">The RPC method.</param>
    /// <param name="body">The request body.</param>
    /// <param name="own">Handles the request on this node, within the given time.</param>
    /// <param name="timeout">The timeout for all attempts together.</param>
    /// <param name="hops">The number of times the request has already been forwarded.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <exception cref="RejectedException">The request had no effect.</exception>
    /// <exception cref="UnknownOutcomeException">The request may have taken effect.</exception>
    internal async ValueTask<WriteResult> CallLeaderAsync(
        GroupActor group,
        ushort method,
        ReadOnlyMemory<byte> body,
        Func<TimeSpan, Task<WriteResult>> own,
        TimeSpan timeout,
        byte hops,
        CancellationToken cancellation
    )
    {
        Instant deadline = clock.Now + timeout;
        var fate = new WriteFate($"No leader of {group.Id} was known.");
        while (!group.IsStopped && clock.Now < deadline)
        {
            if ((group.WhyRemoved ?? group.OutageError) is { } rejection && !fate.MayBeDone)
            {
                throw rejection;
            }

            CancellationToken leaderChanged = group.Reign;
            WriteAttempt attempt = await CallOnceAsync(group, method, body, own, deadline, hops, cancellation);
            if (attempt.Result is { } result)
            {
                return result;
            }

            if (fate.Judge(attempt, default) is { } error)
            {
                throw error;
            }

            if (hops >= CallService.HopsMax || (hops > 0 && attempt.Reason == RejectReason.NoLeader))
            {
                // The node that forwarded the request may have newer information about the leader by now.
                break;
            }

            await PauseAsync(group, attempt, deadline, leaderChanged, cancellation);
        }

        throw fate.GiveUp(group.Id, default);
    }

    // The pause ends early on a leader change, because most retries are waiting for a new leader.
    private async Task PauseAsync(
        GroupActor group,
        WriteAttempt attempt,
        Instant deadline,
        CancellationToken leaderChanged,
        CancellationToken cancellation
    )
    {
        DoubtLeader(group, attempt);
        TimeSpan pause = attempt.RetryAfter > Pause ? attempt.RetryAfter : Pause;
        TimeSpan left = deadline - clock.Now;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(leaderChanged, cancellation);
        await clock.Time.PauseAsync(WaitTime.Clamp(pause < left ? pause : left), either.Token);
        cancellation.ThrowIfCancellationRequested();
    }

    // A quiesced group expects no heartbeats. If the group has stopped on the leader while that node stays up, the
    // followers would stay quiesced forever, so wake the group.
    private static void DoubtLeader(GroupActor group, WriteAttempt attempt)
    {
        if (attempt.Reason == RejectReason.Stopping)
        {
            group.WakeUp();
        }
    }

    private async ValueTask<WriteAttempt> CallOnceAsync(
        GroupActor group,
        ushort method,
        ReadOnlyMemory<byte> body,
        Func<TimeSpan, Task<WriteResult>> own,
        Instant deadline,
        byte hops,
        CancellationToken cancellation
    )
    {
        TimeSpan left = WaitTime.Clamp(deadline - clock.Now);
        CancellationToken leaderChanged = group.Reign;
        if (group.View.Leader is { } leader && leader != self && hops < CallService.HopsMax)
        {
            bool isQuery = method is CallMethod.ListMembers or CallMethod.PlanMembers;
            return isQuery
                ? await QueryAsync(leader)
                : await WriteAttempt.OfAsync(
                    leader.ToString(),
                    endpoint.CallAsync(leader, method, group.Id, body, left, checked((byte)(hops + 1)), cancellation)
                );
        }

        if (group.View.Role != Role.Leader)
        {
            return WriteAttempt.Refused(
                new RejectedException(RejectReason.NoLeader, $"{self} knows of no leader of {group.Id}.")
            );
        }

        try
        {
            return WriteAttempt.Done(await own(left));
        }
        catch (RejectedException rejection)
        {
            return WriteAttempt.Refused(rejection);
        }

        // A query has no side effects, so a query without a response can be retried on the next leader.
        async ValueTask<WriteAttempt> QueryAsync(NodeId target)
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(leaderChanged, cancellation);
            try
            {
                WriteAttempt attempt = await WriteAttempt.OfAsync(
                    target.ToString(),
                    endpoint.CallAsync(target, method, group.Id, body, left, checked((byte)(hops + 1)), either.Token)
                );
                return attempt.MayBeDone ? WriteAttempt.NotSent(attempt.Text) : attempt;
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                return WriteAttempt.NotSent($"The leader changed or was lost before {target} responded.");
            }
        }
    }

    private static WriteId NameOf(in WriteOptions options) => new(default, options.Session, options.Sequence);

    private static void Release(WriteSession session, in WriteOptions options, bool isUnresolved)
    {
        if (isUnresolved)
        {
            session.LeaveUnresolved(options.Session, options.Sequence);
        }
        else
        {
            session.Answered(options.Session, options.Sequence);
        }
    }

    /// <summary>Opens a session through the group's leader.</summary>
    /// <returns>The session ID, or null if that leader didn't open one.</returns>
    private async Task<ulong?> OpenSessionAsync(
        GroupActor group,
        NodeId leader,
        Instant deadline,
        CancellationToken leaderChanged
    )
    {
        byte[] lifetime = BitConverter.GetBytes(SessionLifetime.Ticks);
        WriteAttempt attempt = await SendAsync(
            Planted.ForwardedToFirstGroup ? GroupRegistry.First : group.Id,
            leader,
            new WriteCall(WriteForm.OpenSession, new WriteOptions { Sequence = group.Origin.Nodes }, lifetime),
            hops: 0,
            deadline,
            leaderChanged
        );
        DoubtLeader(group, attempt);
        return attempt.Result?.Index.Value;
    }

    // A deposed leader that is partitioned holds a write until the deadline. So cancel the call as soon as we learn of
    // a new leader, and retry there. A caller whose write cannot safely be resent passes a token that is never
    // canceled.
    private async ValueTask<WriteAttempt> SendAsync(
        GroupId group,
        NodeId leader,
        WriteCall call,
        byte hops,
        Instant deadline,
        CancellationToken leaderChanged
    )
    {
        TimeSpan left = deadline - clock.Now;
        if (left <= TimeSpan.Zero)
        {
            return WriteAttempt.NotSent("The request timed out before it could be sent.");
        }

        try
        {
            return await WriteAttempt.OfAsync(
                leader.ToString(),
                endpoint.CallAsync(
                    leader,
                    CallMethod.Write,
                    group,
                    call.Encode(),
                    WaitTime.Clamp(left),
                    checked((byte)(hops + 1)),
                    leaderChanged
                )
            );
        }
        catch (OperationCanceledException)
        {
            return WriteAttempt.Abandoned($"The leader changed or was lost before {leader} responded.");
        }
    }
}
