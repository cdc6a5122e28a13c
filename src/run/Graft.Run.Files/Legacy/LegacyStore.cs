using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Run.Files;

/// <summary>The on-disk copy of the databases under rules 1, in the format of release 0.2.0.</summary>
/// <remarks>
/// <para>
/// A commit appends its commands to a journal without an fsync. When a journal is large enough, a new one is started,
/// and the old one's pages are moved into the database files in the background. A crash therefore leaves the consistent
/// state of an earlier commit.
/// </para>
/// <para>Not thread-safe, except for the images returned by <see cref="Capture"/>.</para>
/// </remarks>
internal sealed class LegacyStore : IDisposable
{
    private readonly PageFiles _files;
    private readonly PageOptions _options;
    private readonly PageCatalog _catalog;
    private readonly NodeRows _rows = new();
    private readonly Lock _gate = new();
    private readonly List<PageImage> _images = [];
    private readonly BackgroundWork _moving;
    private Journal? _journal;

    // The previous journal, whose pages are not yet in the database files.
    private Journal? _previous;
    private ulong _generation;
    private EntryId _applied;

    internal LegacyStore(PageFiles files, PageOptions options, PageCatalog catalog)
    {
        (_files, _options, _catalog) = (files, options, catalog);
        _moving = new BackgroundWork("Pages", options.Inline);
    }

    /// <summary>The last log index that survives a power loss.</summary>
    internal LogIndex Durable { get; private set; }

    /// <summary>The log index of the last commit.</summary>
    internal LogIndex Applied => _applied.Index;

    /// <summary>
    /// Whether an fsync has failed and the state has been discarded, including data reported as durable. The next start
    /// finds no state.
    /// </summary>
    internal bool IsDiscarded { get; private set; }

    /// <summary>The node's rows as of the last commit.</summary>
    internal IReadOnlyList<StateRow> Rows => _rows.All;

    private Journal Current => _journal ?? throw new InvalidOperationException("The page store is not open.");

    /// <summary>Opens the existing state or creates an empty one.</summary>
    /// <returns>The node's rows, or none if there was no state.</returns>
    internal IReadOnlyList<StateRow> Open()
    {
        _files.Disk.CreateDirectory(string.Empty);
        _files.DeleteParts();
        foreach (ulong number in _files.ListJournals())
        {
            if (_journal is null && TryResume(number))
            {
                continue;
            }

            if (_previous?.Number != number)
            {
                _files.DeleteJournal(number);
            }
        }

        if (_journal is null)
        {
            _generation = 1;
            _files.KeepGeneration(0);
            Install(new JournalHead(_generation, default, default, [], [], default));
            return [];
        }

        _files.KeepGeneration(_generation);
        Guard(() =>
        {
            // The commits of a killed process may still be only in the OS cache, so fsync them.
            Current.Truncate();
            _previous?.Flush();
            Current.Flush();
            _files.FlushNames();
        });
        Durable = _applied.Index;
        return _rows.All;
    }

    /// <summary>Adds an accepted command to the next commit.</summary>
    internal void Add(LogIndex index, ReadOnlyMemory<byte> command)
    {
        byte[] indexBytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(indexBytes, index.Value);
        Current.Add(RecordKind.Command, indexBytes, command);
    }

    /// <summary>Commits the commands added since the last commit.</summary>
    internal void Commit(StateCommit commit)
    {
        _moving.ThrowIfFailed();
        _rows.Apply(commit);
        _applied = commit.Applied;
        Current.Add(RecordKind.Commit, JournalHead.EncodeCommit(commit));
        Current.Write();
        if (_previous is null && Current.Length >= _options.JournalBytesMax && !_catalog.HasOpenCommits)
        {
            BeginNext();
        }

        if (_previous is { } before && _moving.IsIdle && !IsNeeded(before))
        {
            _moving.Start(cancellation => Guard(() => Move(before, cancellation)));
        }
    }

    /// <summary>Makes all commits durable.</summary>
    internal void Checkpoint()
    {
        _moving.ThrowIfFailed();
        Guard(() =>
        {
            _previous?.Flush();
            Current.Flush();
        });
        Durable = _applied.Index;
    }

    /// <summary>
    /// Returns a view of the databases as of the last commit. Must not run concurrently with a commit.
    /// </summary>
    /// <param name="run">The latest run as of that commit.</param>
    /// <param name="databases">The databases as of that commit.</param>
    internal PageImage Capture(LastRun run, IReadOnlyList<PageDatabase> databases)
    {
        lock (_gate)
        {
            List<(ulong, IDiskFile, long)> journals = [];
            foreach (Journal journal in _previous is null ? [Current] : (Journal[])[_previous, Current])
            {
                journals.Add((journal.Number, _files.ReadJournal(journal.Number), journal.Length));
            }

            var files = new Dictionary<int, IDiskFile>();
            foreach (PageDatabase database in databases)
            {
                if (_files.TryOpen(_generation, database, DiskAccess.Read) is { } file)
                {
                    files.Add(database.Id, file);
                }
            }

            var image = new PageImage(run, databases, journals, files, Forget);
            _images.Add(image);
            return image;
        }
    }

    /// <summary>Starts restoring a snapshot into a new generation of files.</summary>
    internal PageRestore BeginRestore()
    {
        _files.KeepGeneration(_generation);
        return new PageRestore(_files, _generation + 1);
    }

