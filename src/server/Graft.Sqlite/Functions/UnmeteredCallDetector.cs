namespace Graft.Sqlite;

/// <summary>
/// Detects calls to JSON functions with more arguments than are metered
/// (<see cref="MeteredFunctions.PricedArgumentsMax"/>).
/// </summary>
internal static class UnmeteredCallDetector
{
    /// <summary>Returns the reason for rejecting an SQL text; null if the text can be run.</summary>
    /// <param name="sql">One or more statements.</param>
    /// <param name="rules">
    /// The active rule set. If its argument limit doesn't exceed the metered count, SQLite rejects such calls itself.
    /// </param>
    /// <param name="errors">The wording of errors.</param>
    /// <param name="isExact">Whether to tokenize exactly as SQLite does (<see cref="SqlTokens"/>).</param>
    internal static string? WhyNot(ReadOnlySpan<byte> sql, SqlRules rules, SqlErrors errors, bool isExact)
    {
        if (
            rules.FunctionArgumentsMax <= MeteredFunctions.PricedArgumentsMax
            || sql.Count((byte)',') < MeteredFunctions.PricedArgumentsMax
            || !HasJson(sql)
        )
        {
            return null;
        }

        var tokens = new SqlTokens(isExact);
        while (!sql.IsEmpty)
        {
            tokens.Read(sql);
            for (int i = 1; i < tokens.Count; i++)
            {
                if (
                    tokens[i].Partner > i
                    && sql[tokens[i].Start] == (byte)'('
                    && HasPaths(SqlTokens.Name(sql, tokens[i - 1]))
                    && Arguments(sql, tokens, i) > MeteredFunctions.PricedArgumentsMax
                )
                {
                    return errors.TooManyJsonPaths;
                }
            }

            sql = sql[tokens.Length..];
        }

        return null;
    }

    // Long SQL texts are mostly row data, so this cheap check usually avoids tokenizing them.
    private static bool HasJson(ReadOnlySpan<byte> sql)
    {
        int at;
        while ((at = sql.IndexOfAny((byte)'j', (byte)'J')) >= 0)
        {
            sql = sql[at..];
            if (OwnNames.BeginsWith(sql, "json"u8))
            {
                return true;
            }

            sql = sql[1..];
        }

        return false;
    }

    private static bool HasPaths(ReadOnlySpan<byte> name) =>
        OwnNames.Is(name, "json_extract"u8)
        || OwnNames.Is(name, "json_remove"u8)
        || OwnNames.Is(name, "json_replace"u8)
        || OwnNames.Is(name, "jsonb_extract"u8)
        || OwnNames.Is(name, "jsonb_remove"u8)
        || OwnNames.Is(name, "jsonb_replace"u8);

    private static int Arguments(ReadOnlySpan<byte> sql, SqlTokens tokens, int opened)
    {
        int count = 1;
        for (int i = opened + 1; i < tokens[opened].Partner; i++)
        {
            count += sql[tokens[i].Start] == (byte)',' ? 1 : 0;
            i = Math.Max(i, tokens[i].Partner);
        }

        return count;
    }
}
