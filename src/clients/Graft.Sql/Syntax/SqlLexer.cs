using System.Runtime.CompilerServices;

namespace Graft.Sqlite;

/// <summary>
/// A simple SQL lexer that finds the ends of whitespace, comments, words, quoted text and punctuation, following
/// SQLite.
/// </summary>
/// <remarks>
/// Works on UTF-8 bytes or UTF-16 chars. The results of writes under released SQL rule sets, including their step
/// costs, depend on this lexer, so its behavior must never change.
/// </remarks>
internal static class SqlLexer
{
    /// <summary>
    /// Returns the end of the token that starts at a position. Each whitespace or punctuation character is a separate
    /// token.
    /// </summary>
    /// <typeparam name="T"><see cref="byte"/> or <see cref="char"/>.</typeparam>
    /// <param name="sql">The SQL text.</param>
    /// <param name="at">The token's start. Must be within the text.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int EndOf<T>(ReadOnlySpan<T> sql, int at)
        where T : unmanaged, IEquatable<T>
    {
        char first = ToChar(sql[at]);
        return first switch
        {
            <= ' ' => at + 1,
            '-' when Next(sql, at) == '-' => Until(sql, at, '\n'),
            '/' when Next(sql, at) == '*' => EndOfComment(sql, at),
            '\'' or '"' or '`' => EndOfQuoted(sql, at),
            '[' => Until(sql, at, ']'),
            _ when IsOfWord(first) => EndOfWord(sql, at),
            _ => at + 1,
        };
    }

    /// <summary>Returns whether a token found by <see cref="EndOf{T}"/> is whitespace or a comment.</summary>
    /// <typeparam name="T"><see cref="byte"/> or <see cref="char"/>.</typeparam>
    /// <param name="first">The token's first character.</param>
    /// <param name="length">The token's length.</param>
    public static bool IsBlank<T>(T first, int length)
        where T : unmanaged, IEquatable<T> => ToChar(first) <= ' ' || (length > 1 && ToChar(first) is '-' or '/');

    /// <summary>Returns the end of the run of word characters that starts at a position.</summary>
    /// <typeparam name="T"><see cref="byte"/> or <see cref="char"/>.</typeparam>
    /// <param name="sql">The SQL text.</param>
    /// <param name="at">The start, which may be the end of the text.</param>
    public static int EndOfWord<T>(ReadOnlySpan<T> sql, int at)
        where T : unmanaged, IEquatable<T>
    {
        while (at < sql.Length && IsOfWord(sql[at]))
        {
            at++;
        }

        return at;
    }

    /// <summary>Returns whether a character can be part of a word. SQLite allows every non-ASCII character.</summary>
    /// <typeparam name="T"><see cref="byte"/> or <see cref="char"/>.</typeparam>
    /// <param name="c">The character.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool IsOfWord<T>(T c)
        where T : unmanaged, IEquatable<T> =>
        ToChar(c) is >= 'a' and <= 'z' or >= 'A' and <= 'Z' or >= '0' and <= '9' or '_' or '$' or >= '\x80';

    // The runtime specializes these methods per type, which eliminates the type check.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static char ToChar<T>(T c)
        where T : unmanaged =>
        typeof(T) == typeof(byte) ? (char)Unsafe.BitCast<T, byte>(c) : Unsafe.BitCast<T, char>(c);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static T Of<T>(char c)
        where T : unmanaged =>
        typeof(T) == typeof(byte) ? Unsafe.BitCast<byte, T>((byte)c) : Unsafe.BitCast<char, T>(c);

    private static char Next<T>(ReadOnlySpan<T> sql, int at)
        where T : unmanaged => at + 1 < sql.Length ? ToChar(sql[at + 1]) : '\0';

    private static int Until<T>(ReadOnlySpan<T> sql, int at, char end)
        where T : unmanaged, IEquatable<T>
    {
        int found = sql[at..].IndexOf(Of<T>(end));
        return found < 0 ? sql.Length : at + found + 1;
    }

    private static int EndOfComment<T>(ReadOnlySpan<T> sql, int at)
        where T : unmanaged, IEquatable<T>
    {
        ReadOnlySpan<T> end = [Of<T>('*'), Of<T>('/')];
        at += 2;
        int found = sql[at..].IndexOf(end);
        return found < 0 ? sql.Length : at + found + 2;
    }

    // A quote inside the token is escaped by doubling it.
    private static int EndOfQuoted<T>(ReadOnlySpan<T> sql, int at)
        where T : unmanaged, IEquatable<T>
    {
        T quote = sql[at];
        for (at++; at < sql.Length; at++)
        {
            int found = sql[at..].IndexOf(quote);
            if (found < 0)
            {
                return sql.Length;
            }

            at += found;
            if (Next(sql, at) != ToChar(quote))
            {
                return at + 1;
            }

            at++;
        }

        return sql.Length;
    }
}
