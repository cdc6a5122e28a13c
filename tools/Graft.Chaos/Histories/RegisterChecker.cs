namespace Graft.Chaos;

/// <summary>Checks that the reads and writes of one register are linearizable.</summary>
/// <remarks>
/// Follows Gibbons and Korach, Testing Shared Memories (1997). If each value is written once, it is enough to compare,
/// for each value, the interval between the first end and the last start of its operations. If the end comes first, the
/// register must have held the value throughout that interval.
/// </remarks>
internal static class RegisterChecker
{
    internal static IEnumerable<string> Check(IReadOnlyList<Operation> operations)
    {
        var values = new Dictionary<long, Zone> { [0] = new Zone(0, long.MinValue, long.MinValue) { IsRead = true } };
        foreach (Operation write in operations.Where(static each => each.Kind == "write"))
        {
            if (write.Outcome != Operation.Failed)
            {
                values.Add(write.Value!.Value, new Zone(write.Value.Value, write.Latest, write.Begin));
            }
        }

        foreach (Operation read in operations.Where(static each => each.Kind == "read" && each.Outcome == Operation.Ok))
        {
            long value = read.Result is [var only] ? only : 0;
            if (!values.TryGetValue(value, out Zone? zone))
            {
                yield return $"{HistoryChecker.Name(read)} returned {value}, which was never written";
                continue;
            }

            if (read.End < zone.WriteBegin)
            {
                yield return $"{HistoryChecker.Name(read)} returned {value} before that value was written";
            }

            zone.Add(read);
        }

        // A write with an unknown outcome that was never read may not have happened.
        Zone[] all = [.. values.Values.Where(static zone => zone.IsRead || zone.FirstEnd != long.MaxValue)];
        Zone[] solid =
        [
            .. all.Where(static zone => zone.FirstEnd < zone.LastBegin).OrderBy(static zone => zone.FirstEnd),
        ];
        for (int place = 1; place < solid.Length; place++)
        {
            if (solid[place].FirstEnd < solid[place - 1].LastBegin)
            {
                yield return $"register {operations[0].Key} held both {solid[place - 1].Value} and "
                    + $"{solid[place].Value} "
                    + $"at {solid[place].FirstEnd}";
            }
        }

        foreach (Zone loose in all.Where(static zone => zone.FirstEnd >= zone.LastBegin))
        {
            int around = Array.FindLastIndex(solid, zone => zone.FirstEnd < loose.LastBegin);
            if (around >= 0 && loose.FirstEnd < solid[around].LastBegin)
            {
                yield return $"register {operations[0].Key} held {solid[around].Value} throughout the "
                    + "interval in which "
                    + $"{loose.Value} was written, at {loose.LastBegin}";
            }
        }
    }

    /// <summary>The time bounds of all operations with one value.</summary>
    private sealed class Zone(long value, long end, long begin)
    {
        internal long Value => value;

        internal long WriteBegin { get; } = begin;

        internal long FirstEnd { get; private set; } = end;

        internal long LastBegin { get; private set; } = begin;

        internal bool IsRead { get; set; }

        internal void Add(Operation read)
        {
            FirstEnd = Math.Min(FirstEnd, read.End);
            LastBegin = Math.Max(LastBegin, read.Begin);
            IsRead = true;
        }
    }
}
