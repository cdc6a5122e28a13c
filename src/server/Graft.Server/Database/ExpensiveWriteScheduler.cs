using System.Net;
using System.Runtime.CompilerServices;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>
/// Admits expensive writes to the log one at a time. A write is expensive if its step budget exceeds the default, or if
/// the same statements took many steps on their last run. While an expensive write runs, all other writes wait. The
/// commit of a transaction that took few steps is an ordinary write, whatever its budget.
/// </summary>
/// <remarks>
/// Clients, forwarding nodes and this node's own HTTP API are queued fairly. If ordinary writes are also arriving, the
/// next expensive write is delayed to give them time. Otherwise every ordinary write would wait for an expensive one.
/// </remarks>
/// <param name="tookLong">Returns whether a command's statements took many steps when they last ran.</param>
/// <param name="timeout">How long a write without an explicit timeout waits in the queue.</param>
/// <param name="time">The clock.</param>
internal sealed class ExpensiveWriteScheduler(
    Func<ReadOnlyMemory<byte>, bool> tookLong,
    TimeSpan timeout,
    TimeProvider time
) : IWriteTurns
{
    private const int RequestsMax = 1024;

    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(15);

    // The maximum delay after an expensive write that has the default step budget. Several such writes are often queued
    // at once, and they must finish before their clients time out.
    private static readonly TimeSpan ShortDelayMax = TimeSpan.FromMilliseconds(500);

    // A short retry delay: the write has already waited here and may queue again right away.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly FairSemaphore<string> _turns = new(1);

    // Expensive multi-part requests. Their final command doesn't carry the step budget.
    private readonly HashSet<LogIndex> _requests = [];

    // Whether an ordinary write has arrived since the last delay.
    private volatile bool _othersWrite;

    // The checksum of the last command that was admitted. A write must not be stopped on behalf of its own retry.
    private volatile uint _admitted;

    /// <summary>Counts the writes that wait here toward the running write's time limit.</summary>
    internal ActivityMonitor? Activity { get; init; }

    /// <summary>Gives each database its own scheduler, so that an expensive write delays no other database.</summary>
    internal static Func<GroupId, IWriteTurns?> PerDatabase(DatabaseHost? host, TimeSpan timeout)
    {
        ConditionalWeakTable<SqliteStateMachine, ExpensiveWriteScheduler> schedulers = [];
        return group => host?.FindMachine(group) is { } machine ? schedulers.GetOrAdd(machine, Create, timeout) : null;

        static ExpensiveWriteScheduler Create(SqliteStateMachine machine, TimeSpan timeout) =>
            new(machine.TookLong, timeout, TimeProvider.System) { Activity = machine.Activity };
    }

    public bool Needs(ReadOnlyMemory<byte> command)
    {
        long steps = SqlWire.StepBudgetOf(command, out LogIndex parts, out bool isCheap);
        bool mayBeLong = steps > SqlRequest.DefaultStepBudget && !isCheap;
        bool isLong = parts != default ? IsEndOfLong(parts, mayBeLong) : mayBeLong || tookLong(command);

        // Parts of the next expensive request don't count as ordinary writes that need a delay.
        if (!isLong && !mayBeLong && steps > 0 && !_othersWrite)
        {
            _othersWrite = true;
        }

        return isLong;
    }

    public async ValueTask<IDisposable> EnterAsync(
        ReadOnlyMemory<byte> command,
        Hello? caller,
        TimeSpan wait,
        CancellationToken cancellation
    )
    {
        using var deadline = new CancellationTokenSource(wait > TimeSpan.Zero ? wait : timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellation);
        uint checksum = Crc32C.Of(command.Span);
        int waiters = checksum == _admitted ? 0 : 1;
        Activity?.AddWaiters(waiters);
        try
        {
            await _turns.EnterAsync(NameOf(caller), either.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new OverloadedException("timed out waiting for other long-running writes to finish", Pause);
        }
        finally
        {
            Activity?.AddWaiters(-waiters);
        }

        _admitted = checksum;
        bool isUsual =
            SqlWire.StepBudgetOf(command, out LogIndex parts) <= SqlRequest.DefaultStepBudget && parts == default;
        return new Turn(this, time.GetTimestamp(), isUsual ? ShortDelayMax : DelayMax);
    }

    // Applications with the same user and address share one queue position.
    private static string NameOf(Hello? caller)
    {
        if (caller is null)
        {
            return "";
        }

        IPAddress? address = IPEndPoint.TryParse(caller.RemoteName, out IPEndPoint? endpoint) ? endpoint.Address : null;
        return caller.Node is { } node
            ? node.ToString()
            : $"{caller.Login?.Name} {LoginThrottle.AddressKeyOf(address)}";
    }

    private bool IsEndOfLong(LogIndex parts, bool isLong)
    {
        lock (_requests)
        {
            if (!isLong)
            {
                // Don't remove the entry: the command may be retried after timing out in the queue.
                return _requests.Contains(parts);
            }

            if (_requests.Count >= RequestsMax)
            {
                _requests.Clear();
            }

            _requests.Add(parts);
            return false;
        }
    }

    private async Task LeaveAsync(long began, TimeSpan maxDelay)
    {
        TimeSpan took = time.GetElapsedTime(began);
        if (_othersWrite)
        {
            _othersWrite = false;
            await Task.Delay(took < maxDelay ? took : maxDelay, time);
        }

        _turns.Leave();
    }

    private sealed class Turn(ExpensiveWriteScheduler owner, long began, TimeSpan maxDelay) : IDisposable
    {
        private bool _isOver;

        public void Dispose()
        {
            if (!Interlocked.Exchange(ref _isOver, true))
            {
                _ = owner.LeaveAsync(began, maxDelay);
            }
        }
    }
}
