using System.Globalization;
using Graft.Consensus;

namespace Graft.Archive;

/// <summary>
/// Remembers the restore points of each epoch, so that they stay promised after a recovery from quorum loss. Covers
/// base snapshots and sealed segments. Not thread-safe.
/// </summary>
internal sealed class EpochPromises
{
    private readonly SortedDictionary<ulong, Promise> _promises = [];

    /// <summary>Describes the lost restore points of an earlier epoch, or is null.</summary>
    internal string? Loss { get; private set; }

    internal string[] Save() =>
        [.. _promises.Select(static each => $"{each.Key} {each.Value.First} {each.Value.Last} {each.Value.Ticks}")];

    /// <summary>Loads the result of <see cref="Save"/>. Ignores other lines.</summary>
    internal void Load(IEnumerable<string> lines)
    {
        foreach (string line in lines)
        {
            if (Array.ConvertAll(line.Split(' '), Parse) is [{ } epoch, { } first, { } last, { } ticks])
            {
                _promises[epoch] = new(first, last, ticks);
            }
        }

        static ulong? Parse(string text) =>
            ulong.TryParse(text, CultureInfo.InvariantCulture, out ulong number) ? number : null;
    }

    /// <summary>Gives up the promises. The next update promises what is readable then.</summary>
    internal void Clear()
    {
        _promises.Clear();
        Loss = null;
    }

    /// <param name="readable">The readable history of each epoch.</param>
    /// <param name="current">The cluster's epoch, which the caller checks.</param>
    /// <param name="isCurrentWhole">Whether that check has passed.</param>
    /// <param name="since">The start of the retention period.</param>
    internal void Update(IReadOnlyList<GroupHistory> readable, Epoch current, bool isCurrentWhole, DateTimeOffset since)
    {
        foreach (GroupHistory history in readable)
        {
            if (
                history is { Restorable: [.., var range], Time: { } time }
                && (history.Epoch == current ? isCurrentWhole : !_promises.ContainsKey(history.Epoch.Value))
            )
            {
                _promises[history.Epoch.Value] = new(range.First.Value, range.Last.Value, (ulong)time.UtcTicks);
            }
        }

        Loss = null;
        foreach ((ulong epoch, Promise promise) in _promises.ToArray())
        {
            if (promise.Ticks < (ulong)since.UtcTicks)
            {
                _promises.Remove(epoch);
            }
            else if (
                epoch != current.Value
                && !readable.Any(each => each.Epoch.Value == epoch && promise.IsKept(each, since))
            )
            {
                Loss =
                    $"Entries {promise.First} to {promise.Last}, from before a recovery from quorum loss, "
                    + "are no longer all readable.";
            }
        }
    }

    private sealed record Promise(ulong First, ulong Last, ulong Ticks)
    {
        // Retention may have deleted everything before a base snapshot that predates the period.
        internal bool IsKept(GroupHistory history, DateTimeOffset since)
        {
            ulong first = Math.Max(
                First,
                history.Bases.LastOrDefault(each => each.Name.Time <= since)?.Last.Value ?? 0
            );
            return history.Restorable.Any(range => range.First.Value <= first && range.Last.Value >= Last);
        }
    }
}
