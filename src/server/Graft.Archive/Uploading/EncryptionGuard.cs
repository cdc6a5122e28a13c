using Graft.Consensus;

namespace Graft.Archive;

/// <summary>Keeps a node without a key from changing an encrypted archive. All of a node's uploads use it.</summary>
/// <remarks>
/// <para>
/// A node with a key records in the archive that encryption is on, so the record also reaches new nodes and outlasts
/// the nodes that had the key. Only <see cref="TurnOffAsync"/> revokes it.
/// </para>
/// <para>Thread-safe: concurrent checks at worst repeat requests.</para>
/// </remarks>
internal sealed class EncryptionGuard : IArchiveStore
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(10);

    private readonly ArchiveLocation _archive;
    private readonly GroupId _main;
    private readonly ArchiveNotesFile _note;
    private readonly TimeProvider _time;
    private volatile Refusal? _blocked;
    private volatile Check? _checked;
    private long _encryptedReads;

    /// <param name="archive">The archive, with the unguarded store, which the caller disposes.</param>
    /// <param name="main">The default group, or the group of a <c>graft run</c> application.</param>
    /// <param name="note">Records that the archive is encrypted, in case the archive loses its objects.</param>
    /// <param name="time">The clock.</param>
    internal EncryptionGuard(ArchiveLocation archive, GroupId main, ArchiveNotesFile note, TimeProvider time)
    {
        (_archive, _main, _note, _time) = (archive, main, note, time);
        Record(isEncrypted: HasKey || note.Read(main).Count > 0);
    }

    public string Location => _archive.Store.Location;

    /// <summary>Why this node uploads nothing, or null if no reason is known.</summary>
    internal Refusal? Blocked => _blocked;

    private bool HasKey => _archive.Keys.Current is not null;

    public async Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        // Another node can get a key at any time. Reading the next marker costs a tenth of a listing.
        Check last = await DemandAsync(cancellation);
        if (!HasKey && await ExistsAsync(new(_archive.Cluster, last.Number + 1, IsOn: true), cancellation))
        {
            Record(isEncrypted: true);
            await DemandAsync(cancellation);
        }

        return await _archive.Store.PutAsync(name, content, cancellation);
    }

    public async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        await DemandAsync(cancellation);
        await _archive.Store.DeleteAsync(name, cancellation);
    }

    public async Task<ReadOnlyMemory<byte>> ReadAsync(
        string name,
        long offset,
        int count,
        CancellationToken cancellation
    )
    {
        // A new leader reads the newest objects before its first upload. They may come from a node of release 0.6.0,
        // which encrypts without writing a marker.
        ReadOnlyMemory<byte> bytes = await _archive.Store.ReadAsync(name, offset, count, cancellation);
        if (!HasKey && offset == 0 && ObjectHeader.NamesKey(bytes.Span))
        {
            Interlocked.Increment(ref _encryptedReads);
        }

        return bytes;
    }

    public Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation) =>
        _archive.Store.ListAsync(prefix, after, cancellation);

    public Task ReinitializeAsync(CancellationToken cancellation) => _archive.Store.ReinitializeAsync(cancellation);

    public void Dispose() { }

    /// <summary>Updates <see cref="Blocked"/>, or a missing marker, if a check is due.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task<Check> PollAsync(CancellationToken cancellation)
    {
        long reads = Interlocked.Read(ref _encryptedReads);
        if (
            _blocked is null
            && _checked is { } last
            && last.EncryptedReads == reads
            && _time.GetElapsedTime(last.At) < CheckInterval
        )
        {
            return last;
        }

        EncryptionMarkerName? marker = await FindMarkerAsync(cancellation);
        if (!HasKey)
        {
            // Without a marker, the objects are inspected again only after this node has read an encrypted one.
            Record(
                marker?.IsOn
                    ?? (
                        _blocked is not null
                        || (_checked?.EncryptedReads != reads && await IsImplicitlyOnAsync(cancellation))
                    )
            );
        }
        else if (marker is not { IsOn: true })
        {
            marker = await WriteMarkerAsync(marker, isOn: true, cancellation);
        }

        return _checked = new(marker?.Number ?? 0, reads, _time.GetTimestamp());
    }

    /// <summary>Completes if this node may change the archive.</summary>
    /// <exception cref="ArchiveException">The archive needs a key, or the storage doesn't respond.</exception>
    internal async Task<Check> DemandAsync(CancellationToken cancellation)
    {
        Check check = await PollAsync(cancellation);
        return _blocked is { } blocked ? throw new ArchiveException(ArchiveError.Refused, blocked.Why) : check;
    }

    /// <summary>Allows unencrypted uploads by all nodes. Call only on an operator's request.</summary>
    /// <exception cref="ArchiveException">The marker wasn't stored.</exception>
    internal async Task TurnOffAsync(CancellationToken cancellation)
    {
        await ReinitializeAsync(cancellation);
        if (await FindMarkerAsync(cancellation) is var marker and not { IsOn: false })
        {
            await WriteMarkerAsync(marker, isOn: false, cancellation);
        }

        _checked = null;
    }

    private Task<EncryptionMarkerName?> FindMarkerAsync(CancellationToken cancellation) =>
        ArchiveEncryption.FindMarkerAsync(_archive.Store, _archive.Cluster, cancellation);

    private async Task<EncryptionMarkerName> WriteMarkerAsync(
        EncryptionMarkerName? previous,
        bool isOn,
        CancellationToken cancellation
    )
    {
        var name = new EncryptionMarkerName(_archive.Cluster, (previous?.Number ?? 0) + 1, isOn);
        using var writer = new ObjectWriter(name, _archive.Keys);
        await _archive.Store.PutAsync($"{name}", writer.Complete(), cancellation);
        return name;
    }

    private async Task<bool> ExistsAsync(EncryptionMarkerName marker, CancellationToken cancellation)
    {
        try
        {
            await _archive.Store.ReadAsync($"{marker}", 0, 1, cancellation);
            return true;
        }
        catch (ArchiveException missing) when (missing.Error == ArchiveError.NotFound)
        {
            return false;
        }
        catch (ArchiveException denied) when (denied.Error is ArchiveError.Refused or ArchiveError.Unreadable)
        {
            // Ceph can deny the read of a missing object if a policy limits listings to a prefix
            // (https://github.com/ceph/ceph/pull/68577). A denied read must not stop the uploads.
            return (await FindMarkerAsync(cancellation))?.Number >= marker.Number;
        }
    }

    private async Task<bool> IsImplicitlyOnAsync(CancellationToken cancellation)
    {
        IArchiveStore store = _archive.Store;
        if (await ArchiveEncryption.IsOnAsync(store, _archive.Cluster, _main, cancellation) is { } isOn)
        {
            return isOn;
        }

        // A cluster that replaces a lost one shares its archive, and is about to receive its data.
        foreach (ClusterId other in await InventoryReader.ListClustersAsync(store, cancellation))
        {
            if (await ArchiveEncryption.IsOnAsync(store, other, _main, cancellation) == true)
            {
                return true;
            }
        }

        return false;
    }

    private void Record(bool isEncrypted)
    {
        if (isEncrypted != _note.Read(_main).Count > 0)
        {
            _note.Write(_main, isEncrypted ? ["encrypted"] : []);
        }

        _blocked =
            HasKey || !isEncrypted
                ? null
                : _blocked
                    ?? new(
                        $"{Location} is encrypted, but this node has no key, so it uploads nothing. Restart the node "
                            + "with --archive-key. To turn off encryption instead, run 'graft archive snapshot "
                            + "--no-encrypt' once no node has a key.",
                        _time.GetUtcNow()
                    );
    }

    /// <summary>The result of reading the archive's markers.</summary>
    /// <param name="Number">The number of the last marker, or zero if there is none.</param>
    /// <param name="EncryptedReads">How many encrypted objects this node had read before the check.</param>
    /// <param name="At">The timestamp of the check.</param>
    internal sealed record Check(ulong Number, long EncryptedReads, long At);
}
