using Graft.Tests.Support;

namespace Graft.Archive.Tests;

/// <summary>Tests, in virtual time, the erasure of a dropped database while its cluster is running.</summary>
public sealed class DatabaseEraserTests : IDisposable
{
    private readonly MemoryStore _store = new();

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public void Only_the_erased_database_disappears_and_no_node_reports_or_repairs_that(bool hasKey, bool isForced)
    {
        ArchiveKeys keys = hasKey ? new(Sample.Key(1)) : ArchiveKeys.None;
        Play(keys, isForced, async (world, cluster, gone, kept) =>
        {
            Assert.NotEmpty((await (await OpenAsync(gone, keys)).FindAsync(Sample.Token)).Tails);
            Task<DatabaseEraser.Contents> erasing = EraseAsync(world, gone, keys);
            for (int second = 0; second < 90; second++)
            {
                await world.DelayAsync(TimeSpan.FromSeconds(1));
                Assert.Empty(cluster.Troubles);
            }

            Assert.True((await erasing).IsEmpty);
            await cluster.RestartAsync(2, keys: keys);
            await world.DelayAsync(TimeSpan.FromSeconds(30));
            await ExpectErasedAsync(gone, keys, cluster, kept);
            Assert.All(_store.Objects.Values, content => Assert.Equal(hasKey, ObjectHeader.NamesKey(content)));
            Assert.All(cluster.Members, member =>
            {
                Assert.Null(member.Archiver.Dropped.Loss ?? member.History.Loss);
                Assert.Equal(0, member.Archiver.Repairs);
            });
        });
    }

    [Fact]
    public void A_node_that_checks_the_database_before_it_lists_the_markers_again_reports_no_loss() =>
        Play(ArchiveKeys.None, isForced: false, async (world, cluster, gone, kept) =>
        {
            await EraseAsync(world, gone, ArchiveKeys.None);

            // A loss makes the nodes check all dropped databases.
            _store.Objects.Remove(_store.Objects.Keys.Last(static name => ObjectName.Parse(name) is TailName));
            await world.DelayAsync(TimeSpan.FromSeconds(90));

            Assert.NotEqual(0, cluster[0].Archiver.Repairs);
            Assert.All(cluster.Members, static member => Assert.Null(member.Archiver.Dropped.Loss));
            await ExpectErasedAsync(gone, ArchiveKeys.None, cluster, kept);
        });

    [Fact]
    public void An_erasure_that_is_interrupted_after_each_change_finishes_and_harms_no_other_database() =>
        Play(ArchiveKeys.None, isForced: false, async (world, cluster, gone, kept) =>
        {
            await cluster.DisposeAsync();
            int attempts = 0;

            for (bool isDone = false; !isDone; attempts++)
            {
                string[] before = [.. _store.Objects.Keys];
                _store.Before = (_, _) =>
                {
                    if (!before.SequenceEqual(_store.Objects.Keys, StringComparer.Ordinal))
                    {
                        throw new ArchiveException(ArchiveError.Away, "The connection was lost.");
                    }
                };
                isDone = await Record.ExceptionAsync(() => EraseAsync(world, gone, ArchiveKeys.None)) is null;
                _store.Before = static (_, _) => { };
                Assert.True((await FindAsync(gone)).IsErased);
                await ExpectRestorableAsync(ArchiveKeys.None, cluster, kept);
                Assert.InRange(attempts, 0, 40);
            }

            Assert.InRange(attempts, 6, 40);
            await ExpectErasedAsync(gone, ArchiveKeys.None, cluster, kept);
        });

    [Fact]
    public void A_leader_deletes_an_object_that_arrives_after_the_erasure() =>
        Play(ArchiveKeys.None, isForced: false, async (world, cluster, gone, kept) =>
        {
            (string name, byte[] content) = _store.Objects.First(each =>
                ObjectName.Parse(each.Key) is LogName segment && segment.Group == gone.Id
            );
            await EraseAsync(world, gone, ArchiveKeys.None);

            _store.Objects[name] = content;
            cluster.Lead(1);
            await world.DelayAsync(TimeSpan.FromSeconds(10));

            await ExpectErasedAsync(gone, ArchiveKeys.None, kept);
        });

