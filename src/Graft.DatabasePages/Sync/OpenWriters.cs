namespace Graft.DatabasePages;

/// <summary>Tracks which process has a file open for writing, so that commits needn't wait for that file.</summary>
/// <remarks>
/// The absence of a close event proves nothing: only the last reference to a descriptor sends one, and a forked child
/// holds a reference until its <c>exec</c>. So each barrier checks the descriptor of the process that opened the file.
/// Forgetting a writer is safe, because commits then wait for the file.
/// </remarks>
internal sealed class OpenWriters(ILocalTree local)
{
    private const int WritersMax = 16_384;

    private readonly Dictionary<TreePath, Writer> _writers = [];

    /// <summary>Records an open.</summary>
    /// <param name="path">The file.</param>
    /// <param name="process">The process.</param>
    /// <param name="isAppend">Whether the open has <c>O_APPEND</c>.</param>
    /// <param name="isClean">Whether the tree has the file's present contents.</param>
    /// <returns>True if an earlier writer may have closed the file unnoticed.</returns>
    internal bool Add(TreePath path, int process, bool isAppend, bool isClean)
    {
        if (_writers.TryGetValue(path, out Writer? writer))
        {
            writer.Holder = new FileWriter(process, -1);
            writer.OnlyAppends &= isAppend;
            writer.IsReopened = true;
            return true;
        }

        if (_writers.Count == WritersMax)
        {
            _writers.Clear();
        }

        _writers[path] = new Writer
        {
            Holder = new FileWriter(process, -1),
            OnlyAppends = isAppend,
            HasPrefix = isClean,
        };
        return false;
    }

    /// <summary>Records a writer that was found without a hint, such as one that inherited its descriptor.</summary>
    internal void Adopt(TreePath path, FileWriter holder)
    {
        if (!_writers.ContainsKey(path))
        {
            Add(path, holder.Process, isAppend: false, isClean: false);
            _writers[path].Holder = holder;
        }
    }

    internal bool IsOpen(TreePath path)
    {
        if (!_writers.TryGetValue(path, out Writer? writer) || local.FindWriter(path, writer.Holder) is not { } holder)
        {
            return false;
        }

        writer.Holder = holder;
        return true;
    }

    internal bool IsAppendOnly(TreePath path) =>
        _writers.GetValueOrDefault(path) is { OnlyAppends: true, HasPrefix: true };

    /// <summary>Records that the tree has the file's contents, and forgets a writer that has closed the file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="isLarge">Whether to remember that the file is a log, to avoid comparing all of it again.</param>
    /// <param name="isClosed">Whether a close event followed the last write, which saves the check.</param>
    /// <returns>Whether a writer is still known.</returns>
    internal bool MarkSynced(TreePath path, bool isLarge, bool isClosed)
    {
        if (
            _writers.TryGetValue(path, out Writer? writer)
            && ((isLarge && writer.OnlyAppends) || ((!isClosed || writer.IsReopened) && IsOpen(path)))
        )
        {
            writer.HasPrefix = true;
            return true;
        }

        _writers.Remove(path);
        return false;
    }

    internal TreePath[] ListAppendOnly() => [.. _writers.Keys.Where(IsAppendOnly)];

    /// <summary>Records that the tree's version may not be a prefix of the file.</summary>
    internal void MarkUncompared(TreePath path) => _writers.GetValueOrDefault(path)?.HasPrefix = false;

    /// <summary>Records that the path may now lead to a file that was opened under another name.</summary>
    internal void MarkReplaced(TreePath path) => _writers.GetValueOrDefault(path)?.OnlyAppends = false;

    internal void MarkAllReplaced()
    {
        foreach (Writer writer in _writers.Values)
        {
            writer.OnlyAppends = false;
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
                writer.OnlyAppends = false;
                _writers[path.Moved(from, to)] = writer;
            }
        }
    }

    private sealed class Writer
    {
        internal required FileWriter Holder { get; set; }

        /// <summary>Whether the file may have several descriptors, so that one close proves nothing.</summary>
        internal bool IsReopened { get; set; }

        /// <summary>Whether every open had <c>O_APPEND</c>.</summary>
        internal required bool OnlyAppends { get; set; }

        /// <summary>Whether the tree had this file's contents at some time since the first open.</summary>
        internal required bool HasPrefix { get; set; }
    }
}
