namespace Graft.Sqlite;

/// <summary>
/// A private, writable view of the database as of one commit, on which an interactive transaction runs. The memory is
/// freed once the fork is disposed and its connection is closed.
/// </summary>
internal interface IFork : IDisposable
{
    /// <summary>The fork's own connection factory, which holds the transaction's clock.</summary>
    ConnectionFactory Factory { get; }

    /// <summary>Whether the pages that the fork needs are gone, so that all reads fail. Thread-safe.</summary>
    bool IsLost { get; }

    /// <summary>Whether the fork and its connection can be reset to a later commit.</summary>
    bool CanRenew { get; }

    /// <summary>Opens the fork's connection.</summary>
    /// <exception cref="SqliteException">The fork can't be read.</exception>
    SqliteConnection Open();

    /// <summary>Stops retaining old pages until the fork is renewed. The connection must be idle until then.</summary>
    void Suspend();
}
