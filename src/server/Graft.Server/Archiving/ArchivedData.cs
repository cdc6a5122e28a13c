using Graft.Archive;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The group that a node archives: the SQL database, or the data of a <c>graft run</c> application.</summary>
/// <param name="Id">The group's ID.</param>
/// <param name="Find">Returns the group, or null while it doesn't exist on this node.</param>
internal sealed record ArchivedData(GroupId Id, Func<GraftGroup?> Find)
{
    /// <summary>Whether a command switches to another SQLite library, so the archive needs a base snapshot.</summary>
    internal Func<ReadOnlyMemory<byte>, bool> ChangesLibrary { get; init; } = static _ => false;

    /// <summary>Returns the known structural damage of the database, which the archive then has too.</summary>
    internal Func<string?> FindDamage { get; init; } = static () => null;

    /// <summary>The host of the named databases, which are archived too; null if there can't be any.</summary>
    internal DatabaseHost? Databases { get; init; }

    /// <summary>The accounts and settings; null if the group contains them.</summary>
    internal MetadataSource? Metadata { get; init; }

    /// <summary>Checks the application's databases. Null if the group's snapshots record their own damage.</summary>
    internal ApplicationCheck? Check { get; init; }

    /// <summary>Returns the time before which the log has no valid restore point, or null if there is none.</summary>
    internal Func<DateTimeOffset?> FindStart { get; init; } = static () => null;

    /// <summary>Whether the newest applied state is an invalid restore point.</summary>
    internal Func<bool> IsIncomplete { get; init; } = static () => false;

    /// <summary>Whether the node has SQL tables outside the group, which the archive therefore lacks.</summary>
    internal Func<CancellationToken, ValueTask<bool>> HasOtherTables { get; init; } = static _ => new(false);
}
