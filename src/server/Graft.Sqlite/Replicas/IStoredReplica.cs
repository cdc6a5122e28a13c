namespace Graft.Sqlite;

/// <summary>A replica that stores the database in the files of one <see cref="ReplicationMode"/>.</summary>
internal interface IStoredReplica : IReplica
{
    /// <summary>Whether a complete new state is waiting for the next commit.</summary>
    bool HasReplacement { get; }

    /// <summary>Starts receiving an image in this replica's format.</summary>
    IImageReceiver BeginRestore();

    /// <summary>
    /// Makes the replacement the directory's state, durably and atomically, and moves queries to that state. This also
    /// opens a replica that succeeds another one.
    /// </summary>
    void Install(StateCommit commit);
}
