using System.Globalization;
using System.Text;

namespace Graft.Programs;

/// <summary>A line of <c>/proc/self/mountinfo</c> (proc_pid_mountinfo(5)).</summary>
/// <param name="Identity">
/// The mount's number, its device and its directory on that device. The number alone is reused after an unmount.
/// </param>
/// <param name="Device">The device, as <c>stat</c> reports it.</param>
/// <param name="Point">The absolute path of the mount point.</param>
/// <param name="Type">The file system's type, such as <c>ext4</c> or <c>fuse.sshfs</c>.</param>
internal sealed record Mount(string Identity, ulong Device, byte[] Point, string Type)
{
    internal const string TablePath = "/proc/self/mountinfo";

    /// <summary>Reads the mounts of this process's namespace.</summary>
    internal static Mount[] List() => [.. File.ReadLines(TablePath, Encoding.Latin1).Select(Parse)];

    /// <summary>Parses a line that has one character for each byte.</summary>
    internal static Mount Parse(string line)
    {
        string[] fields = line.Split(' ');
        ulong[] device =
        [
            .. fields[2].Split(':').Select(static each => ulong.Parse(each, CultureInfo.InvariantCulture)),
        ];

        // The kernel writes these four characters as octal escapes.
        string point = fields[4]
            .Replace(@"\040", " ", StringComparison.Ordinal)
            .Replace(@"\011", "\t", StringComparison.Ordinal)
            .Replace(@"\012", "\n", StringComparison.Ordinal)
            .Replace(@"\134", @"\", StringComparison.Ordinal);
        return new Mount(
            $"{fields[0]} {fields[2]} {fields[3]}",
            (device[1] & 0xFF) | (device[0] << 8) | ((device[1] >> 8) << 20),
            Encoding.Latin1.GetBytes(point),
            fields[Array.IndexOf(fields, "-", 6) + 1]
        );
    }
}
