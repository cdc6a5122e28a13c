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
/// Its two lines are the ID of the detecting node, and the error message. After a recovery of only some groups,
/// <c>outdated-groups</c> lists the others.
/// </remarks>
internal static class OutdatedMarker
{
    private const string File = "outdated";
    private const string GroupsFile = "outdated-groups";
    private const int BytesMax = 1 << 20;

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
        if (Find(disk, self) is { } verdict && !Planted.VerdictForgotten)
        {
            throw verdict;
        }
    }

    /// <summary>Returns the stored verdict, or null if the directory isn't marked.</summary>
    internal static OutdatedDirectoryException? Find(IDisk disk, NodeId self)
    {
        if (!disk.FileExists(File))
        {
            return null;
        }

        string rest = disk.FileExists(GroupsFile)
            ? $" These groups have yet to be recovered: {Read(disk, GroupsFile)}."
            : "";
        return
            Read(disk, File).Split('\n') is [var id, var message, ""]
            && ulong.TryParse(id, CultureInfo.InvariantCulture, out ulong by)
            ? new OutdatedDirectoryException(new NodeId(by), $"{message} This was detected at an earlier start.{rest}")
            : OutdatedDirectoryException.Stale(self, $"an earlier start was refused.{rest}");
    }

    /// <summary>Deletes the marker once each of the node's groups has been recovered since the verdict.</summary>
    internal static void RecordRecovery(IDisk disk, IEnumerable<GroupId> all, IEnumerable<GroupId> recovered)
    {
        if (!disk.FileExists(File))
        {
            return;
        }

        IEnumerable<string> stale = disk.FileExists(GroupsFile)
            ? Read(disk, GroupsFile).Split(", ")
            : all.Select(static id => id.ToString());
        IEnumerable<string> done = recovered.Select(static id => id.ToString());
        string rest = string.Join(", ", stale.Except(done, StringComparer.Ordinal));
        if (rest.Length == 0)
        {
            Delete(disk);
        }
        else
        {
            disk.ReplaceRootFile(GroupsFile, Encoding.UTF8.GetBytes(rest));
        }
    }

    internal static void Delete(IDisk disk)
    {
        disk.DeleteRootFile(GroupsFile);
        disk.DeleteRootFile(File);
    }

    private static string Read(IDisk disk, string file) => Encoding.UTF8.GetString(disk.ReadIfExists(file, BytesMax));
}
