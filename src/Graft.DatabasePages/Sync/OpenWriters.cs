using System.Collections;

namespace Graft.DatabasePages;

/// <summary>Tracks the descriptors of files that are being written, so that commits needn't wait for them.</summary>
/// <remarks>
/// The absence of a close event proves nothing: only the last reference to an open file sends one, and a forked child
/// holds a reference until its <c>exec</c>. So each barrier checks all known descriptors, and the loss of any of them
/// counts as a close. Forgetting a writer is safe, because commits then wait for the file.
/// </remarks>
/// <param name="context">The directories.</param>
/// <param name="require">Makes commits wait for the present contents of a file.</param>
internal sealed class OpenWriters(SyncContext context, Action<TreePath> require)
{
    private const int WritersMax = 16_384;
    private const int ProcessesMax = 1024;
    private const int InodeBits = 1 << 18;

    // A hint precedes its call. An open that has no descriptor after this time has failed, or was closed again.
    private static readonly TimeSpan OpenTimeout = TimeSpan.FromMilliseconds(100);

    // Sending a small file takes less time than searching all processes, which pays only if the file stays open.
    private static readonly TimeSpan SearchDelay = TimeSpan.FromSeconds(2);

    private readonly Dictionary<TreePath, Writer> _writers = [];

    // The files that were sent during this run, and may thus have descriptors that no record knows. Files share bits.
    private readonly BitArray _sent = new(InodeBits);
    private bool _hasOverflowed;

    /// <summary>Records an open.</summary>
    /// <param name="path">The file.</param>
    /// <param name="process">The process.</param>
    /// <param name="isAppend">Whether the open has <c>O_APPEND</c>.</param>
    /// <param name="isClosed">Whether a close event has overtaken the hint.</param>
    /// <returns>True if an earlier writer may have closed the file unnoticed.</returns>
    internal bool Add(TreePath path, int process, bool isAppend, bool isClosed)
    {
        bool isReopened = _writers.TryGetValue(path, out Writer? writer);
        writer ??= Create(path, isAppend);
        if (writer.Processes.Count >= ProcessesMax)
        {
            ForgetProcesses(writer, Find(path, writer));
        }

        writer.Processes[process] = writer.OpenedAt = context.Time.GetTimestamp();
        writer.OnlyAppends &= isAppend;
        writer.Expected += isReopened || !isClosed ? 1 : 0;
        writer.NeedsListing = writer.IsReopened = isReopened;
        return isReopened;
    }

    /// <summary>Records writers that were found without a hint, such as those that inherited a descriptor.</summary>
    internal void Adopt(TreePath path, IReadOnlyList<WrittenFile> found)
    {
        if (_writers.TryGetValue(path, out Writer? known))
        {
            known.NeedsListing = true;
            foreach (WrittenFile each in found)
            {
                known.Processes.TryAdd(each.Writer.Process, known.OpenedAt);
            }
        }
        else if (found.Count > 0)
        {
            Writer writer = Create(path, onlyAppends: false);
            writer.IsReopened = found.Count > 1;
            Hold(writer, found);
        }
    }

    /// <summary>Returns whether a file is open, and no descriptor was closed since it was last required.</summary>
    internal bool IsOpen(DirtyPath entry)
    {
        TreePath path = entry.Path;
        if (!_writers.TryGetValue(path, out Writer? writer))
        {
            return false;
        }

        writer.NeedsListing =
            writer.NeedsListing
            || !writer.Holders.TrueForAll(holder => context.Local.FindWriter(path, holder) == holder);

        // A descriptor that was closed and opened again looks unchanged, so only the hint reveals the new open.
        return ((writer is { NeedsListing: false, Holders.Count: > 0 }) || List(entry, writer))
            && !context.HasUnreadHint(path);
    }

    /// <summary>Lists the descriptors of a file that a round will send anyway, which saves a second round.</summary>
    internal void Prepare(DirtyPath entry)
    {
        bool isClosed = entry.ClosedAt > Math.Max(entry.SyncedAt, entry.WrittenAt);
        if (
            _writers.GetValueOrDefault(entry.Path) is { } writer
            && (!isClosed || writer is { IsReopened: true, OnlyAppends: false })
        )
        {
            IsOpen(entry);
        }
    }

