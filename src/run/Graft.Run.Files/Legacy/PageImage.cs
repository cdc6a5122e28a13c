using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>A consistent view of the databases as of one commit, unaffected by later commits.</summary>
internal sealed class PageImage : IDisposable
{
    private const int ChunkPages = 64;

    private readonly IReadOnlyList<(ulong Number, IDiskFile File, long Length)> _journals;
    private readonly Dictionary<int, IDiskFile> _files;
    private readonly Action<PageImage> _disposed;
    private PageMap? _map;

    /// <param name="run">The latest run.</param>
    /// <param name="databases">The databases.</param>
    /// <param name="journals">The journals whose pages are not yet in the database files, oldest first.</param>
    /// <param name="files">The database files, by ID. A database that exists only in journals has none.</param>
    /// <param name="disposed">Called when the image is disposed.</param>
    internal PageImage(
        LastRun run,
        IReadOnlyList<PageDatabase> databases,
        IReadOnlyList<(ulong Number, IDiskFile File, long Length)> journals,
        Dictionary<int, IDiskFile> files,
        Action<PageImage> disposed
    ) => (Run, Databases, _journals, _files, _disposed) = (run, databases, journals, files, disposed);

    internal LastRun Run { get; }

    internal IReadOnlyList<PageDatabase> Databases { get; }

    /// <summary>The number of the newest journal in the image. That journal may have grown since.</summary>
    internal ulong Journal => _journals[^1].Number;

    /// <summary>The journals whose pages are not yet in the database files, oldest first.</summary>
    internal IReadOnlyList<(ulong Number, IDiskFile File, long Length)> Journals => _journals;

    /// <summary>Returns a database's file, or null if the database exists only in journals.</summary>
    internal IDiskFile? FileOf(PageDatabase database) => _files.GetValueOrDefault(database.Id);

    public void Dispose()
    {
        foreach (IDiskFile file in _files.Values.Concat(_journals.Select(static journal => journal.File)))
        {
            file.Dispose();
        }

        _disposed(this);
    }

    /// <summary>
    /// Visits each page of each database once, in no particular order. Pages beyond a database's size are skipped, and
    /// pages that were never written may be.
    /// </summary>
    /// <param name="visit">Receives the pages.</param>
    /// <param name="pause">Throttles reading, given the number of bytes read. Null for no throttling.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    internal async ValueTask ForEachAsync(
        PageVisitor visit,
        Func<int, ValueTask>? pause,
        CancellationToken cancellation
    )
    {
        PageMap map = _map ??= new PageMap(_journals, cancellation);
        foreach (PageDatabase database in Databases)
        {
            if (!_files.TryGetValue(database.Id, out IDiskFile? file))
            {
                continue;
            }

            byte[] chunk = new byte[ChunkPages * database.PageSize];
            uint last = Math.Min(database.Size, map.FloorOf(database.Name));
            for (uint first = 1; first <= last; first += ChunkPages)
            {
                cancellation.ThrowIfCancellationRequested();
                FileBytes.ReadOrZero(file, chunk, (long)(first - 1) * database.PageSize);
                for (uint number = first; number <= Math.Min(last, first + ChunkPages - 1); number++)
                {
                    if (!map.Has(database.Name, number))
                    {
                        int at = (int)(number - first) * database.PageSize;
                        visit(database, number, chunk.AsSpan(at, database.PageSize));
                    }
                }

                if (pause is not null)
                {
                    await pause(chunk.Length);
                }
            }
        }

        map.ForEach(visit, cancellation);
    }

    /// <summary>Visits the commands of incomplete transactions, in log order.</summary>
    internal void ForEachOpen(Action<ReadOnlyMemory<byte>> visit, CancellationToken cancellation) =>
        (_map ??= new PageMap(_journals, cancellation)).ForEachOpen(visit, cancellation);

    /// <summary>Copies a database's file, without the pages that are still in journals.</summary>
    internal void Copy(PageDatabase database, IDiskFile to, CancellationToken cancellation)
    {
        if (!_files.TryGetValue(database.Id, out IDiskFile? file))
        {
            return;
        }

        byte[] chunk = new byte[ChunkPages * database.PageSize];
        for (long at = 0, length = file.Length; at < length; at += chunk.Length)
        {
            cancellation.ThrowIfCancellationRequested();
            int count = (int)Math.Min(chunk.Length, length - at);
            FileBytes.ReadOrZero(file, chunk.AsSpan(0, count), at);
            to.Write(chunk.AsSpan(0, count), at);
        }
    }

    /// <summary>
    /// Brings a copy of a database's file to the state of this image, even if pages were checkpointed during the copy.
    /// </summary>
    /// <param name="database">The database.</param>
    /// <param name="copy">The copy.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    internal void Complete(PageDatabase database, IDiskFile copy, CancellationToken cancellation)
    {
        PageMap map = _map ??= new PageMap(_journals, cancellation);
        PageFolder.Fold(map, database, copy, cancellation);
    }
}
