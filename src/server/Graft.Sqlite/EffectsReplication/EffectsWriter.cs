using System.Runtime.InteropServices;
using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>
/// Applies effects to the page store and commits them with the node's rows. Runs no SQL. Use from one thread at a time.
/// </summary>
/// <param name="store">The store.</param>
internal sealed class EffectsWriter(PageStore store) : IDisposable
{
    // Entries that change few pages barely fill the journal, but the log can't be compacted until they are flushed.
    private const long UnflushedLogBytesMax = 64L << 20;

    private readonly List<StoreRow> _rows = [];
    private ReplacementFile? _replacement;
    private PageChange _staged;
    private int _parts;
    private ExecutionId? _last;
    private long _unflushedLogBytes;

    // Set while pages are being changed, so that it stays set after an exception.
    private bool _isIncomplete;

    /// <summary>Whether a verified replacement of the whole file is waiting for the commit.</summary>
    internal bool HasReplacement { get; private set; }

    /// <summary>The combined traits of the uncommitted effects.</summary>
    internal EffectsTraits Traits { get; private set; }

    /// <summary>The reason for the uncommitted replacement; none for a restore.</summary>
    internal ReplacementCause Cause { get; private set; }

    /// <summary>The last execution in the newest version. Thread-safe.</summary>
    internal ExecutionId LastCommitted
    {
        get
        {
            using PagePin pin = store.Pin(PinKind.Protected);
            return ExecutionTag.Read(pin.Version.Tag.Span);
        }
    }

    public void Dispose() => DiscardReplacement();

    /// <summary>Applies a part of large effects, which can't be committed without its final piece.</summary>
    internal void Stage(int number, ReadOnlySpan<byte> bytes)
    {
        var part = SqlEffectsPart.Read(bytes);
        if (number != _parts)
        {
            throw new InvalidOperationException($"Part {number} of the effects follows {_parts} staged parts.");
        }

        ChangePages(part.Change, part.Pages, isFinal: false);
        (_staged, _parts, _isIncomplete) = (part.Change, _parts + 1, false);
        _unflushedLogBytes += bytes.Length;
    }

    /// <summary>Applies the effects of one execution, and verifies the checksum of the resulting file.</summary>
    /// <param name="effects">The effects, or their final piece.</param>
    /// <param name="id">The execution.</param>
    /// <param name="entryBytes">The approximate size of the log entry.</param>
    internal void Apply(in SqlEffects effects, ExecutionId id, long entryBytes)
    {
        ChangePages(effects.Change, effects.Pages, isFinal: true);
        if (effects.Change == PageChange.Replacement)
        {
            CompleteReplacement(effects.PageCount, effects.Checksum, id);
            Cause = effects.Cause;
        }

        (_staged, _parts, _last, _isIncomplete) = (PageChange.None, 0, id, false);
        Traits |= effects.Traits;
        _unflushedLogBytes += entryBytes;
    }

    /// <summary>Appends raw bytes to the file that will replace the database.</summary>
    internal void AppendToReplacement(ReadOnlySpan<byte> bytes) => Replacement().Append(bytes);

    /// <summary>Verifies the replacement, which the next commit then publishes.</summary>
    /// <inheritdoc cref="ReplacementFile.Verify" path="/exception"/>
    internal void CompleteReplacement(uint pageCount, ulong checksum, ExecutionId last)
    {
        Replacement().Verify(pageCount, checksum);
        (HasReplacement, _last) = (true, last);
    }

    internal void DiscardReplacement()
    {
        _replacement?.Dispose();
        (_replacement, HasReplacement) = (null, false);
    }

    /// <summary>Hands the replacement to the store, which writes its hashes. Queries can continue meanwhile.</summary>
    internal void PrepareCommit(StateCommit commit)
    {
        if (_isIncomplete || _parts > 0)
        {
            throw new InvalidOperationException("Effects that are only partly applied can't be committed.");
        }

        if (HasReplacement && _replacement is { } replacement)
        {
            (_replacement, _isIncomplete) = (null, true);
            store.Replace(StoredFile.Id, replacement.File, setAside: commit.ReplacesWrongState);
            _isIncomplete = false;
        }
    }

    /// <summary>Publishes a version. A commit with a replacement must be followed by a flush.</summary>
    internal void Commit(StateCommit commit)
    {
        bool isReplacement = HasReplacement;
        PrepareCommit(commit);
        _rows.Clear();
        for (int i = 0; i < commit.Rows.Count; i++)
        {
            _rows.Add(new StoreRow(commit.Rows[i].Key, commit.Rows[i].Value));
        }

        Span<byte> tag = stackalloc byte[ExecutionTag.Bytes];
        ExecutionTag.Write(_last ?? LastCommitted, tag);
        store.Commit(
            commit.Applied.Index,
            tag,
            CollectionsMarshal.AsSpan(_rows),
            commit.ReplacesRows,
            defersFlush: isReplacement
        );
        _rows.Clear();
        Reset();
        if (_unflushedLogBytes >= UnflushedLogBytesMax)
        {
            _unflushedLogBytes = 0;
            store.BeginFlush();
        }
    }

    /// <summary>Discards everything since the last commit.</summary>
    internal void RollBack()
    {
        Reset();
        store.Rollback();
    }

    private void ChangePages(PageChange change, ReadOnlySpan<byte> pages, bool isFinal)
    {
        if (_isIncomplete || HasReplacement)
        {
            throw new InvalidOperationException("Effects can't follow a failure or an uncommitted replacement.");
        }

        _isIncomplete = true;
        if (_staged != PageChange.None && change != _staged)
        {
            throw SqlEffects.Malformed($"a page change of kind {change} follows parts of kind {_staged}");
        }

        if (change == PageChange.Replacement)
        {
            AppendToReplacement(pages);
        }
        else if (!store.Contains(StoredFile.Id))
        {
            throw SqlEffects.Malformed("the first effects of a database must replace the whole file");
        }
        else if (change == PageChange.Delta && DeltaDecoder.Apply(pages, store.File(StoredFile.Id)).IsFinal != isFinal)
        {
            // Only the final piece carries the checksum.
            throw SqlEffects.Malformed("the final piece of a delta is not in the final entry");
        }
    }

    private ReplacementFile Replacement() => _replacement ??= new ReplacementFile(store.Stage(FixedSettings.PageSize));

    private void Reset()
    {
        DiscardReplacement();
        (_staged, _parts, _last, _isIncomplete) = (PageChange.None, 0, null, false);
        (Traits, Cause) = (EffectsTraits.None, ReplacementCause.None);
    }
}
