using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>A process's <c>MAP_SHARED</c> mapping of a file (proc_pid_maps(5)).</summary>
/// <param name="Addresses">The mapped addresses.</param>
/// <param name="Offset">The file offset of the first address.</param>
/// <param name="IsWritable">Whether the mapping has <c>PROT_WRITE</c>.</param>
/// <param name="Inode">The file's inode number.</param>
/// <param name="Path">The file's real path.</param>
internal sealed record SharedMapping(ByteRange Addresses, long Offset, bool IsWritable, ulong Inode, byte[] Path)
{
    /// <summary>Whether this is shared memory that has never had a name in a file system.</summary>
    internal bool IsAnonymous =>
        Path is not [(byte)'/', ..]
        || Path.AsSpan().StartsWith("/dev/zero "u8)
        || Path.AsSpan().StartsWith("/memfd:"u8)
        || Path.AsSpan().StartsWith("/SYSV"u8);

    /// <summary>Lists the mappings of a process, or returns null if the process can't be inspected.</summary>
    internal static List<SharedMapping>? List(int process) => List(process, out _);

    /// <summary>Lists the mappings of a process, or returns null if the list could be incomplete.</summary>
    /// <param name="process">The process.</param>
    /// <param name="thread">A thread that showed the mappings, because the main thread can exit first.</param>
    /// <remarks>
    /// Reading <c>maps</c> isn't atomic, and can skip a mapping that <c>mremap</c> is moving. The sizes then don't add
    /// up to the total in <c>statm</c>.
    /// </remarks>
    internal static List<SharedMapping>? ListCompletely(int process, out int thread)
    {
        thread = process;
        long? before = ReadMemoryBytes(thread);
        if (before == 0)
        {
            thread = ProcessFolder.ListNumbers(process, "/task"u8).Find(each => each != process);
            if (thread == 0)
            {
                return [];
            }

            before = ReadMemoryBytes(thread);
        }

        List<SharedMapping>? found = List(thread, out long bytes);
        return bytes > 0 && bytes == before && bytes == ReadMemoryBytes(thread) ? found : null;
    }

    // Returns 0 if the thread has exited, and null after any other error.
    private static long? ReadMemoryBytes(int thread)
    {
        Span<byte> path = stackalloc byte[ProcessFolder.PathMax];
        Span<byte> text = stackalloc byte[32];
        ProcessFolder.WritePath(path, thread, "/statm"u8);
        return Linux.TryReadStart(path, text) && Utf8Parser.TryParse(text, out long pages, out _)
                ? pages * Environment.SystemPageSize
            : Linux.TryExamine(path, isLink: false, out _) ? null
            : 0;
    }

    private static List<SharedMapping>? List(int process, out long totalBytes)
    {
        totalBytes = 0;
        List<SharedMapping> found = [];
        ReadOnlySpan<byte> text;
        try
        {
            text = File.ReadAllBytes($"/proc/{process}/maps");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return exception is UnauthorizedAccessException ? null : found;
        }

        foreach (Range each in text.Split((byte)'\n'))
        {
            // For example "7f00-7f80 rw-s 00001000 fe:00 1234    /data/a". Latin-1 preserves the bytes of the path.
            ReadOnlySpan<byte> line = text[each];

            // The vsyscall page has a kernel address, and isn't part of the process's memory.
            if (
                Utf8Parser.TryParse(line, out long from, out int digits, 'x')
                && Utf8Parser.TryParse(line[Math.Min(digits + 1, line.Length)..], out long to, out _, 'x')
                && from >= 0
            )
            {
                totalBytes += to - from;
            }

            if (
                line[(line.IndexOf((byte)' ') + 1)..] is [_, _, _, (byte)'s', ..]
                && Encoding.Latin1.GetString(line).Split(' ', 6, StringSplitOptions.RemoveEmptyEntries)
                    is [var addresses, var access, var offset, _, var inode, var path]
            )
            {
                string[] bounds = addresses.Split('-');
                found.Add(
                    new SharedMapping(
                        new ByteRange(ParseHex(bounds[0]), ParseHex(bounds[1])),
                        ParseHex(offset),
                        access[1] == 'w',
                        ulong.Parse(inode, CultureInfo.InvariantCulture),
                        Encoding.Latin1.GetBytes(path.Replace("\\012", "\n", StringComparison.Ordinal))
                    )
                );
            }
        }

        return found;
    }

    /// <summary>Returns whether a process has a writable mapping of a file with this inode number.</summary>
    internal static bool CanWrite(int process, ulong inode) =>
        List(process)?.Exists(mapping => mapping.IsWritable && mapping.Inode == inode) == true;

    /// <summary>Returns whether a process could make such a mapping writable without an intercepted call.</summary>
    internal static bool HasUnwatched(int process, ulong inode) =>
        List(process)?.Exists(mapping => mapping.Inode == inode && mapping.IsUnwatched(process) == true) == true;

    /// <summary>Returns whether this mapping can become writable without an intercepted call, if known.</summary>
    /// <remarks>A link in <c>map_files</c> has the access mode of the descriptor that was mapped.</remarks>
    internal bool? IsUnwatched(int process) =>
        WatchedAddresses.Contains(Addresses) ? false
        : Linux.TryExamine(
            Encoding.ASCII.GetBytes($"/proc/{process}/map_files/{Addresses.From:x}-{Addresses.To:x}\0"),
            isLink: true,
            out FileStatus link
        )
            ? link.IsOwnerWritable
        : null;

    private static long ParseHex(string text) => long.Parse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}
