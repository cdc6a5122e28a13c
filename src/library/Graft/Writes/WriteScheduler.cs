using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Submits commands to their group. On the leader, expensive commands first wait for their turn.</summary>
/// <param name="shared">Identifies and schedules expensive commands, or null if no command waits.</param>
/// <param name="own">Returns the scheduler of a group that has its own.</param>
internal sealed class WriteScheduler(IWriteTurns? shared, Func<GroupId, IWriteTurns?>? own = null)
{
    private const int NumbersKept = 1024;

    // How long an expensive command with an unknown outcome may hold up other expensive commands while we wait for it
    // to be applied.
    private static readonly TimeSpan DoubtMax = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();

    // The session sequence numbers of commands that have had their turn. Clients retry every few seconds, and a retry
    // only returns the first attempt's result, so needs no turn.
    private readonly HashSet<(ulong Session, ulong Sequence)> _numbers = [];
    private readonly Queue<(ulong Session, ulong Sequence)> _oldest = new();

    /// <summary>Accepts a command for the log.</summary>
    /// <param name="group">The group.</param>
    /// <param name="command">The command. The bytes must not be modified afterwards.</param>
    /// <param name="options">The timeout and session.</param>
    /// <param name="caller">See <see cref="IWriteTurns.EnterAsync"/>.</param>
    /// <param name="hops">The number of times the command was forwarded.</param>
    /// <param name="cancellation">Cancels the wait, but not the command.</param>
    /// <inheritdoc cref="GraftGroup.WriteAsync" path="/exception"/>
    internal ValueTask<WriteResult> WriteAsync(
        GroupActor group,
        ReadOnlyMemory<byte> command,
        in WriteOptions options,
        Hello? caller,
        byte hops,
        CancellationToken cancellation
    ) =>
        group.WriteLock?.Expand(command) is { } expanding
            ? CommitByReferenceAsync(group, command, expanding, options, caller, hops, cancellation)
            : ScheduleAsync(group, command, options, caller, hops, cancellation);

    private async ValueTask<WriteResult> CommitByReferenceAsync(
        GroupActor group,
        ReadOnlyMemory<byte> reference,
        ValueTask<ExpandedCommit> expanding,
        WriteOptions options,
        Hello? caller,
        byte hops,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        Instant deadline = group.Now + (options.Timeout > TimeSpan.Zero ? options.Timeout : group.DefaultTimeout);
        ExpandedCommit commit = await expanding;
        WriteResult result;
        try
        {
            result = await SendAsync(commit.Command);
        }
        catch (RejectedException rejected) when (rejected.Reason == RejectReason.TooLarge)
        {
            // The client may send the commit in parts, under other numbers, only once no attempt of this write can
            // commit. The unexpanded reference gets an earlier attempt's result, or a rejection that proves this.
            result = await SendAsync(reference);
        }

        commit.Settle?.Invoke(result);
        return result;

        ValueTask<WriteResult> SendAsync(ReadOnlyMemory<byte> command)
        {
            var left = new TimeSpan(Math.Max(1, (deadline - group.Now).Ticks));
            return ScheduleAsync(group, command, options with { Timeout = left }, caller, hops, cancellation);
        }
    }

    private async ValueTask<WriteResult> WriteHeldAsync(
        GroupActor group,
        HeldCommand held,
        WriteOptions options,
        Hello? caller,
        byte hops,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        try
        {
            return await ScheduleAsync(group, held.Handle, options, caller, hops, cancellation);
        }
        finally
        {
            held.Release();
        }
    }

    private ValueTask<WriteResult> ScheduleAsync(
        GroupActor group,
        ReadOnlyMemory<byte> command,
        in WriteOptions options,
        Hello? caller,
        byte hops,
        CancellationToken cancellation
    )
    {
        if (
            command.Length > group.CommandBytesMax
            && group.View.Role == Role.Leader
            && group.WriteLock?.HoldCommand(command) is { } held
        )
        {
            return WriteHeldAsync(group, held, options, caller, hops, cancellation);
        }

        command = group.Admit(command, options, isFromNode: caller?.Node is not null);
        IWriteTurns? turns = own?.Invoke(group.Id) ?? shared;
        bool mayEnter = group.View.Role == Role.Leader && command.Length <= group.CommandBytesMax;

        // The turn may belong to a write that waits for the holder of the write lock.
        return
            turns is not null
            && mayEnter
            && turns.Needs(command)
            && !HadTurn(options)
            && group.WriteLock?.IsHolders(command) != true
            ? WriteInTurnAsync(turns, group, command, options, caller, hops, cancellation)
            : group.WriteAsync(WriteForm.Command, command, options, cancellation, hops);
    }

