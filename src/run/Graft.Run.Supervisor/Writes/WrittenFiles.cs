using System.Diagnostics;

namespace Graft.Run.Supervisor;

/// <summary>
/// Records which parts of ordinary files the application has changed, so that the node needn't compare all of a large
/// file. Forgetting a file is safe: the node then compares the whole file once.
/// </summary>
/// <param name="running">The calls that may not have ended.</param>
/// <param name="roots">The replicated directories.</param>
/// <param name="watches">Reports the changes that other processes make to the same files.</param>
internal sealed class WrittenFiles(RunningCalls running, RunRoots roots, FileWatches watches)
{
    private const int CountMax = 1 << 15;

    /// <summary>Searches delay the application's calls, so they may use one part in this many of the time.</summary>
    internal const int SearchPauseFactor = 20;

    private readonly Dictionary<FileIdentity, WrittenFile> _files = [];
    private readonly CallerPath _path = new();
    private readonly long _startedNs = WrittenFile.NowNs;
    private bool _hasEvicted;
    private long _nextSearch;

    internal IEnumerable<WrittenFile> All => _files.Values;

    internal WrittenFile? Find(FileIdentity file) => _files.GetValueOrDefault(file);

    /// <summary>Returns the record of a file that a call is about to change.</summary>
    internal WrittenFile Get(in FileStatus status)
    {
        WrittenFile file = Find(status.Identity) ?? Add(status.Identity, status.ChangedNs);
        file.Check(status.Length, status.ModifiedNs);
        ReadEvents(file);
        return file;
    }

    /// <summary>Returns the record of a file that a call is about to write, and watches a large file.</summary>
    internal WrittenFile GetWatched(in FileStatus status, ReadOnlySpan<byte> path)
    {
        WrittenFile file = Get(status);
        if (file.NeedsWatch(status.Length))
        {
            watches.Watch(file, path);
        }

        return file;
    }

    /// <summary>Records a file that the supervisor has just created, and that has no other descriptors.</summary>
    internal void AddCreated(FileIdentity identity)
    {
        WrittenFile file = Add(identity, 0);
        file.ForgetWriters();
        file.Resize(0);
    }

    internal void Forget(FileIdentity identity)
    {
        _files.Remove(identity, out WrittenFile? file);
        watches.Unwatch(file);
    }

    /// <summary>
    /// Returns the ranges that may have changed since the last call, apart from appended data. Returns null if they
    /// are unknown.
    /// </summary>
    internal ByteRange[]? Take(in WrittenRequest request, out ComparisonCause cause)
    {
        var identity = new FileIdentity(request.Device, request.Inode);
        WrittenFile file = Find(identity) ?? Add(identity, request.ChangedNs);
        file.Check(request.Length, request.ChangedNs);

        // An appender hides the timestamps of other writers, and its calls add no watch. The search adds one.
        file.IsUntracked |= file.HasAppender && !file.IsWatched;
        cause = file.IsUntracked ? ComparisonCause.UntrackedDescriptor : ComparisonCause.None;
        if (file.Mapper != 0 && !SharedMapping.CanWrite(file.Mapper, request.Inode))
        {
            // The mapping may be gone without a sync. The search finds out whether another thread still has one.
            file.AddUnseen(ByteRange.StartingAt(0), ComparisonCause.Mapping);
            (file.IsUntracked, file.Mapper) = (true, 0);
        }

        file.Unfinished.ForEach(file.Ranges.Add);
        file.Unfinished = running.ListRanges(file);
        ReadEvents(file);
        if ((file.Writers.TakeUnexplainedClose() || file.HasUnexplainedChange) && cause == ComparisonCause.None)
        {
            cause = ComparisonCause.OtherWriter;
        }

        bool isKnown = cause == ComparisonCause.None;
        file.HasUnexplainedChange = false;

        // Without a watch, the application's changes to the timestamps could hide those of another process.
        if (!file.IsWatched && !file.Ranges.IsEmpty)
        {
            file.AddUnseen(ByteRange.StartingAt(0), isKnown ? ComparisonCause.NoWatch : cause);
        }

        // A mapping or a hidden process also looks like an untracked writer.
        (cause, file.Cause) = (file.Cause == ComparisonCause.None ? cause : file.Cause, ComparisonCause.None);
        ByteRange[] ranges = file.Ranges.Take();
        bool mayGainWriter = file.Unfinished.RemoveAll(static range => range.Length == 0) > 0;
        if (file.IsUntracked && !mayGainWriter && Stopwatch.GetTimestamp() >= _nextSearch)
        {
            SearchWriters(identity, file);
        }

        // The request's size may be from before a truncation.
        file.TakenLength =
            file.TakenLength >= 0 ? request.Length
            : file.Unfinished.Count == 0 ? 0
            : -1;
        file.TakenNs = file.UsedNs = WrittenFile.NowNs;
        return isKnown ? ranges : null;
    }

    private void ReadEvents(WrittenFile file)
    {
        if (file.IsWatched)
        {
            watches.Drain();
        }

        file.ExpireEvents();
    }

    private WrittenFile Add(FileIdentity identity, long changedNs)
    {
        Forget(identity);
        if (_files.Count >= CountMax)
        {
            // The node asks only for large files, so keep those.
            _hasEvicted = true;
            int kept = 0;
            foreach ((FileIdentity key, WrittenFile each) in _files)
            {
                if ((each.TakenNs == _startedNs && !each.IsMapped) || ++kept > CountMax / 2)
                {
                    Forget(key);
                }
            }
        }

        return _files[identity] = new WrittenFile(identity)
        {
            IsUntracked = _hasEvicted || changedNs >= _startedNs,
            TakenNs = _startedNs,
        };
    }

    private void SearchWriters(FileIdentity identity, WrittenFile file)
    {
        long started = Stopwatch.GetTimestamp();
        var tree = new ProcessTree();
        tree.Read();
        file.ForgetWriters();
        foreach (int process in tree.Processes)
        {
            bool isInRun = tree.IsDescendant(process);
            foreach ((int descriptor, FileStatus status) in UntrackedWriter.List(process, isInRun, roots))
            {
                if (status.Identity == identity)
                {
                    ProcessFolder.TryReadPosition(process, descriptor, out long position, out int flags);
                    bool isStream = isInRun && TrackedDescriptors.IsStream(descriptor);
                    file.AddWriter(flags, isStream && position >= status.Length);
                    if (
                        file is { HasAppender: true, IsWatched: false }
                        && _path.TryResolveDescriptor(process, descriptor, status)
                    )
                    {
                        watches.Watch(file, _path.Real);
                    }
                }
            }

            if (isInRun && SharedMapping.CanWrite(process, identity.Number))
            {
                file.WritableMapping.Set();
                file.Mapper = process;
            }
            else if (isInRun && SharedMapping.HasUnwatched(process, identity.Number))
            {
                file.WritableMapping.Set();
                file.ReadOnlyMapping.Set();
            }
        }

        _nextSearch = started + ((Stopwatch.GetTimestamp() - started) * SearchPauseFactor);
    }
}
