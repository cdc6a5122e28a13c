using Graft.Storage;

namespace Graft.Simulation.Disks;

/// <summary><content>Operations on open files, and the path from the cache to durable storage.</content></summary>
internal sealed partial class SimulatedDisk
{
    private byte[] _zeros = [];

    /// <summary>The total size of all writes so far.</summary>
    internal long WrittenBytes { get; private set; }

    /// <summary>
    /// Returns a copy that is never modified. All-zero buffers of the same length, as used to zero-fill segments, share
    /// one array.
    /// </summary>
    internal byte[] Keep(ReadOnlySpan<byte> data)
    {
        if (data.ContainsAnyExcept((byte)0))
        {
            return data.ToArray();
        }

        _zeros = _zeros.Length == data.Length ? _zeros : new byte[data.Length];
        return _zeros;
    }

    internal int Read(Inode inode, string path, Span<byte> buffer, long offset)
    {
        DiskFault fault = Begin(DiskCall.Read, path, "", offset, buffer.Length);
        int count = (int)Math.Clamp(inode.Cache.Length - offset, 0, buffer.Length);
        if (count > 0)
        {
            ApplyMediaFault(inode, offset, count, fault);
        }

        End(DiskCall.Read, path, fault);
        if (count == 0)
        {
            return 0;
        }

        // Like the kernel, return the data before the bad range, and fail the next read.
        long readable = inode.Unreadable.FirstIn(offset, offset + count) - offset;
        if (readable == 0)
        {
            throw Failure(DiskError.Failed, DiskCall.Read, path, "input/output error");
        }

        count = (int)readable;
        if (fault == DiskFault.ShortRead && count > 1)
        {
            count = _faults.Next(1, count - 1);
        }

        FileImage source = fault == DiskFault.StaleRead ? inode.Previous : inode.Cache;
        source.CopyTo(buffer[..count], offset);
        return count;
    }

    /// <param name="inode">The file.</param>
    /// <param name="path">The path that it was opened with.</param>
    /// <param name="data">The data. The disk takes ownership of the array.</param>
    /// <param name="offset">The file offset.</param>
    internal void Write(Inode inode, string path, byte[] data, long offset)
    {
        DiskFault fault = Begin(DiskCall.Write, path, "", offset, data.Length);
        if (data.Length == 0)
        {
            End(DiskCall.Write, path, fault);
            return;
        }

        int fits = Fitting(inode, data.Length, offset);
        int written = fits;
        if (fault is DiskFault.Fail or DiskFault.NoSpace)
        {
            // The caller can't know how much of a failed write took effect.
            written = Math.Min(fits, _faults.Next(0, data.Length));
        }

        if (written > 0)
        {
            WrittenBytes += written;
            PutData(inode, written == data.Length ? data : data[..written], offset, fault);
        }

        End(DiskCall.Write, path, fault);
        if (fits < data.Length)
        {
            throw Failure(DiskError.NoSpace, DiskCall.Write, path, "no space left on device");
        }
    }

    internal void Flush(Inode inode, string path)
    {
        DiskFault fault = Begin(DiskCall.Flush, path);
        if (fault == DiskFault.Fail)
        {
            FailFlush(inode);
        }
        else if (fault == DiskFault.None && !FlushesLie)
        {
            MakeDurable(inode);
        }

        End(DiskCall.Flush, path, fault);
    }

    internal void SetLength(Inode inode, string path, long length)
    {
        DiskFault fault = Begin(DiskCall.SetLength, path, "", length);
        if (ActsBeforeFailing(fault))
        {
            if (length > inode.Cache.Length)
            {
                EnsureSpace(1, DiskCall.SetLength, path);
            }

            PutLength(inode, length);
        }

        End(DiskCall.SetLength, path, fault);
    }

