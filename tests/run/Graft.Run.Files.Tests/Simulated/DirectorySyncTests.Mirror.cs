using Graft.Storage;
using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// Updates of a standby.
public sealed partial class DirectorySyncTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_standby_reads_only_the_blocks_that_changed_since_its_copy(bool isRenamed)
    {
        var standby = new ModelFileSystem(_clock);
        using var manifest = new FileManifest(new MemoryDisk());
        var mirror = new TreeMirror(
            new SyncContext([TreePath.Of("r")], standby, _log.Machine.Tree, manifest, static (_, _) => false, _clock)
            {
                SmallFileBytes = Small,
            }
        );
        ModelInode file = Write(_files.Root, [.. Enumerable.Repeat((byte)1, 20 * Small)]);
        await CommitAsync();
        mirror.CompareAll(CancellationToken.None);
        ModelInode copy = standby.Find(file.Path)!;

        _files.Write(file, [.. file.Data.AsSpan(0, Small), 2, .. file.Data.AsSpan(Small + 1)]);
        await CommitAsync();
        _files.Write(file, file.Data[..^5000]);
        await CommitAsync();
        _files.Write(file, [.. file.Data, .. new byte[9000], 3]);
        if (isRenamed)
        {
            _files.Rename(file, _files.Root, "rotated");
            Write(_files.Root, [4]);
        }

        await CommitAsync();
        mirror.Update(CancellationToken.None);

        Assert.Same(copy, standby.Find(file.Path));
        Assert.Equal(file.Data, copy.Data);
        Assert.InRange(standby.ReadBytes, 1, 4 * TreeBatch.BlockBytes);
    }

    [Theory]
    [InlineData("deleted", true)]
    [InlineData("deleted", false)]
    [InlineData("overwritten", true)]
    [InlineData("overwritten", false)]
    [InlineData("patched", true)]
    [InlineData("patched", false)]
    [InlineData("renamed", true)]
    [InlineData("directory", true)]
    public async Task A_standby_moves_a_file_aside_if_a_recovery_has_lost_its_publication(string change, bool isLost)
    {
        var standby = new ModelFileSystem(_clock);
        using var manifest = new FileManifest(new MemoryDisk());
        SyncContext context = _context with { Local = standby, Manifest = manifest };
        ModelInode survivor = Write(_files.Root, [1], "survivor");
        await CommitAsync();
        ulong kept = Tree.LastIndex;
        ModelInode file = change is "patched" or "renamed" ? WriteLarge(_files.Root, "file") : Write(_files.Root, [2]);
        await CommitAsync();
        (byte[] contents, ulong lost) = (file.Data, Tree.LastIndex);
        var mirror = new TreeMirror(context with { IsLostEntry = index => isLost && index > kept && index <= lost });
        mirror.CompareAll(CancellationToken.None);

        _clock.Advance(TimeSpan.FromSeconds(1));
        _files.Delete(survivor);
        _files.Write(file, [.. file.Data, 3]);
        if (change == "renamed")
        {
            _files.Rename(file, _files.Root, "other");
        }
        else if (change is "deleted" or "directory")
        {
            _files.Delete(file);
            _ = change == "directory" ? AddDirectory("file") : null;
        }

        await CommitAsync();
        mirror.Update(CancellationToken.None);

        Assert.Equal(isLost ? 1 : 0, standby.Aside.Count);
        Assert.All(standby.Aside, each => Assert.Equal(contents, each.File.Data));
        Assert.Equal(_files.Walk().Select(Describe).Order(), standby.Walk().Select(Describe).Order());

        static string Describe(ModelInode each) => $"{each.Path} {each.Data.Length}";
    }

    [Fact]
    public async Task A_machine_whose_replica_lacks_a_publication_keeps_the_file_and_raises_an_alert()
    {
        Write(_files.Root, [1]);
        await CommitAsync();
        await using LocalPageLog older = await LocalPageLog.OpenAsync(_clock);
        PageRun run = await older.BeginRunAsync();
        TreeBatch batch = run.NewBatch();
        batch.TryAddDirectory(_context.Roots[0], _files.Stat(_context.Roots[0]).Attributes);
        await run.SendAsync(batch);
        await _sync.EndAsync(mayFlush: false, CancellationToken.None);

        new TreeMirror(_context with { Tree = older.Machine.Tree }).CompareAll(CancellationToken.None);

        (ModelInode file, bool isUnconfirmed) = Assert.Single(_files.Aside);
        Assert.Equal([1], file.Data);
        Assert.False(isUnconfirmed);
    }
}
