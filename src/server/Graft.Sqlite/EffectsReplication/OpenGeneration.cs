using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>The connections to one generation of the database with one engine: readers and forks.</summary>
internal sealed class OpenGeneration
{
    private readonly ReplicaServices _services;
    private readonly PageStore _store;

    internal OpenGeneration(ReplicaServices services, PageStore store, Engine engine, ExtensionSet extensions)
    {
        (_services, _store, Engine, Factory) = (services, store, engine, services.OpenFiles(engine));
        Factory.Extensions = extensions;
        Readers = services.NewReaderPool(OpenIdleReader);
        var forks = new PageForkStore(
            Factory,
            () => new ForkPin(StoredFile.Pin(store, PinKind.Cancelable)),
            services.Space
        )
        {
            Shared = services.SharedPages,
        };
        Transactions = new TransactionSource(Factory, store, forks);
    }

    internal Engine Engine { get; }

    /// <summary>Opens real files, such as the copy for a backup.</summary>
    internal ConnectionFactory Factory { get; }

    internal ReaderPool Readers { get; }

    internal TransactionSource Transactions { get; }

    /// <summary>Opens a reader that pins the newest version until <see cref="Reader.End"/>. Thread-safe.</summary>
    /// <exception cref="SqliteException">The database can't be read, or this object has been closed.</exception>
    internal Reader OpenReader(PinKind kind)
    {
        var pin = new ReaderPin(_store, Factory, kind);
        try
        {
            return new Reader(
                pin.Pages.Open(),
                pin.Pages.Factory.OpenFunctions(entryClock: false),
                Engine.Rules,
                _services.Time,
                _services.Options.Inline,
                isOnDemand: _services.Options.IsNamed
            )
            {
                Times = Factory.Times,
                Pin = pin,
            };
        }
        catch
        {
            using (pin)
            {
                pin.ThrowIfFailed();
            }

            throw;
        }
    }

    /// <summary>Loses all forks, and opens no more connections. The readers must be retired separately.</summary>
    internal void Close()
    {
        Transactions.Forks.Dispose();
        Factory.Dispose();
    }

    private Reader OpenIdleReader()
    {
        Reader reader = OpenReader(PinKind.Cancelable);
        try
        {
            reader.Pin!.Release();
            Factory.Extensions.RemoveMissingCollations(reader.Connection);
            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }
}
