namespace Graft.Sqlite;

/// <summary>
/// Estimates the cost of constructs that SQLite compares pairwise while compiling. A thousand windows take half a
/// minute, and that cannot be interrupted.
/// </summary>
/// <remarks>
/// The costs were measured on SQLite 3.35.5 and scaled to about 2.5 million steps per second: 500 windows take 4 s,
/// 16,000 aggregates 30 s, 32,000 named parameters 12 s, as many common table expressions 10 s, 64,000 constants in a
/// <c>CASE</c> 8 s, and a compound of 400 selects with 1,900 columns 20 s. For each window SQLite copies everything not
/// yet computed, so the ORDER BY terms of the other windows count once per window: the same 500 windows with 450
/// columns each take 10 s (3.53.4).
/// </remarks>
internal static class QuadraticCosts
{
    // Most statements have fewer tokens than this, and their quadratic cost is negligible.
    private const int TokensMin = 256;

    // The maximum number of distinct parameters. Each may be referenced more than once.
    private const long ParametersMax = 32_766;

    /// <summary>Returns the cost in steps.</summary>
    /// <param name="sql">The SQL text.</param>
    /// <param name="tokens">The tokens of its first statement.</param>
    /// <param name="definitions">The number of common table expressions.</param>
    /// <param name="words">The number of words, including those of the referenced views and tables.</param>
    /// <param name="isBounded">Whether the estimate follows <see cref="SqlRules.BoundsEstimates"/>.</param>
    internal static long Work(ReadOnlySpan<byte> sql, SqlTokens tokens, long definitions, long words, bool isBounded)
    {
        if (tokens.Count < TokensMin)
        {
            return 0;
        }

        long windows = 0,
            aggregates = 0,
            parameters = 0,
            constants = 0,
            compounds = 0;
        for (int i = 1; i < tokens.Count; i++)
        {
            ReadOnlySpan<byte> token = sql.Slice(tokens[i].Start, tokens[i].Length);
            switch (token[0])
            {
                case (byte)':' or (byte)'@' or (byte)'$':
                    parameters++;
                    break;
                case (byte)'(':
                    ReadOnlySpan<byte> called = sql.Slice(tokens[i - 1].Start, tokens[i - 1].Length);
                    called = tokens.IsExact ? SqlTokenReader.NameOf(called) : called;
                    aggregates += IsAggregate(called) || (isBounded && IsNewerAggregate(called)) ? 1 : 0;
                    break;
                case (byte)'.' when tokens[i].Kind == SqlTokenKind.Number:
                case (byte)'x' or (byte)'X' when tokens[i].Kind == SqlTokenKind.Blob:
                    constants += IsInList(sql, tokens, i) ? 0 : 1;
                    break;
                case (byte)'\'' or (>= (byte)'0' and <= (byte)'9'):
                    constants += IsInList(sql, tokens, i) ? 0 : 1;
                    break;
                case (byte)'o' or (byte)'O':
                    windows += OwnNames.Is(token, "OVER"u8) ? 1 : 0;
                    break;
                case (byte)'u' or (byte)'U' or (byte)'e' or (byte)'E' or (byte)'i' or (byte)'I':
                    compounds +=
                        OwnNames.Is(token, "UNION"u8)
                        || OwnNames.Is(token, "EXCEPT"u8)
                        || OwnNames.Is(token, "INTERSECT"u8)
                            ? 1
                            : 0;
                    break;
            }
        }

        // Use 128 bits: the product of three token counts, or of a token count and the word count, can overflow 64
        // bits.
        Int128 work =
            ((Int128)windows * windows * windows / 16)
            + ((Int128)windows * words / 8)
            + (aggregates * aggregates / 4)
            + (parameters * Math.Min(parameters, ParametersMax) / 32)
            + (definitions * definitions / 50)
            + (constants * constants / 200)
            + ((Int128)compounds * words / 16);
        return (long)Int128.Min(work, SqlCost.Max);
    }

    private static bool IsAggregate(ReadOnlySpan<byte> name) =>
        OwnNames.Is(name, "sum"u8)
        || OwnNames.Is(name, "count"u8)
        || OwnNames.Is(name, "min"u8)
        || OwnNames.Is(name, "max"u8)
        || OwnNames.Is(name, "avg"u8)
        || OwnNames.Is(name, "total"u8)
        || OwnNames.Is(name, "group_concat"u8)
        || OwnNames.Is(name, "string_agg"u8)
        || OwnNames.BeginsWith(name, "json_group_"u8);

    // Rule sets 1 to 3 don't count these.
    private static bool IsNewerAggregate(ReadOnlySpan<byte> name) =>
        OwnNames.BeginsWith(name, "jsonb_group_"u8)
        || OwnNames.Is(name, "ef_sum"u8)
        || OwnNames.Is(name, "ef_avg"u8)
        || OwnNames.Is(name, "ef_min"u8)
        || OwnNames.Is(name, "ef_max"u8);

    // Constants in lists, mainly VALUES and IN, are not compared with each other, and there can be very many. A number
    // may be preceded by a sign, and a blob by an x.
    private static bool IsInList(ReadOnlySpan<byte> sql, SqlTokens tokens, int at)
    {
        int before = at - 1;
        bool isSigned = sql[tokens[before].Start] is (byte)'-' or (byte)'+';
        bool isBlob =
            sql[tokens[at].Start] == (byte)'\''
            && tokens[before].Start + 1 == tokens[at].Start
            && SqlLexer.IsOfWord(sql[tokens[before].Start]);
        before -= isSigned || isBlob ? 1 : 0;
        return before >= 0 && sql[tokens[before].Start] is (byte)'(' or (byte)',';
    }
}
