using Graft.Pages;

namespace Graft.Sqlite;

/// <summary>Creates the anonymous files to which overlays and rollback journals spill. Thread-safe.</summary>
/// <param name="files">The file system and directory.</param>
/// <param name="budget">The disk budget for all the files.</param>
internal sealed class PageScratch(ConnectionFactory files, TemporaryBudget budget)
{
    /// <summary>Creates a file for an overlay.</summary>
    /// <exception cref="SqliteException">The database has been closed.</exception>
    internal IScratchFile Create()
    {
        files.Retain("a scratch file");
        return new ScratchFile(new ScratchBytes(files.CreateTemporaryFile, 0, budget, share: null, files.Release));
    }

    /// <summary>Creates storage for a journal. The caller must keep the file system alive.</summary>
    internal ScratchBytes CreateJournal(int memoryBytesMax) =>
        new(files.CreateTemporaryFile, memoryBytesMax / ScratchBytes.ChunkBytes, budget);

    private sealed class ScratchFile(ScratchBytes storage) : IScratchFile
    {
        public void Dispose() => storage.Dispose();

        public void Write(ReadOnlySpan<byte> bytes, long offset) => Check(storage.Write(bytes, offset));

        public void Read(Span<byte> bytes, long offset) => Check(storage.Read(bytes, offset));

        private static void Check(int code)
        {
            if (code != ResultCode.Ok)
            {
                throw code == ResultCode.Full
                    ? new ScratchFullException()
                    : new SqliteException(code, $"I/O error {code} on a scratch file. Check this node's disk.");
            }
        }
    }
}
