namespace Graft.Supervisor;

/// <summary>
/// A path-only (O_PATH) handle to a file that another process has open. The handle lets the caller identify the file
/// before really opening it, and so skip the run's databases. Closing any regular descriptor of a database would
/// release the supervisor's locks.
/// </summary>
internal sealed class FoundFile : IDisposable
{
    private readonly int _descriptor;

    /// <param name="path">A path such as /proc/12/fd/3.</param>
    internal FoundFile(string path)
    {
        _descriptor = Linux.Open(path, Linux.PathOnly);
        Status = Linux.Examine(_descriptor);
    }

    internal FileStatus Status { get; }

    public void Dispose() => Linux.Call(SystemCall.Close, _descriptor);

    /// <summary>Opens the file without blocking, even if it is a pipe.</summary>
    internal int Open(int flags) => Linux.Open($"/proc/self/fd/{_descriptor}", flags | Linux.DoNotWait);
}
