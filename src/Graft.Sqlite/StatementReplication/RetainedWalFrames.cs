namespace Graft.Sqlite;

/// <summary>The frames that forks still need from a WAL that has been reset.</summary>
/// <remarks>
/// At a reset the WAL is fully checkpointed. So a frame's page is read from the database, unless a later frame of the
/// same WAL changed the page or a truncation removed the page from the database.
/// </remarks>
/// <param name="time">The logical time of the reset (see <see cref="Fork.Time"/>).</param>
internal sealed class RetainedWalFrames(long time)
{
    private readonly Dictionary<uint, long> _slots = [];

    /// <summary>The logical time as of which the pages of unsaved frames are read from the database.</summary>
    internal long Time => time;

    /// <summary>
    /// The number of forks that use this object, maintained by the <see cref="CopyOnWritePageSaver"/>.
    /// </summary>
    internal int Users { get; set; }

    /// <summary>The slots of the retained frames in <see cref="SavedPages"/>.</summary>
    internal IEnumerable<long> Slots => _slots.Values;

    /// <summary>Records a frame's slot. Call only before any fork can see this object.</summary>
    internal void Add(uint frame, long slot) => _slots.Add(frame, slot);

    /// <summary>Finds a frame. Thread-safe.</summary>
    /// <returns>The frame's slot; negative if the page must be read from the database.</returns>
    internal long Find(uint frame) => _slots.TryGetValue(frame, out long slot) ? slot : -1;

    /// <summary>Returns the frames that must be retained.</summary>
    /// <param name="index">The WAL's index.</param>
    /// <param name="last">The WAL's last frame. An overestimate is harmless.</param>
    /// <param name="ends">The last frame that each fork sees. Positive, in any order.</param>
    /// <param name="pages">The number of leading pages of the database file that were never truncated.</param>
    internal static List<uint> FramesToKeep(WalIndex index, uint last, IReadOnlyCollection<uint> ends, long pages)
    {
        uint lowest = ends.Min();
        var kept = new List<uint>();

        // Maps each page to the next WAL frame that contains that page.
        var later = new Dictionary<uint, uint>();
        for (uint frame = last; frame > 0; frame--)
        {
            // A checkpoint skips pages past the size to which the database was truncated (walCheckpoint).
            uint page = index.PageOf(frame);
            uint next = later.GetValueOrDefault(page, page > pages ? uint.MaxValue : 0);
            if (next > lowest && ends.Any(end => frame <= end && end < next))
            {
                kept.Add(frame);
            }

            later[page] = frame;
        }

        return kept;
    }
}
