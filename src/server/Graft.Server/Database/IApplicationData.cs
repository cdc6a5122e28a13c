using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>This node's replica of the databases and files of a <c>graft run</c> application. Thread-safe.</summary>
internal interface IApplicationData
{
    /// <summary>The ID of the group that replicates the data.</summary>
    GroupId GroupId { get; }

    /// <summary>That group, or null while the cluster is starting.</summary>
    GraftGroup? Group { get; }

    /// <summary>Whether an import or a restore is unfinished, so that the data isn't a consistent state.</summary>
    bool IsIncomplete { get; }

    /// <summary>
    /// The log time of the first consistent state. Null if there is none yet, or if the time is unknown.
    /// </summary>
    DateTimeOffset? CompleteSince { get; }

    /// <summary>Whether the application has replicated directories or more than one database.</summary>
    bool HasSeveralParts { get; }

    /// <summary>The paths of the databases in the replicated tree.</summary>
    IReadOnlyList<string> Databases { get; }

    /// <summary>Finds the database that a request refers to.</summary>
    /// <param name="name">A path in the replicated tree or a unique file name. Null for the default database.</param>
    /// <returns>The database's path in the replicated tree.</returns>
    /// <exception cref="RequestRefusedException">There is no such database, or no default.</exception>
    string Choose(string? name);

    /// <summary>Pins the newest applied state of a database, or returns null if the database doesn't exist.</summary>
    IPinnedDatabase? Pin(string path);

    /// <summary>Writes a copy of a database to a stream.</summary>
    /// <param name="name">As for <see cref="Choose"/>, but may be null only if there is a single database.</param>
    /// <param name="isLocal">Whether to copy this node's state without waiting for all acknowledged commits.</param>
    /// <param name="target">The stream that receives the file.</param>
    /// <param name="isBackup">Whether the copy counts toward a backup of the application.</param>
    /// <param name="cancellationToken">Cancels the copy.</param>
    /// <returns>Whether all of the application's data has now been backed up.</returns>
    /// <exception cref="RequestRefusedException">There is no such database, or a name is required.</exception>
    Task<bool> CopyAsync(string? name, bool isLocal, Stream target, bool isBackup, CancellationToken cancellationToken);
}
