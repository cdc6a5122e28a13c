using System.Globalization;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>The objects of one group that this node has read back. Not thread-safe.</summary>
/// <remarks>
/// An object is read when it is new, and when a listing shows another size or version. Scrubbing reads unchanged
/// objects again at a limited rate, to find corruption that listings don't reveal.
/// </remarks>
internal sealed class CheckedObjects(ArchiveLocation archive, IArchivedGroup group, NodeId node, Uptime clock)
{
    private const int ReadsAtOnce = 16;
    private const long BytesAtOnce = 32 << 20;
    private const int ScrubObjectsMax = 32;
    private const long ScrubBytesPerSecond = 100 << 10;

    private static readonly TimeSpan ScrubAge = TimeSpan.FromDays(1);

    private readonly Dictionary<string, CheckedObject> _all = new(StringComparer.Ordinal);

    // The time up to which the scrub's byte allowance has been spent.
    private TimeSpan _scrubbedUntil = clock.Now - TimeSpan.FromSeconds(20);

    /// <summary>Whether the result of <see cref="Save"/> has changed since the last call.</summary>
    internal bool HasUnsaved { get; private set; }

    /// <summary>The objects that are corrupt, or are listed but can't be read.</summary>
    internal IEnumerable<CheckedObject> Damaged => _all.Values.Where(static each => each.IsDamaged);

    /// <summary>Returns null if the object hasn't been read.</summary>
    internal CheckedObject? Find(string name) => _all.GetValueOrDefault(name);

    internal void Forget(string name)
    {
        _all.Remove(name);
        archive.Shared?.Forget(name);
    }

    /// <summary>Marks the objects that were read with an earlier key as unusable.</summary>
    /// <returns>Whether there were any.</returns>
    internal bool RequireCurrentKey()
    {
        CheckedObject[] earlier = [.. _all.Values.Where(static each => each.CurrentKeyError is not null)];
        foreach (CheckedObject each in earlier)
        {
            _all[each.Listed.Name] = each with { Error = each.CurrentKeyError, CurrentKeyError = null };
        }

        return earlier.Length > 0;
    }

    /// <summary>Forgets the objects that have changed or are no longer listed.</summary>
    internal void Retain(ChainListing listing)
    {
        foreach ((string name, CheckedObject known) in _all)
        {
            // A partial listing omits older objects. Damage to those remains known.
            if (
                listing.Find(name) is { } listed
                    ? listed != known.Listed
                    : listing.IsFull || !known.IsDamaged || IsTail(name)
            )
            {
                _all.Remove(name);
            }
        }
    }

    /// <summary>Reads objects, several at a time. Starts no more reads after the deadline.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal async Task ReadAsync(
        IReadOnlyList<StoredObject> objects,
        TimeSpan deadline,
        CancellationToken cancellation
    )
    {
        for (int next = 0; next < objects.Count && (next == 0 || clock.Now < deadline); )
        {
            var reads = new List<Task<CheckedObject>>();
            for (long bytes = 0; next < objects.Count && reads.Count < ReadsAtOnce && bytes < BytesAtOnce; next++)
            {
                bytes += objects[next].Bytes;
                reads.Add(CheckAsync(objects[next], cancellation));
            }

            ArchiveException? failure = null;
            foreach (Task<CheckedObject> read in reads)
            {
                try
                {
                    Add(await read);
                }
                catch (ArchiveException exception)
                {
                    failure ??= exception;
                }
            }

            if (failure is not null)
            {
                throw failure;
            }
        }
    }

    /// <summary>Reads the least recently read of these objects again, as far as the rate limit allows.</summary>
    /// <exception cref="ArchiveException">The storage doesn't respond.</exception>
    internal Task ScrubAsync(IEnumerable<string> names, TimeSpan deadline, CancellationToken cancellation)
    {
        TimeSpan now = clock.Now;
        TimeSpan earliest = now - DurationOf(BytesAtOnce);
        _scrubbedUntil = _scrubbedUntil > earliest ? _scrubbedUntil : earliest;
        var due = new List<StoredObject>();

        // Without versions, a listing doesn't reveal that an object was overwritten, so no object is exempt.
        foreach (
            CheckedObject each in names
                .Select(Find)
                .OfType<CheckedObject>()
                .Where(each => each.IsDamaged || each.Listed.Version is null || now - each.ReadAt >= ScrubAge)
                .OrderBy(static each => each.ReadAt)
                .Take(ScrubObjectsMax)
        )
        {
            TimeSpan until = _scrubbedUntil + DurationOf(Math.Min(each.Listed.Bytes, BytesAtOnce));
            if (until > now)
            {
                break;
            }

            _scrubbedUntil = until;
            due.Add(each.Listed);
        }

        return ReadAsync(due, deadline, cancellation);
    }

    /// <summary>Describes the intact permanent objects, one per line, so that a restart needn't read them.</summary>
    internal IReadOnlyList<string> Save()
    {
        HasUnsaved = false;
        return
        [
            .. _all
                .Values.Where(IsSaved)
                .Select(static each =>
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"{(each.IsOwn ? 1 : 0)}\t{each.Listed.Bytes}\t{each.Listed.Version}\t{each.Listed.Name}"
                    )
                ),
        ];
    }

    /// <summary>Loads the result of <see cref="Save"/>. Ignores malformed lines.</summary>
    internal void Load(IEnumerable<string> lines)
    {
        foreach (string line in lines)
        {
            if (
                line.Split('\t') is [var own, var size, var version, var name]
                && long.TryParse(size, CultureInfo.InvariantCulture, out long bytes)
            )
            {
                var listed = new StoredObject(name, bytes) { Version = version.Length > 0 ? version : null };
                _all[name] = new(listed, Error: null) { IsOwn = own == "1", ReadAt = clock.Now };
            }
        }
    }

    private static TimeSpan DurationOf(long bytes) => TimeSpan.FromSeconds((double)bytes / ScrubBytesPerSecond);

    // A repeated read is a scrub, which must reach the storage.
    private Task<CheckedObject> CheckAsync(StoredObject listed, CancellationToken cancellation) =>
        Find(listed.Name) is null && archive.Shared?.FindIntact(listed) is { } runs
            ? Task.FromResult(CheckedObject.Of(listed, runs, group))
            : CheckedObject.ReadAsync(archive, group, listed, cancellation);

    internal bool IsTail(string name) => name.StartsWith(ObjectName.OfTails(archive.Cluster), StringComparison.Ordinal);

    private bool IsSaved(CheckedObject each) =>
        each is { Error: null, CurrentKeyError: null, LibraryChange.Value: 0, Switch.Value: 0, Skipped.Count: 0 }
        && !IsTail(each.Listed.Name);

    private void Add(CheckedObject read)
    {
        string name = read.Listed.Name;
        CheckedObject? before = Find(name);
        bool isOwn = ObjectName.Parse(name) switch
        {
            TailName tail => tail.Node == node,
            BasePartName part => BaseSender.IsFrom(part.Base, node),
            _ => archive.OwnSegments.TryRemove(name, out _) || before is { IsOwn: true },
        };
        _all[name] = read with { IsOwn = isOwn, ReadAt = clock.Now };
        HasUnsaved |= IsSaved(read) != (before is not null && IsSaved(before));
    }
}
