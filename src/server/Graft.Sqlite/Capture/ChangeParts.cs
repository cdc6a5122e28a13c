namespace Graft.Sqlite;

/// <summary>Cuts a transaction's records into parts that can be read and filtered without their predecessors.</summary>
internal static class ChangeParts
{
    /// <summary>The size up to which a transaction is one part, and a record isn't split.</summary>
    internal const int Bytes = 64 << 10;

    /// <summary>An upper bound on the number of parts before the last one.</summary>
    /// <remarks>
    /// A part ends only once it has <see cref="Bytes"/> of records, apart from repeated table records.
    /// </remarks>
    internal static long CountMax(long bytes) => bytes <= Bytes ? 0 : bytes / Bytes;

    /// <summary>Passes each part to a callback, with whether the part is the last one.</summary>
    /// <param name="buffer">The records.</param>
    /// <param name="part">An empty writer, which holds the part during the callback.</param>
    /// <param name="store">The callback.</param>
    internal static void Cut(ChangeBuffer buffer, SqlByteWriter part, Action<bool> store)
    {
        Span<byte> headers = stackalloc byte[ChangeRecord.HeaderBytesMax];
        byte[] table = [];
        long partStart = 0;
        for (long at = 0; at < buffer.Length; )
        {
            Span<byte> header = headers[..(int)Math.Min(headers.Length, buffer.Length - at)];
            buffer.Read(header, at);
            int size = ChangeRecord.SizeOf(header);
            bool isTable = header[0] == (byte)ChangeRecordKind.Table;
            bool isSplit = size > Bytes && header[0] is not (byte)ChangeRecordKind.Renamed && !isTable;
            if (isTable)
            {
                buffer.Read(table = new byte[size], at);
            }

            for (long end = at + size; at < end; )
            {
                int count = isSplit ? (int)Math.Min(Bytes, end - at) : size;
                if (isSplit)
                {
                    part.Write((byte)ChangeRecordKind.Fragment);
                    part.WriteNumber(count);
                }

                buffer.Read(part.Take(count), at);
                at += count;
                if (at - partStart >= Bytes && at < buffer.Length)
                {
                    store(false);
                    (part.Length, partStart) = (0, at);
                    table.CopyTo(part.Take(table.Length));
                }
            }
        }

        store(true);
    }
}
