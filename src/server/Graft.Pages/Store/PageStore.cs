using Graft.Consensus;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>A crash-safe, multi-version store for the pages of database files (docs/internals/page-store.md).</summary>
/// <remarks>
/// One thread at a time is the writer, which always has an open transaction. Members that are marked as thread-safe may
/// be called beside the writer. After a <see cref="PageStoreException"/> from anything but a <see cref="StagedFile"/>,
/// the store accepts no more calls.
/// </remarks>
internal sealed class PageStore : IDisposable
{
    private readonly ControlFile _control;
    private readonly StoreParts _parts;
    private readonly StoreWriter _writer;
    private readonly StoreMaintenance _maintenance;
    private long _flushRequestedAt;

    private PageStore(ControlFile control, StoreParts parts, StoreWriter writer, string? discardReason)
    {
        (_control, _parts, _writer, DiscardReason) = (control, parts, writer, discardReason);
        parts.Health.OnFailure = parts.Options.OnFailure;
        _maintenance = new StoreMaintenance(parts);
        parts.Directory.FreeSpace = _maintenance.RequestSpace;
    }

    /// <summary>Whether anything has been committed. Thread-safe.</summary>
    internal bool HasState => _parts.Versions.Newest.Number > 0;

    /// <summary>Why opening discarded an earlier state, or null if it did not.</summary>
    internal string? DiscardReason { get; }

    /// <summary>The applied index of the last commit that survives a power loss. Thread-safe.</summary>
    internal LogIndex Durable => _parts.Flusher.Applied;

    /// <summary>The last log entry in the newest version.</summary>
    internal LogIndex Applied => _parts.Versions.Newest.Applied;

    /// <summary>The failure that stopped the store, or null. Thread-safe.</summary>
    internal PageStoreException? Failure => _parts.Health.Failure;

    /// <inheritdoc cref="StoreMaintenance.HasThread"/>
    internal bool HasThread => _maintenance.HasThread;

    /// <summary>The figures for status and metrics. Thread-safe.</summary>
    internal PageStoreSizes Sizes =>
        new(
            _parts.Versions.Newest.FileBytes,
            _parts.Generations.BaseBytes,
            _parts.Index.Bytes,
            _parts.Flusher.UnflushedBytes,
            _parts.Cache.Bytes,
            _parts.Versions.PinsCanceled
        );

    /// <summary>The size of the files in the newest version, without the cost of <see cref="Sizes"/>.</summary>
    internal long FileBytes => _parts.Versions.Newest.FileBytes;

    /// <inheritdoc cref="VersionList.RetainedBytes"/>
    internal long RetainedBytes => _parts.Versions.RetainedBytes;

    /// <summary>The amount by which the base files grow when the journal is folded. Thread-safe.</summary>
    internal long PendingBytes =>
        Math.Max(0, Math.Min(_parts.Index.Bytes, _parts.Versions.Newest.FileBytes - _parts.Generations.BaseBytes));

    /// <summary>The size of the files that <see cref="Reclaim"/> deletes if no pin needs them. Thread-safe.</summary>
    internal long ReclaimableBytes =>
        _parts.Health.IsUsable ? _parts.Index.ClosedBytes + _parts.Generations.RetiredBytes : 0;

    /// <summary>A copy of the committed rows, in key order.</summary>
    internal IReadOnlyList<StoreRow> Rows => _writer.Rows.Copy();

    /// <summary>Whether the open transaction has changed a file.</summary>
    internal bool HasChanges => _writer.HasChanges;

    /// <summary>The size of the open transaction's pages, in memory and in the journal.</summary>
    internal long UncommittedBytes => _writer.UncommittedBytes;

    /// <summary>Returns whether a directory holds a store, even one that was given up. Changes nothing.</summary>
    internal static bool Exists(IDisk disk, string directory)
    {
        var files = new StoreDirectory(disk, directory, onDiskFull: null);
        return files.Contains(StoreNames.Control) || files.Contains(StoreNames.GivenUp);
    }

    /// <summary>Durably deletes the store in a directory, if there is one. The store must not be open.</summary>
    /// <remarks>The files that were set aside for diagnosis remain.</remarks>
    /// <exception cref="DiskException">A disk call failed.</exception>
    internal static void Destroy(IDisk disk, string directory)
    {
        var files = new StoreDirectory(disk, directory, onDiskFull: null);
        string[] names = [.. files.List().Where(static name => name != StoreNames.Wrong && !StoreNames.IsFailed(name))];
        if (names.Length > 0)
        {
            // The control file goes first, so that a crash leaves either the whole store or no store.
            files.Delete(StoreNames.Control);
            files.Flush();
            foreach (string name in names)
            {
                files.Delete(name);
            }

            files.Flush();
        }
    }

    /// <summary>Like <see cref="Destroy"/>, but keeps the files of a store that was given up.</summary>
    internal static void SetAside(IDisk disk, string directory)
    {
        var files = new StoreDirectory(disk, directory, onDiskFull: null);
        if (files.Contains(StoreNames.GivenUp))
        {
            StoreSetup.SetAsideEarlierStore(files);
            files.Flush();
        }

        Destroy(disk, directory);
    }

