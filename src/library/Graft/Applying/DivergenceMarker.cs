using System.Buffers.Binary;
using Graft.Consensus;
using Graft.Storage;

namespace Graft;

/// <summary>
/// A marker file that records that a group's state has diverged. The file persists across restarts until another
/// member's state replaces the local one (docs/internals/node.md, C5).
/// </summary>
/// <remarks>
/// <para>
/// The file is <c>wrong-GROUP</c> in the data directory, and is fsynced. Older versions of Graft ignore the file.
/// </para>
/// <code>
/// "GRAFTWS1" · last entry that the diverged state may include u64 · CRC-32C of the preceding bytes u32
/// </code>
/// <para>
/// May be called from any thread, but calls must not overlap.
/// </para>
/// </remarks>
/// <param name="disk">The data directory.</param>
/// <param name="group">The group that owns the state.</param>
/// <param name="path">The file's name, if it isn't the marker of the state.</param>
internal sealed class DivergenceMarker(IDisk disk, GroupId group, string? path = null)
{
    private const string LogPrefix = "conflict-";
    private const int Size = 20;
    private const int ReadAttempts = 3;

    private readonly string _path = path ?? PathOf(group);

    private static ReadOnlySpan<byte> Magic => "GRAFTWS1"u8;

    /// <summary>Returns the file's name in the data directory.</summary>
    internal static string PathOf(GroupId group) => $"wrong-{group}";

    /// <summary>Deletes the log markers of all groups.</summary>
    internal static void DeleteForLogs(IDisk disk)
    {
        foreach (
            string name in disk.ListFiles("").Where(static name => name.StartsWith(LogPrefix, StringComparison.Ordinal))
        )
        {
            disk.DeleteRootFile(name);
        }
    }

    /// <summary>
    /// Returns the marker <c>conflict-GROUP</c>, which records that the committed log has diverged from the leader's.
    /// It contains the commit index, and persists until a recovery.
    /// </summary>
    internal DivergenceMarker ForLog() => new(disk, group, $"{LogPrefix}{group}");

    /// <summary>
    /// Returns the index that a replacement state must be past, or null if the state has not diverged. A corrupt marker
    /// still counts as divergence, and yields zero.
    /// </summary>
    internal LogIndex? Read()
    {
        for (int attempt = 0; attempt < ReadAttempts; attempt++)
        {
            try
            {
                return ReadOnce();
            }
            catch (DiskException)
            {
                // Retry: one call may fail on a healthy disk, and treating that as divergence would discard the state
                // needlessly.
            }
        }

        return LogIndex.Zero;
    }

    /// <returns>An error message if the marker could not be made durable; otherwise null.</returns>
    internal string? Write(LogIndex beyond)
    {
        byte[] bytes = new byte[Size];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(Magic.Length), beyond.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(
            bytes.AsSpan(Size - sizeof(uint)),
            Crc32C.Of(bytes.AsSpan(0, Size - sizeof(uint)))
        );
        try
        {
            // A partially written marker still counts as divergence, so no temporary file and rename are needed.
            using (IDiskFile file = disk.Open(_path, disk.FileExists(_path) ? DiskAccess.ReadWrite : DiskAccess.Create))
            {
                file.Write(bytes, 0);
                file.Flush();
            }

            disk.FlushDirectory("");
            return null;
        }
        catch (DiskException failure)
        {
            return failure.Message;
        }
    }

    /// <summary>Deletes the marker once the state is correct.</summary>
    internal void Delete()
    {
        try
        {
            if (disk.FileExists(_path))
            {
                disk.Delete(_path);
                disk.FlushDirectory("");
            }
        }
        catch (DiskException)
        {
            // Harmless: the next start fetches a replacement state once more than necessary.
        }
    }

    private LogIndex? ReadOnce()
    {
        if (!disk.FileExists(_path))
        {
            return null;
        }

        using IDiskFile file = disk.Open(_path, DiskAccess.Read);
        byte[] bytes = new byte[Size];
        return
            file.Read(bytes, 0) == Size
            && bytes.AsSpan().StartsWith(Magic)
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(Size - sizeof(uint)))
                == Crc32C.Of(bytes.AsSpan(0, Size - sizeof(uint)))
            ? new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(Magic.Length)))
            : LogIndex.Zero;
    }
}
