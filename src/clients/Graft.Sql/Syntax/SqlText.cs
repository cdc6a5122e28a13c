namespace Graft.Sqlite;

/// <summary>Simple checks on a SQL text that run before SQLite sees it.</summary>
internal static class SqlText
{
    private const string Blanks = " \t\n\f\r";

    /// <summary>
    /// Whether the text is the single statement <c>VACUUM</c>, ignoring comments, whitespace and semicolons.
    /// </summary>
    internal static bool IsVacuum(ReadOnlySpan<char> sql)
    {
        const string Vacuum = "VACUUM";
        ReadOnlySpan<char> rest = SkipBlanks(sql);
        return rest.StartsWith(Vacuum, StringComparison.OrdinalIgnoreCase) && SkipBlanks(rest[Vacuum.Length..]).IsEmpty;
    }

    /// <summary>Whether the text contains the word <c>ROLLBACK</c> in any case, even in a literal or name.</summary>
    internal static bool ContainsRollback(ReadOnlySpan<byte> sql)
    {
        // Search for K, the word's rarest letter.
        const int KAt = 7;
        int from = 0;
        while (true)
        {
            int next = sql[from..].IndexOfAny((byte)'k', (byte)'K');
            if (next < 0)
            {
                return false;
            }

            int start = from + next - KAt;
            from += next + 1;
            if (
                start >= 0
                && System.Text.Ascii.EqualsIgnoreCase(sql.Slice(start, KAt), "ROLLBAC"u8)
                && !IsWord(sql, start - 1)
                && !IsWord(sql, from)
            )
            {
                return true;
            }
        }
    }

    /// <summary>
    /// Whether the bytes contain both <c>ALTER</c> and <c>TABLE</c>, or both <c>CREATE</c> and <c>INDEX</c>, anywhere
    /// and in any case. Bytes without <c>TABLE</c> and <c>INDEX</c> are searched only once.
    /// </summary>
    /// <param name="bytes">SQL text, or an encoded command.</param>
    /// <param name="mayRollBack">
    /// Whether the same search found <c>ROLLBACK</c>. If not, <see cref="ContainsRollback"/> is false for every slice.
    /// </param>
    internal static bool MayAlterTableOrCreateIndex(ReadOnlySpan<byte> bytes, out bool mayRollBack)
    {
        (bool hasTable, bool hasIndex, mayRollBack) = (false, false, false);

        // Each of the three words contains one of these rare letters.
        for (int at = 0; bytes[at..].IndexOfAny("bBxX"u8) is >= 0 and var next; at++)
        {
            at += next;
            hasTable |= IsAt(bytes, at - "TA".Length, "TABLE"u8);
            hasIndex |= IsAt(bytes, at - "INDE".Length, "INDEX"u8);
            mayRollBack |= IsAt(bytes, at - "ROLL".Length, "ROLLBACK"u8);
        }

        return (hasTable && Contains(bytes, "ALTER"u8)) || (hasIndex && Contains(bytes, "CREATE"u8));

        static bool IsAt(ReadOnlySpan<byte> text, int start, ReadOnlySpan<byte> word) =>
            start >= 0 && word.Length <= text.Length - start && EqualsIgnoreCase(text.Slice(start, word.Length), word);
    }

    /// <summary>Whether the text contains a substring anywhere, ignoring ASCII case.</summary>
    internal static bool Contains(ReadOnlySpan<byte> sql, ReadOnlySpan<byte> letters)
    {
        // Search for both cases of the first letter in one pass.
        byte lower = (byte)char.ToLowerInvariant((char)letters[0]);
        byte upper = char.IsAsciiLetter((char)lower) ? (byte)(lower & ~0x20) : lower;
        int from = 0;
        while (
            from + letters.Length <= sql.Length
            && sql[from..].IndexOfAny(lower, upper) is >= 0 and var next
            && from + next + letters.Length <= sql.Length
        )
        {
            from += next;
            if (EqualsIgnoreCase(sql.Slice(from, letters.Length), letters))
            {
                return true;
            }

            from++;
        }

        return false;
    }

    // Compares like SQLite. Ascii.EqualsIgnoreCase is unsuitable, because it returns false for any non-ASCII input.
    internal static bool EqualsIgnoreCase(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        for (int i = 0; i < one.Length; i++)
        {
            if (one[i] != other[i] && ((one[i] ^ other[i]) != 0x20 || !char.IsAsciiLetter((char)one[i])))
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsWord(ReadOnlySpan<byte> sql, int at) =>
        at >= 0
        && at < sql.Length
        && (char.IsAsciiLetterOrDigit((char)sql[at]) || sql[at] is (byte)'_' or (byte)'$' or >= 0x80);

    private static ReadOnlySpan<char> SkipBlanks(ReadOnlySpan<char> sql)
    {
        while (true)
        {
            sql = sql.TrimStart(Blanks);
            if (sql is ['-', '-', ..])
            {
                int end = sql.IndexOf('\n');
                sql = end < 0 ? default : sql[(end + 1)..];
            }
            else if (sql is ['/', '*', .. ReadOnlySpan<char> comment])
            {
                // As in SQLite, an unterminated comment extends to the end of the text.
                int end = comment.IndexOf("*/", StringComparison.Ordinal);
                sql = end < 0 ? default : comment[(end + 2)..];
            }
            else if (sql is [';', ..])
            {
                sql = sql[1..];
            }
            else
            {
                return sql;
            }
        }
    }
}