    internal bool IsAppendOnly(TreePath path) =>
        _writers.GetValueOrDefault(path) is { OnlyAppends: true, HasPrefix: true };

    /// <summary>Returns whether a complete comparison would allow later ones to skip to the file's tail.</summary>
    internal bool NeedsPrefix(TreePath path) =>
        _writers.GetValueOrDefault(path) is { OnlyAppends: true, HasPrefix: false };

    /// <summary>Records that a file is about to be compared, and that all of its descriptors have O_APPEND.</summary>
    internal void BeginPrefix(TreePath path) => _writers.GetValueOrDefault(path)?.IsComparing = true;

    /// <summary>Records that the tree has a file's contents.</summary>
    /// <param name="path">The file.</param>
    /// <param name="inode">The file's inode number.</param>
    /// <param name="beganPrefix">Whether the comparison was complete, and followed <see cref="BeginPrefix"/>.</param>
    internal void MarkSent(TreePath path, ulong inode, bool beganPrefix)
    {
        _sent[BitOf(inode)] = true;
        if (beganPrefix && _writers.GetValueOrDefault(path) is { IsComparing: true } writer)
        {
            writer.HasPrefix = true;
        }
    }

    /// <summary>Records that the files that were sent so far have no descriptors.</summary>
    internal void ForgetSent() => _sent.SetAll(false);

    /// <summary>Forgets the writers of a file that the tree has, if they have closed it.</summary>
    /// <param name="path">The file.</param>
    /// <param name="isLarge">Whether to remember that the file is a log, to avoid comparing all of it again.</param>
    /// <param name="isClosed">Whether a close event followed the last write, which saves the check.</param>
    /// <returns>Whether a known process still has the file open.</returns>
    internal bool Retain(TreePath path, bool isLarge, bool isClosed)
    {
        if (!_writers.TryGetValue(path, out Writer? writer))
        {
            return false;
        }

        bool isLog = isLarge && writer.OnlyAppends;
        bool isOpen = (!isClosed || (writer.IsReopened && !isLog)) && HasDescriptor(path, writer);
        if (!isOpen && !isLog)
        {
            _writers.Remove(path);
        }

        return isOpen;
    }

    internal TreePath[] ListAppendOnly() => [.. _writers.Keys.Where(IsAppendOnly)];

    internal void MarkClosed(TreePath path)
    {
        if (_writers.GetValueOrDefault(path) is { Expected: > 0 } writer)
        {
            writer.Expected--;
        }
    }

    /// <summary>Records that the tree's version may not be a prefix of the file.</summary>
    internal void MarkUncompared(TreePath path)
    {
        if (_writers.TryGetValue(path, out Writer? writer))
        {
            writer.HasPrefix = writer.IsComparing = false;
        }
    }

    /// <summary>Records that a file may be written elsewhere than at its end.</summary>
    internal void MarkOverwritten(TreePath path) => _writers.GetValueOrDefault(path)?.OnlyAppends = false;

    /// <summary>Records that the path may now lead to a file that was opened under another name.</summary>
    internal void MarkReplaced(TreePath path) => _writers.GetValueOrDefault(path)?.MarkReplaced();

    internal void MarkAllReplaced()
    {
        foreach (Writer writer in _writers.Values)
        {
            writer.MarkReplaced();
        }
    }

    internal void Move(TreePath from, TreePath to, bool isDirectory)
    {
        _writers.Remove(to);
        foreach (TreePath path in isDirectory ? _writers.Keys.Where(key => key.IsAtOrBelow(from)).ToArray() : [from])
        {
            if (_writers.Remove(path, out Writer? writer))
            {
                // The hint of another open may still arrive under the old name.
                (writer.OnlyAppends, writer.NeedsListing) = (false, true);
                _writers[path.Moved(from, to)] = writer;
            }
        }
    }

    private static int BitOf(ulong inode) => (int)(inode % InodeBits);

