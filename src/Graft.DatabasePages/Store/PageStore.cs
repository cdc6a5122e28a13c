using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.DatabasePages;

/// <summary>The copy of the databases on this node's disk, which no program opens.</summary>
/// <remarks>
/// <para>
/// A commit appends its commands to a journal and waits for no disk. A journal that is long enough is followed by
/// another, and its pages are moved into the databases' files meanwhile. So a crash leaves the state of an earlier
/// commit, whole.
/// </para>
/// <para>One thread at a time, apart from <see cref="Capture"/>'s images.</para>
/// </remarks>
internal sealed class PageStore : IDisposable
{
    // To copy more takes longer than to write it.
    private const int KeptBytesMax = 128 << 10;

    private readonly PageFiles _files;
    private readonly PageOptions _options;
    private readonly PageCatalog _catalog;
    private readonly NodeRows _rows = new();
    private readonly Lock _gate = new();
    private readonly List<PageImage> _images = [];
    private readonly BackgroundWork _moving;
    private Journal? _journal;

    // Its pages aren't in the databases' files yet.
    private Journal? _before;
    private ulong _generation;
    private EntryId _applied;

    internal PageStore(PageFiles files, PageOptions options, PageCatalog catalog)
    {
        (_files, _options, _catalog) = (files, options, catalog);
        _moving = new BackgroundWork("Pages", options.Inline);
    }

    /// <summary>Up to here, a loss of power takes nothing away.</summary>
    internal LogIndex Durable { get; private set; }

    /// <summary>A flush has failed, and with it goes what was called durable: the next start finds no state.</summary>
    internal bool IsGivenUp { get; private set; }

    private Journal Current => _journal ?? throw new InvalidOperationException("The copy isn't open.");

    /// <summary>Opens what is there.</summary>
    /// <returns>The node's rows; none if there is no state.</returns>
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

            if (_before?.Number != number)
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
            // A process that was killed has left its commits with the system, which may still lose them.
            Current.Cut();
            _before?.Flush();
            Current.Flush();
            _files.FlushNames();
        });
        Durable = _applied.Index;
        return _rows.All;
    }

    /// <summary>Adds a command that counts to the next commit.</summary>
    internal void Add(LogIndex index, ReadOnlyMemory<byte> command)
    {
        byte[] place = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(place, index.Value);
        Current.Add(RecordKind.Command, place, command);
    }

    /// <summary>Lets the commit wait for more commands, if few bytes were added since the last one.</summary>
    internal bool TryLeaveOpen() => Current.TryKeep(KeptBytesMax);

    /// <summary>Ends what was added since the last commit.</summary>
    internal void Commit(StateCommit commit)
    {
        _moving.ThrowIfFailed();
        _rows.Take(commit);
        _applied = commit.Applied;
        Current.Add(RecordKind.Commit, JournalHead.EncodeCommit(commit));
        Current.Write();
        if (_before is null && Current.Length >= _options.JournalBytesMax && !_catalog.HasOpenCommits)
        {
            BeginNext();
        }

        if (_before is { } before && _moving.IsIdle && !IsNeeded(before))
        {
            _moving.Start(cancellation => Guard(() => Move(before, cancellation)));
        }
    }

    /// <summary>Makes durable what is committed.</summary>
    internal void Checkpoint()
    {
        _moving.ThrowIfFailed();
        Guard(() =>
        {
            _before?.Flush();
            Current.Flush();
        });
        Durable = _applied.Index;
    }

    /// <summary>The databases as they are behind the last commit.</summary>
    internal PageImage Capture()
    {
        lock (_gate)
        {
            List<(ulong, IDiskFile, long)> journals = [];
            foreach (Journal journal in _before is null ? [Current] : (Journal[])[_before, Current])
            {
                journals.Add((journal.Number, _files.ReadJournal(journal.Number), journal.Length));
            }

            var files = new Dictionary<int, IDiskFile>();
            foreach (PageDatabase database in _catalog.Databases.Values)
            {
                if (_files.TryOpen(_generation, database, DiskAccess.Read) is { } file)
                {
                    files.Add(database.Id, file);
                }
            }

            var image = new PageImage(_catalog.Run, [.. _catalog.Databases.Values], journals, files, Forget);
            _images.Add(image);
            return image;
        }
    }

    /// <summary>The file of a database, which lacks what is in journals; null if it has none.</summary>
    internal string? FileOf(PageDatabase database)
    {
        string name = PageFiles.NameOf(_generation, database);
        return _files.Disk.FileExists(name) ? name : null;
    }

    /// <summary>Begins the files of another state beside this one.</summary>
    internal PageRestore BeginRestore()
    {
        _files.KeepGeneration(_generation);
        return new PageRestore(_files, _generation + 1);
    }

    /// <summary>Puts another state in this one's place.</summary>
    internal void Install(PageRestore restored, StateCommit commit)
    {
        _moving.Stop();
        Guard(restored.Flush);
        _rows.Take(commit);
        (_generation, _applied) = (restored.Generation, commit.Applied);
        Journal? before = _before;
        Journal old = Current;
        Install(new JournalHead(
            _generation, _applied, restored.Run, restored.Databases, _rows.All, default, restored.HasParts));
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
        _before?.Dispose();
        _journal?.Dispose();
    }

    // What was written last may be cut off, and then a journal is there that begins behind what is lost.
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

        (_journal, _before, _generation, _applied) = (journal, before, head.Generation, head.Applied);
        _catalog.Begin(head.Run, head.Databases);
        _rows.Take(new StateCommit(head.Applied, head.Rows, ReplacesRows: true));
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
                _rows.Take(commit);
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
        _before = null;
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
                    (full.Number, full.Length, full.Checksum)));
            _before = full;
        }
    }

    // An image that lacks the end of a journal mustn't find that in the files.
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
            _before = null;
        }

        journal.Dispose();
    }

    // After a failed flush nobody knows what is on the disk, and the next process would read what isn't.
    private void Guard(Action flush)
    {
        try
        {
            flush();
        }
        catch (DiskException failed) when (failed.Operation.Contains("flush", StringComparison.OrdinalIgnoreCase))
        {
            GiveUp();
            throw;
        }
    }

    private void GiveUp()
    {
        IsGivenUp = true;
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
            // The first failure is the one to report.
        }
    }
}
