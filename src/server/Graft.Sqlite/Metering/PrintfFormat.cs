namespace Graft.Sqlite;

/// <summary>
/// Estimates the work in a <c>printf</c> format that is not apparent from the lengths of the format and the arguments.
/// </summary>
internal static unsafe class PrintfFormat
{
    private const byte End = 0;
    private const int Text = 3;
    private const int Blob = 4;

    /// <summary>Returns the total repeat count of conversions such as <c>%.2000000000c</c>.</summary>
    /// <remarks>
    /// SQLite appends the characters one at a time, and continues long after the result is too large. That takes
    /// seconds per conversion and cannot be interrupted. The whole format is scanned even if SQLite would stop partway.
    /// </remarks>
    /// <param name="library">The library that owns the values.</param>
    /// <param name="count">The number of arguments, including the format.</param>
    /// <param name="values">The arguments.</param>
    internal static long Repeated(SqliteLibrary library, int count, nint* values)
    {
        // A number cannot be such a format, and reading it as text would convert it.
        byte* at =
            count == 0 || library.ValueType(values[0]) is not (Text or Blob) ? null : library.ValueText(values[0]);
        long repeated = 0;
        int next = 1;
        while (at != null && *at != End)
        {
            if (*at++ != (byte)'%')
            {
                continue;
            }

            long precision = 0;
            for (
                ;
                *at
                    is (byte)'-'
                        or (byte)'+'
                        or (byte)' '
                        or (byte)'#'
                        or (byte)'!'
                        or (byte)','
                        or (byte)'*'
                        or (byte)'.'
                        or (byte)'l'
                        or (>= (byte)'0' and <= (byte)'9');
                at++
            )
            {
                if (*at == (byte)'.')
                {
                    precision = at[1] == (byte)'*' ? 0 : Number(at + 1);
                }
                else if (*at == (byte)'*')
                {
                    int argument = next < count ? unchecked((int)library.ValueInt64(values[next])) : 0;
                    next++;
                    precision = at[-1] == (byte)'.' ? Math.Abs((long)argument) : precision;
                }
            }

            repeated += *at == (byte)'c' ? precision : 0;
            next += *at is (byte)'%' or End ? 0 : 1;
            at += *at == End ? 0 : 1;
        }

        return repeated;
    }

    // Parses as SQLite does: in 32 bits, dropping the highest bit.
    private static long Number(byte* digits)
    {
        uint number = 0;
        for (; *digits is >= (byte)'0' and <= (byte)'9'; digits++)
        {
            number = unchecked((number * 10) + *digits - (byte)'0');
        }

        return number & int.MaxValue;
    }
}
