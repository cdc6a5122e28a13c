using Graft.Consensus;
using Graft.Storage;

namespace Graft.Pages;

/// <summary>The store's one open transaction. Not thread-safe.</summary>
internal sealed class StoreWriter
{
    private readonly StoreParts _parts;
    private readonly RecordPages _pages;
    private readonly SortedList<int, WritableFile> _files = [];

    // The generations that this transaction has added to the store, and those that it has taken out of use.
    private readonly List<Generation> _added = [];
    private readonly List<RetiredGeneration> _retired = [];

    private StoreState _committed;
    private Generation[] _committedGenerations;
    private ulong _firstLink;

    internal StoreWriter(StoreParts parts, RowTable rows, Generation[] generations)
    {
        (_parts, Rows, _committedGenerations) = (parts, rows, generations);
        _committed = parts.Journal.LastCommit.State;
        _pages = new RecordPages(parts.Index, parts.Journal, isShared: parts.Options.Shared is not null);
        Dirty = new DirtyPages(parts.Options.DirtyBytesMax, isShared: parts.Options.Shared is not null);
        ResetFiles();
    }

    internal DirtyPages Dirty { get; }

    internal RowTable Rows { get; }

    internal StoreHealth Health => _parts.Health;

    internal bool HasChanges { get; private set; }

    internal long UncommittedBytes => Journal.SpilledBytes + Dirty.Images.Length;

    private JournalWriter Journal => _parts.Journal;

    private long NextVersion => _committed.Version + 1;

    internal bool Contains(int id) => _files.ContainsKey(id);

    internal WritableFile File(int id) =>
        _files.GetValueOrDefault(id) ?? throw new KeyNotFoundException($"The page store has no file {id}.");

    /// <summary>Notes that the transaction has changes, and returns the version that it will publish.</summary>
    internal long NoteChange()
    {
        HasChanges = true;
        return NextVersion;
    }

    /// <summary>Spills the dirty pages to the journal if one more page doesn't fit.</summary>
    /// <returns>Whether the pages were spilled.</returns>
    internal bool MakeSpace(int imageBytes)
    {
        if (Dirty.HasSpaceFor(imageBytes))
        {
            return false;
        }

        try
        {
            BeginRecord(RecordKind.Pages);
            AppendRecord(fillsCache: false);
            return true;
        }
        catch (DiskException failure)
        {
            throw Health.Fail(failure);
        }
    }

    internal void Replace(int id, StagedFile staged, bool setAside)
    {
        Generation generation = staged.Complete();
        _parts.Generations.Add(generation);
        _added.Add(generation);
        if (Contains(id))
        {
            Delete(id, setAside);
        }

        var state = new FileState(
            id,
            generation.Number,
            staged.PageSize,
            staged.PageCount,
            staged.Checksum,
            NoteChange()
        );
        _files.Add(id, new WritableFile(this, _parts.Reader, generation, state));
    }

    internal void Delete(int id, bool setAside)
    {
        WritableFile file = File(id);
        int committed = Array.IndexOf(_committedGenerations, file.Generation);
        uint pageCount = committed < 0 ? 0 : _committed.Files[committed].PageCount;
        _retired.Add(new RetiredGeneration(file.Generation, NoteChange(), pageCount, setAside && committed >= 0));
        Dirty.RemoveAll(file);
        file.Detach();
        _files.Remove(id);
    }

    /// <summary>Writes the commit record and publishes the new version.</summary>
    /// <returns>Whether files were created, replaced or deleted.</returns>
    internal bool Commit(LogIndex applied, ReadOnlySpan<byte> tag, ReadOnlySpan<StoreRow> rows, bool replacesRows)
    {
        var files = new FileState[_files.Count];
        for (int i = 0; i < files.Length; i++)
        {
            files[i] = _files.GetValueAtIndex(i).State;
        }

        var state = new StoreState(NextVersion, applied, tag.ToArray(), files);
        BeginRecord(RecordKind.Commit);
        state.Write(Journal.Record);
        RowTable.WriteChanges(Journal.Record, rows, replacesRows);

        // A patch counts as a whole page, because the limit on retained bytes also bounds the frames in memory.
        long savedBytes = Dirty.Images.Length - _pages.Body.Length;
        AppendRecord(fillsCache: true);
        long retainedBytes = Journal.SpilledBytes + savedBytes;
        Journal.MarkCommitted(state);
        Rows.Apply(rows, replacesRows);

        bool changesGenerations = _added.Count + _retired.Count > 0;
        if (changesGenerations)
        {
            _committedGenerations = [.. _files.Values.Select(static file => file.Generation)];
            retainedBytes += _retired.Sum(static retired => retired.Generation.BaseBytes);
            _retired.ForEach(_parts.Generations.Retire);
        }

        _committed = state;
        EndTransaction();
        _parts.Versions.Publish(new PageVersion(state, _committedGenerations, _parts.Reader), retainedBytes);
        CompactLinks();
        return changesGenerations;
    }

    internal void RollBack()
    {
        if (!HasChanges)
        {
            return;
        }

        Dirty.Clear();
        Journal.RollBack(_parts.Generations);
        foreach (Generation generation in _added)
        {
            _parts.Generations.Remove(generation);
            generation.DeleteFiles(_parts.Directory);
        }

        ResetFiles();
        EndTransaction();
    }

    // A fold can't do this itself, because the links belong to the writer.
    private void CompactLinks()
    {
        ulong first = Frame.Link(_parts.Index.Segments[0].Number, 0);
        if (first != _firstLink)
        {
            _firstLink = first;
            foreach (Generation generation in _committedGenerations)
            {
                generation.Newest.Compact(first);
            }
        }
    }

    private void EndTransaction()
    {
        _added.Clear();
        _retired.Clear();
        HasChanges = false;
    }

    private void ResetFiles()
    {
        foreach (WritableFile file in _files.Values)
        {
            file.Detach();
        }

        _files.Clear();
        foreach ((FileState state, Generation generation) in _committed.Files.Zip(_committedGenerations))
        {
            _files.Add(state.Id, new WritableFile(this, _parts.Reader, generation, state));
        }
    }

    // Only a commit has patches, because the pages of a large transaction rarely have small changes.
    private void BeginRecord(RecordKind kind)
    {
        _pages.Build(Dirty, allowsPatches: kind == RecordKind.Commit && _parts.Flusher.AllowsPatches);
        Journal.Record.Begin(kind);
        Journal.Record.Int32(Dirty.Count);
        foreach ((_, PageEntry entry) in _pages.Entries)
        {
            entry.Write(Journal.Record);
        }
    }

    // Frames are indexed at once, under a version that no reader has yet, so a commit's cost doesn't depend on the
    // amount that was spilled.
    private void AppendRecord(bool fillsCache)
    {
        long body = Journal.Append(_pages.Body);
        foreach ((int position, PageEntry entry) in _pages.Entries)
        {
            ref DirtyPage page = ref Dirty.All[position];
            Generation generation = page.File!.Generation;
            ulong link = JournalIndex.AddFrame(Journal.Active, generation, entry, body, NextVersion);
            if (fillsCache && page.Offset != PageEntry.Zeros)
            {
                _parts.Cache.Add(generation, page.Page, link, Dirty.Read(page));
            }
        }

        _pages.Clear();
        Dirty.Clear();
    }
}
