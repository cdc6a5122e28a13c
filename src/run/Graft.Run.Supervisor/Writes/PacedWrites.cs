namespace Graft.Run.Supervisor;

/// <summary>Records the application's writes to ordinary files, at the pace of their replication.</summary>
/// <remarks>
/// One call can write gigabytes, and few applications expect a short write. The supervisor therefore writes the data of
/// a large call itself, one window at a time. It then lets the call continue, so the kernel writes the same bytes again
/// and determines the result, the position and the durability.
/// </remarks>
/// <param name="listener">The source of the calls.</param>
/// <param name="running">The calls that may not have ended.</param>
/// <param name="pacer">Decides which writes wait.</param>
internal sealed class PacedWrites(CallListener listener, RunningCalls running, WritePacer pacer)
{
    private const int UnsplitBytes = 1 << 20;

    // The bytes that were written in advance, by call.
    private readonly Dictionary<ulong, ByteRange> _written = [];

    /// <summary>Returns false if the call must be handled again after the pacer's next decision.</summary>
    internal bool TryAdmit(in Notification call, int descriptor, in FileStatus status, WrittenFile file)
    {
        _written.Remove(call.Id, out ByteRange written);
        if (FileWrite.Read(listener, call, descriptor, status) is not { } write)
        {
            running.Begin(file, ByteRange.StartingAt(0));
            return true;
        }

        // Another thread may have moved the position while this call waited.
        ByteRange range = write.Range;
        long next = written.From == range.From ? Math.Min(written.To, range.To) : range.From;
        bool splits = range.Length > UnsplitBytes && CanSplit(write, file);
        while (next < range.To)
        {
            var part = ByteRange.Of(next, splits ? Math.Min(pacer.Window, range.To - next) : range.To - next);
            if (!pacer.TryAdmit(call.Process, file, part.Length))
            {
                _written[call.Id] = range with { To = next };
                return false;
            }

            file.Ranges.Add(part);
            splits = part.To < range.To && write.TryWritePart(call.Process, descriptor, part, file);
            next = part.To;
        }

        file.IsUntracked |= file.HasStream && !(write.UsesPosition && TrackedDescriptors.IsStream(descriptor));
        if (write.UsesPosition && !write.Appends)
        {
            running.BeginAtPosition(file, range);
        }
        else
        {
            running.Begin(file, write.Appends && range.Length > 0 ? ByteRange.StartingAt(range.From) : range);
        }

        return true;
    }

    /// <summary>Forgets a waiting call whose thread was interrupted.</summary>
    internal void Forget(ulong call) => _written.Remove(call);

    // Writing in advance requires that no concurrent write can claim the same offsets.
    private bool CanSplit(in FileWrite write, WrittenFile file) =>
        write is { Appends: false, SourceOffset: >= 0 }
        && (
            !write.UsesPosition
            || ((write.Source >= 0 || !(file.HasStream || file.IsUntracked)) && running.ListRanges(file).Count == 0)
        );
}
