using System.Globalization;
using System.Security.Cryptography;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>
/// Receives and assembles the chunks of an upload, which is either a replacement database or a long SQL script
/// (docs/internals/sql-format.md, <i>Uploads and long requests</i>). The chunks are stored in the batch's transaction,
/// so every snapshot contains them and a node that joins mid-upload has them too. The exception is a database in the
/// <see cref="Spool"/>.
/// </summary>
/// <param name="session">The current database.</param>
/// <param name="files">The directory in which the new database is assembled.</param>
/// <param name="openFiles">
/// Creates a separate connection factory for the new database, so that an I/O error there is not attributed to the
/// current database's files.
/// </param>
internal sealed class UploadAssembler(WriterSession session, Generations files, Func<ConnectionFactory> openFiles)
{
    private const string HashSetting = "load hash";
    private const string SizeSetting = "load size";
    private const string ExpirySetting = "load expiry";
    private const string BytesSetting = "load bytes";

    // The value of BytesSetting for a spooled upload. Release 0.3.0 then rejects further chunks as too large.
    private const long Spooled = 2 * Upload.SizeMax;

    /// <summary>The file in which <see cref="End"/> assembles a database.</summary>
    internal IncomingFile Incoming { get; init; } = IncomingFile.StateOf(files);

    /// <summary>The leader's file for large databases; null under statement replication.</summary>
    internal UploadSpool? Spool { get; init; }

    /// <summary>Begins an upload, aborting any that is in progress.</summary>
    internal void Begin(in Upload upload, in AppliedAt at)
    {
        Clear();
        session.SetSetting(HashSetting, Convert.ToHexStringLower(upload.Hash.Span));
        session.SetSetting(SizeSetting, upload.Size);
        session.SetSetting(BytesSetting, 0);
        session.SetSetting(ExpirySetting, at.Time.ToUnixTimeSeconds() + upload.LifetimeSeconds);
    }

    /// <summary>Stores a chunk. Repeating a chunk has no effect.</summary>
    /// <returns>The reason for rejecting the chunk; null if it is accepted.</returns>
    internal string? Add(ReadOnlyMemory<byte> hash, long offset, ReadOnlyMemory<byte> bytes, in AppliedAt at)
    {
        if (!IsInProgress(hash.Span, at))
        {
            return session.Errors.NoUpload;
        }

        bool isHeader = bytes.Span.StartsWith("SQLite format 3\0"u8);
        if (offset == 0 && isHeader && Number(SizeSetting) >= Spool?.BytesMin && Number(BytesSetting) == 0)
        {
            session.SetSetting(BytesSetting, Spooled);
        }

        if (Spool is { } spool && Number(BytesSetting) == Spooled)
        {
            if (offset + bytes.Length > Number(SizeSetting))
            {
                return session.Errors.UploadTooLarge(Number(SizeSetting));
            }

            spool.Add(hash.Span, offset, bytes.Span);
            return null;
        }

        // Chunks occupy every node's database until the upload completes, so accept no more than the announced size.
        long arrived = Number(BytesSetting) - session.PieceLength(offset) + bytes.Length;
        if (arrived > Number(SizeSetting))
        {
            return session.Errors.UploadTooLarge(Number(SizeSetting));
        }

        session.AddPiece(offset, bytes.Span);
        session.SetSetting(BytesSetting, arrived);
        return null;
    }

    /// <summary>
    /// Assembles the chunks into the incoming state (the file that will replace the database) and checks it.
    /// </summary>
    /// <returns>
    /// The reason for rejecting the database, which is the same on every node; null if the database is ready for the
    /// commit to install.
    /// </returns>
    internal string? End(ReadOnlyMemory<byte> hash, in AppliedAt at)
    {
        if (!IsInProgress(hash.Span, at))
        {
            return session.Errors.NoUpload;
        }

        Incoming.Clear();
        using ConnectionFactory factory = openFiles();
        string? reason;
        if (Spool is { } spool && Number(BytesSetting) == Spooled)
        {
            (long length, bool isIntact) = spool.MoveTo(Incoming, hash.Span, factory.Hashes);
            reason =
                isIntact && length == Number(SizeSetting)
                    ? LoadedDatabase.Prepare(factory, files, Incoming.Path)
                    : session.Errors.UploadMismatch(length, Number(SizeSetting));
        }
        else
        {
            using (IDiskFile file = Incoming.Create())
            {
                reason = Assemble(hash.Span, (bytes, offset) =>
                {
                    factory.Hashes?.Append(Incoming.Path, bytes, offset);
                    Incoming.Write(file, bytes, offset);
                });
            }

            reason ??= LoadedDatabase.Prepare(factory, files, Incoming.Path);
        }

        if (reason is null)
        {
            // The chunks are discarded with the replaced database. Deleting them there would take as long as writing
            // them.
            LoadedDatabase.Adopt(factory, Incoming.Path, session);
            return null;
        }

        Clear();
        Incoming.Clear();
        return reason;
    }

