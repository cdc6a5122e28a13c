namespace Graft.Run.Supervisor;

/// <summary>Accounts for the run's writable opens of one file, in order to notice a close by another process.</summary>
/// <remarks>
/// Each such open causes one <c>IN_CLOSE_WRITE</c>, after its last descriptor and mapping are gone (__fput in
/// fs/file_table.c). An open that still has a descriptor can therefore not explain such an event.
/// </remarks>
/// <param name="file">The file.</param>
internal sealed class OpenWriters(FileIdentity file)
{
    /// <summary>Stands for the descriptor of an open whose number the kernel chooses.</summary>
    internal const int AnyDescriptor = -1;

    // The number of the open that each known descriptor belongs to. Some of them may have been closed.
    private readonly Dictionary<(int Process, int Descriptor), long> _descriptors = [];
    private long _opens;
    private long _closes;
    private bool _hasNewCloses;
    private int _pruneAt;

    /// <summary>Records an open, and its descriptor unless that is closed already.</summary>
    internal void OnOpen((int Process, int Descriptor)? descriptor = null)
    {
        _opens++;
        if (descriptor is { } known)
        {
            Add(known, _opens);
        }
    }

    /// <summary>Records a duplicate of a descriptor, which a child process may have inherited.</summary>
    internal void OnDuplicate(int source, (int Process, int Descriptor) duplicate)
    {
        long open = 0;
        foreach (((_, int descriptor), long each) in _descriptors)
        {
            open = descriptor == source ? Math.Max(open, each) : open;
        }

        if (open != 0)
        {
            Add(duplicate, open);
        }
    }

    internal void OnClose() => (_closes, _hasNewCloses) = (_closes + 1, true);

    /// <summary>Assumes that the opens without a descriptor were closed while no events were reported.</summary>
    internal void Restart() => _closes = _opens - CountOpen();

    /// <summary>Returns whether more closes were reported than the run can have caused, and forgets them.</summary>
    internal bool TakeUnexplainedClose()
    {
        long excess = _hasNewCloses ? Math.Max(0, _closes + CountOpen() - _opens) : 0;
        (_closes, _hasNewCloses) = (_closes - excess, false);
        return excess > 0;
    }

    private void Add((int Process, int Descriptor) descriptor, long open)
    {
        if (_descriptors.Count > _pruneAt)
        {
            Prune();
        }

        _descriptors[descriptor] = open;
    }

    private int CountOpen()
    {
        Prune();
        return _descriptors.Values.Distinct().Count();
    }

    private void Prune()
    {
        foreach ((int process, int descriptor) in _descriptors.Keys)
        {
            bool isOpen =
                descriptor == AnyDescriptor
                    ? DatabaseDescriptors.HasOtherWriter(process, file)
                    : ProcessFolder.TryExamine(process, descriptor, out FileStatus status) && status.Identity == file;
            if (!isOpen)
            {
                _descriptors.Remove((process, descriptor));
            }
        }

        _pruneAt = (2 * _descriptors.Count) + 8;
    }
}
