namespace Graft.Sqlite;

/// <summary>A file of a <see cref="PageVfs"/>. Methods that return an integer return a SQLite result code.</summary>
internal interface IManagedFile
{
    long Length { get; }

    /// <summary>Reads at an offset. A short read fills the rest of the buffer with zeros, as SQLite requires.</summary>
    int Read(Span<byte> bytes, long offset);

    int Write(ReadOnlySpan<byte> bytes, long offset);

    int Truncate(long length);

    /// <summary>Called when a connection acquires its first lock on the file, or releases its last.</summary>
    void OnLockChanged(bool isLocked) { }

    /// <summary>Called when a connection closes the file.</summary>
    void OnClosed() { }
}