    private static void Hold(Writer writer, IReadOnlyList<WrittenFile> found)
    {
        writer.Holders = [.. found.Select(static each => each.Writer)];
        (writer.Expected, writer.NeedsListing, writer.NeedsSearch) = (found.Count, false, false);
        writer.Holders.ForEach(holder => writer.Processes.TryAdd(holder.Process, writer.OpenedAt));
    }

    private Writer Create(TreePath path, bool onlyAppends)
    {
        if (_writers.Count == WritersMax)
        {
            _writers.Clear();
            _hasOverflowed = true;
        }

        return _writers[path] = new Writer { OnlyAppends = onlyAppends };
    }

    // Returns true if this is the first listing of a file's only open, so that no close can have been missed.
    private bool List(DirtyPath entry, Writer writer)
    {
        IReadOnlyList<WrittenFile> found = Find(entry.Path, writer);
        ForgetProcesses(writer, found);
        if (found.Count == 0 || (found.Count < writer.Expected && !IsOver(writer.OpenedAt)))
        {
            return false;
        }

        LocalStatus status = found[0].Status;
        writer.NeedsSearch |=
            writer.Holders.Count == 0
            && (
                _hasOverflowed
                || entry.FoundAt > entry.SyncedAt
                || (_sent[BitOf(status.Inode)] && entry.CreatedAt <= entry.SyncedAt)
            );

        if (
            writer.NeedsSearch
            && status.Size <= context.SmallFileBytes
            && context.Time.GetElapsedTime(writer.OpenedAt) < SearchDelay
        )
        {
            writer.NeedsListing = true;
            return false;
        }

        bool mayBeClosed = writer.NeedsListing || writer.NeedsSearch;
        found = writer.NeedsSearch ? context.Local.FindWriters(entry.Path, 0) : found;
        if (found.Count == 0)
        {
            return false;
        }

        Hold(writer, found);
        if (mayBeClosed)
        {
            require(entry.Path);
        }

        return !mayBeClosed;
    }

    private bool IsOver(long openedAt) => context.Time.GetElapsedTime(openedAt) >= OpenTimeout;

    private WrittenFile[] Find(TreePath path, Writer writer) =>
        [.. writer.Processes.Keys.SelectMany(process => context.Local.FindWriters(path, process))];

    private bool HasDescriptor(TreePath path, Writer writer) =>
        writer.Holders.Exists(holder => context.Local.FindWriter(path, holder) is not null)
        || Find(path, writer).Length > 0;

    private void ForgetProcesses(Writer writer, IReadOnlyList<WrittenFile> found)
    {
        foreach ((int process, long openedAt) in writer.Processes)
        {
            if (IsOver(openedAt) && !found.Any(each => each.Writer.Process == process))
            {
                writer.Processes.Remove(process);
            }
        }
    }

    private sealed class Writer
    {
        /// <summary>The processes that may have descriptors, each with the timestamp of its last open.</summary>
        internal Dictionary<int, long> Processes { get; } = [];

        /// <summary>The descriptors of the last listing.</summary>
        internal List<FileWriter> Holders { get; set; } = [];

        /// <summary>The number of descriptors that hints and close events suggest.</summary>
        internal int Expected { get; set; }

        /// <summary>The timestamp of the last open.</summary>
        internal long OpenedAt { get; set; }

        /// <summary>Whether <see cref="Holders"/> is outdated, so that a close may have been missed.</summary>
        internal bool NeedsListing { get; set; }

        /// <summary>Whether any process may have a descriptor.</summary>
        internal bool NeedsSearch { get; set; }

        /// <summary>Whether the file may have several descriptors, so that one close proves nothing.</summary>
        internal bool IsReopened { get; set; }

        /// <summary>Whether every open had <c>O_APPEND</c>.</summary>
        internal required bool OnlyAppends { get; set; }

        /// <summary>Whether a comparison is under way that will establish <see cref="HasPrefix"/>.</summary>
        internal bool IsComparing { get; set; }

        /// <summary>Whether the tree had all of the file at a time when it had only appending descriptors.</summary>
        internal bool HasPrefix { get; set; }

        internal void MarkReplaced() => (OnlyAppends, NeedsListing, NeedsSearch) = (false, true, true);
    }
}
