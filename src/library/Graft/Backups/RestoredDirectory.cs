using System.Globalization;
using System.Text;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>Records the backup that a data directory came from, so that restored peers form one cluster.</summary>
internal sealed class RestoredDirectory(IDisk disk)
{
    // Two lines: the node ID that the restore generated, and the description of the backup. An inspection adds a
    // third line with its incarnation.
    internal const string File = "restored-from";
    private const string Discarding = "restore-discarded";
    private const int BytesMax = 512;

    /// <summary>Identifies the backup that this node's cluster was restored from. Empty if there is none.</summary>
    internal string Backup => Read() is [_, var backup, ..] ? backup : "";

    /// <summary>The <see cref="Backup"/> if no node has run on the restored data yet; otherwise empty.</summary>
    /// <remarks>The restore is the first incarnation. Older releases count their starts too.</remarks>
    internal string UnusedBackup =>
        Read() is [var node, var backup, ..] lines
        && LogTools.Describe(disk) is { IsIntact: true, Node: { } id } listing
        && listing.Incarnation == UnusedIncarnation(lines)
        && id.ToString() == node
            ? backup
            : "";

    /// <summary>Whether a path is a readable directory into which a backup was restored.</summary>
    internal static bool IsAt(string path)
    {
        try
        {
            return Directory.Exists(path)
                && (Path.Exists(Path.Join(path, File)) || UnrecordedRestore.FindNode(new FileDisk(path)) is not null);
        }
        catch (DiskException)
        {
            return false;
        }
    }

    // Peers compare the description, so its wording must be the same in all releases.
    internal void Record(NodeId node, BackupInfo backup) =>
        disk.ReplaceRootFile(
            File,
            Encoding.UTF8.GetBytes(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{node}\ncluster {backup.Cluster} at {backup.CreatedAt:O}, {backup.Bytes} bytes"
                )
            )
        );

    /// <summary>Keeps a restore unused, although an inspection has opened its log. Call with the log open.</summary>
    internal void RecordInspection(Incarnation incarnation)
    {
        if (Read() is [var node, var backup, ..] lines && incarnation.Value == UnusedIncarnation(lines) + 1)
        {
            string text = string.Create(CultureInfo.InvariantCulture, $"{node}\n{backup}\n{incarnation.Value}");
            disk.ReplaceRootFile(File, Encoding.UTF8.GetBytes(text));
        }
    }

    /// <summary>Deletes the restored data, because a peer has started a cluster from the same backup.</summary>
    /// <exception cref="StorageRefusedException">Another process is using the directory.</exception>
    internal void Discard()
    {
        using (Lock())
        {
            if (UnusedBackup.Length > 0)
            {
                disk.ReplaceRootFile(Discarding, []);
            }
        }

        ResumeDiscard();
    }

    /// <summary>
    /// Completes an interrupted <see cref="Discard"/>, and records a restore by release 0.3.0. Call before opening the
    /// log.
    /// </summary>
    internal void Prepare()
    {
        ResumeDiscard();
        if (!disk.FileExists(File) && UnrecordedRestore.FindNode(disk) is { } node)
        {
            disk.ReplaceRootFile(File, Encoding.UTF8.GetBytes($"{node}\n{UnrecordedRestore.Describe(disk)}"));
        }
    }

    private void ResumeDiscard()
    {
        using IDisposable? held = disk.FileExists(Discarding) ? Lock() : null;
        if (held is not null && disk.FileExists(Discarding))
        {
            DeleteFiles("log");
            DeleteFiles(SnapshotPaths.Root);
            disk.DeleteRootFile("identity");
            disk.DeleteRootFile(Discarding);
        }
    }

    private static uint UnusedIncarnation(string[] lines) =>
        lines is [_, _, var text] && uint.TryParse(text, CultureInfo.InvariantCulture, out uint value) ? value : 1;

    private IDisposable Lock() => DirectoryIdentity.Lock(disk, "a restored node");

    private string[] Read() => Encoding.UTF8.GetString(disk.ReadIfExists(File, BytesMax)).Split('\n');

    private void DeleteFiles(string directory)
    {
        foreach (string name in disk.ListDirectories(directory))
        {
            DeleteFiles($"{directory}/{name}");
        }

        foreach (string name in disk.ListFiles(directory))
        {
            disk.Delete($"{directory}/{name}");
        }

        disk.FlushDirectory(directory);
    }
}
