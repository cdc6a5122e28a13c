using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>Reads a backup from start to end, and verifies its structure and checksum.</summary>
internal static class BackupReader
{
    /// <summary>Verifies a backup, and that this version can restore the system state of every group.</summary>
    /// <exception cref="InvalidDataException">The stream is not an intact backup in a known format.</exception>
    internal static BackupInfo VerifyRestorable(Stream backup)
    {
        string? error = null;
        BackupInfo info = Read(backup, (group, _, content) =>
        {
            try
            {
                new SystemState().Restore(content);
            }
            catch (Exception invalid) when (invalid is InvalidDataException or EndOfStreamException)
            {
                // Only the checksum at the end distinguishes a newer format from corruption.
                error ??= $"The backup is intact, but this version of Graft can't restore {group}. {invalid.Message}";
            }
        });
        return error is null ? info : throw new InvalidDataException(error);
    }

    /// <param name="backup">The backup.</param>
    /// <param name="onGroup">
    /// Receives each group's last entry and snapshot content, before the checksum is verified. May be null.
    /// </param>
    /// <exception cref="InvalidDataException">The stream is not an intact backup in a known format.</exception>
    internal static BackupInfo Read(Stream backup, Action<GroupId, EntryId, Stream>? onGroup)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Span<byte> header = stackalloc byte[BackupFormat.HeaderBytes];
        int read = backup.ReadAtLeast(header, header.Length, throwOnEndOfStream: false);
        if (!header[..read].StartsWith(BackupFormat.Magic))
        {
            throw new InvalidDataException(
                header[..read].StartsWith("GRAFTENC"u8)
                    ? "The backup is encrypted. Restore it with graft restore, or decrypt it with graft decrypt."
                    : "The data is not a Graft backup."
            );
        }

        if (read < header.Length)
        {
            throw Truncated();
        }

        hash.AppendData(header);
        (uint version, int count, ClusterId cluster, long created) = BackupFormat.DecodeHeader(header);
        if (version is not (BackupFormat.Version or BackupFormat.PartialVersion))
        {
            throw new InvalidDataException(
                $"The backup has format version {version}, but this version of Graft supports only versions up to "
                    + $"{BackupFormat.PartialVersion}. Either a newer version created the backup, or it is corrupt."
            );
        }

        SortedDictionary<GroupId, LogIndex> groups = [];
        SortedSet<GroupId> missing = [];
        long bytes = BackupFormat.HeaderBytes + SHA256.HashSizeInBytes;
        Span<byte> groupHeader = stackalloc byte[BackupFormat.GroupHeaderBytes];
        for (int i = 0; i < count; i++)
        {
            Fill(backup, groupHeader);
            hash.AppendData(groupHeader);
            (GroupId group, EntryId last, long length) = BackupFormat.DecodeGroupHeader(groupHeader);
            bytes += groupHeader.Length + length;
            if (length == 0 && version == BackupFormat.PartialVersion && missing.Add(group))
            {
                continue;
            }

            if (length <= 0 || !groups.TryAdd(group, last.Index))
            {
                throw Corrupt("a group's header is invalid");
            }

            // A corrupt length must not become the size of an allocation.
            if (backup.CanSeek && length > backup.Length - backup.Position)
            {
                throw Truncated();
            }

            using var content = new Content(backup, hash, length);
            onGroup?.Invoke(group, last, content);
            content.CopyTo(Stream.Null);
        }

        Span<byte> checksum = stackalloc byte[SHA256.HashSizeInBytes];
        Fill(backup, checksum);
        return !checksum.SequenceEqual(hash.GetHashAndReset()) ? throw Corrupt("the checksum doesn't match")
            : backup.ReadByte() >= 0 ? throw Corrupt("there is data after the checksum")
            : !groups.ContainsKey(GroupRegistry.First) ? throw Corrupt("the default group is missing")
            : new BackupInfo(cluster, DateTimeOffset.UnixEpoch.AddTicks(created), groups, bytes)
            {
                MissingGroups = [.. missing],
            };
    }

    private static void Fill(Stream backup, Span<byte> buffer)
    {
        if (backup.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false) < buffer.Length)
        {
            throw Truncated();
        }
    }

    private static InvalidDataException Truncated() => new("The backup is truncated or corrupt: it ends unexpectedly.");

    private static InvalidDataException Corrupt(string reason) => new($"The backup is corrupt: {reason}.");

    private sealed class Content(Stream backup, IncrementalHash hash, long length) : PlainStream
    {
        private long _position;

        public override bool CanRead => true;

        public override long Length => length;

        public override int Read(Span<byte> buffer)
        {
            buffer = buffer[..(int)Math.Min(buffer.Length, length - _position)];
            Fill(backup, buffer);
            hash.AppendData(buffer);
            _position += buffer.Length;
            return buffer.Length;
        }
    }
}
