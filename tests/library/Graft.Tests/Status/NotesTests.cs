using Graft.Storage;

namespace Graft.Tests;

public sealed class NotesTests
{
    [Fact]
    public void A_corrupt_snapshot_is_logged() => TestCluster.Play(1, async cluster =>
        {
            TestNode node = cluster.Nodes[0];
            var log = new TestLog();
            node.Logger = log;
            await cluster.StartAllAsync();
            await node.WriteAsync("one");
            await node.Actor.TakeSnapshotAsync();
            string file = node.Disk.ListFiles(Directory).Single();
            using (IDiskFile snapshot = node.Disk.Open($"{Directory}/{file}", DiskAccess.ReadWrite))
            {
                snapshot.Write("rot"u8, 40);
            }

            await node.WriteAsync("two");
            await node.Actor.TakeSnapshotAsync();

            await cluster.UntilAsync(() => log.Count(1220) == 1);
            Assert.Contains(file, log.Lines.Single(static line => line.Id == 1220).Text, StringComparison.Ordinal);
        });

    private const string Directory = "snapshots/0000000000000001";
}
