namespace Graft.Sqlite;

/// <summary>Reads the arguments of SQL functions.</summary>
internal static unsafe class NativeValues
{
    /// <summary>Returns a value as text or as a blob. The bytes are valid until the value changes.</summary>
    /// <exception cref="SqliteException">SQLite had no memory to convert the value or to expand a zeroblob.</exception>
    internal static ReadOnlySpan<byte> BytesOf(this SqliteLibrary library, nint value, bool asText = true)
    {
        byte* bytes = asText ? library.ValueText(value) : library.ValueBlob(value);
        int length = library.ValueBytes(value);
        return bytes != null || length == 0
            ? new ReadOnlySpan<byte>(bytes, length)
            : throw new SqliteException(ResultCode.NoMemory, "out of memory");
    }
}
