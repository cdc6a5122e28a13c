namespace Graft.Storage;

/// <summary>Thrown when a call to an <see cref="IDisk"/> fails.</summary>
public sealed class DiskException : Exception
{
    /// <summary>The prefix of <see cref="Operation"/> for every failed fsync, as in "flush directory".</summary>
    internal const string FlushOperation = "flush";

    /// <summary>Creates the exception, and builds its message from the arguments.</summary>
    /// <param name="error">The kind of failure.</param>
    /// <param name="operation">The operation that failed, such as "flush" or "open".</param>
    /// <param name="path">The affected file or directory.</param>
    /// <param name="reason">The operating system's message, and its error number if there is one.</param>
    public DiskException(DiskError error, string operation, string path, string reason)
        : base($"Could not {operation} {(path.Length == 0 ? "the data directory" : path)}: {reason}")
    {
        Error = error;
        Operation = operation;
        Path = path;
    }

    /// <summary>The kind of failure, which determines how the caller can respond.</summary>
    public DiskError Error { get; }

    /// <summary>The operation that failed, such as "flush" or "open".</summary>
    public string Operation { get; }

    /// <summary>
    /// The affected file or directory, relative to the data directory; empty for the data directory itself.
    /// </summary>
    public string Path { get; }

    /// <summary>Classifies an exception thrown by .NET's own file APIs.</summary>
    /// <param name="failure">
    /// The exception. Its HResult contains the system's error number: directly on Unix, and in the lower 16 bits on
    /// Windows.
    /// </param>
    public static DiskError ErrorOf(IOException failure)
    {
        ArgumentNullException.ThrowIfNull(failure);
        return SystemCalls.Current.Classify(failure.HResult & 0xFFFF);
    }

    /// <summary>Whether an fsync of a file or directory failed, so that the contents on disk are unknown.</summary>
    internal bool IsFlush => Operation.StartsWith(FlushOperation, StringComparison.Ordinal);
}
