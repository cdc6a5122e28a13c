namespace Graft.Supervisor;

/// <summary>
/// Keeps the numbers of closed database files occupied, so that later opens need no
/// <see cref="DescriptorReservation"/>.
/// </summary>
/// <remarks>
/// Installing a placeholder over a descriptor closes the file and releases its locks (do_dup2 in fs/file.c), but the
/// number is never free. The placeholder is the read end of a pipe, which has a unique inode and rejects writes.
/// </remarks>
/// <param name="listener">The source of the calls.</param>
/// <param name="stops">Reports the closes that the kernel will repeat.</param>
internal sealed unsafe class SpareDescriptors(CallListener listener, ThreadStops stops)
{
    // The limit for a process's odd numbers, and for its even ones.
    private const int CountMax = 8;

    private readonly (int Descriptor, FileIdentity Identity) _placeholder = CreatePlaceholder();
    private readonly List<Spare> _spares = [];
    private int _pruneAt;

    /// <summary>Completes a close, but keeps the number. Returns false if the call still needs a response.</summary>
    internal bool TryKeep(in Notification call, int process, int number)
    {
        if (_spares.Count > _pruneAt)
        {
            _spares.RemoveAll(spare => !IsPlaceholder(spare.Process, spare.Number));
            _pruneAt = (2 * _spares.Count) + 64;
        }

        bool isKept =
            _spares.Count(spare => spare.Matches(process, int.IsOddInteger(number))) < CountMax
            && listener.AddDescriptor(call.Id, _placeholder.Descriptor, number, Linux.CloseOnExecute, false) == 0
            && listener.Finish(call.Id, 0);
        if (isKept)
        {
            _spares.Add(new Spare(process, number, call.Process));
        }

        return isKept;
    }

    /// <summary>Returns a number that a suspended thread can receive, or null.</summary>
    internal int? Find(int process, int thread, bool? isOdd)
    {
        // A signal can discard the response to a close, and the repeated call would close the number's next file.
        while (
            _spares.FindLast(each =>
                each.Matches(process, isOdd)
                && (each.Closer == thread || !ProcessFolder.MayBeInCall(each.Closer, (int)SystemCall.Close))
            )
                is { } spare
        )
        {
            ForgetInterrupted();

            // The filter doesn't see exec, close_range or dup2 remove a placeholder.
            if (_spares.Contains(spare) && IsPlaceholder(thread, spare.Number))
            {
                return spare.Number;
            }

            _spares.Remove(spare);
        }

        return null;
    }

    /// <summary>Records that a number is about to be closed or used.</summary>
    internal void Forget(int process, int number)
    {
        ForgetInterrupted();
        _spares.RemoveAll(spare => spare.Process == process && spare.Number == number);
    }

    private static (int Descriptor, FileIdentity Identity) CreatePlaceholder()
    {
        int* ends = stackalloc int[2];
        if (Linux.Call(SystemCall.Pipe, (nint)ends, Linux.CloseOnExecute) != 0)
        {
            throw new IOException($"Could not create a pipe: {Linux.Describe(Linux.Error)}.");
        }

        Linux.Call(SystemCall.Close, ends[1]);
        return (ends[0], Linux.Examine(ends[0]).Identity);
    }

    private void ForgetInterrupted()
    {
        while (stops.InterruptedCloses.TryDequeue(out (int Thread, int Descriptor) close))
        {
            _spares.RemoveAll(spare => (spare.Closer, spare.Number) == close);
        }
    }

    private bool IsPlaceholder(int thread, int number) =>
        ProcessFolder.TryExamine(thread, number, out FileStatus file) && file.Identity == _placeholder.Identity;

    private sealed record Spare(int Process, int Number, int Closer)
    {
        internal bool Matches(int process, bool? isOdd) => Process == process && isOdd != int.IsEvenInteger(Number);
    }
}
