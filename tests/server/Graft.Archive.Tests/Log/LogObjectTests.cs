using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive.Tests;

public sealed class LogObjectTests : IDisposable
{
    private readonly MemoryStore _store = new();

    public void Dispose() => _store.Dispose();

    [Fact]
    public async Task A_tail_gives_back_the_entries_of_all_groups()
    {
        StoredEntry[] one = [Sample.NoOp(5), Sample.Command(6, seconds: 2), Sample.Command(7, seconds: 1)];
        StoredEntry[] other =
        [
            Sample.Command(900, seconds: 5, length: 3_000_000),
            Sample.Command(901, seconds: 4, length: 0),
        ];
        LogPart[] parts = [Sample.Part(one), Sample.Part(other) with { Group = new GroupId(2) }];
        TailName name = Sample.Tail(1);
        _store.Objects[name.ToString()] = LogObjectWriter.WriteTail(name, ArchiveKeys.None, parts).ToArray();

        IReadOnlyList<LogRun> runs = await LogObject.ReadRunsAsync(
            _store,
            name.ToString(),
            ArchiveKeys.None,
            Sample.Token
        );
        List<(GroupId Group, StoredEntry Entry)> read = await ReadAsync(name.ToString());

        Assert.Equal(parts.Select(static part => part.Run), runs);
        Assert.Equal([Sample.Noon.AddSeconds(2), Sample.Noon.AddSeconds(5)], runs.Select(static run => run.Time));
        Assert.Equal([.. one, .. other], read.Select(static each => each.Entry), Same);
        Assert.Equal([1, 1, 1, 2, 2], read.Select(static each => each.Group.Value));
    }

    [Fact]
    public async Task The_table_of_a_large_tail_is_read_without_the_rest()
    {
        TailName name = Sample.Tail(1);
        LogPart part = Sample.Part(Sample.Command(1, seconds: 0, length: 9_000_000));
        byte[] content = LogObjectWriter.WriteTail(name, ArchiveKeys.None, [part]).ToArray();
        _store.Objects[name.ToString()] = content;
        int reads = 0;
        _store.Before = (_, _) => reads++;

        await LogObject.ReadRunsAsync(_store, name.ToString(), ArchiveKeys.None, Sample.Token);

        Assert.Equal(1, reads);
    }

    [Fact]
    public async Task A_sealed_segment_is_named_after_its_range_and_time()
    {
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(
            Sample.Cluster,
            ArchiveKeys.None,
            Sample.Part(Sample.Command(8, 3), Sample.Command(9, 1))
        );
        _store.Objects[name.ToString()] = content.ToArray();

        Assert.Equal((8UL, 9UL, Sample.Noon.AddSeconds(3)), (name.First.Value, name.Last.Value, name.Time));
        Assert.Equal(2, (await ReadAsync(name.ToString())).Count);
    }

    [Fact]
    public async Task An_entry_with_a_wrong_checksum_is_rejected()
    {
        TailName name = Sample.Tail(1);
        StoredEntry wrong = Sample.Command(8, 3) with { Checksum = 5 };
        _store.Objects[name.ToString()] = LogObjectWriter
            .WriteTail(name, ArchiveKeys.None, [Sample.Part(wrong)])
            .ToArray();

        await Sample.FailAsync(ArchiveError.Damaged, () => ReadAsync(name.ToString()));
    }

    [Fact]
    public void The_same_entries_have_the_same_digest_and_others_do_not()
    {
        uint digest = Sample.Part(Sample.Command(8, 3), Sample.NoOp(9)).Run.Digest;

        Assert.Equal(digest, Sample.Part(Sample.Command(8, 3), Sample.NoOp(9)).Run.Digest);
        Assert.NotEqual(digest, Sample.Part(Sample.Command(8, 4), Sample.NoOp(9)).Run.Digest);
    }

    private static bool Same(StoredEntry one, StoredEntry other) =>
        (one.Id, one.Kind, one.Checksum) == (other.Id, other.Kind, other.Checksum)
        && one.Payload.Span.SequenceEqual(other.Payload.Span);

    private async Task<List<(GroupId Group, StoredEntry Entry)>> ReadAsync(string name)
    {
        using LogObject log = await LogObject.OpenAsync(_store, name, ArchiveKeys.None, Sample.Token);
        var read = new List<(GroupId, StoredEntry)>();
        while (await log.ReadAsync(Sample.Token) is { } entry)
        {
            read.Add((log.Run.Group, entry));
        }

        return read;
    }
}
