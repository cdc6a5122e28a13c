using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Clears the markers of a stale or copied directory in the groups that a recovery has separated from their former
/// cluster.
/// </summary>
internal static class RecoveredDirectory
{
    /// <summary>Accepts the groups whose epoch has changed. Call once the new epoch is durable.</summary>
    internal static void Accept(IDisk disk, SurvivorState[] before, IEnumerable<SurvivorState> after)
    {
        GroupId[] changed =
        [
            .. from old in before
            join state in after on old.Group equals state.Group
            where state.Epoch != old.Epoch
            select state.Group,
        ];
        if (changed.Length == 0)
        {
            return;
        }

        Array.ForEach(changed, id => new DivergenceMarker(disk, id).ForLog().Delete());
        LastAddress.Record(disk, null);
        OutdatedMarker.RecordRecovery(
            disk,
            before.Where(static old => old.Membership.Contains(old.Node)).Select(static old => old.Group),
            changed
        );
    }
}
