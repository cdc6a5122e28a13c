namespace Graft.Sqlite;

/// <summary>Finds collations in schema SQL that only Graft provides.</summary>
internal static class SchemaCollations
{
    /// <summary>Whether a statement contains <c>COLLATE</c> followed by <c>EF_DECIMAL</c>.</summary>
    internal static bool HasDecimal(ReadOnlySpan<byte> sql)
    {
        if (!SqlText.Contains(sql, "EF_DECIMAL"u8))
        {
            return false;
        }

        var tokens = new SqlTokens();
        while (!sql.IsEmpty)
        {
            tokens.Read(sql);
            for (int i = 1; i < tokens.Count; i++)
            {
                if (tokens.Is(sql, i - 1, "COLLATE"u8) && OwnNames.Is(SqlTokens.Name(sql, tokens[i]), "EF_DECIMAL"u8))
                {
                    return true;
                }
            }

            sql = sql[tokens.Length..];
        }

        return false;
    }
}
