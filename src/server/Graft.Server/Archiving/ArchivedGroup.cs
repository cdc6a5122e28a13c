using Graft.Archive;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Server;

/// <summary>Exposes one of this node's groups to the archiver.</summary>
internal sealed class ArchivedGroup(
    GraftNode node,
    GraftGroup group,
    Func<ReadOnlyMemory<byte>, bool> changesLibrary,
    Func<string?> findDamage,
    ApplicationCheck? check,
    TimeProvider time
) : IArchivedGroup
{
    private static readonly TimeSpan DurablePause = TimeSpan.FromMilliseconds(20);

    public GroupId Id => group.Id;

    public Epoch Epoch => group.Members.Epoch;

    public bool IsLeader => group.IsElected;

    public string? Damage => check?.Damage ?? findDamage();

    public int BaseRank
    {
        get
        {
            // Members take turns writing base snapshots, in order of node ID. The leader is the busiest and goes last.
            NodeId? leader = group.Leader;
            bool isLeader = leader == node.Id;
            int before = 0;
            foreach (Member member in group.Members.Members)
            {
                before +=
                    !member.IsWitness
                    && member.Id != node.Id
                    && member.Id != leader
                    && (isLeader || member.Id.Value < node.Id.Value)
                        ? 1
                        : 0;
            }

            return before;
        }
    }

    /// <summary>
    /// Whether this node holds the group's state and full entries. False for a witness and for a removed node.
    /// </summary>
    internal bool HasFullData => group.Members.Find(node.Id) is { IsWitness: false };

    /// <summary>Whether no other member, voter or learner, holds the group's state.</summary>
    internal bool IsOnlyCopy => group.Members.Members.ToArray().All(member => member.IsWitness || member.Id == node.Id);

    public bool ChangesLibrary(in StoredEntry entry) =>
        entry.Kind == EntryKind.Command
        && EntryEnvelope.TryReadCommand(entry.Payload, out ReadOnlyMemory<byte> command)
        && changesLibrary(command);

    public Task<EntryPage> ReadAsync(LogIndex first, int bytesMax, CancellationToken cancellation) =>
        group.ReadEntriesAsync(first, bytesMax, cancellation);

    public async Task<LogIndex> FindStartAsync(CancellationToken cancellation) =>
        (await group.StatusAsync().WaitAsync(cancellation)).Raft?.LogStart.Index
        ?? throw new RejectedException(RejectReason.Stopping, "The group has stopped on this node.");

    public async Task<LogIndex> ConfirmAsync(CancellationToken cancellation)
    {
        LogIndex committed = (await group.WaitAsync(cancellation: cancellation)).Applied;

        // Entries committed by a quorum may not be durable on this node's own disk yet.
        while ((await group.ReadEntriesAsync(new(ulong.MaxValue), 1, cancellation)).Committed < committed)
        {
            await Task.Delay(DurablePause, time, cancellation);
        }

        return committed;
    }

    public Task<SnapshotReader?> OpenSnapshotAsync() => group.OpenSnapshotAsync();

    public async Task<SnapshotReader?> TakeSnapshotAsync(CancellationToken cancellation)
    {
        await group.TakeSnapshotAsync().WaitAsync(cancellation);
        SnapshotReader? snapshot = await group.OpenSnapshotAsync();
        try
        {
            // The check follows the snapshot, so it also covers commits made while the snapshot was being taken.
            if (check is not null && await check.CheckAsync(cancellation) is { } damage)
            {
                throw new ArchiveException(
                    ArchiveError.Failed,
                    $"The archive keeps its last intact base snapshot instead. {damage}"
                );
            }

            return snapshot;
        }
        catch
        {
            snapshot?.Dispose();
            throw;
        }
    }
}
