namespace Graft.Storage;

/// <summary>
/// Thrown when a write or fsync fails. The caller can't know which data is durable, and a retry cannot establish that.
/// </summary>
/// <remarks>
/// The failure is permanent for the component that threw the exception, and the host must withdraw from every quorum
/// that depends on that component. Acknowledged writes are safe. Each pending write may or may not be present after a
/// restart. A retry would trust a page cache that may have dropped the data and cleared the error (Rebello et al.,
/// ATC'20); see <see cref="IDiskFile.Flush"/>.
/// </remarks>
public sealed class StorageFailedException : Exception
{
    /// <param name="operation">The operation that failed, such as "flush" or "write".</param>
    /// <param name="path">The affected file or directory, relative to the data directory.</param>
    /// <param name="inner">The underlying disk error.</param>
    public StorageFailedException(string operation, string path, DiskException inner)
        : base(
            "Storage has failed and accepts no more writes, because recent writes may not be durable. "
                + $"{Reason(inner)} Fix the disk problem, then restart the node.",
            inner
        )
    {
        Operation = operation;
        Path = path;
    }

    internal StorageFailedException(DiskException failure)
        : this(failure.Operation, failure.Path, failure) { }

    /// <param name="change">What another process has done to a file that recovery needs.</param>
    internal StorageFailedException(string change)
        : base(
            $"Storage accepts no more writes, because a restart couldn't recover them: {change} while the node was "
                + "running. If the files were only moved, move them back and restart the node. Otherwise replace the "
                + "node, or restore a backup if no other node has the data.",
            new DiskException(DiskError.NotFound, "verify", "", change)
        ) => (Operation, Path) = ("verify", "");

    /// <summary>The operation that failed, such as "flush" or "write".</summary>
    public string Operation { get; }

    /// <summary>The affected file, relative to the data directory.</summary>
    public string Path { get; }

    private static string Reason(DiskException inner)
    {
        ArgumentNullException.ThrowIfNull(inner);
        return inner.Message;
    }
}
