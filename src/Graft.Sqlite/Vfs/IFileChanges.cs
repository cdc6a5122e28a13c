namespace Graft.Sqlite;

/// <summary>
/// A listener that is notified before the writer changes the database files. The methods run on the writer thread and
/// must not throw. Only statement replication implements this interface.
/// </summary>
internal unsafe interface IFileChanges
{
    /// <summary>Called before bytes of a file are overwritten or appended.</summary>
    void BeforeWrite(FileHeader* file, long offset, int count);

    /// <summary>Called before a file is truncated.</summary>
    void BeforeTruncate(FileHeader* file, long size);

    /// <summary>Called when the disk is full, to release any disk space that this object holds.</summary>
    /// <returns>Whether the write should be retried.</returns>
    bool ReleaseSpace();

    /// <summary>Called before a file is closed.</summary>
    void BeforeClose(FileHeader* file);
}