    private async ValueTask<WriteResult> WriteInTurnAsync(
        IWriteTurns turns,
        GroupActor group,
        ReadOnlyMemory<byte> command,
        WriteOptions options,
        Hello? caller,
        byte hops,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        Instant deadline = group.Now + (options.Timeout > TimeSpan.Zero ? options.Timeout : group.DefaultTimeout);
        IDisposable turn = await turns.EnterAsync(command, caller, options.Timeout, cancellation);
        RecordTurn(options);

        // The wait for the turn counts toward the timeout. The group rejects a command that has already expired.
        TimeSpan left = deadline - group.Now;
        options = options with { Timeout = left > TimeSpan.Zero ? left : TimeSpan.FromTicks(1) };

        // If the caller cancels, the command continues and keeps the turn.
        Task<WriteResult> writing = SubmitAsync(group, command, options, hops);
        _ = LeaveAsync(group, writing, options, turn);
        return await writing.WaitAsync(cancellation);
    }

    private static async Task<WriteResult> SubmitAsync(
        GroupActor group,
        ReadOnlyMemory<byte> command,
        WriteOptions options,
        byte hops
    ) => await group.WriteAsync(WriteForm.Command, command, options, CancellationToken.None, hops);

    private bool HadTurn(in WriteOptions options)
    {
        lock (_gate)
        {
            return options.Session != 0 && _numbers.Contains((options.Session, options.Sequence));
        }
    }

    private void RecordTurn(in WriteOptions options)
    {
        lock (_gate)
        {
            if (options.Session == 0 || !_numbers.Add((options.Session, options.Sequence)))
            {
                return;
            }

            _oldest.Enqueue((options.Session, options.Sequence));
            if (_oldest.Count > NumbersKept)
            {
                _numbers.Remove(_oldest.Dequeue());
            }
        }
    }

    private void ForgetTurn(in WriteOptions options)
    {
        lock (_gate)
        {
            _numbers.Remove((options.Session, options.Sequence));
        }
    }

    private async Task LeaveAsync(GroupActor group, Task<WriteResult> writing, WriteOptions options, IDisposable turn)
    {
        try
        {
            await writing;
        }
        catch (RejectedException)
        {
            // The command isn't in the log, so a retry needs a turn too.
            ForgetTurn(options);
        }
        catch (UnknownOutcomeException unknown) when (unknown.Write.Entry != default)
        {
            await UntilAppliedAsync(group, unknown.Write.Entry.Index);
        }
        catch (UnknownOutcomeException) when (group.Execution is { ReplicatesEffects: true })
        {
            await UntilExecutedAsync(group);
        }
        catch (Exception exception)
            when (exception is GraftException or ApplyHaltedException or OperationCanceledException)
        {
            // The caller receives this exception.
        }
        finally
        {
            turn.Dispose();
        }
    }

    // An execution outlives its call. A keep-alive for no session takes the same queue, and so completes afterwards.
    private static async Task UntilExecutedAsync(GroupActor group)
    {
        try
        {
            var options = new WriteOptions { Timeout = DoubtMax, IsNeverHeld = true };
            await group.WriteAsync(WriteForm.KeepAlive, default, options, CancellationToken.None);
        }
        catch (GraftException)
        {
            // The keep-alive was applied and found no session, the wait timed out, or leadership was lost.
        }
    }

    private static async Task UntilAppliedAsync(GroupActor group, LogIndex index)
    {
        try
        {
            await group.ReadAsync(ReadConsistency.AtLeast(index), query: null, DoubtMax, CancellationToken.None);
        }
        catch (Exception exception)
            when (exception is GraftException or ApplyHaltedException or OperationCanceledException)
        {
            // The wait timed out, this node has stopped applying, or another node is the leader.
        }
    }
}
