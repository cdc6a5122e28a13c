using Graft.Storage;
using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

// The cost of updating a standby.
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
}
