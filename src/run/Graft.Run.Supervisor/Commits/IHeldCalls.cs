namespace Graft.Run.Supervisor;

/// <summary>The application's suspended system calls.</summary>
internal interface IHeldCalls
{
    /// <summary>
    /// Returns whether the call is still suspended. If not, its process has exited or a signal has interrupted it.
    /// </summary>
    bool IsHeld(in HeldCall call);

    /// <summary>Returns the process of the calling thread, or 0 if the thread has exited.</summary>
    int FindProcess(in HeldCall call);

    /// <summary>Fills the buffer with the first bytes of a write, from the application's memory.</summary>
    bool TryRead(in HeldCall call, Span<byte> bytes);

    /// <summary>Lets the kernel execute the call. Returns false if the call is no longer suspended.</summary>
    bool Continue(in HeldCall call);

    /// <summary>Completes the call without executing it.</summary>
    /// <param name="call">The call.</param>
    /// <param name="result">The call's return value, or a negated errno value.</param>
    void Complete(in HeldCall call, long result);

    /// <summary>
    /// Performs an open with the caller's permissions and umask, and completes the call with the descriptor. An
    /// appending open, or a write-only open of a sidecar, gets a descriptor on which every write fails.
    /// </summary>
    /// <param name="call">The open, which is complete when this method returns, whether or not it succeeded.</param>
    /// <param name="path">The absolute path, without symbolic links and without a null terminator.</param>
    /// <param name="file">The opened file.</param>
    /// <returns>False if the open failed.</returns>
    bool TryOpen(in HeldCall call, ReadOnlySpan<byte> path, out FileIdentity file);
}
