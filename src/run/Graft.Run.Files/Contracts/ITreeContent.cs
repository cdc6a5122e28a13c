using Graft.Consensus;
using Graft.Pages;

namespace Graft.Run.Files;

/// <summary>The contents of one entry as of one log entry. Not thread-safe.</summary>
internal interface ITreeContent : IDisposable
{
    TreeEntry Entry { get; }

    /// <summary>The index of that log entry. It may lag by entries that changed nothing.</summary>
    LogIndex Applied { get; }

    /// <summary>The pages of a database, or null for any other kind of entry.</summary>
    IPageSource? Pages { get; }

    /// <summary>Reads bytes. The buffer is filled unless the contents end first.</summary>
    /// <returns>The number of bytes read.</returns>
    int Read(long offset, Span<byte> to);

    /// <summary>Returns the first offset from the given one that isn't in a hole, or else the maximum.</summary>
    long FindData(long offset);

    /// <summary>Lists the byte ranges in which a file may differ from an earlier version.</summary>
    /// <returns>Sorted ranges, which may overlap or exceed the file. Null if the changes aren't known.</returns>
    IReadOnlyList<(long From, long To)>? ListChangesSince(ulong version);
}
