using System.Globalization;

namespace Graft.Sqlite;

/// <summary>The default database's setting for the size limit of new named databases. Zero means no limit.</summary>
internal static class DefaultMaxSize
{
    /// <summary>The name of the setting, and of its row in <c>_graft_setting</c>.</summary>
    internal const string Key = "default-max-size";

    internal const string Requirement = "effects replication, and Graft 0.6.0 or later on all members";

    internal const string Unsupported = $"{Key} can't be set: it requires {Requirement}";

    /// <summary>Parses the stored row, which may be missing.</summary>
    internal static long FromSetting(string? row) => row is null ? 0 : long.Parse(row, CultureInfo.InvariantCulture);

    /// <summary>Decodes the body of a <see cref="SqlCommandKind.Setting"/> command; null for another setting.</summary>
    /// <exception cref="SqlFormatException">The command is malformed.</exception>
    internal static long? ReadCommand(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        if (reader.ReadText("the length of a name") != Key)
        {
            return null;
        }

        long bytes = reader.ReadNumber("a size", 0, long.MaxValue);
        reader.ExpectEnd();
        return bytes;
    }

    internal static byte[] EncodeCommand(long bytes)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Setting);
        writer.WriteText(Key);
        writer.WriteNumber(bytes);
        return writer.Written.ToArray();
    }
}
