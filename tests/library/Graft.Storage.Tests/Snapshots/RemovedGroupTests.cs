using Graft.Consensus;
using Graft.Storage.Tests.Disks;

namespace Graft.Storage.Tests.Snapshots;

public sealed class RemovedGroupTests
{
    [Fact]
    public void A_removed_group_leaves_no_directory_on_a_real_disk()
    {
        using var directory = new TemporaryDirectory();
        SnapshotStore store = SnapshotStore.Open(new FileDisk(directory.Path), new ClusterId(1), []);
        var group = new GroupId(2);
        using (SnapshotWriter writer = store.Create(group, new Snapshot(EntryId.Of(1, 5), Membership.Of(1), new(1))))
        {
            writer.Complete();
        }

        store.Remove(group);
        store.Remove(group);

        Assert.Empty(store.ListGroups());
    }
}
