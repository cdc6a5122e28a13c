namespace Graft.Sqlite;

/// <summary>An open generation of the database, including the writer and the readers.</summary>
internal sealed class OpenDatabase : IDisposable
{
    private bool _disposed;

    internal OpenDatabase(
        WriterSession session,
        ClusterEngineConfig engineConfig,
        AccountStore accounts,
        UploadAssembler loads,
        EngineUpgrade upgrade,
        ReaderPool readers,
        ExpensiveStatementCache expensiveStatements,
        CorruptionCheck corruption
    )
    {
        (Session, Readers) = (session, readers);
        Batch = new BatchTransaction(session, engineConfig, accounts, loads, upgrade, expensiveStatements, corruption);

        // Read the accounts first: server startup completes as soon as the agreed engine is known, and needs the
        // accounts by then.
        accounts.Read(session.Connection);
        engineConfig.Read(session.Connection);
    }

    internal WriterSession Session { get; }

    internal BatchTransaction Batch { get; }

    internal ReaderPool Readers { get; }

    /// <summary>
    /// Closes the database and discards uncommitted changes. Active readers finish first and close afterwards.
    /// </summary>
    public void Dispose()
    {
        CloseWriter();
        Readers.Retire(next: null);
    }

    /// <summary>Closes the write side. The readers must be retired separately.</summary>
    internal void CloseWriter()
    {
        if (!_disposed)
        {
            _disposed = true;
            Batch.Dispose();
            Session.Dispose();
        }
    }
}
