using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// The set of words in a SQL text, including those in literals and comments, for checking whether the text may name a
/// table.
/// </summary>
/// <remarks>
/// The text is deliberately not tokenized as SQL, because any difference from SQLite's tokenizer could hide a name. The
/// words are indexed once, because a long text may be checked for many names.
/// </remarks>
internal sealed class SqlWords
{
    // Longer words aren't indexed. They are mostly literals, which can have millions of characters, and rarely names.
    private const int WordBytesMax = 1024;

    private readonly byte[] _sql;
    private readonly HashSet<string> _words = new(StringComparer.Ordinal);

    /// <summary>Indexes the words of a SQL text.</summary>
    internal SqlWords(ReadOnlySpan<byte> sql)
    {
        _sql = sql.ToArray();
        for (int at = 0; at < sql.Length; at++)
        {
            int start = at;
            while (at < sql.Length && SqlLexer.IsOfWord(sql[at]))
            {
                at++;
            }

            if (at > start)
            {
                Add(sql[start..at]);
            }
        }
    }

    /// <summary>Whether a name may appear as a whole word, ignoring case.</summary>
    /// <param name="name">The name, folded by <see cref="NameText.Fold"/>.</param>
    internal bool Has(string name)
    {
        // Assume a match: a quote in a name may be doubled in the text, and the original bytes of invalid UTF-8 are
        // lost.
        if (name.AsSpan().ContainsAny("\"'`]\uFFFD"))
        {
            return true;
        }

        byte[] letters = Encoding.UTF8.GetBytes(name);
        return letters.Length > WordBytesMax || letters.AsSpan().ContainsAnyExcept(WordBytes)
            ? SqlText.Contains(_sql, letters)
            : _words.Contains(name);
    }

    private static System.Buffers.SearchValues<byte> WordBytes { get; } =
        System.Buffers.SearchValues.Create([
            .. Enumerable.Range(0, 256).Select(static each => (byte)each).Where(SqlLexer.IsOfWord),
        ]);

    // SQLite treats a byte order mark before a name as whitespace (CC_BOM in tokenize.c).
    private void Add(ReadOnlySpan<byte> word)
    {
        Keep(word);
        while (word.StartsWith("\uFEFF"u8))
        {
            word = word["\uFEFF"u8.Length..];
            Keep(word);
        }
    }

    private void Keep(ReadOnlySpan<byte> word)
    {
        if (word.Length <= WordBytesMax)
        {
            _words.Add(NameText.Fold(Encoding.UTF8.GetString(word)));
        }
    }
}
