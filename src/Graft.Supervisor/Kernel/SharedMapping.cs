using System.Globalization;
using System.Text;

namespace Graft.Supervisor;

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
    internal static List<SharedMapping>? List(int process)
    {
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
    /// <remarks>A link in <c>map_files</c> has the access mode of the descriptor that was mapped.</remarks>
    internal static bool HasUnwatched(int process, ulong inode) =>
        List(process)
            ?.Exists(mapping =>
                mapping.Inode == inode
                && !WatchedAddresses.Contains(mapping.Addresses)
                && Linux.TryExamine(
                    Encoding.ASCII.GetBytes(
                        $"/proc/{process}/map_files/{mapping.Addresses.From:x}-{mapping.Addresses.To:x}\0"
                    ),
                    isLink: true,
                    out FileStatus link
                )
                && link.IsOwnerWritable
            ) == true;

    private static long ParseHex(string text) => long.Parse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
}
