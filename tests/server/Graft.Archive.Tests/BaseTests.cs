using Graft.Consensus;
using Graft.Storage;

namespace Graft.Archive.Tests;

public sealed class BaseTests : IDisposable
{
    private static readonly ArchiveKeys Keys = new(Sample.Key(1));

    private readonly MemoryStore _store = new();

    public void Dispose() => _store.Dispose();

    private readonly BaseName _name = BaseName.Create(
        Sample.Cluster,
        Sample.Group,
        Sample.Epoch,
        EntryId.Of(3, 100),
        Sample.Noon
    );

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1000, 1)]
    [InlineData(3000, 3)]
    [InlineData(3001, 4)]
    public async Task A_file_comes_back_in_as_many_parts_as_it_needs(int length, int parts)
    {
        byte[] file = Sample.Bytes(length, seed: 1);

        await SendAsync(Begin(file));

        ArchivedBase whole = Assert.Single(await FindAsync());
        Assert.Equal((parts, length), (whole.Parts, whole.FileBytes));
        Assert.Equal(file, await ReadAsync(whole));
    }

    [Fact]
    public async Task Parts_that_fail_are_sent_again()
    {
        byte[] file = Sample.Bytes(3000, seed: 1);
        int calls = 0;
        _store.Before = (what, name) =>
        {
            if (what == "put" && calls++ % 2 == 0)
            {
                throw new ArchiveException(ArchiveError.Away, name);
            }
        };

        await SendAsync(Begin(file));

        Assert.Equal(file, await ReadAsync(Assert.Single(await FindAsync())));
    }

    [Fact]
    public async Task An_interrupted_upload_is_not_a_base()
    {
        BaseUpload upload = Begin(Sample.Bytes(3000, seed: 1));
        await upload.SendNextAsync(Sample.Token);
        await upload.SendNextAsync(Sample.Token);

        Inventory inventory = await new InventoryReader(_store, Sample.Cluster, Keys).ReadAsync(Sample.Token);

        Assert.False(upload.IsComplete);
        Assert.Empty(inventory.Histories);
        Assert.Equal([_name], inventory.Unfinished);
    }

    [Fact]
    public async Task A_base_with_a_missing_part_is_ignored()
    {
        await SendAsync(Begin(Sample.Bytes(3000, seed: 1)));

        _store.Objects.Remove(new BasePartName(_name, 1, BytesOfAll: null).ToString());

        Assert.Empty(await FindAsync());
    }

    [Fact]
    public async Task A_snapshot_of_a_node_arrives_bit_for_bit()
    {
        var disk = new MemoryDisk();
        SnapshotStore snapshots = SnapshotStore.Open(disk, Sample.Cluster, []);
        var place = new Snapshot(EntryId.Of(3, 100), Membership.Of(1), new(1));
        using (SnapshotWriter writer = snapshots.Create(Sample.Group, place))
        {
            writer.Write(Sample.Bytes(700_000, seed: 1));
            writer.Complete();
        }

        using SnapshotReader snapshot = snapshots.Open(Sample.Group, EntryId.Of(3, 100));
        await SendAsync(new BaseUpload(_store, _name, Keys, snapshot));

        byte[] file = new byte[snapshot.FileBytes];
        Assert.Equal(file.Length, snapshot.ReadRaw(0, file));
        Assert.Equal(file, await ReadAsync(Assert.Single(await FindAsync())));
    }

    private static async Task SendAsync(BaseUpload upload)
    {
        while (!upload.IsComplete)
        {
            try
            {
                await upload.SendNextAsync(Sample.Token);
            }
            catch (ArchiveException away) when (away.Error == ArchiveError.Away)
            {
                // Retry, as the real uploader does.
            }
        }
    }

    private BaseUpload Begin(byte[] file) =>
        new(
            _store,
            _name,
            Keys,
            file.Length,
            (offset, into) =>
            {
                int count = Math.Min(into.Length, file.Length - (int)offset);
                file.AsSpan((int)offset, count).CopyTo(into);
                return count;
            },
            partBytes: 1000
        );

    private async Task<IReadOnlyList<ArchivedBase>> FindAsync()
    {
        Inventory inventory = await new InventoryReader(_store, Sample.Cluster, Keys).ReadAsync(Sample.Token);
        return [.. inventory.Histories.SelectMany(static each => each.Bases)];
    }

    private async Task<byte[]> ReadAsync(ArchivedBase whole)
    {
        using BaseDownload download = whole.Open(_store, Keys);
        var content = new MemoryStream();
        byte[] buffer = new byte[777];
        while (await download.ReadAsync(buffer, Sample.Token) is > 0 and int count)
        {
            await content.WriteAsync(buffer.AsMemory(0, count), Sample.Token);
        }

        return content.ToArray();
    }
}
