namespace Graft.Sqlite;

/// <summary>Describes a database or long SQL script that is replicated through the log in chunks.</summary>
/// <param name="Hash">The SHA-256 of the content, which also identifies the upload.</param>
/// <param name="Size">The size in bytes.</param>
/// <param name="LifetimeSeconds">The time allowed for the upload, by the log's clock.</param>
internal readonly record struct Upload(ReadOnlyMemory<byte> Hash, long Size, long LifetimeSeconds)
{
    internal const int HashSize = 32;

    /// <summary>The maximum chunk size, well below the command size limit.</summary>
    internal const int PieceBytes = 512 * 1024;

    /// <summary>
    /// The maximum database size. While an uploaded database replaces the old one, each node keeps three copies of the
    /// upload on disk.
    /// </summary>
    internal const long SizeMax = 1L << 40;

    private const long LifetimeSecondsMax = 7 * 24 * 3600;

    internal static byte[] EncodeBegin(in Upload upload)
    {
        using SqlByteWriter writer = Begin(SqlCommandKind.LoadBegin, upload.Hash.Span);
        writer.WriteNumber(upload.Size);
        writer.WriteNumber(upload.LifetimeSeconds);
        return writer.Written.ToArray();
    }

    internal static byte[] EncodePiece(ReadOnlySpan<byte> hash, long offset, ReadOnlySpan<byte> bytes)
    {
        using SqlByteWriter writer = Begin(SqlCommandKind.LoadPiece, hash);
        writer.WriteNumber(offset);
        writer.WriteBlob(bytes);
        return writer.Written.ToArray();
    }

    internal static byte[] EncodeEnd(ReadOnlySpan<byte> hash)
    {
        using SqlByteWriter writer = Begin(SqlCommandKind.LoadEnd, hash);
        return writer.Written.ToArray();
    }

    /// <summary>Encodes the final command of a SQL script upload, which runs the script.</summary>
    /// <remarks>The budget may come from <see cref="WriteAllowance.Encode"/> if the cluster has a time limit.</remarks>
    internal static byte[] EncodeRun(ReadOnlySpan<byte> hash, long stepBudget)
    {
        using SqlByteWriter writer = Begin(SqlCommandKind.LoadRun, hash);
        writer.WriteNumber(
            1 + ((WriteAllowance.Encode(stepBudget, WriteAllowance.TimeOf(stepBudget)) - 1) / SqlFormat.StepsPerUnit)
        );
        return writer.Written.ToArray();
    }

    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static (ReadOnlyMemory<byte> Hash, long StepBudget) ReadRun(
        ReadOnlyMemory<byte> body,
        bool allowsTime = true
    )
    {
        var reader = new SqlByteReader(body);
        ReadOnlyMemory<byte> hash = ReadHash(ref reader);
        long max = WriteAllowance.Encode(SqlRequest.StepBudgetMax, allowsTime ? WriteAllowance.TimeMax : default);
        long units = reader.ReadNumber("a step budget", 1, max / SqlFormat.StepsPerUnit);
        reader.ExpectEnd();
        return (hash, units * SqlFormat.StepsPerUnit);
    }

    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static Upload ReadBegin(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        var upload = new Upload(
            ReadHash(ref reader),
            reader.ReadNumber("the size of a database", 1, SizeMax),
            reader.ReadNumber("a lifetime in seconds", 1, LifetimeSecondsMax)
        );
        reader.ExpectEnd();
        return upload;
    }

    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static (ReadOnlyMemory<byte> Hash, long Offset, ReadOnlyMemory<byte> Bytes) ReadPiece(
        ReadOnlyMemory<byte> body
    )
    {
        var reader = new SqlByteReader(body);
        ReadOnlyMemory<byte> hash = ReadHash(ref reader);
        long offset = reader.ReadNumber("where a piece begins", 0, long.MaxValue - int.MaxValue);
        ReadOnlyMemory<byte> bytes = reader.ReadBlob("the length of a piece");
        reader.ExpectEnd();
        return (hash, offset, bytes);
    }

    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static ReadOnlyMemory<byte> ReadEnd(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        ReadOnlyMemory<byte> hash = ReadHash(ref reader);
        reader.ExpectEnd();
        return hash;
    }

    private static SqlByteWriter Begin(SqlCommandKind kind, ReadOnlySpan<byte> hash)
    {
        var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)kind);
        writer.WriteBlob(hash);
        return writer;
    }

    private static ReadOnlyMemory<byte> ReadHash(ref SqlByteReader reader)
    {
        ReadOnlyMemory<byte> hash = reader.ReadBlob("the length of a hash");
        return hash.Length == HashSize
            ? hash
            : throw new SqlFormatException($"Expected a hash of {HashSize} bytes, found one of {hash.Length}.");
    }
}
