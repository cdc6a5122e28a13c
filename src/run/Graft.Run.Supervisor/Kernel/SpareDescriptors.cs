namespace Graft.Run.Supervisor;

/// <summary>
/// Keeps the numbers of closed journals and WALs occupied, so that later opens need no
/// <see cref="DescriptorReservation"/>.
/// </summary>
/// <param name="listener">The source of the calls.</param>
/// <param name="stops">Reports the closes that the kernel will repeat.</param>
/// <param name="placeholder">The file that occupies the numbers.</param>
internal sealed class SpareDescriptors(CallListener listener, ThreadStops stops, Placeholder placeholder)
{
    private readonly List<Spare> _spares = [];
    private int _pruneAt;

    /// <summary>Completes a close, but keeps the number. Returns false if the call still needs a response.</summary>
    internal bool TryKeep(in Notification call, int process, int number)
    {
        if (_spares.Count > _pruneAt)
        {
            _spares.RemoveAll(spare => !placeholder.IsAt(spare.Process, spare.Number));
            _pruneAt = (2 * _spares.Count) + 64;
        }

        bool isKept = placeholder.TryInstall(call.Id, number) && listener.Finish(call.Id, 0);
        if (isKept)
        {
            _spares.Add(new Spare(process, number, call.Process));
        }

        return isKept;
    }

    /// <summary>Returns a number that a suspended thread can receive, or null.</summary>
    internal int? Find(int process, int thread)
    {
        // A signal can discard the response to a close, and the repeated call would close the number's next file.
        while (
            _spares.FindLast(each =>
                each.Process == process
                && (each.Closer == thread || !ProcessFolder.MayBeInCall(each.Closer, (int)SystemCall.Close))
            )
                is { } spare
        )
        {
            ForgetInterrupted();

            // The filter doesn't see exec, close_range or dup2 remove a placeholder.
            if (_spares.Contains(spare) && placeholder.IsAt(thread, spare.Number))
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

    private void ForgetInterrupted()
    {
        while (stops.InterruptedCloses.TryDequeue(out (int Thread, int Descriptor) close))
        {
            _spares.RemoveAll(spare => (spare.Closer, spare.Number) == close);
        }
    }

    private sealed record Spare(int Process, int Number, int Closer);
}