    /// <summary>Replaces the current state with a restored one.</summary>
    internal void Install(PageRestore restored, StateCommit commit)
    {
        _moving.Stop();
        Guard(restored.Flush);
        _rows.Apply(commit);
        (_generation, _applied) = (restored.Generation, commit.Applied);
        Journal? before = _previous;
        Journal old = Current;
        Install(
            new JournalHead(
                _generation,
                _applied,
                restored.Run,
                restored.Databases,
                _rows.All,
                default,
                restored.HasParts
            )
        );
        if (restored.HasParts)
        {
            restored.ForEachPart(part =>
            {
                _catalog.Apply(PageCommand.TryRead(part), _applied.Index.Value);
                Add(_applied.Index, part);
                Current.Write();
            });
            Current.Add(RecordKind.Commit, JournalHead.EncodeCommit(commit));
            Current.Write();
            Guard(Current.Flush);
            _files.DeleteParts();
        }

        foreach (Journal each in before is null ? [old] : (Journal[])[before, old])
        {
            each.Dispose();
            _files.DeleteJournal(each.Number);
        }

        _files.KeepGeneration(_generation);
        Durable = _applied.Index;
    }

    public void Dispose()
    {
        _moving.Dispose();
        _previous?.Dispose();
        _journal?.Dispose();
    }

    // A crash may have truncated the previous journal. The given journal then starts after lost data and cannot be
    // used.
    private bool TryResume(ulong number)
    {
        IDiskFile file = _files.OpenJournal(number);
        var journal = Journal.Resume(number, file);
        if (journal is null)
        {
            file.Dispose();
            return false;
        }

        var reader = new JournalReader(number, file, journal.Length);
        reader.TryRead(out _, out ReadOnlyMemory<byte> first);
        var head = JournalHead.Read(first);
        Journal? before = null;
        if (head.Before.Number != 0 && _files.HasJournal(head.Before.Number))
        {
            before = Journal.Resume(head.Before.Number, _files.OpenJournal(head.Before.Number));
            if (before is null || (before.Number, before.Length, before.Checksum) != head.Before)
            {
                before?.Dispose();
                journal.Dispose();
                return false;
            }
        }

        (_journal, _previous, _generation, _applied) = (journal, before, head.Generation, head.Applied);
        _catalog.Begin(head.Run, head.Databases);
        _rows.Apply(new StateCommit(head.Applied, head.Rows, ReplacesRows: true));
        while (reader.TryRead(out RecordKind kind, out ReadOnlyMemory<byte> record))
        {
            if (kind == RecordKind.Command)
            {
                ulong index = BinaryPrimitives.ReadUInt64LittleEndian(record.Span);
                _catalog.Apply(PageCommand.TryRead(record[sizeof(ulong)..]), index);
            }
            else
            {
                StateCommit commit = JournalHead.ReadCommit(record);
                _rows.Apply(commit);
                _applied = commit.Applied;
            }
        }

        return true;
    }

    private void Install(JournalHead head)
    {
        ulong number = (_journal?.Number ?? 0) + 1;
        _catalog.Begin(head.Run, head.Databases);
        Begin(number, head);
        _previous = null;
    }

    private void Begin(ulong number, JournalHead head)
    {
        var next = Journal.Begin(number, _files.CreateJournal(number));
        next.Add(RecordKind.Head, head.Encode());
        next.Write();
        Guard(() =>
        {
            next.Flush();
            _files.FlushNames();
        });
        _journal = next;
    }

    private void BeginNext()
    {
        Journal full = Current;
        lock (_gate)
        {
            Begin(
                full.Number + 1,
                new JournalHead(
                    _generation,
                    _applied,
                    _catalog.Run,
                    [.. _catalog.Databases.Values],
                    _rows.All,
                    (full.Number, full.Length, full.Checksum)
                )
            );
            _previous = full;
        }
    }

    // Whether an open image prevents moving a journal's pages. An image captured before the end of the journal must not
    // see the later pages in the database files.
    private bool IsNeeded(Journal journal)
    {
        lock (_gate)
        {
            return _images.Exists(image => image.Journal <= journal.Number);
        }
    }

    private void Forget(PageImage image)
    {
        lock (_gate)
        {
            _images.Remove(image);
        }
    }

    private void Move(Journal journal, CancellationToken cancellation)
    {
        journal.Flush();
        var map = new PageMap([(journal.Number, journal.File, journal.Length)], cancellation);
        foreach (PageDatabase database in map.Databases)
        {
            using IDiskFile file = _files.TryOpen(_generation, database, DiskAccess.ReadWrite)
                ?? _files.Create(_generation, database);
            PageFolder.Fold(map, database, file, cancellation);
            file.Flush();
        }

        _files.FlushNames();
        lock (_gate)
        {
            _files.DeleteJournal(journal.Number);
            _previous = null;
        }

        journal.Dispose();
    }

    // After a failed fsync the disk's contents are unknown, and the next process could read cached data that is not on
    // disk. So discard the state.
    private void Guard(Action flush)
    {
        try
        {
            flush();
        }
        catch (DiskException exception) when (exception.IsFlush)
        {
            DiscardState();
            throw;
        }
    }

    private void DiscardState()
    {
        IsDiscarded = true;
        try
        {
            foreach (ulong number in _files.ListJournals())
            {
                _files.DeleteJournal(number);
            }

            _files.FlushNames();
        }
        catch (DiskException)
        {
            // Report the original failure instead.
        }
    }
}