    /// <summary>Deletes the files that were kept of a store that was given up. A newer store may be open.</summary>
    internal static void DeleteFailed(IDisk disk, string directory)
    {
        var files = new StoreDirectory(disk, directory, onDiskFull: null);
        foreach (string name in files.List().Where(StoreNames.IsFailed))
        {
            files.Delete(name);
        }
    }

    /// <summary>
    /// Recovers the store in a directory, or creates an empty one. A damaged store is set aside and replaced by an
    /// empty one; see <see cref="DiscardReason"/>. The recovered state is durable.
    /// </summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">The directory, which no other store may have open.</param>
    /// <param name="options">The settings.</param>
    /// <exception cref="PageStoreException">A disk call failed, or the store has a newer format.</exception>
    internal static PageStore Open(IDisk disk, string directory, PageStoreOptions options)
    {
        var files = new StoreDirectory(disk, directory, options.OnDiskFull);
        try
        {
            return Open(files, options, discardReason: null);
        }
        catch (PageStoreException damage)
            when (damage.IsStateLost && damage.InnerException is not DiskException { IsFlush: true })
        {
            return Open(files, options, damage.Message);
        }
    }

    /// <summary>Closes the files, without a flush. Uncommitted changes are lost, and pins stop working.</summary>
    public void Dispose()
    {
        _parts.Health.Close();
        _maintenance.Dispose();
        _parts.Index.Dispose();
        _parts.Generations.Dispose();
        _control.Dispose();
    }

    /// <summary>Pins the newest version. Thread-safe, lock-free and free of allocations.</summary>
    internal PagePin Pin(PinKind kind)
    {
        _parts.Health.ThrowIfUnusable();
        return _parts.Versions.Pin(kind);
    }

    /// <summary>Creates an empty base file for <see cref="Replace"/>. Thread-safe.</summary>
    internal StagedFile Stage(int pageSize)
    {
        PageArguments.CheckPageSize(pageSize);
        _parts.Health.ThrowIfUnusable();
        return new StagedFile(
            _parts.Directory,
            _parts.Health,
            new Generation(_parts.Generations.NextNumber(), pageSize, _parts.Options),
            isShared: _parts.Options.Shared is not null
        );
    }

    /// <summary>Verifies the next pages on disk, and gives up the store if one is damaged. Thread-safe.</summary>
    /// <returns>Whether a pass over all files is complete.</returns>
    internal bool Scrub(long bytesMax) => _maintenance.Scrubber.Step(bytesMax);

    /// <summary>Returns whether a file exists in the open transaction.</summary>
    internal bool Contains(int id) => _writer.Contains(id);

    /// <summary>
    /// Returns a file for changing, until the file is replaced or deleted or the transaction is rolled back. All files
    /// share one buffer, so a span from <see cref="IPageFile.Modify"/> is valid only until the next call on any of
    /// them.
    /// </summary>
    /// <exception cref="KeyNotFoundException">There is no such file.</exception>
    internal IPageFile File(int id) => _writer.File(id);

    /// <summary>Fills consecutive pages of a file with zeros, which take almost no space in the journal.</summary>
    internal void Zero(int id, uint first, uint count) => _writer.File(id).Zero(first, count);

    /// <summary>Adds an empty file to the open transaction.</summary>
    internal void Create(int id, int pageSize)
    {
        if (Contains(id))
        {
            throw new ArgumentException($"The page store already has a file {id}.", nameof(id));
        }

        Replace(id, Stage(pageSize));
    }

    /// <summary>Deletes a file in the open transaction.</summary>
    internal void Delete(int id) => Run(() => _writer.Delete(id, setAside: false));

    /// <summary>
    /// Makes a staged file the contents of a new or existing file in the open transaction.
    /// </summary>
    /// <param name="id">The file's ID.</param>
    /// <param name="file">The staged file. The store takes ownership, even if the call fails.</param>
    /// <param name="setAside">Whether to keep the file's committed contents as <c>wrong.db</c>, for diagnosis.</param>
    internal void Replace(int id, StagedFile file, bool setAside = false)
    {
        using (file)
        {
            Run(() => _writer.Replace(id, file, setAside));
        }
    }

