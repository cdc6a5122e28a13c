namespace Graft.Run.Supervisor;

/// <summary>
/// Performs every change to a database's main file, and remembers the file's stamp afterwards. Any other stamp means
/// that something else has changed the file.
/// </summary>
internal sealed class MainFile
{
    private readonly IDatabaseFiles _files;
    private FileStamp _stamp;
    private FileOwnership _ownership;

    internal MainFile(IDatabaseFiles files)
    {
        _files = files;
        _stamp = files.ReadStamp(out _ownership);
    }

    internal enum Change
    {
        None,

        /// <summary>The size or modification time differs. The contents may still be the same.</summary>
        Modified,

        /// <summary>The path leads to another file, or to none.</summary>
        Replaced,
    }

    /// <summary>The mode and owner, as of the last check.</summary>
    internal FileOwnership Ownership => _ownership;

    /// <summary>Compares the stamp, and reports each modification once.</summary>
    /// <param name="mayHaveGrown">
    /// Whether SQLite is writing the file. With SQLITE_FCNTL_CHUNK_SIZE, it first appends zeros with <c>fallocate</c>,
    /// which isn't intercepted.
    /// </param>
    internal Change Check(bool mayHaveGrown = false)
    {
        FileStamp known = _stamp;
        FileStamp now = _files.ReadStamp(out _ownership);
        if (now == known || Planted.StampNotChecked)
        {
            return Change.None;
        }

        if (now.Identity != known.Identity)
        {
            return Change.Replaced;
        }

        _stamp = now;
        return mayHaveGrown && IsPreallocated(known.Length, now.Length) ? Change.None : Change.Modified;
    }

    /// <inheritdoc cref="IDatabaseFiles.Write"/>
    internal int Write(long offset, ReadOnlySpan<byte> bytes) => Restamp(_files.Write(FileRole.Main, offset, bytes));

    /// <inheritdoc cref="IDatabaseFiles.Truncate"/>
    /// <remarks>Each complete checkpoint ends with a truncation, which rarely changes the length.</remarks>
    internal int Truncate(long length) => length == _stamp.Length ? 0 : Restamp(_files.Truncate(FileRole.Main, length));

    private int Restamp(int error)
    {
        _stamp = _files.ReadStamp(out _ownership) with { Identity = _stamp.Identity };
        return error;
    }

    private bool IsPreallocated(long start, long end)
    {
        const int Sample = 512;
        if (end - start < Sample)
        {
            return false;
        }

        Span<byte> bytes = stackalloc byte[2 * Sample];
        _files.Read(FileRole.Main, start, bytes[..Sample]);
        _files.Read(FileRole.Main, end - Sample, bytes[Sample..]);
        return !bytes.ContainsAnyExcept((byte)0);
    }
}
