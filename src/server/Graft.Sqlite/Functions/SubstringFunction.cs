#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// Versions of <c>substr(x, start)</c> and <c>substring(x, start)</c> whose result does not depend on the connection's
/// value limit.
/// </summary>
/// <remarks>
/// SQLite uses SQLITE_LIMIT_LENGTH as the omitted length, and counts from the start position even if that position lies
/// before the string (substrFunc in func.c). Writes run with a low limit that varies. So text would be lost, and an
/// index entry written under one limit would not be found under another. These versions always use the default limit.
/// No exception escapes a callback.
/// </remarks>
internal static unsafe class SubstringFunction
{
    /// <summary>The default value of SQLITE_MAX_LENGTH.</summary>
    internal const int CharactersMax = 1_000_000_000;

    private const int Utf8 = 1;
    private const int Deterministic = 0x800;
    private const int Innocuous = 0x200000;
    private const int Blob = 4;
    private const int Null = 5;

    // A callback receives only its context, from which any SQLite library can read the user data.
    private static SqliteLibrary? _anyLibrary;

    /// <summary>Replaces both functions on a connection.</summary>
    /// <exception cref="SqliteException">SQLite rejected the registration.</exception>
    internal static void Register(SqliteConnection connection)
    {
        _anyLibrary ??= connection.Library;
        Register(connection, "substr\0"u8);
        Register(connection, "substring\0"u8);
    }

    private static void Register(SqliteConnection connection, ReadOnlySpan<byte> name)
    {
        SqliteLibrary library = connection.Library;
        fixed (byte* text = name)
        {
            const int Flags = Utf8 | Deterministic | Innocuous;
            int code = library.CreateFunctionV2(connection.Handle, text, 2, Flags, library.Reference, &Call, 0, 0, 0);
            if (code != ResultCode.Ok)
            {
                throw connection.Failed(code);
            }
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* values)
    {
        try
        {
            var library = (SqliteLibrary)GCHandle.FromIntPtr(_anyLibrary!.UserData(context)).Target!;

            // Check the type first, because reading a number as text converts it.
            bool isBlob = library.ValueType(values[0]) == Blob;
            long start = library.ValueInt64(values[1]);
            byte* bytes = isBlob ? library.ValueBlob(values[0]) : library.ValueText(values[0]);
            if (bytes == null || library.ValueType(values[1]) == Null)
            {
                return;
            }

            ReadOnlySpan<byte> whole = isBlob
                ? new ReadOnlySpan<byte>(bytes, library.ValueBytes(values[0]))
                : MemoryMarshal.CreateReadOnlySpanFromNullTerminated(bytes);
            (long skipped, long taken) = PartOf(start, isBlob || start >= 0 ? whole.Length : CountOf(whole));
            int from = isBlob ? (int)Math.Min(skipped, whole.Length) : OffsetOf(whole, skipped);
            int left = whole.Length - from;
            int length =
                taken >= left ? left
                : isBlob ? (int)taken
                : OffsetOf(whole[from..], taken);
            (isBlob ? library.ResultBlob : library.ResultText)(context, bytes + from, length, SqliteLibrary.Transient);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    // Returns how much to skip and how much to take, in characters, or in bytes for a blob.
    private static (long Skipped, long Taken) PartOf(long start, int length)
    {
        long from =
            start > 0 ? start - 1
            : start < 0 ? start + length
            : 0;
        long count = start == 0 ? CharactersMax - 1 : CharactersMax;
        return from >= 0 ? (from, count) : (0, Math.Max(0, count + from));
    }

    private static int CountOf(ReadOnlySpan<byte> text)
    {
        int count = 0;
        for (int at = 0; at < text.Length; at = Next(text, at))
        {
            count++;
        }

        return count;
    }

    private static int OffsetOf(ReadOnlySpan<byte> text, long characters)
    {
        int at = 0;
        for (; characters > 0 && at < text.Length; characters--)
        {
            at = Next(text, at);
        }

        return at;
    }

    // Like SQLITE_SKIP_UTF8 in sqliteInt.h: a character consists of a lead byte and any number of continuation bytes.
    private static int Next(ReadOnlySpan<byte> text, int at)
    {
        if (text[at++] >= 0xC0)
        {
            while (at < text.Length && (text[at] & 0xC0) == 0x80)
            {
                at++;
            }
        }

        return at;
    }
}
