using System.Globalization;

namespace Graft.Sqlite;

/// <summary>How long row changes stay readable. The oldest changes are deleted when either limit is exceeded.</summary>
/// <param name="Age">The maximum age of a change, from one second to 365 days.</param>
/// <param name="Bytes">
/// The maximum size of all retained changes, from 64 KiB to 1 TiB. A transaction whose changes need more than half of
/// this size is delivered as a reset.
/// </param>
public sealed record ChangeRetention(TimeSpan Age, long Bytes)
{
    internal const long BytesMin = 64L << 10;
    internal const long BytesMax = 1L << 40;

    internal static readonly TimeSpan AgeMin = TimeSpan.FromSeconds(1);
    internal static readonly TimeSpan AgeMax = TimeSpan.FromDays(365);

    /// <summary>Gets a retention of 24 hours and 1 GiB.</summary>
    public static ChangeRetention Default { get; } = new(TimeSpan.FromHours(24), 1L << 30);

    /// <summary>Returns why the limits are invalid; null if they are valid.</summary>
    internal string? Validate() =>
        Age < AgeMin || Age > AgeMax ? "the age limit of row changes must be from 1 second to 365 days"
        : Bytes is < BytesMin or > BytesMax ? "the size limit of row changes must be from 64 KiB to 1 TiB"
        : null;

    /// <summary>Encodes a <see cref="SqlCommandKind.ChangeRetention"/> command. Null turns row changes off.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A limit is invalid.</exception>
    internal static byte[] EncodeCommand(ChangeRetention? retention)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.ChangeRetention);
        if (retention is not null)
        {
            if (retention.Validate() is { } error)
            {
                throw new ArgumentOutOfRangeException(nameof(retention), retention, $"Invalid retention: {error}.");
            }

            writer.WriteNumber((long)retention.Age.TotalMilliseconds);
            writer.WriteNumber(retention.Bytes);
        }

        return writer.Written.ToArray();
    }

    /// <summary>Decodes the body of a <see cref="SqlCommandKind.ChangeRetention"/> command.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static ChangeRetention? ReadCommand(ReadOnlyMemory<byte> body)
    {
        if (body.IsEmpty)
        {
            return null;
        }

        var reader = new SqlByteReader(body);
        long age = reader.ReadNumber("an age limit", (long)AgeMin.TotalMilliseconds, (long)AgeMax.TotalMilliseconds);
        long bytes = reader.ReadNumber("a size limit", BytesMin, BytesMax);
        reader.ExpectEnd();
        return new ChangeRetention(TimeSpan.FromMilliseconds(age), bytes);
    }

    /// <summary>Parses the output of <see cref="ToSetting"/>; null stays null.</summary>
    internal static ChangeRetention? FromSetting(string? setting) =>
        setting?.Split(' ') is [var age, var bytes]
            ? new ChangeRetention(
                TimeSpan.FromMilliseconds(long.Parse(age, CultureInfo.InvariantCulture)),
                long.Parse(bytes, CultureInfo.InvariantCulture)
            )
            : null;

    /// <summary>Formats the limits for storage: milliseconds and bytes.</summary>
    internal string ToSetting() =>
        string.Create(CultureInfo.InvariantCulture, $"{(long)Age.TotalMilliseconds} {Bytes}");
}
