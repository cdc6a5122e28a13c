using System.Text;

namespace Graft.Sqlite;

/// <summary>The arguments and the result of one call of a SQL function. The result is NULL unless it is set.</summary>
internal readonly unsafe struct FunctionCall(SqliteLibrary library, nint context, int count, nint* values)
{
    private const int IntegerType = 1;
    private const int RealType = 2;
    private const int TextType = 3;
    private const int NullType = 5;
    private const int LengthLimit = 0;
    private const int BytesPerStep = 8;

    // Longer than any date, lookup or time zone name.
    private const int WordBytesMax = 128;

    internal int Count => count;

    /// <summary>Whether any argument is NULL.</summary>
    internal bool HasNull
    {
        get
        {
            for (int i = 0; i < count; i++)
            {
                if (library.ValueType(values[i]) == NullType)
                {
                    return true;
                }
            }

            return false;
        }
    }

    /// <summary>Creates the exception that fails the statement with a message.</summary>
    internal static SqliteException Error(string message) => new(ResultCode.Error, message);

    /// <summary>Charges the running statement.</summary>
    /// <exception cref="SqliteException">The statement's budget is exceeded.</exception>
    internal static void Pay(long steps)
    {
        if (LocalTime.CurrentConnection?.TryPay?.Invoke(steps) == false)
        {
            throw Error("the call would exceed the step budget");
        }
    }

    internal bool IsInteger(int index) => library.ValueType(values[index]) == IntegerType;

    /// <exception cref="SqliteException">The argument has another type.</exception>
    internal long Integer(int index) =>
        IsInteger(index) ? library.ValueInt64(values[index]) : throw Error("expected an integer argument");

    /// <exception cref="SqliteException">The argument is neither an integer nor a real.</exception>
    internal double Number(int index) =>
        library.ValueType(values[index]) is IntegerType or RealType
            ? library.ValueDouble(values[index])
            : throw Error("expected a numeric argument");

    /// <summary>Returns an argument as UTF-8, and charges for its length.</summary>
    internal ReadOnlySpan<byte> Text(int index)
    {
        ReadOnlySpan<byte> text = library.BytesOf(values[index]);
        Pay(text.Length / BytesPerStep);
        return text;
    }

    /// <summary>Returns the start of an argument that should be a short string; null if it has another type.</summary>
    internal string? Word(int index)
    {
        if (library.ValueType(values[index]) != TextType)
        {
            return null;
        }

        ReadOnlySpan<byte> text = library.BytesOf(values[index]);
        return Encoding.UTF8.GetString(text[..Math.Min(text.Length, WordBytesMax)]);
    }

    internal void Return(long value) => library.ResultInt64(context, value);

    internal void Return(double value) => library.ResultDouble(context, value);

    internal void Return(string value)
    {
        fixed (byte* text = SqliteLibrary.Terminated(value))
        {
            library.ResultText(context, text, -1, SqliteLibrary.Transient);
        }
    }

    /// <summary>
    /// Returns a string that may be long. It is built in SQLite's memory, so the statement's limits apply.
    /// </summary>
    /// <param name="length">The length in bytes.</param>
    /// <param name="state">The input of <paramref name="fill"/>.</param>
    /// <param name="fill">Writes the string.</param>
    internal void Return<T>(Int128 length, T state, Action<Span<byte>, T> fill)
        where T : allows ref struct
    {
        if (length > library.Limit(LocalTime.CurrentConnection!.Handle, LengthLimit, -1))
        {
            library.ResultTooBig(context);
            return;
        }

        int bytes = (int)length;
        Pay(bytes / BytesPerStep);
        byte* text = library.Allocate(bytes + 1);
        if (text == null)
        {
            library.ResultNoMemory(context);
            return;
        }

        try
        {
            fill(new Span<byte>(text, bytes), state);
        }
        finally
        {
            library.ResultText(context, text, bytes, library.Free);
        }
    }

    internal void Fail(string message)
    {
        fixed (byte* text = SqliteLibrary.Terminated(message))
        {
            library.ResultError(context, text, -1);
        }
    }
}
