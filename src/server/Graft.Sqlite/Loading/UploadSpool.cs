using System.Security.Cryptography;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// Collects a large uploaded database in a file on the leader, under effects replication. Outlives the leader's
/// executors. Thread-safe.
/// </summary>
/// <remarks>
/// The upload's last command replicates the whole new database anyway. Storing the chunks in the old database as well
/// would take two more copies on every node, and would leave that database enlarged after a failure.
/// </remarks>
/// <param name="files">The directory for the file.</param>
/// <param name="space">The disk's space; null if it is not monitored.</param>
/// <param name="time">The clock.</param>
/// <param name="bytesMin">The size from which a database is spooled.</param>
internal sealed class UploadSpool(Generations files, DiskSpace? space, TimeProvider time, long bytesMin) : IDisposable
{
    // The sender already has the whole file, so a long pause means that it has given up or uses another leader.
    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private string? _path;
    private byte[] _hash = [];
    private long _length;
    private TimeSpan _idle;
    private ITimer? _expiry;

    /// <summary>The error for a chunk or an end whose earlier chunks are not on this node.</summary>
    private static RejectedException Lost =>
        new(
            RejectReason.TimedOut,
            "The upload was aborted, because the leader changed or the upload stalled. Nothing was loaded. "
                + "Retry the upload."
        );

    internal long BytesMin => bytesMin;

    /// <summary>Deletes the file. Another upload may follow.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _expiry?.Dispose();
            space?.Ledger.AddTemporary(-_length);
            (string? path, _path, _hash, _length, _expiry) = (_path, null, [], 0, null);
            try
            {
                if (path is not null)
                {
                    files.Delete(path);
                }
            }
            catch (DiskException)
            {
                // The file is deleted at the next start.
            }
        }
    }

    /// <summary>Stores the next chunk, or an earlier one again.</summary>
    /// <exception cref="RejectedException">Earlier chunks are missing.</exception>
    internal void Add(ReadOnlySpan<byte> hash, long offset, ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            if (offset == 0 && !hash.SequenceEqual(_hash))
            {
                Dispose();
                (_path, _hash) = (files.NewImage(), hash.ToArray());
                _expiry = time.CreateTimer(_ => Expire(), null, CheckInterval, CheckInterval);
                files.CreateImage(_path).Dispose();
            }

            if (!hash.SequenceEqual(_hash) || offset > _length)
            {
                throw Lost;
            }

            _expiry!.Change(CheckInterval, CheckInterval);
            _idle = TimeSpan.Zero;
            using IDiskFile file = files.Disk.Open(Path.GetFileName(_path!), DiskAccess.ReadWrite);
            file.Write(bytes, offset);
            long added = Math.Max(0, offset + bytes.Length - _length);
            space?.Ledger.AddTemporary(added);
            _length += added;
        }
    }

    /// <summary>Renames the file to the incoming database, and verifies it.</summary>
    /// <returns>The file's length, and whether the file has the announced hash.</returns>
    /// <exception cref="RejectedException">This node doesn't have the file.</exception>
    internal (long Length, bool IsIntact) MoveTo(IncomingFile incoming, ReadOnlySpan<byte> hash, ScratchHashes? hashes)
    {
        lock (_gate)
        {
            incoming.ReplaceWith(hash.SequenceEqual(_hash) ? _path! : throw Lost);
            Dispose();
        }

        using var sum = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using IDiskFile file = files.Open(incoming.Path);
        byte[] buffer = new byte[Upload.PieceBytes];
        long offset = 0;
        for (int count; (count = file.ReadAll(buffer, offset)) > 0; offset += count)
        {
            sum.AppendData(buffer, 0, count);
            hashes?.Append(incoming.Path, buffer.AsSpan(0, count), offset);
        }

        return (offset, sum.GetHashAndReset().AsSpan().SequenceEqual(hash));
    }

    private void Expire()
    {
        lock (_gate)
        {
            _idle += CheckInterval;
            if (_idle >= IdleMax || space is { IsUnderPressure: true })
            {
                Dispose();
            }
        }
    }
}
