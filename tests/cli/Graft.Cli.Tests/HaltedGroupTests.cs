using Graft.Consensus;
using Graft.Tests;

namespace Graft.Cli.Tests;

/// <summary>Tests skips and backups while a group other than the default one has halted on all nodes.</summary>
public sealed class HaltedGroupTests
{
    private static readonly GroupId Halted = new(101);
    private static readonly GroupId Working = new(102);
    private static readonly CancellationToken None = CancellationToken.None;

    [Fact]
    public void The_advised_command_skips_the_entry() =>
        Play(static async world =>
        {
            GraftGroup group = world.Nodes["a"].Group(Halted);
            string advice = group
                .Halted!.Message.Split('\'')
                .First(static text => text.StartsWith("graft log", StringComparison.Ordinal));
            await world.NewTerminal().ExpectAsync(2, "log", "skip", "3", "--group", "x", "-c", "b:4001");
            await world.NewTerminal().ExpectAsync(2, "log", "show", "3", "--group", "g101", "-c", "b:4001");

            await world.NewTerminal().ExpectAsync(0, [.. advice.Split(' ')[1..], "--yes", "-c", "b:4001"]);

            await world.World.UntilAsync(() => group.Halted is null, "the group resumes");
            await group.WriteAsync("after"u8.ToArray(), default, None);
        });

    [Fact]
    public void A_partial_backup_restores_the_other_groups_and_leaves_the_missing_one_empty() =>
        Play(static async world =>
        {
            using var file = new MemoryStream();
            world.Nodes["b"].Runtime.Callbacks.BackedUp += static () => Assert.Fail("A partial backup was counted.");
            await Assert.ThrowsAsync<ReadFailedException>(() => world.Nodes["b"].BackupAsync(Stream.Null, false, None));

            BackupInfo written = await world.Nodes["b"].BackupPartialAsync(file, false, None);
            file.Position = 0;
            BackupInfo read = GraftBackup.Verify(file);
            file.Position = 0;
            BackupRestorer.Restore(file, read, world.Disks["d"] = new(), seed: 9, segmentBytes: 1 << 20);
            await world.StartAsync("d");
            GraftNode joined = await world.StartAsync("e", "d");
            await joined.Group(Halted).WriteAsync("new"u8.ToArray(), default, None);

            Assert.Equal([Halted], written.MissingGroups);
            Assert.Equal([Halted], read.MissingGroups);
            Assert.Equal((2u, file.Length), (BackupFormat.DecodeHeader(file.ToArray()).Version, read.Bytes));
            Assert.Equal("new"u8.ToArray(), await ReadAsync(joined.Group(Halted)));
            Assert.Equal("kept"u8.ToArray(), await ReadAsync(joined.Group(Working)));

            // With nothing missing, older releases can restore the file.
            file.SetLength(0);
            await joined.BackupPartialAsync(file, false, None);
            Assert.Equal(1u, BackupFormat.DecodeHeader(file.ToArray()).Version);
        });

    private static async Task<byte[]> ReadAsync(GraftGroup group) =>
        (await group.QueryAsync(default, default, default, None)).Answer.ToArray();

    private static void Play(Func<MemoryCluster, Task> story) =>
        MemoryCluster.Play(async world =>
        {
            world.Others = static (_, _) => new TestMachine { Poison = "poison" };
            await world.StartThreeAsync();
            GraftGroup halted = await world.Nodes["a"].CreateGroupAsync(Halted, default, None);
            GraftGroup working = await world.Nodes["a"].CreateGroupAsync(Working, default, None);
            await working.WriteAsync("kept"u8.ToArray(), default, None);
            await halted.WriteAsync("before"u8.ToArray(), default, None);
            await Assert.ThrowsAnyAsync<GraftException>(async () =>
                await halted.WriteAsync("poison"u8.ToArray(), default, None)
            );
            await world.World.DelayAsync(TimeSpan.FromSeconds(5));
            await story(world);
        });
}
