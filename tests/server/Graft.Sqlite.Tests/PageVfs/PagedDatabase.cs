using Graft.Pages;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Sqlite.Tests;

/// <summary>An executor on an overlay, and a replica that receives only the deltas.</summary>
internal sealed class PagedDatabase : IDisposable
{
    private readonly DeltaEncoder _encoder = new(FixedSettings.PageSize);
    private readonly PageScratch _scratch;

    /// <summary>Creates a database that has only Graft's tables.</summary>
    /// <param name="memoryBytes">The overlay's memory limit.</param>
    /// <param name="scratchBytes">The budget for scratch files.</param>
    /// <param name="isOnDisk">Whether other files are on the real disk.</param>
    /// <param name="otherFiles">The disk for other files, unless they are on the real disk.</param>
    internal PagedDatabase(
        long memoryBytes = 1 << 30,
        long scratchBytes = 1 << 30,
        bool isOnDisk = false,
        IDisk? otherFiles = null
    )
    {
        var engine = new Engine(SqliteLibrary.Load(null), foreignKeys: true, RuleSets.Newest);
        IVfs? disk = isOnDisk ? null : new DiskVfs(engine.Library, otherFiles ?? new MemoryDisk(), new VirtualTime());
        Files = new ConnectionFactory(engine, Directory, disk);
        _scratch = new PageScratch(Files, new TemporaryBudget(scratchBytes, space: null));
        Overlay = new PageOverlay(Committed, _scratch.Create, memoryBytes);
        (Pages, Session) = OpenExecutor();
        Publish();
    }

    internal string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("graft-pages-").FullName;

    internal ConnectionFactory Files { get; }

    internal PageOverlay Overlay { get; }

    internal WriterPages Pages { get; private set; }

    internal WriterSession Session { get; private set; }

    /// <summary>The replica's newest version. Each version is a separate object.</summary>
    internal ArrayPageFile Committed { get; private set; } = new();

    internal long Version { get; private set; }

    public void Dispose()
    {
        Session.Dispose();
        Pages.Dispose();
        Overlay.Dispose();
        Files.Dispose();
        System.IO.Directory.Delete(Directory, recursive: true);
    }

    /// <summary>Executes a transaction on the overlay, without publishing it.</summary>
    internal void Execute(string sql)
    {
        Session.Begin();
        Session.Connection.Execute(sql);
        Session.Commit();
    }

    /// <summary>Executes a transaction and publishes it.</summary>
    internal void Commit(string sql)
    {
        Execute(sql);
        Publish();
    }

    /// <summary>Applies the open layer's delta to the replica, and seals the layer.</summary>
    internal void Publish(bool rebases = true)
    {
        ArrayPageFile next = Committed.Copy();
        _encoder.Encode(Overlay, 16 << 10).ApplyTo(next);
        (Committed, Version) = (next, Overlay.Seal());
        if (rebases)
        {
            Overlay.Rebase(next, Version);
        }
    }

    /// <summary>Discards the open layer, and reopens the executor's connection.</summary>
    internal void Discard()
    {
        Session.Dispose();
        Pages.Dispose();
        Overlay.Discard();
        (Pages, Session) = OpenExecutor();
    }

    /// <summary>Creates a reader's view of the newest version.</summary>
    internal ReaderPages NewReader()
    {
        var reader = new ReaderPages(Files);
        reader.Show(Committed, Version);
        return reader;
    }

    private (WriterPages Pages, WriterSession Session) OpenExecutor()
    {
        var pages = new WriterPages(Files, Overlay, _scratch);
        return (pages, new WriterSession(pages.Open(), pages.Factory));
    }
}
