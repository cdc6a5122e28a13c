namespace Graft.Simulation.Disks;

/// <summary>
/// A file apart from its name: its durable content, its cached content, and the pending changes between the two.
/// </summary>
internal sealed class Inode(int id)
{
    private List<PendingChange> _pending = [];

    internal int Id { get; } = id;

    /// <summary>The last path under which the file was visible, for reports.</summary>
    internal string Path { get; set; } = "";

    internal FileImage Durable { get; set; } = new();

    internal FileImage Cache { get; set; } = new();

    /// <summary>The durable length once all pending changes have been flushed.</summary>
    internal long PendingLength { get; set; }

    /// <summary>The durable content before the last flush, which stale reads and lost sectors return.</summary>
    internal FileImage Previous { get; set; } = new();

    internal List<PendingChange> Pending => _pending;

    /// <summary>Ranges that are unreadable until they are rewritten.</summary>
    internal RangeSet Unreadable { get; private init; } = new();

    internal int VisibleNames { get; set; }

    internal int OpenFiles { get; set; }

    internal bool OccupiesSpace => VisibleNames > 0 || OpenFiles > 0;

    /// <summary>Returns the content that reads would see after all clean pages are evicted from the cache.</summary>
    internal FileImage Reread(long lengthInMemory)
    {
        FileImage image = Durable.Clone();
        foreach (PendingChange change in _pending)
        {
            if (change.Kind == PendingKind.Length)
            {
                image.SetLength(change.Length);
            }
            else if (change.Target == Id)
            {
                image.Put(change.Data, change.Offset);
            }
        }

        // The length is metadata, which stays in memory when the pages are evicted.
        image.SetLength(lengthInMemory);
        image.CutToLength();
        return image;
    }

    /// <summary>Returns a copy with no open handles.</summary>
    internal Inode Clone() =>
        new(Id)
        {
            Path = Path,
            Durable = Durable.Clone(),
            Cache = Cache.Clone(),
            PendingLength = PendingLength,
            Previous = Previous.Clone(),
            _pending = [.. _pending],
            Unreadable = Unreadable.Clone(),
            VisibleNames = VisibleNames,
        };
}
