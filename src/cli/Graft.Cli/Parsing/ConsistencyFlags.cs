using System.Globalization;
using Graft.Consensus;

namespace Graft.Cli;

/// <summary>Parses the flags that select a read's consistency level.</summary>
internal static class ConsistencyFlags
{
    internal static ReadConsistency Of(string? name, string? age, string? index)
    {
        if ((name is null ? 0 : 1) + (age is null ? 0 : 1) + (index is null ? 0 : 1) > 1)
        {
            throw Failure.Usage("--consistency, --max-staleness and --at-least are mutually exclusive");
        }

        if (age is not null)
        {
            return ReadConsistency.Bounded(Invocation.ReadDuration(age, "--max-staleness"));
        }

        if (index is not null)
        {
            string digits = index.Replace(",", "", StringComparison.Ordinal);
            return ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong at)
                ? ReadConsistency.AtLeast(new LogIndex(at))
                : throw Failure.Usage($"--at-least: expected the log index of a write, found '{index}'");
        }

        return name switch
        {
            null or "linearizable" => ReadConsistency.Linearizable,
            "lease" => ReadConsistency.Lease,
            "stale" => ReadConsistency.Local,
            _ => throw Failure.Usage($"--consistency: expected linearizable, lease or stale, found '{name}'"),
        };
    }
}
