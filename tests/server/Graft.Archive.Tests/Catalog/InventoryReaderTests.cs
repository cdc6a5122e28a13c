using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive.Tests;

public sealed class InventoryReaderTests : IDisposable
{
    private readonly MemoryStore _store = new() { PageObjects = 3 };

    public void Dispose() => _store.Dispose();

    private readonly InventoryReader _reader;

    public InventoryReaderTests() => _reader = new(_store, Sample.Cluster, ArchiveKeys.None);

    [Fact]
    public async Task Entries_that_are_sealed_while_we_list_are_not_missed()
    {
        for (ulong index = 1; index <= 20; index++)
        {
            PutTail(index);
        }

        // A node seals and deletes a tail at each request that we make.
        ulong next = 1;
        _store.Before = (_, _) =>
        {
            if (next <= 20)
            {
                Seal(next);
                _store.Objects.Remove(Sample.Tail(next).ToString());
                next++;
            }
        };

        Inventory inventory = await _reader.ReadAsync(Sample.Token);

        GroupHistory history = Assert.Single(inventory.Histories);
        Assert.Empty(history.Missing);
        Assert.Equal([new IndexRange(new(1), new(20))], history.Restorable);
    }

    [Fact]
    public async Task A_tail_is_read_once()
    {
        PutTail(1);
        await _reader.ReadAsync(Sample.Token);
        PutTail(2);
        var read = new List<string>();
        _store.Before = (what, name) => read.AddRange(what == "read" ? [name] : []);

        Inventory inventory = await _reader.ReadAsync(Sample.Token);

        Assert.Equal([Sample.Tail(2).ToString()], read);
        Assert.Equal(2, inventory.Tails.Count);
    }

    [Fact]
    public async Task A_damaged_tail_is_named_and_its_entries_count_as_missing()
    {
        for (ulong index = 1; index <= 3; index++)
        {
            PutTail(index);
        }

        string damaged = Sample.Tail(2).ToString();
        _store.Objects[damaged][70] ^= 1;

        Inventory inventory = await _reader.ReadAsync(Sample.Token);

        Assert.Equal([damaged], inventory.Damaged.Select(static each => each.Object));
        MissingRestorePoints missing = Assert.Single(inventory.Histories[0].Missing);
        Assert.Equal(new IndexRange(new(2), new(3)), missing.Entries);
    }

    [Fact]
    public async Task Listing_fails_without_the_key_of_the_newest_entries()
    {
        var source = new GroupSource(_store, ArchiveKeys.None, Sample.Cluster, Sample.Group);
        PutTail(1, key: Sample.Key(1));
        PutTail(2);

        // Losing a key that only older objects use is tolerated.
        Assert.Equal(new LogIndex(2), Assert.Single(await source.ListAsync(Sample.Token)).LastLogged);

        PutTail(3, key: Sample.Key(1));
        await Sample.FailAsync(ArchiveError.WrongKey, () => source.ListAsync(Sample.Token));
    }

    [Fact]
    public async Task A_failing_store_is_not_mistaken_for_an_empty_archive()
    {
        PutTail(1);
        foreach (string call in (string[])["list", "read"])
        {
            _store.Before = (what, _) =>
            {
                if (what == call)
                {
                    throw new ArchiveException(ArchiveError.Away, "The storage is away.");
                }
            };

            await Sample.FailAsync(ArchiveError.Away, () => _reader.ReadAsync(Sample.Token));
        }
    }

    [Fact]
    public async Task Clusters_that_share_an_archive_are_found()
    {
        ClusterId[] clusters = [new(1), new(2), new(0xfff)];
        foreach (ClusterId cluster in clusters)
        {
            for (ulong number = 0; number < 5; number++)
            {
                _store.Objects[(Sample.Tail(number) with { Cluster = cluster }).ToString()] = [];
            }
        }

        _store.Objects["readme.txt"] = [];

        Assert.Equal(clusters, await InventoryReader.ListClustersAsync(_store, Sample.Token));
    }

