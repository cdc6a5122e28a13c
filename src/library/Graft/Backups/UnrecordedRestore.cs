using System.Security.Cryptography;
using System.Text;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Recognizes an unused restore by release 0.3.0, which kept no record of the backup.</summary>
internal static class UnrecordedRestore
{
    private const int ChecksumBytes = 16;

    /// <summary>Returns the restored node, or null for any other directory.</summary>
    /// <remarks>A recovery's snapshot ends with a gap too, but in a later incarnation or for another node.</remarks>
    internal static NodeId? FindNode(IDisk disk) =>
        FindSnapshot(disk, GroupRegistry.First) is { } first
        && LogTools.Describe(disk) is { IsIntact: true, Incarnation: 1, Node: { } node }
        && !disk.FileExists(BackupRestorer.Marker)
        && IsOnlyMember(disk, first, node)
            ? node
            : null;

    /// <summary>Returns a description that is the same for all restores of one backup.</summary>
    /// <exception cref="SnapshotException">A restored snapshot is corrupt.</exception>
    internal static string Describe(IDisk disk)
    {
        // The system state contains the new node ID, so it differs between two restores of one backup.
        var groups = new StringBuilder();
        foreach (string name in disk.ListDirectories(SnapshotPaths.Root).Order(StringComparer.Ordinal))
        {
            if (SnapshotPaths.TryParseGroup(name, out GroupId group) && FindSnapshot(disk, group) is { } file)
            {
                using var content = new SnapshotContentReader(SnapshotTools.Open(disk, file));
                new SystemState().Restore(content);
                groups.Append(file).Append(Convert.ToHexString(SHA256.HashData(content)));
            }
        }

        byte[] checksum = SHA256.HashData(Encoding.UTF8.GetBytes(groups.ToString()));
        return $"state {Convert.ToHexStringLower(checksum, 0, ChecksumBytes)}, restored by release 0.3.0";
    }

    private static string? FindSnapshot(IDisk disk, GroupId group) =>
        disk.ListFiles(SnapshotPaths.Directory(group)) is [var name]
        && SnapshotPaths.TryParseSnapshot(name, out EntryId last)
        && last.Index.Value % IndexGap.Stride == 0
            ? SnapshotPaths.Snapshot(group, last)
            : null;

    private static bool IsOnlyMember(IDisk disk, string snapshot, NodeId node)
    {
        try
        {
            return SnapshotTools.Describe(disk, snapshot).Snapshot.Membership.Members is [var only] && only.Id == node;
        }
        catch (SnapshotException)
        {
            // The node's start sets the snapshot aside, and a member then downloads another.
            return false;
        }
    }
}
