using Graft.Network;

namespace Graft;

/// <summary>The facts that cover all databases of a server, rather than the default database.</summary>
/// <remarks>They are absent without named databases, and before version 0.6.0.</remarks>
internal static class DatabaseTotals
{
    /// <summary>The size of the files of all databases, including the default database.</summary>
    internal static readonly Fact Bytes = new("databases-bytes");

    /// <summary>The largest databases, such as <c>shop 20 MB, default 29 KB</c>.</summary>
    internal static readonly Fact Largest = new("databases-largest");

    /// <summary>The transactions that are open in named databases.</summary>
    internal static readonly Fact OpenTransactions = new("named-transactions-open");

    internal static readonly Fact Committed = new("named-transactions-committed");

    internal static readonly Fact Conflicts = new("named-transactions-conflicts");

    /// <summary>The start of the period in which every database that existed is verified as restorable.</summary>
    internal static readonly Fact RestorableSince = new("databases-restorable-since");

    internal static readonly Fact RestorableUntil = new("databases-restorable-until");

    /// <summary>Whether a node reports named databases.</summary>
    internal static bool AreReported(IEnumerable<NodeVitals> nodes) =>
        nodes.Any(static node => Bytes.Number(node) is not null);

    /// <summary>Returns the period in which all verifying nodes find every database restorable.</summary>
    /// <returns>Null if one of those nodes reports only the default database.</returns>
    internal static (DateTimeOffset Since, DateTimeOffset Until)? FindRestorable(IEnumerable<NodeVitals> nodes) =>
        nodes.Where(static node => node.ArchiveReadBack > ArchiveReadBack.None).ToList() is [_, ..] readers
        && readers.TrueForAll(static node => RestorableUntil.Time(node) is not null)
        && (readers.Max(RestorableSince.Time), readers.Min(RestorableUntil.Time)) is ({ } since, { } until)
        && since <= until
            ? (since, until)
            : null;
}
