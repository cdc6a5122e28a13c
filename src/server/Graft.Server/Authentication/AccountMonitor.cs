using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Determines the <see cref="AccountState"/> of a node. Thread-safe.</summary>
/// <remarks>
/// A follower's own log doesn't show how far behind the follower is. So after a start, a halt or a restore, the
/// accounts become current when a linearizable read completes on this node. Reading <see cref="State"/> starts that
/// read.
/// </remarks>
internal sealed class AccountMonitor(SqliteStateMachine machine, TimeProvider time)
{
    // If a leader exists, this node hears from it within one election timeout.
    private const int ElectionTimeoutsWithoutLeader = 2;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    // The read waits for a fixed index. A retry would ask for a later one, which a lagging node might never reach
    // within the default timeout.
    private static readonly TimeSpan ConfirmTimeout = TimeSpan.FromDays(1);

    private volatile GraftGroup? _group;
    private volatile int _confirmedVersion = -1;
    private long _leaderSeenAt;
    private int _isConfirming;

    internal AccountState State
    {
        get
        {
            if (!machine.KnowsAccounts)
            {
                return AccountState.Opening;
            }

            if (_group is not { } group)
            {
                return machine.IsRebuilding ? AccountState.Rebuilding : AccountState.CatchingUp;
            }

            GroupView view = group.View;
            AccountState state =
                view.IsWitness ? AccountState.Witness
                : view.Halted is not null ? AccountState.Halted
                : view.Removed is not null ? AccountState.Removed
                : view.IsRestoring ? AccountState.Restoring
                : view.Interruptions == _confirmedVersion ? AccountState.Current
                : Confirm(group, view);
            return machine.IsRebuilding && state != AccountState.Witness ? AccountState.Rebuilding : state;
        }
    }

    /// <summary>Whether the node is still opening its database or catching up for the first time.</summary>
    internal bool IsStarting =>
        _confirmedVersion < 0
        && _group is { View: { Halted: null, Removed: null, IsWitness: false } } group
        && (
            State == AccountState.Opening
            || IsAboutToBeCurrent
            || time.GetElapsedTime(Volatile.Read(ref _leaderSeenAt))
                < group.ElectionTimeout * ElectionTimeoutsWithoutLeader
        );

    private bool IsAboutToBeCurrent =>
        State switch
        {
            AccountState.CatchingUp => true,

            // A node that has just started loads its own snapshot, which is quick if the database is already on disk.
            AccountState.Restoring => _confirmedVersion < 0,
            AccountState.Rebuilding => _group?.View is { Leader: not null, Halted: null, Removed: null },
            _ => false,
        };

    /// <summary>Starts monitoring the group that replicates the accounts.</summary>
    internal void Attach(GraftGroup group)
    {
        Volatile.Write(ref _leaderSeenAt, time.GetTimestamp());
        _group = group;
    }

    /// <summary>Waits briefly while the node is catching up, which usually takes one round trip.</summary>
    internal async ValueTask WaitAsync(CancellationToken cancellationToken)
    {
        if (!IsAboutToBeCurrent)
        {
            return;
        }

        long start = time.GetTimestamp();
        do
        {
            await Task.Delay(PollInterval, time, cancellationToken);
        } while (IsAboutToBeCurrent && time.GetElapsedTime(start) < MaxWait);
    }

    private AccountState Confirm(GraftGroup group, GroupView view)
    {
        if (view.Leader is null)
        {
            // Without a leader, treat a restarted node like one that was partitioned while running. Both have every
            // account change that they ever applied, and both serve local reads.
            TimeSpan leaderless = time.GetElapsedTime(Volatile.Read(ref _leaderSeenAt));
            return leaderless >= group.ElectionTimeout * ElectionTimeoutsWithoutLeader
                ? AccountState.Current
                : AccountState.CatchingUp;
        }

        Volatile.Write(ref _leaderSeenAt, time.GetTimestamp());
        if (Interlocked.Exchange(ref _isConfirming, 1) == 0)
        {
            _ = Task.Run(() => ConfirmAsync(group, view.Interruptions), CancellationToken.None);
        }

        return AccountState.CatchingUp;
    }

    private async Task ConfirmAsync(GraftGroup group, int version)
    {
        try
        {
            await group.WaitAsync(ReadConsistency.Linearizable, ConfirmTimeout, CancellationToken.None);
            machine.EndRebuild();
            _confirmedVersion = version;
        }
        catch (Exception failure) when (failure is GraftException or OperationCanceledException)
        {
            // The next use of State tries again.
            await Task.Delay(RetryDelay, time, CancellationToken.None);
        }
        finally
        {
            Volatile.Write(ref _isConfirming, 0);
        }
    }
}
