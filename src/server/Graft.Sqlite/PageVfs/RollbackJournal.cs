namespace Graft.Sqlite;

/// <summary>
/// A private rollback journal or statement journal, which serves only <c>ROLLBACK</c> and savepoints and never has to
/// survive a crash. SQLite's own in-memory journal has no memory limit.
/// </summary>
internal sealed class RollbackJournal(PageScratch scratch, int memoryBytesMax) : IManagedFile, IDisposable
{
    private readonly JournalBlocks _storage = new(scratch.CreateJournal(memoryBytesMax), memoryBytesMax);

    public long Length { get; private set; }

    /// <summary>Whether a connection is using the journal. A closed journal is empty and can be reused.</summary>
    internal bool IsOpen { get; set; }

    public void Dispose() => _storage.Dispose();

    public int Read(Span<byte> bytes, long offset)
    {
        int count = (int)Math.Clamp(Length - offset, 0, bytes.Length);
        bytes[count..].Clear();

        // SQLite would mistake a short read of bytes that were written for the end of the journal, and would end the
        // rollback early without an error (pager_playback in pager.c).
        return _storage.Read(bytes[..count], offset) != ResultCode.Ok ? ResultCode.InputOutputRead
            : count < bytes.Length ? ResultCode.InputOutputShortRead
            : ResultCode.Ok;
    }

    public int Write(ReadOnlySpan<byte> bytes, long offset)
    {
        int code = _storage.Write(bytes, offset);
        Length = code == ResultCode.Ok ? Math.Max(Length, offset + bytes.Length) : Length;
        return code;
    }

    public int Truncate(long length)
    {
        Length = Math.Min(Length, length);
        if (Length == 0 && _storage.HasSpilled)
        {
            _storage.Dispose();
        }

        return ResultCode.Ok;
    }

    public void OnClosed()
    {
        Truncate(0);
        IsOpen = false;
    }
}
