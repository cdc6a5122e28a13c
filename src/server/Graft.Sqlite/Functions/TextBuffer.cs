namespace Graft.Sqlite;

/// <summary>
/// A size-limited buffer in which a function builds a string. The buffer uses unmanaged memory because it is stored in
/// SQLite's aggregate context. The all-zero value is an empty buffer.
/// </summary>
internal unsafe struct TextBuffer
{
    private const int Smallest = 128;

    // The text starts at offset 1 or later, so that Between can put brackets around it.
    private byte* _start;
    private int _capacity;
    private int _from;
    private int _end;

    /// <summary>The length of the text in bytes.</summary>
    internal readonly int Length => _end - _from;

    /// <summary>The contents, valid until the next change.</summary>
    internal readonly Span<byte> Text => new(_start + _from, Length);

    /// <summary>Reserves capacity for more bytes.</summary>
    /// <param name="count">The maximum number of bytes that will be appended.</param>
    /// <param name="maxLength">The maximum length of the text.</param>
    /// <returns>False if the buffer would have to grow and the text would exceed the maximum length.</returns>
    /// <exception cref="OutOfMemoryException">The memory could not be allocated.</exception>
    internal bool TryReserve(long count, int maxLength)
    {
        // Two brackets, plus a terminating NUL that is unused here but that SQLite's own string has.
        const int Overhead = 3;
        if (count <= _capacity - _end - Overhead)
        {
            return true;
        }

        if (Length + count > maxLength)
        {
            return false;
        }

        int length = Length;
        if (_from > 1 && Length + count <= (_capacity - Overhead) / 2)
        {
            Text.CopyTo(new Span<byte>(_start + 1, Length));
        }
        else
        {
            // Allocate twice the needed size. Otherwise a text that grows one byte at a time would be copied for every
            // byte.
            long needed = length + count;
            int capacity = (int)Math.Max(Smallest, Math.Max(needed, Math.Min(2 * needed, maxLength)) + Overhead);
            byte* grown = SqliteAllocator.Allocate(capacity);
            Text.CopyTo(new Span<byte>(grown + 1, Length));
            SqliteAllocator.Free(_start);
            _start = grown;
            _capacity = capacity;
        }

        (_from, _end) = (1, 1 + length);
        return true;
    }

    /// <summary>Appends bytes. The capacity must already be reserved.</summary>
    internal void Add(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(new Span<byte>(_start + _end, _capacity - _end));
        _end += bytes.Length;
    }

    /// <summary>Appends a byte. The capacity must already be reserved.</summary>
    internal void Add(byte value) => _start[_end++] = value;

    /// <summary>Returns the text enclosed in the given brackets, valid until the next change.</summary>
    internal readonly ReadOnlySpan<byte> Between(byte opening, byte closing)
    {
        (_start[_from - 1], _start[_end]) = (opening, closing);
        return new ReadOnlySpan<byte>(_start + _from - 1, Length + 2);
    }

    /// <summary>Removes bytes from the start.</summary>
    internal void Skip(int count) => _from += count;

    /// <summary>Empties the buffer and sets the capacity to exactly this value.</summary>
    /// <remarks>
    /// <see cref="TryReserve"/> checks the limit only when the buffer has to grow. A reused buffer must therefore
    /// always start with the same capacity, or the result would depend on earlier calls.
    /// </remarks>
    /// <exception cref="OutOfMemoryException">The memory could not be allocated.</exception>
    internal void Reset(int capacity)
    {
        if (_capacity != capacity)
        {
            Free();
            _start = SqliteAllocator.Allocate(capacity);
            _capacity = capacity;
        }

        (_from, _end) = (1, 1);
    }

    /// <summary>Frees the buffer's memory.</summary>
    internal void Free()
    {
        SqliteAllocator.Free(_start);
        this = default;
    }
}
