using System.Buffers.Binary;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// Verifies and restores the backups that <c>GraftNode.BackupAsync</c> and <c>graft backup</c> create of an
/// application's state machines. Neither operation needs a running node or a state machine.
/// </summary>
public static class GraftBackup
{
    /// <summary>Reads a backup to its end, and verifies the checksum and that this version knows the format.</summary>
    /// <remarks>Only starting a node shows whether the application can load the state machines' snapshots.</remarks>
    /// <param name="backup">The backup. The stream is not closed.</param>
    /// <returns>A description of the backup.</returns>
    /// <exception cref="InvalidDataException">
    /// The stream is not a backup, is truncated or corrupt, or has the format of a newer version.
    /// </exception>
    public static BackupInfo Verify(Stream backup)
    {
        ArgumentNullException.ThrowIfNull(backup);
        return BackupReader.VerifyRestorable(backup);
    }

    /// <summary>
    /// Restores a backup into an empty data directory. A node that is started with this directory is the only member of
    /// a new cluster, which other nodes with empty directories then join.
    /// </summary>
    /// <remarks>
    /// Nodes with <c>Peers</c> may all restore the same backup: one of them starts the cluster, and the others discard
    /// their copies and join. Without <c>Peers</c>, restore into one directory only. The backup is verified before
    /// anything is written. If writing fails or is interrupted, no node starts with the directory; delete the
    /// directory's contents and retry. The storage of an <see cref="IDiskStateMachine"/> must be empty too.
    /// </remarks>
    /// <param name="backupFile">The path of the backup.</param>
    /// <param name="dataDirectory">The node's data directory, which is created if necessary.</param>
    /// <returns>The ID that the new cluster has if this node starts it.</returns>
    /// <exception cref="InvalidDataException">
    /// The file is not a backup, is truncated or corrupt, has the format of a newer version, or lacks groups.
    /// </exception>
    /// <exception cref="IOException">
    /// The file cannot be read, the directory is not empty, or the disk is full.
    /// </exception>
    /// <exception cref="DiskException">The directory cannot be read or written.</exception>
    /// <exception cref="UnauthorizedAccessException">Reading the file is not permitted.</exception>
    /// <exception cref="SnapshotException">There is not enough disk space.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public static ClusterId Restore(string backupFile, string dataDirectory) =>
        RestorePartial(backupFile, dataDirectory, []);

    /// <summary>Restores a backup like <see cref="Restore"/>, even if it lacks some of the given groups.</summary>
    /// <inheritdoc cref="Restore" path="/returns|/exception"/>
    /// <param name="backupFile">The path of the backup.</param>
    /// <param name="dataDirectory">The node's data directory, which is created if necessary.</param>
    /// <param name="missingGroups">The groups whose loss is accepted. Those that the backup lacks start empty.</param>
    public static ClusterId RestorePartial(string backupFile, string dataDirectory, IEnumerable<GroupId> missingGroups)
    {
        ArgumentNullException.ThrowIfNull(missingGroups);
        ArgumentException.ThrowIfNullOrEmpty(backupFile);
        ArgumentException.ThrowIfNullOrEmpty(dataDirectory);
        using FileStream backup = File.OpenRead(backupFile);
        BackupInfo verified = Verify(backup);
        return verified.MissingGroups.Except(missingGroups).Any()
            ? throw new InvalidDataException(
                $"The backup is partial: it lacks {string.Join(", ", verified.MissingGroups)}. To restore it with "
                    + "those groups empty, pass them to GraftBackup.RestorePartial."
            )
            : RestoreVerified(backup, verified, dataDirectory);
    }

    /// <summary>Restores a backup that <see cref="Verify"/> has accepted.</summary>
    internal static ClusterId RestoreVerified(FileStream backup, BackupInfo verified, string dataDirectory)
    {
        backup.Position = 0;
        ulong seed = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        return BackupRestorer.Restore(backup, verified, new FileDisk(dataDirectory), seed);
    }
}
