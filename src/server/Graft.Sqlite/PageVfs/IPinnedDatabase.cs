using Graft.Consensus;

namespace Graft.Sqlite;

/// <summary>
/// One committed state of a SQLite file that another program writes. Later commits don't affect it. Use from one thread
/// at a time.
/// </summary>
internal interface IPinnedDatabase : IDisposable
{
    /// <summary>The size of the file, in bytes.</summary>
    long Length { get; }

    /// <summary>The state's index in the log that replicates the file.</summary>
    LogIndex Applied { get; }

    /// <summary>Reads bytes. The buffer is filled unless the file ends first.</summary>
    /// <returns>The number of bytes read.</returns>
    int Read(long offset, Span<byte> destination);
}
