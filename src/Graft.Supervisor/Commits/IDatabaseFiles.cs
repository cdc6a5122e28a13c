namespace Graft.Supervisor;

/// <summary>
/// The local files of one database: the main file, the write-ahead log and the shared memory. Reads past the end of a
/// file return zeros, because another process may truncate the WAL after the writer has exited.
/// </summary>
internal interface IDatabaseFiles
{
    int PageSize { get; }

    /// <summary>
    /// Reads the committed state. Returns false if a SQLite process is writing it or died while doing so.
    /// </summary>
    bool TryReadState(out WalState state);

    /// <summary>Reads the salt from the WAL header.</summary>
    ulong ReadSalt();

    FrameHeader ReadHeader(uint frame);

    void ReadFrame(uint frame, Span<byte> page);

    /// <summary>Reads a page from the main file.</summary>
    void ReadPage(uint number, Span<byte> page);

    /// <summary>
    /// Tries to acquire SQLite's write lock. While the lock is held, no process can commit, reset the WAL or recover
    /// the WAL index.
    /// </summary>
    bool TryLock();

    void Unlock();

    /// <summary>
    /// Invalidates a frame, so that SQLite's recovery cannot resurrect the commit that starts there. Does nothing if
    /// the frame is past the end of the WAL file.
    /// </summary>
    void EraseFrame(uint frame);
}