    [Fact]
    public void A_missing_or_wrong_key_is_refused_and_tails_with_a_missing_older_key_are_reported() =>
        Play(new(Sample.Key(1)), isForced: false, async (world, cluster, gone, _) =>
        {
            await cluster.DisposeAsync();
            await Sample.FailAsync(ArchiveError.WrongKey, () => OpenAsync(gone, ArchiveKeys.None));
            await Sample.FailAsync(ArchiveError.WrongKey, () => OpenAsync(gone, new(Sample.Key(2))));
            var rotated = new TailName(Sample.Cluster, cluster.Now + TimeSpan.FromSeconds(1), new(2), 1);
            LogPart part = new(cluster.Id, cluster.Epoch, default, [cluster.Log[^1]]);
            _store.Objects[$"{rotated}"] = LogObjectWriter.WriteTail(rotated, new(Sample.Key(2)), [part]).ToArray();

            DatabaseEraser.Contents left = await EraseAsync(world, gone, new(Sample.Key(2)));

            Assert.NotEmpty(left.Unreadable);
            Assert.True((await EraseAsync(world, gone, new(Sample.Key(2), Sample.Key(1)))).IsEmpty);
        });

    [Fact]
    public void The_copy_of_an_unencrypted_tail_gets_the_key_of_the_nodes_and_not_that_of_the_caller() =>
        Play(ArchiveKeys.None, isForced: false, async (world, cluster, gone, kept) =>
        {
            await cluster.DisposeAsync();
            var ofNodes = new ArchiveKeys(Sample.Key(1));
            var marker = new EncryptionMarkerName(Sample.Cluster, 1, IsOn: true);
            using var writer = new ObjectWriter(marker, ofNodes);
            _store.Objects[$"{marker}"] = writer.Complete().ToArray();
            string[] earlier = [.. _store.Objects.Keys];

            await EraseAsync(world, gone, new(Sample.Key(2), Sample.Key(1)) { AcceptsPlain = true });

            await ExpectErasedAsync(gone, ofNodes.AcceptingPlain(), cluster, kept);
            Assert.All(_store.Objects.Keys.Except(earlier), name =>
                Assert.True(ObjectHeader.NamesKey(_store.Objects[name]), name)
            );
        });

    private async Task<ArchivedDatabase> FindAsync(ArchivedCluster database) =>
        Assert.Single(await ArchivedDatabase.ListAsync(_store, Sample.Cluster, null, Sample.Token), each =>
            each.Group == database.Id
        );

    private async Task<DatabaseEraser> OpenAsync(ArchivedCluster database, ArchiveKeys keys) =>
        await DatabaseEraser.OpenAsync(new(_store, Sample.Cluster, keys), await FindAsync(database), Sample.Token);

    private async Task<DatabaseEraser.Contents> EraseAsync(
        WorldContext world,
        ArchivedCluster database,
        ArchiveKeys keys
    ) => await (await OpenAsync(database, keys)).RunAsync(world.Time, Sample.Token);

    private async Task ExpectErasedAsync(ArchivedCluster gone, ArchiveKeys keys, params ArchivedCluster[] others)
    {
        Inventory found = await new InventoryReader(_store, Sample.Cluster, keys).ReadAsync(Sample.Token);
        Assert.DoesNotContain(found.Histories, each => each.Group == gone.Id);
        Assert.Empty(found.Damaged);
        Assert.Equal(0UL, Assert.Single((await FindAsync(gone)).Markers).NameHash);
        await ExpectRestorableAsync(keys, others);
    }

    private async Task ExpectRestorableAsync(ArchiveKeys keys, params ArchivedCluster[] databases)
    {
        foreach (ArchivedCluster each in databases)
        {
            var source = new GroupSource(_store, keys, Sample.Cluster, each.Id);
            Assert.Equal(
                new IndexRange(new(1), each.Last),
                Assert.Single(Assert.Single(await source.ListAsync(Sample.Token)).Logged)
            );
        }
    }

    // One node leads all groups, so its tails mix them. A successor has taken the dropped database's name.
    private void Play(
        ArchiveKeys keys,
        bool isForced,
        Func<WorldContext, ArchivedCluster, ArchivedCluster, ArchivedCluster, Task> story
    ) =>
        WorldContext.Run(
            1,
            async world =>
            {
                await using var cluster = new ArchivedCluster(_store, world.Time, seed: 1);
                await cluster.DisposeAsync();
                Array.ForEach([0, 1, 2], node => cluster.Start(node, keys: keys));
                ArchivedCluster gone = cluster.Create("shop", 0);
                for (int round = 0; round < 4; round++)
                {
                    ArchivedCluster[] writers = round == 1 ? [gone] : [gone, cluster];
                    Array.ForEach(writers, static each => each.Write());
                    await world.DelayAsync(TimeSpan.FromSeconds(3));
                }

                await (isForced ? Task.CompletedTask : cluster[0].Archiver.SealForDropAsync(gone.On(0), Sample.Token));
                gone.IsDeleted = true;
                ArchivedCluster kept = cluster.Create("shop", 0);
                await world.DelayAsync(TimeSpan.FromSeconds(40));
                await story(world, cluster, gone, kept);
            },
            TimeSpan.FromDays(1)
        );
}
