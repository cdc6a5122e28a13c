using System.IO.Hashing;
using System.Runtime.InteropServices;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Publishes strings as locks on a file or directory, and finds the strings of its other users.</summary>
/// <remarks>
/// Each prefix has a block of offsets at its hash, and each character that follows the prefix is a shared lock on one
/// byte of that block. The layout must be the same in every release. Open file description locks (fcntl(2)) change
/// nothing on disk, end with the process, and work between users and within one process. Unlike flock, they don't
/// conflict with the locks that applications and systemd-tmpfiles take on directories.
/// </remarks>
/// <param name="descriptor">The open file or directory, which this object closes.</param>
internal sealed class LockTrie(int descriptor) : IDisposable
{
    private const int BlockLength = char.MaxValue + 1;

    // The block of the prefix "/". Its first byte is the one that release 0.6.0 locks in a replicated directory.
    private const long SlashBlock = 0x4772616674;

    public void Dispose()
    {
        // Closing isn't enough, because a child process that is starting has a copy of the descriptor until its exec.
        new FileLock { Kind = LockKind.None }.TrySet(descriptor);
        FileCalls.Close(descriptor);
    }

    internal void Add(string text)
    {
        for (int at = 0; at < text.Length; at++)
        {
            new FileLock
            {
                Kind = LockKind.Read,
                Start = BlockOf(text[..at]) + text[at],
                Length = 1,
            }.TrySet(descriptor);
        }
    }

    /// <summary>Returns a string with a nonempty prefix that was added through another descriptor, or null.</summary>
    internal string? Find(string prefix)
    {
        if (FindNext(prefix[..^1], first: prefix[^1], count: 1) is null)
        {
            return null;
        }

        string found = prefix;
        while (FindNext(found, first: 0, BlockLength) is { } next)
        {
            found += next;
        }

        return found;
    }

    private static long BlockOf(string prefix) =>
        prefix is "/" ? SlashBlock : (long)(XxHash3.HashToUInt64(MemoryMarshal.AsBytes(prefix.AsSpan())) >> 2);

    private char? FindNext(string prefix, int first, int count)
    {
        long block = BlockOf(prefix);
        FileLock found = new FileLock
        {
            Kind = LockKind.Write,
            Start = block + first,
            Length = count,
        }.Test(descriptor);

        // A lock that starts before the block is another program's lock on the whole file.
        return found.Kind != LockKind.Read || found.Start < block ? null : (char)(found.Start - block);
    }
}