    private void PutData(Inode inode, byte[] data, long offset, DiskFault fault = DiskFault.None)
    {
        inode.Unreadable.Remove(offset, offset + data.Length);
        inode.Cache.Put(data, offset);
        (int Target, long Offset)? destination = fault switch
        {
            DiskFault.LostWrite => null,
            DiskFault.MisdirectedWrite => PickMisdirectedTarget(inode, offset),
            _ => (inode.Id, offset),
        };
        if (destination is { } landed)
        {
            inode.Pending.Add(
                new PendingChange
                {
                    Serial = _nextSerial++,
                    Kind = PendingKind.Data,
                    Owner = inode.Id,
                    Path = inode.Path,
                    Target = landed.Target,
                    Offset = landed.Offset,
                    Data = data,
                }
            );
        }

        // After a failed flush, the visible length can exceed the future durable length. A write between those two
        // lengths needs a length change, although the visible file doesn't grow. Otherwise the next flush would succeed
        // but the data would be cut off.
        long end = offset + data.Length;
        if (end > inode.Cache.Length)
        {
            PutLength(inode, end);
        }
        else if (end > inode.PendingLength)
        {
            AddLength(inode, end);
        }
    }

    private void PutLength(Inode inode, long length)
    {
        inode.Unreadable.Remove(length, long.MaxValue);
        inode.Cache.SetLength(length);
        if (length != inode.PendingLength)
        {
            AddLength(inode, length);
        }
    }

    private void AddLength(Inode inode, long length)
    {
        inode.PendingLength = length;
        inode.Pending.Add(
            new PendingChange
            {
                Serial = _nextSerial++,
                Kind = PendingKind.Length,
                Owner = inode.Id,
                Path = inode.Path,
                Length = length,
            }
        );
    }

    /// <summary>
    /// Picks the target of a misdirected write: an existing sector of this or another file. Returns null if there is
    /// none.
    /// </summary>
    private (int Target, long Offset)? PickMisdirectedTarget(Inode inode, long offset)
    {
        List<Inode> targets = [];
        foreach (Inode? other in _inodes)
        {
            if (other is not null && other.Durable.Length > (other.Id == inode.Id ? _options.SectorBytes : 0))
            {
                targets.Add(other);
            }
        }

        if (targets.Count == 0)
        {
            return null;
        }

        Inode target = targets[_faults.Next(0, targets.Count - 1)];
        long sectors = (target.Durable.Length + _options.SectorBytes - 1) / _options.SectorBytes;
        long sector = (long)_faults.NextBelow((ulong)sectors);
        if (target.Id == inode.Id && sector == offset / _options.SectorBytes)
        {
            sector = (sector + 1) % sectors;
        }

        return (target.Id, sector * _options.SectorBytes);
    }

    private void MakeDurable(Inode inode)
    {
        if (inode.Pending.Count == 0)
        {
            return;
        }

        inode.Previous = inode.Durable.Clone();
        foreach (PendingChange change in inode.Pending)
        {
            Settle(inode, change);
        }

        inode.Pending.Clear();
        inode.Durable.CutToLength();
    }

    /// <summary>Makes one change to a file fully durable.</summary>
    private void Settle(Inode inode, PendingChange change)
    {
        if (change.Kind == PendingKind.Length)
        {
            inode.Durable.SetLength(change.Length);
        }
        else
        {
            SettleData(inode, change, change.Data, change.Offset);
        }
    }

    private void SettleData(Inode inode, PendingChange change, ReadOnlySpan<byte> data, long offset)
    {
        if (change.Target == inode.Id)
        {
            inode.Durable.Put(data, offset);
        }
        else if (_inodes[change.Target] is { } other)
        {
            // A misdirected write overwrites existing sectors of another file without changing its length.
            other.Durable.Put(data, offset);
            other.Durable.CutToLength();
        }
    }

    /// <summary>
    /// Handles a failed flush: each pending change either becomes durable or is lost, and is no longer pending.
    /// </summary>
    private void FailFlush(Inode inode)
    {
        inode.Previous = inode.Durable.Clone();
        List<PendingChange> changes = [.. inode.Pending];
        inode.Pending.Clear();
        Keep(changes, Drawn(_faults));
        inode.PendingLength = inode.Durable.Length;
        if (_options.FailedFlush == FailedFlushView.Reverted)
        {
            inode.Cache = inode.Durable.Clone();
        }
    }

    private void FailFlush(DirectoryNode node)
    {
        List<PendingChange> changes = [.. node.Pending];
        node.Pending.Clear();
        Keep(changes, Drawn(_faults));

        // A file system whose journal fails becomes read-only, and shows the durable state after the next mount. Names
        // that stayed visible but never became durable could not be repaired, because there is nothing to rewrite.
        node.ShowDurable();
        Recount();
    }
}
