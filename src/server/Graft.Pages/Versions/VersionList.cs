namespace Graft.Pages;

/// <summary>The newest version, and the older versions that are still pinned. Pinning takes no lock.</summary>
internal sealed class VersionList(PageVersion first, long retainedBytesMax)
{
    private const int PruneCountMin = 16;

    private readonly Lock _gate = new();

    // Oldest first. Position is the value of _position just after the version was superseded.
    private readonly List<(PageVersion Version, long Position)> _pinned = [];
    private volatile PageVersion _newest = first;
    private long _position;
    private long _pinsCanceled;
    private int _pruneCount = PruneCountMin;

    internal PageVersion Newest => _newest;

    internal long PinsCanceled => Volatile.Read(ref _pinsCanceled);

    /// <summary>The disk space that pins of older versions retain.</summary>
    internal long RetainedBytes
    {
        get
        {
            lock (_gate)
            {
                Prune();
                return _pinned.Count > 0 ? _position - _pinned[0].Position : 0;
            }
        }
    }

    internal PagePin Pin(PinKind kind)
    {
        while (true)
        {
            PageVersion version = _newest;
            if (version.AddPin(kind))
            {
                return new PagePin(version, kind);
            }

            // A newer version was published in the meantime.
            version.RemovePin(kind);
        }
    }

    /// <summary>Makes a version the newest, and cancels the pins that retain too much.</summary>
    /// <param name="version">The new version.</param>
    /// <param name="retainedBytes">The disk space of this commit that a pin of an older version retains.</param>
    internal void Publish(PageVersion version, long retainedBytes)
    {
        lock (_gate)
        {
            PageVersion previous = _newest;
            _newest = version;
            _position += retainedBytes;

            // The commit that supersedes a version is not counted against its pins. Otherwise one huge transaction
            // would cancel every query that happens to be running.
            if (!previous.TryClose())
            {
                _pinned.Add((previous, _position));
            }

            CancelOldest();
            if (_pinned.Count >= _pruneCount)
            {
                Prune();
            }
        }
    }

    /// <summary>Returns the number of the oldest version that can still be read.</summary>
    internal long FindOldest()
    {
        lock (_gate)
        {
            Prune();

            // A protected pin may have shielded later pins until now.
            CancelOldest();
            return (_pinned.Count > 0 ? _pinned[0].Version : _newest).Number;
        }
    }

    /// <summary>Cancels the pins of all versions before the given one, unless one of those pins is protected.</summary>
    internal void CancelBefore(long number)
    {
        lock (_gate)
        {
            Prune();
            if (_pinned.Exists(pinned => pinned.Version.Number < number && pinned.Version.IsProtected))
            {
                return;
            }

            while (_pinned is [var (oldest, _), ..] && oldest.Number < number && oldest.TryCancel(out long canceled))
            {
                Volatile.Write(ref _pinsCanceled, _pinsCanceled + canceled);
                _pinned.RemoveAt(0);
            }
        }
    }

    // Stops at a protected pin, because canceling newer pins would free nothing.
    private void CancelOldest()
    {
        int count = 0;
        while (
            count < _pinned.Count
            && _position - _pinned[count].Position > retainedBytesMax
            && _pinned[count].Version.TryCancel(out long canceled)
        )
        {
            Volatile.Write(ref _pinsCanceled, _pinsCanceled + canceled);
            count++;
        }

        _pinned.RemoveRange(0, count);
    }

    private void Prune()
    {
        _pinned.RemoveAll(static pinned => pinned.Version.TryClose());
        _pruneCount = Math.Max(PruneCountMin, 2 * _pinned.Count);
    }
}
