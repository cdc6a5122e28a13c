using Graft.Storage;

namespace Graft.Sqlite;

/// <summary><content>The node's interface for replacing a damaged database.</content></summary>
public sealed partial class SqliteStateMachine : IRepairableStateMachine
{
    bool IRepairableStateMachine.IsDamaged => IsDiscarded || _successor is { IsDiscarded: true };

    TrackedFiles? IRepairableStateMachine.Files => _services.FilesIfOpen?.Disk.Tracking();

    async ValueTask IRepairableStateMachine.BeginRepairAsync()
    {
        bool isRetry = _services.IsRepairing;
        _services.IsRepairing = true;
        _replica?.Transactions?.Forks.Dispose();
        await _services.Writer.RunAsync(() => OpenEmpty(isRetry));
    }

    void IRepairableStateMachine.DeleteDamagedFiles() => _services.Files.DeleteFailed();

    void IRepairableStateMachine.EndRepair() => _services.IsRepairing = false;

    // Start like a new node, because the newest snapshot may precede the switch to effects.
    private void OpenEmpty(bool isRetry)
    {
        _successor?.Dispose();
        (_successor, _isRestored, _keepsReplaced) = (null, false, false);
        _replica?.Dispose();
        _services.Files.StartOver(_services.Options.TracksRebuild, isRetry);
        _replica = new EmptyReplica(_services);
        _replica.Open();
    }
}