    [Fact]
    public async Task Listing_the_clusters_fails_if_the_storage_repeats_a_page()
    {
        PutTail(1, [Sample.Command(1, 1)]);
        _store.IgnoresStart = true;

        await Assert.ThrowsAsync<ArchiveException>(() => InventoryReader.ListClustersAsync(_store, Sample.Token));
    }

    [Fact]
    public async Task A_plan_is_read_entry_by_entry_over_objects_that_overlap()
    {
        StoredEntry[] entries =
        [
            .. Enumerable.Range(1, 12).Select(static index => Sample.Command((ulong)index, index)),
        ];
        PutTail(1, entries[..5]);
        PutTail(2, entries[3..9]);
        PutTail(3, entries[9..]);

        IReadOnlyList<StoredEntry> read = await ReadPlanAsync(new(11));

        Assert.Equal(entries[..11].Select(static entry => entry.Checksum), read.Select(static entry => entry.Checksum));
    }

    [Fact]
    public async Task Entries_from_a_cloned_cluster_are_rejected()
    {
        StoredEntry[] entries = [.. Enumerable.Range(1, 9).Select(static index => Sample.Command((ulong)index, index))];

        // The copy has a different entry 5, followed by a term's first entry, which is identical in both clusters.
        StoredEntry[] copied = [Sample.Command(5, 500), Sample.NoOp(6), Sample.Command(7, 7)];
        foreach (
            (StoredEntry[] Entries, EntryMark Before) copy in ((StoredEntry[], EntryMark)[])
                [(copied, default), (copied[1..], EntryMark.Of(copied[0]))]
        )
        {
            _store.Objects.Clear();
            PutTail(1, entries[..5]);
            PutTail(2, copy.Entries, copy.Before);

            ArchiveException refused = await Sample.FailAsync(ArchiveError.Damaged, () => ReadPlanAsync(new(7)));

            Assert.Contains("Two clusters have written", refused.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Skip_markers_are_found()
    {
        PutTail(1);
        var name = new SkipName(Sample.Cluster, Sample.Group, Sample.Epoch, new(1));
        await SkipMark.WriteAsync(_store, name, ArchiveKeys.None, Sample.Token);
        await SkipMark.WriteAsync(_store, name, ArchiveKeys.None, Sample.Token);

        IReadOnlyList<SkipName> skips = (await _reader.ReadAsync(Sample.Token)).Histories[0].Skips;

        Assert.Equal([new LogIndex(1)], await SkipMark.ReadAsync(_store, skips, ArchiveKeys.None, Sample.Token));
        _store.Objects[name.ToString()][50] ^= 1;
        await Sample.FailAsync(ArchiveError.Damaged, () =>
            SkipMark.ReadAsync(_store, skips, ArchiveKeys.None, Sample.Token)
        );
    }

    private async Task<IReadOnlyList<StoredEntry>> ReadPlanAsync(LogIndex last)
    {
        Inventory inventory = await new InventoryReader(_store, Sample.Cluster, ArchiveKeys.None).ReadAsync(
            Sample.Token
        );
        GroupHistory history = inventory.Histories[0];
        using var reader = new PlanReader(_store, ArchiveKeys.None, history, history.PlanTo(last).Plan!);
        var read = new List<StoredEntry>();
        while (await reader.ReadAsync(Sample.Token) is { Count: > 0 } page)
        {
            read.AddRange(page);
        }

        return read;
    }

    private void PutTail(ulong index, ArchiveKey? key = null) =>
        PutTail(index, [Sample.Command(index, (int)index)], keys: key is null ? null : new ArchiveKeys([key]));

    private void PutTail(ulong number, StoredEntry[] entries, EntryMark before = default, ArchiveKeys? keys = null)
    {
        TailName name = Sample.Tail(number);
        LogPart part = Sample.Part(entries) with { Before = before };
        _store.Objects[name.ToString()] = LogObjectWriter.WriteTail(name, keys ?? ArchiveKeys.None, [part]).ToArray();
    }

    private void Seal(ulong index)
    {
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(
            Sample.Cluster,
            ArchiveKeys.None,
            Sample.Part(Sample.Command(index, (int)index))
        );
        _store.Objects[name.ToString()] = content.ToArray();
    }
}
