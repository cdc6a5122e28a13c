using Graft.Consensus;

namespace Graft;

/// <summary>
/// Makes this node's <see cref="PeerRow"/> agree with its options, and runs <see cref="ListedMembers"/>, once per
/// start.
/// </summary>
internal sealed class PeerOrigin(NodeRuntime runtime, NodeOptions options, ListedMembers listed)
{
    // A cluster that rejects writes, as with full disks, must not keep the node from serving reads.
    private const int AttemptsMax = 3;

    private volatile int _attempts;
    private volatile bool _isRecorded;

    /// <summary>Why readiness must wait, or null. A witness can't read the row, so it always writes it.</summary>
    internal string? Pending =>
        _attempts < AttemptsMax && (IsOutdated || listed.IsPending)
            ? "The node has not recorded its Peers option yet."
            : null;

    private bool IsOutdated =>
        !_isRecorded
        && runtime.Find(GraftNode.DefaultGroup) is { View.Removed: null } first
        && first.PeerNodes.Contains(Self) != UsesPeers;

    private bool UsesPeers => options.Peers.Count > 0;

    private NodeId Self => runtime.Identity.Node;

    /// <summary>Writes or erases the rows if necessary.</summary>
    /// <param name="isRetry">Whether the call is for the attempts that readiness no longer waits for.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    internal async Task RecordAsync(bool isRetry, CancellationToken cancellationToken)
    {
        if (
            isRetry != (_attempts >= AttemptsMax)
            || !(IsOutdated || listed.IsPending)
            || runtime.Find(GraftNode.DefaultGroup) is not { View: { Leader: not null } view } first
            || !view.Membership.Contains(Self)
            || (view.Halted is null && (!first.HasReplayed || !view.IsMembershipApplied))
        )
        {
            return;
        }

        try
        {
            if (IsOutdated)
            {
                await first.WriteAsync(
                    WriteForm.Announce,
                    AddressBook.Encode(PeerRow.KeyOf(Self), UsesPeers ? PeerRow.Text : ""),
                    new WriteOptions { Timeout = MemberQueries.Timeout },
                    cancellationToken
                );
                _isRecorded = true;
            }

            if (listed.IsPending && !await listed.TryRecordAsync(first, cancellationToken))
            {
                _attempts++;
            }
        }
        catch (GraftException)
        {
            _attempts++;
        }
    }
}
