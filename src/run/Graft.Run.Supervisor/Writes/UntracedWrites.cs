namespace Graft.Run.Supervisor;

/// <summary>Replicates the synchronous writes of untraced threads, which can't be stopped after a call.</summary>
/// <remarks>
/// The supervisor writes the data itself, and holds the call like a sync. The kernel then writes the same bytes again.
/// Unlike completing the call for the application, that remains correct if a signal makes the kernel repeat the call.
/// </remarks>
/// <param name="listener">The source of the calls.</param>
/// <param name="files">The records of the files.</param>
/// <param name="syncs">Holds the calls.</param>
internal sealed class UntracedWrites(CallListener listener, WrittenFiles files, HeldSyncs syncs)
{
    // A file has one write at a time, because each may move the position that the next one starts from.
    private readonly Dictionary<FileIdentity, (Pending Pending, FileWrite Write)> _running = [];
    private readonly Queue<Pending> _waiting = [];

    internal bool HasWaiting => _waiting.Count > 0;

    /// <summary>Takes over a call, or returns false if its data can't be written in advance.</summary>
    internal bool TryHold(in Notification call, int descriptor, in FileStatus status)
    {
        var pending = new Pending(call, descriptor, status);
        if (Read(pending) is null)
        {
            return false;
        }

        _waiting.Enqueue(pending);
        Poll();
        return true;
    }

    /// <summary>Begins the waiting writes whose predecessors have ended.</summary>
    internal void Poll()
    {
        foreach ((FileIdentity file, (Pending pending, FileWrite write)) in _running)
        {
            if (HasEnded(pending, write))
            {
                _running.Remove(file);
            }
        }

        for (int left = _waiting.Count; left > 0; left--)
        {
            Pending pending = _waiting.Dequeue();
            if (_running.ContainsKey(pending.File.Identity))
            {
                _waiting.Enqueue(pending);
            }
            else if (listener.IsHeld(pending.Call.Id) && !TryBegin(pending))
            {
                listener.Finish(pending.Call.Id, Linux.InputOutput);
            }
        }
    }

    private FileWrite? Read(Pending pending) =>
        FileWrite.Read(listener, pending.Call, pending.Descriptor, pending.File)
            is { Appends: false, SourceOffset: >= 0 } write
            ? write
            : null;

    private bool TryBegin(Pending pending)
    {
        if (
            Read(pending) is not { } write
            || !ProcessFolder.TryExamine(pending.Call.Process, pending.Descriptor, out FileStatus status)
            || status.Identity != pending.File.Identity
        )
        {
            return false;
        }

        WrittenFile file = files.Get(status);
        file.Ranges.Add(write.Range);
        if (!write.TryWritePart(pending.Call.Process, pending.Descriptor, write.Range, file))
        {
            return false;
        }

        _running[status.Identity] = (pending, write);
        syncs.Hold(pending.Call);
        return true;
    }

    // The kernel stores the new position after the write (ksys_write in fs/read_write.c).
    private bool HasEnded(Pending pending, FileWrite write) =>
        !listener.IsHeld(pending.Call.Id)
        && (
            write is { UsesPosition: false } or { Range.Length: 0 }
            || _waiting.Any(next => next.Call.Process == pending.Call.Process)
            || !ProcessFolder.MayBeInCall(pending.Call.Process, pending.Call.Number)
            || !ProcessFolder.TryReadPosition(pending.Call.Process, pending.Descriptor, out long position, out _)
            || position != write.Range.From
        );

    private sealed record Pending(Notification Call, int Descriptor, FileStatus File);
}
