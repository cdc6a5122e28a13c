using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>
/// An open transaction on a copy of the first node's database. The copy replaces the fork of the database on which a
/// real node runs an interactive transaction.
/// </summary>
internal sealed class OpenInput : IDisposable
{
    private const string File = "fork.db";

    private readonly ConnectionFactory _factory;
    private readonly WriterSession _session;
    private readonly IdShare _ids;
    private readonly TransactionRun _run;

    /// <summary>Begins a transaction.</summary>
    /// <param name="image">The database.</param>
    /// <param name="clock">Provides the start time.</param>
    /// <param name="seed">The transaction's random seed.</param>
    internal OpenInput(byte[] image, StoppedClock clock, ulong seed)
    {
        var disk = new MemoryDisk();
        using (IDiskFile file = disk.Open(File, DiskAccess.Create))
        {
            file.Write(image, 0);
        }

        SqliteLibrary library = SqliteLibrary.Load(null);
        _factory = new ConnectionFactory(
            new Engine(library, foreignKeys: true, RuleSets.Newest),
            "/",
            new DiskVfs(library, disk, clock)
        );
        _session = new WriterSession(_factory.OpenWriter($"/{File}"), _factory, replicatesEffects: true);
        _ids = new GeneratedIds().Open(seed);
        _run = new TransactionRun(_session);
        _run.Begin(
            new TransactionHead(clock.GetUtcNow(), seed, SqlRequest.DefaultStepBudget, ForeignKeysOff: false)
            {
                Ids = _ids,
            },
            rights: null
        );
    }

    /// <summary>
    /// Whether the transaction accepts calls. A rejected call or a statement that rolls back closes it.
    /// </summary>
    internal bool IsOpen => _run.IsOpen;

    public void Dispose()
    {
        _run.Dispose();
        _ids.Dispose();
        _session.Dispose();
        _factory.Dispose();
    }

    internal SqlAnswer Call(SqlRequest request) => SqlWire.DecodeAnswer(_run.Call(SqlCommandCodec.EncodeCall(request)));

    /// <summary>Returns the command that commits the transaction; null if it can't be committed.</summary>
    internal byte[]? Command() => IsOpen && _run.WhyNotCommit() is null && IsOpen ? _run.Command() : null;
}
