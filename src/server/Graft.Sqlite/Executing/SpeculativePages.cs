using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// The database as an executor sees it: a committed version, and above it one layer for each execution that this
/// version doesn't include yet.
/// </summary>
/// <remarks>
/// The version is pinned only while the executor works. An idle leader would otherwise keep the page store from
/// folding its journal.
/// </remarks>
/// <param name="pin">Pins the newest committed version.</param>
/// <param name="last">The last execution in the committed state.</param>
/// <param name="scratch">Holds the layers that don't fit in memory.</param>
internal sealed class SpeculativePages(Func<ExecutorPin> pin, ExecutionId last, PageScratch scratch) : IDisposable
{
    private readonly Queue<(ExecutionId Id, long Layer)> _uncommitted = new();
    private (ExecutionId Id, long Layer) _committed = (last, 0);
    private PageOverlay? _overlay;
    private IDisposable? _lease;

    /// <summary>The size of the layers that are kept in memory.</summary>
    internal required long MemoryBytesMax { get; init; }

    /// <inheritdoc cref="ExecutorHost.SharedPages"/>
    internal SharedPageBudget? Shared { get; init; }

    /// <summary>The pages. They can be read between <see cref="Refresh"/> and <see cref="Unpin"/>.</summary>
    internal PageOverlay Overlay => _overlay ?? throw new InvalidOperationException("No version has been pinned.");

    /// <summary>Moves to the newest committed version, and frees the layers that it includes.</summary>
    /// <exception cref="RejectedException">The committed state contains an execution of another executor.</exception>
    internal void Refresh()
    {
        ExecutorPin newest = pin();
        IDisposable? unused = newest.Lease;
        try
        {
            if (_lease is not null && newest.Last == _committed.Id)
            {
                return;
            }

            long layer = LayerOf(newest.Last);
            var committed = new CommittedPages(newest.Pages);
            if (_overlay is null)
            {
                _overlay = new PageOverlay(committed, scratch.Create, MemoryBytesMax, Shared);
            }
            else
            {
                _overlay.Rebase(committed, layer);
            }

            while (_committed.Id != newest.Last)
            {
                _committed = _uncommitted.Dequeue();
            }

            (unused, _lease) = (_lease, newest.Lease);
        }
        finally
        {
            unused?.Dispose();
        }
    }

    /// <summary>Ends an execution's layer, which later executions see.</summary>
    internal void Seal(ExecutionId id) => _uncommitted.Enqueue((id, Overlay.Seal()));

    /// <summary>Drops the changes since the last <see cref="Seal"/>.</summary>
    internal void Discard() => _overlay?.Discard();

    internal void Unpin()
    {
        _lease?.Dispose();
        _lease = null;
    }

    public void Dispose()
    {
        _overlay?.Dispose();
        Unpin();
    }

    private long LayerOf(ExecutionId execution)
    {
        if (execution == _committed.Id)
        {
            return _committed.Layer;
        }

        foreach ((ExecutionId id, long layer) in _uncommitted)
        {
            if (id == execution)
            {
                return layer;
            }
        }

        throw new RejectedException(RejectReason.NotLeader, "Another node has become the leader.");
    }

    // Whatever keeps the committed pages from being read is a fault of this node, and never a request's error.
    private sealed class CommittedPages(IPageSource pages) : IPageSource
    {
        public int PageSize => pages.PageSize;

        public uint PageCount => pages.PageCount;

        public ulong Checksum => pages.Checksum;

        public ulong Read(uint page, Span<byte> destination)
        {
            try
            {
                return pages.Read(page, destination);
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                throw new IOException($"Can't read page {page} of the database: {exception.Message}", exception);
            }
        }
    }
}
