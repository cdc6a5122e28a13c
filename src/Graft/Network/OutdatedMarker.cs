using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// The file <c>outdated</c>, which keeps a stale or copied data directory from starting again when the node that
/// detected it is down (docs/internals/node.md, R11).
/// </summary>
/// <remarks>
/// The file's existence is the verdict, so it is written in place: a full disk or a crash can cost only the details.
/// Its two lines are the ID of the detecting node, and the error message.
/// </remarks>
internal static class OutdatedMarker
{
    private const string File = "outdated";
    private const int BytesMax = 4096;

    /// <exception cref="DiskException">The marker may be missing or incomplete.</exception>
    internal static void Write(IDisk disk, OutdatedDirectoryException verdict)
    {
        using IDiskFile file = disk.Open(File, DiskAccess.Create);
        disk.FlushDirectory("");
        string text = string.Create(CultureInfo.InvariantCulture, $"{verdict.By.Value}\n{verdict.Message}\n");
        file.Write(Encoding.UTF8.GetBytes(text), 0);
        file.Flush();
    }

    /// <summary>Call before opening the log, so that a refused start changes no file.</summary>
    /// <exception cref="OutdatedDirectoryException">The directory is marked.</exception>
    internal static void ThrowIfPresent(IDisk disk, NodeId self)
    {
        if (disk.FileExists(File) && !Planted.VerdictForgotten)
        {
            throw Encoding.UTF8.GetString(disk.ReadIfExists(File, BytesMax)).Split('\n') is [var id, var message, ""]
            && ulong.TryParse(id, CultureInfo.InvariantCulture, out ulong by)
                ? new OutdatedDirectoryException(new NodeId(by), $"{message} This was detected at an earlier start.")
                : OutdatedDirectoryException.Stale(self, "an earlier start was refused.");
        }
    }

    internal static void Delete(IDisk disk) => disk.DeleteRootFile(File);
}
