using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Archive.Tests;

public sealed class FolderStoreTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("graft-archive-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_folder_satisfies_the_store_contract()
    {
        using var store = new FolderStore(_folder, TimeProvider.System);
        await StoreContract.CheckAsync(store, Sample.Token);
    }

    [Fact]
    public async Task Many_objects_come_in_pages()
    {
        using var store = new FolderStore("memory", MemoryFolder(), new VirtualTime());
        await StoreContract.CheckPagesAsync(store, Sample.Token);
    }

    [Fact]
    public async Task File_system_internal_directories_are_ignored()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        foreach (string own in (string[])["lost+found", ".snapshot"])
        {
            disk.CreateDirectory(own);
            disk.Deny(own);
        }

        using var store = new FolderStore("disk", () => disk, new VirtualTime());
        await store.PutAsync("a", new byte[] { 1 }, Sample.Token);

        Assert.Equal("a", Assert.Single((await store.ListAsync("", "", Sample.Token)).Objects).Name);
    }

    [Fact]
    public async Task A_file_without_read_permission_fails_only_its_own_reads()
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        using var store = new DiagnosingStore(new FolderStore("disk", () => disk, new VirtualTime()));
        await store.PutAsync("a", new byte[] { 1 }, Sample.Token);
        await store.PutAsync("b", new byte[] { 1 }, Sample.Token);
        disk.Deny("a");

        ObjectPage page = await store.ListAsync("", "", Sample.Token);

        Assert.Equal(["a", "b"], page.Objects.Select(static each => each.Name));
        await Sample.FailAsync(ArchiveError.Unreadable, () => store.ReadAsync("a", 0, 1, Sample.Token));
    }

    [Fact]
    public async Task A_folder_that_is_not_there_is_not_created()
    {
        string missing = Path.Join(_folder, "mounted");
        using var store = new FolderStore(missing, TimeProvider.System);

        ArchiveException away = await Sample.FailAsync(ArchiveError.Away, () =>
            store.PutAsync("a", new byte[] { 1 }, Sample.Token)
        );

        Assert.Contains($"The archive directory {missing} does not exist", away.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(missing));
        await Sample.FailAsync(ArchiveError.Away, () => store.ListAsync("", "", Sample.Token));
    }

    [Fact]
    public async Task Nothing_is_written_to_the_mount_point_after_an_unmount()
    {
        var mounted = new MemoryDisk();
        var below = new MemoryDisk();
        IDisk there = mounted;
        using var store = new FolderStore("mounted", () => there, new VirtualTime());
        await store.PutAsync("a", new byte[] { 1 }, Sample.Token);
        await store.ListAsync("", "", Sample.Token);

        there = below;
        ArchiveException away = await Sample.FailAsync(ArchiveError.Away, () =>
            store.PutAsync("b", new byte[] { 1 }, Sample.Token)
        );
        await Sample.FailAsync(ArchiveError.Away, () => store.ListAsync("", "", Sample.Token));
        there = mounted;
        await store.PutAsync("b", new byte[] { 1 }, Sample.Token);

        Assert.Contains("Check that the disk is mounted", away.Message, StringComparison.Ordinal);
        Assert.Empty(below.ListDirectories(""));
        Assert.Equal(2, (await store.ListAsync("", "", Sample.Token)).Objects.Count);
    }

    [Fact]
    public async Task Reinitializing_an_emptied_folder_on_one_node_lets_all_nodes_use_it()
    {
        var disk = new MemoryDisk();
        using var leader = new FolderStore("shared", () => disk, new VirtualTime());
        using var follower = new FolderStore("shared", () => disk, new VirtualTime());
        await leader.PutAsync("a", new byte[] { 1 }, Sample.Token);
        await follower.ListAsync("", "", Sample.Token);
        disk = new MemoryDisk();
        ArchiveException away = await Sample.FailAsync(ArchiveError.Away, () =>
            follower.ListAsync("", "", Sample.Token)
        );

        await leader.ReinitializeAsync(Sample.Token);

        Assert.Contains("graft archive snapshot", away.Message, StringComparison.Ordinal);
        Assert.Empty((await follower.ListAsync("", "", Sample.Token)).Objects);
    }

    [Fact]
    public async Task A_folder_lists_names_in_the_same_order_as_a_bucket()
    {
        using var store = new FolderStore("memory", MemoryFolder(), new VirtualTime());
        string[] names = ["a/b-1", "a/b.x", "a/b/1", "a/b0", "a0"];
        foreach (string name in names)
        {
            await store.PutAsync(name, new byte[] { 1 }, Sample.Token);
        }

        for (int i = 0; i < names.Length; i++)
        {
            ObjectPage page = await store.ListAsync("", i == 0 ? "" : names[i - 1], Sample.Token);

            Assert.Equal(names[i..], page.Objects.Select(static each => each.Name));
        }
    }

    [Fact]
    public async Task Of_many_writers_of_one_name_one_wins()
    {
        using var one = new FolderStore(_folder, TimeProvider.System);
        using var other = new FolderStore(_folder, TimeProvider.System);
        Task<PutOutcome>[] writers =
        [
            .. Enumerable
                .Range(0, 20)
                .Select(each => (each % 2 == 0 ? one : other).PutAsync("a", new[] { (byte)each }, Sample.Token)),
        ];

        PutOutcome[] outcomes = await Task.WhenAll(writers);

        int winner = Assert.Single(outcomes.Index(), static each => each.Item == PutOutcome.Stored).Index;
        Assert.Equal([(byte)winner], (await one.ReadAsync("a", 0, 10, Sample.Token)).ToArray());
        Assert.Equal(19, outcomes.Count(static outcome => outcome == PutOutcome.Other));
    }

    // Kills the process at each disk call in turn, then cuts the power. Any subset of unflushed changes may survive.
    [Fact]
    [Trait("Tier", "All")]
    public async Task A_put_is_atomic_under_power_failure()
    {
        byte[] content = Sample.Bytes(100, seed: 1);
        bool isDone = false;
        int states = 0;
        for (long call = 1; !isDone; call++)
        {
            var disk = new SimulatedDisk(new SeededRandom(1));
            disk.DieAtCall(call);
            try
            {
                using var store = new FolderStore("disk", () => disk, new VirtualTime());
                await store.PutAsync("a/b/1", content, Sample.Token);
                isDone = true;
                disk.Die();
            }
            catch (ProcessDiedException)
            {
                // The power failure is simulated below.
            }

            for (ulong survivors = 0; survivors < 1UL << disk.PendingCount; survivors++)
            {
                SimulatedDisk after = disk.Fork();
                after.CrashKeeping(survivors);
                using var store = new FolderStore("disk", () => after, new VirtualTime());
                IReadOnlyList<StoredObject> found = (await store.ListAsync("", "", Sample.Token)).Objects;

                Assert.True(found.Count <= 1);
                Assert.True(!isDone || found.Count == 1);
                Assert.All(found, each => Assert.Equal(("a/b/1", 100L), (each.Name, each.Bytes)));
                Assert.NotEqual(PutOutcome.Other, await store.PutAsync("a/b/1", content, Sample.Token));
                Assert.Equal(content, (await store.ReadAsync("a/b/1", 0, 1000, Sample.Token)).ToArray());
                states++;
            }
        }

        Assert.True(states > 50, $"Only {states} states were tried.");
    }

    [Fact]
    public async Task A_put_after_a_flush_that_failed_makes_the_object_durable()
    {
        byte[] content = Sample.Bytes(100, seed: 1);
        for (long flush = 1; flush <= 4; flush++)
        {
            var disk = new SimulatedDisk(new SeededRandom(1));
            disk.FailCall(flush == 1 ? DiskCall.Flush : DiskCall.FlushDirectory, flush == 1 ? 1 : flush - 1);
            using var store = new FolderStore("disk", () => disk, new VirtualTime());

            await Sample.FailAsync(ArchiveError.Away, () => store.PutAsync("a/b/1", content, Sample.Token));
            await store.PutAsync("a/b/1", content, Sample.Token);
            disk.Crash(CrashMode.LoseAll);

            Assert.Equal(content, disk.ReadDurable("a/b/1"));
        }
    }

    [Theory]
    [InlineData(DiskFault.NoSpace, ArchiveError.Full, "No space left")]
    [InlineData(DiskFault.Fail, ArchiveError.Away, "Check the disk")]
    internal async Task A_failure_says_what_to_do(DiskFault fault, object error, string advice)
    {
        var disk = new SimulatedDisk(new SeededRandom(1));
        disk.FailCall(DiskCall.Write, 1, fault);
        using var store = new FolderStore("disk", () => disk, new VirtualTime());

        ArchiveException failed = await Sample.FailAsync((ArchiveError)error, () =>
            store.PutAsync("a", new byte[] { 1 }, Sample.Token)
        );

        Assert.Contains(advice, failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_disk_that_hangs_is_reported_as_slow()
    {
        using var released = new ManualResetEventSlim();
        var time = new VirtualTime();
        using var store = new FolderStore(
            "disk",
            () =>
            {
                released.Wait(Sample.Token);
                return new MemoryDisk();
            },
            time
        );

        Task<ObjectPage> list = store.ListAsync("", "", Sample.Token);
        time.MoveToNext().ForEach(static due => due());

        await Sample.FailAsync(ArchiveError.Slow, () => list);
        released.Set();
    }

    private static Func<IDisk> MemoryFolder()
    {
        var disk = new MemoryDisk();
        return () => disk;
    }
}
