using System.Buffers.Binary;
using System.Text.Unicode;

namespace Graft.Sqlite;

/// <summary>
/// Groups the values of a frame by type (docs/reference/driver-protocol.md, <i>Grouped values</i>), so that a driver in
/// an interpreted language can decode each group with one library call.
/// </summary>
internal static class GroupedValues
{
    // With fewer or longer values, the calls and the copy cost more than the loop that they replace.
    private const int CountMin = 64;
    private const int AverageBytesMax = 1024;

    /// <summary>Converts encoded values.</summary>
    /// <returns>Null if grouping doesn't pay, or if a text contains NUL or isn't valid UTF-8.</returns>
    internal static byte[]? Encode(ReadOnlyMemory<byte> values, int count)
    {
        if (count < CountMin || values.Length / count > AverageBytesMax)
        {
            return null;
        }

        Span<int> counts = stackalloc int[(int)SqlValueKind.Blob + 1];
        Span<int> bytes = stackalloc int[counts.Length];
        var reader = new SqlByteReader(values);
        for (int index = 0; index < count; index++)
        {
            SqlValue value = reader.ReadValue(isParameter: false);
            counts[(int)value.Kind]++;
            bytes[(int)value.Kind] += value.Length;
        }

        int integer = count;
        int real = integer + (sizeof(long) * counts[(int)SqlValueKind.Integer]);
        int size = real + (sizeof(double) * counts[(int)SqlValueKind.Real]);
        int blob = size + (sizeof(int) * counts[(int)SqlValueKind.Blob]);
        int firstText = blob + bytes[(int)SqlValueKind.Blob];
        int text = firstText;
        byte[] grouped = new byte[text + bytes[(int)SqlValueKind.Text] + counts[(int)SqlValueKind.Text]];
        reader = new SqlByteReader(values);
        for (int index = 0; index < count; index++)
        {
            SqlValue value = reader.ReadValue(isParameter: false);
            grouped[index] = (byte)value.Kind;
            if (value.Kind == SqlValueKind.Integer)
            {
                BinaryPrimitives.WriteInt64LittleEndian(grouped.AsSpan(integer), value.Integer);
                integer += sizeof(long);
            }
            else if (value.Kind == SqlValueKind.Real)
            {
                BinaryPrimitives.WriteDoubleLittleEndian(grouped.AsSpan(real), value.Real);
                real += sizeof(double);
            }
            else if (value.Kind == SqlValueKind.Text)
            {
                value.Bytes.Span.CopyTo(grouped.AsSpan(text));
                text += value.Length + 1;
            }
            else if (value.Kind == SqlValueKind.Blob)
            {
                BinaryPrimitives.WriteInt32LittleEndian(grouped.AsSpan(size), value.Length);
                value.Bytes.Span.CopyTo(grouped.AsSpan(blob));
                (size, blob) = (size + sizeof(int), blob + value.Length);
            }
        }

        ReadOnlySpan<byte> texts = grouped.AsSpan(firstText);
        return texts.Count((byte)0) == counts[(int)SqlValueKind.Text] && Utf8.IsValid(texts) ? grouped : null;
    }
}