    /// <summary>Verifies that an SQL script has been fully uploaded.</summary>
    /// <returns>
    /// Null if the script can be run, in which case <see cref="Clear"/> must be called afterward. Otherwise the reason,
    /// which is the same on every node, and the upload has been discarded.
    /// </returns>
    internal string? WhyNotRun(ReadOnlyMemory<byte> hash, in AppliedAt at)
    {
        if (!IsInProgress(hash.Span, at))
        {
            return session.Errors.NoUpload;
        }

        string? reason = Assemble(hash.Span, write: null);
        if (reason is not null)
        {
            Clear();
        }

        return reason;
    }

    /// <summary>Returns when a database's upload expires, in Unix seconds; null if there is no upload.</summary>
    internal static long? ReadExpiry(SqliteConnection connection) =>
        connection.Scalar($"SELECT value FROM _graft_setting WHERE name='{ExpirySetting}'") is { } expiry
            ? long.Parse(expiry, CultureInfo.InvariantCulture)
            : null;

    internal void ClearIfExpired(in AppliedAt at)
    {
        if (ReadExpiry(session.Connection) < at.Time.ToUnixTimeSeconds())
        {
            Clear();
        }
    }

    /// <summary>Discards the upload.</summary>
    internal void Clear()
    {
        Spool?.Dispose();
        session.Connection.Execute(
            $"DELETE FROM _graft_load WHERE offset>=0; DELETE FROM _graft_setting WHERE name IN ('{HashSetting}', "
                + $"'{SizeSetting}', '{ExpirySetting}', '{BytesSetting}')"
        );
    }

    /// <summary>Reads the chunks in order and verifies them.</summary>
    /// <param name="hash">The expected SHA-256.</param>
    /// <param name="write">Receives the chunks.</param>
    /// <returns>
    /// The reason the chunks do not match the announced size and hash, which is the same on every node; null if they
    /// match.
    /// </returns>
    private string? Assemble(ReadOnlySpan<byte> hash, PieceWriter? write)
    {
        using var sum = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        long size = Number(SizeSetting);
        long offset = 0;
        using (
            SqliteStatement chunks = session.Connection.Prepare(
                "SELECT offset, bytes FROM _graft_load WHERE offset>=0 ORDER BY offset"
            )
        )
        {
            while (chunks.StepOrThrow())
            {
                if (chunks.Integer(0) != offset)
                {
                    return session.Errors.ChunkMissing(offset);
                }

                ReadOnlySpan<byte> bytes = chunks.Bytes(1);
                sum.AppendData(bytes);
                write?.Invoke(bytes, offset);
                offset += bytes.Length;
            }
        }

        return offset == size && sum.GetHashAndReset().AsSpan().SequenceEqual(hash)
            ? null
            : session.Errors.UploadMismatch(offset, size);
    }

    private bool IsInProgress(ReadOnlySpan<byte> hash, in AppliedAt at)
    {
        if (session.Setting(HashSetting) != Convert.ToHexStringLower(hash))
        {
            return false;
        }

        if (at.Time.ToUnixTimeSeconds() <= Number(ExpirySetting))
        {
            return true;
        }

        Clear();
        return false;
    }

    private long Number(string setting) => long.Parse(session.Setting(setting)!, CultureInfo.InvariantCulture);

    /// <summary>Receives one chunk.</summary>
    private delegate void PieceWriter(ReadOnlySpan<byte> bytes, long offset);
}
