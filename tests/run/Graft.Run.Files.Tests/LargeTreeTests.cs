using System.Diagnostics;
using System.Globalization;
using Graft.Consensus;

namespace Graft.Run.Files.Tests;

/// <summary>
/// Measures one replica on the real disk. <c>GRAFT_TREE_FILES</c> sets the number of small files, and
/// <c>GRAFT_TREE_MB</c> the size of one large file.
/// </summary>
[Trait("Tier", "All")]
[Collection(nameof(LargeCommitTests))]
public sealed class LargeTreeTests(ITestOutputHelper output) : IDisposable
{
    private const int ChunkBytes = 512 << 10;

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("graft-tree-");
    private long _stepBegan = Stopwatch.GetTimestamp();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _root.Delete(recursive: true);

    [Fact]
    public async Task Memory_grows_with_the_number_of_files_and_hardly_with_their_size()
    {
        (int files, long bytes) = (Setting("GRAFT_TREE_FILES", 2000), (long)Setting("GRAFT_TREE_MB", 8) << 20);
        byte[] chunk = new byte[ChunkBytes];
        new Random(1).NextBytes(chunk);
        ulong last;
        await using (PageStateMachine first = await OpenAsync())
        {
            var log = new DirectLog(first);
            await new PageLog(log, TimeProvider.System).SwitchAsync(Token);
            PageRun run = await new PageLog(log, TimeProvider.System).BeginRunAsync(Token);
            await WriteLargeAsync(run, chunk, bytes);
            Report($"write {bytes >> 20} MiB");
            await WriteSmallAsync(run, chunk, files);
            Report($"write {files} files");
            await first.CheckpointAsync();
            last = log.Last;
        }

        long before = GC.GetTotalMemory(forceFullCollection: true);
        Report("close");
        await using PageStateMachine machine = await OpenAsync();
        Report("open");
        long used = GC.GetTotalMemory(forceFullCollection: true) - before;
        Report($"{used >> 20} MiB of memory");

        using (ITreeContent large = machine.Tree.Open(TreePath.Of("large"))!)
        {
            byte[] end = new byte[ChunkBytes];
            large.Read(bytes - ChunkBytes, end);
            Assert.True(end.AsSpan().SequenceEqual(chunk));
        }

        Assert.Equal(files + 2, machine.Tree.EntryCount);
        Assert.InRange(used, 0, (16 << 20) + (600L * files) + (bytes / 128));
        var delete = new TreeBatch(1 << 20);
        delete.TryAddDelete(TreePath.Of("large"));
        await new DirectLog(machine, last).WriteAsync(delete.Encode(machine.Run.Number), Token);
        Report("delete the large file");
        Assert.Equal(files * 100L, machine.Tree.TotalBytes);
    }

    private static int Setting(string name, int fallback) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : fallback;

    private static async Task WriteLargeAsync(PageRun run, byte[] chunk, long bytes)
    {
        ulong upload = run.NextUpload();
        for (long offset = 0; offset < bytes; offset += ChunkBytes)
        {
            TreeBatch write = run.NewBatch();
            write.TryAddWrite(upload, (uint)(offset / TreeBatch.BlockBytes), chunk);
            await run.SendAsync(write);
        }

        TreeBatch publish = run.NewBatch();
        publish.TryAddPublish(TreePath.Of("large"), default, bytes, upload, (uint)(bytes / TreeBatch.BlockBytes));
        publish.TryAddDirectory(TreePath.Of("small"), default);
        await run.SendAsync(publish);
    }

    private static async Task WriteSmallAsync(PageRun run, byte[] chunk, int files)
    {
        foreach (int[] numbers in Enumerable.Range(0, files).Chunk(1000))
        {
            TreeBatch batch = run.NewBatch();
            foreach (int number in numbers)
            {
                ulong upload = run.NextUpload();
                batch.TryAddWrite(upload, 0, chunk.AsSpan(0, 100));
                batch.TryAddPublish(TreePath.Of($"small/upload-{number}.jpg"), default, 100, upload, 1);
            }

            await run.SendAsync(batch);
        }
    }

    private async Task<PageStateMachine> OpenAsync()
    {
        var machine = new PageStateMachine(new PageOptions { Directory = _root.FullName }, TimeProvider.System);
        await machine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
        return machine;
    }

    private void Report(string step)
    {
        output.WriteLine($"{step}: {Stopwatch.GetElapsedTime(_stepBegan).TotalSeconds:F2} s");
        _stepBegan = Stopwatch.GetTimestamp();
    }
}
