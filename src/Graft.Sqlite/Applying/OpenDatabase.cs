namespace Graft.Sqlite;

/// <summary>A generation that is open: who writes it, and who reads it.</summary>
internal sealed class OpenDatabase : IDisposable
{
    private bool _disposed;

    internal OpenDatabase(
        WriterSession session,
        Agreement agreement,
        AccountBook accounts,
        LoadDesk loads,
        Succession succession,
        ReaderPool readers,
        ForkStore forks,
        CostlyTexts costly,
        DamageCheck damage)
    {
        (Session, Readers, Forks, Loads) = (session, readers, forks, loads);
        Foreseen = session.Rules.ReadsAsSqlite ? null : new ForeseenCosts();
        Batch = new BatchTransaction(session, agreement, accounts, loads, succession, costly, damage);
        session.Hooks.OpenIds = Batch.Ids;

        // The accounts come first: a server's start ends when it sees the agreement, and needs them by then.
        accounts.Read(session.Connection);
        agreement.Read(session.Connection);
    }

    internal WriterSession Session { get; }

    internal BatchTransaction Batch { get; }

    internal ReaderPool Readers { get; }

    /// <summary>What open transactions run on. They end with it.</summary>
    internal ForkStore Forks { get; }

    internal LoadDesk Loads { get; }

    /// <summary>Looks at what is about to be proposed; null if the rules in force see all by themselves.</summary>
    internal ForeseenCosts? Foreseen { get; }

    /// <summary>Closes it. What isn't committed is forgotten; who reads goes on, and closes behind.</summary>
    public void Dispose()
    {
        CloseWriter();
        Readers.Retire(next: null);
    }

    /// <summary>Closes what writes, and leaves the readers to be retired.</summary>
    internal void CloseWriter()
    {
        if (!_disposed)
        {
            _disposed = true;
            Forks.Dispose();
            Batch.Dispose();
            Loads.Dispose();
            Session.Dispose();
        }
    }
}