    /// <summary>
    /// Publishes the open transaction as a new version. The commit is durable on return only if it created, replaced or
    /// deleted a file, or moved the applied index back.
    /// </summary>
    /// <param name="applied">The last log entry that the version includes.</param>
    /// <param name="tag">Opaque bytes for <see cref="PageVersion.Tag"/>.</param>
    /// <param name="rows">The changed rows.</param>
    /// <param name="replacesRows">Whether to delete all other rows.</param>
    /// <param name="defersFlush">
    /// Whether the caller calls <see cref="Flush"/> or <see cref="BeginFlush"/> afterwards. Until the flush ends, even
    /// a killed process loses a commit that added a file, and all later commits.
    /// </param>
    internal void Commit(
        LogIndex applied,
        ReadOnlySpan<byte> tag,
        ReadOnlySpan<StoreRow> rows,
        bool replacesRows = false,
        bool defersFlush = false
    )
    {
        _parts.Health.ThrowIfUnusable();
        try
        {
            bool goesBack = applied < _parts.Versions.Newest.Applied;
            bool mustFlush = _writer.Commit(applied, tag, rows, replacesRows) || goesBack;
            bool isFull = _parts.Journal.IsFull(_parts.FlushBytes);
            if (isFull)
            {
                _parts.Journal.StartSegment(_writer.Rows);
            }

            if (defersFlush)
            {
                return;
            }

            if (mustFlush)
            {
                Flush();
            }

            if (mustFlush || isFull || _parts.Journal.LastCommit.Position - _flushRequestedAt >= _parts.FlushBytes)
            {
                BeginFlush();
            }
            else
            {
                _maintenance.Poll();
            }
        }
        catch (DiskException failure)
        {
            throw _parts.Health.Fail(failure);
        }
    }

    /// <summary>
    /// Switches to the newest format at the next flush, after which release 0.3.0 can't open the store. Thread-safe.
    /// </summary>
    internal void UpgradeFormat() => _parts.Flusher.RequestUpgrade();

    /// <summary>Discards the open transaction's changes.</summary>
    internal void Rollback() => Run(_writer.RollBack);

    /// <summary>Makes all commits durable. The open transaction is unaffected. Thread-safe.</summary>
    internal void Flush() => Run(() => _parts.Directory.Retry(_parts.Flusher.Flush));

    /// <summary>Starts to make all commits durable, without waiting.</summary>
    internal void BeginFlush()
    {
        _parts.Health.ThrowIfUnusable();
        _flushRequestedAt = _parts.Journal.LastCommit.Position;
        _maintenance.RequestFlush();
    }

    /// <summary>Starts to free disk space, without waiting. Thread-safe.</summary>
    /// <param name="cancelsPins">Whether to cancel the oldest pins if they keep space from being freed.</param>
    internal void Reclaim(bool cancelsPins)
    {
        try
        {
            _maintenance.RequestFold(cancelsPins);
        }
#pragma warning disable CA1031 // The store has reported the failure, and the writer's next call throws it.
        catch (Exception) when (!_parts.Health.IsUsable)
#pragma warning restore CA1031
        {
            // Only an inline store does the work on this thread.
        }
    }

    /// <summary>Flushes, and then folds as much of the journal as pins, spilled pages and free space allow.</summary>
    internal void Fold() =>
        Run(() =>
        {
            // Older segments first, because a new segment needs space.
            Flush();
            _maintenance.FoldNow();
            if (_parts.Journal.SpilledBytes == 0)
            {
                _parts.Journal.StartSegment(_writer.Rows);
                Flush();
                _maintenance.FoldNow();
            }
        });

    private static PageStore Open(StoreDirectory directory, PageStoreOptions options, string? discardReason)
    {
        var health = new StoreHealth(directory);
        var index = new JournalIndex();
        var generations = new GenerationSet();
        ControlFile? control = null;
        PageStore? store = null;
        try
        {
            if (!directory.Contains(StoreNames.Control))
            {
                string? reason = StoreSetup.Create(directory);
                discardReason ??= reason;
            }

            control = ControlFile.Open(directory);
            if (!control.TryRead())
            {
                throw health.GiveUp($"{directory.PathOf(StoreNames.Control)} is damaged.");
            }

            var rows = new RowTable();
            CommitPoint last = new JournalRecovery(directory, health, index, generations, rows, options).Run(
                control.Extent
            );
            var journal = new JournalWriter(directory, index, last);
            var flusher = new JournalFlusher(directory, health, control, index, generations, journal);
            directory.Retry(flusher.Flush);
            StoreSetup.DeleteUnused(directory, index, last.State);

            var cache = new PageCache(options.Shared?.Cache ?? new CacheSlots(options.CacheBytes));
            var reader = new PageReader(directory, health, index, cache);
            Generation[] current = Array.ConvertAll(last.State.Files, file => generations.Find(file.Generation)!);
            var versions = new VersionList(new PageVersion(last.State, current, reader), options.RetainedBytesMax);
            StoreParts parts = new(
                options,
                directory,
                health,
                generations,
                index,
                journal,
                flusher,
                cache,
                reader,
                versions
            );
            return store = new PageStore(control, parts, new StoreWriter(parts, rows, current), discardReason);
        }
        catch (DiskException failure)
        {
            throw health.Fail(failure);
        }
        finally
        {
            if (store is null)
            {
                control?.Dispose();
                index.Dispose();
                generations.Dispose();
            }
        }
    }

    private void Run(Action operation)
    {
        _parts.Health.ThrowIfUnusable();
        try
        {
            operation();
        }
        catch (DiskException failure)
        {
            throw _parts.Health.Fail(failure);
        }
    }
}
