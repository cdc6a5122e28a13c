namespace Graft.Sqlite;

/// <summary>Finds tables whose defaults, checks or generated columns call a forbidden function.</summary>
/// <remarks>
/// SQLite never reports the calls in a column default to the authorizer. Calls in other constraints are reported only
/// when the table is created, which may have happened before the database was loaded.
/// </remarks>
internal static class ColumnCalls
{
    /// <summary>Returns the reasons to reject inserts and updates, keyed by case-folded table name.</summary>
    internal static Dictionary<string, string> FindForbidden(IEnumerable<SchemaObject> objects)
    {
        var found = new Dictionary<string, string>(StringComparer.Ordinal);
        var tokens = new SqlTokens(isExact: true);
        foreach (SchemaObject schemaObject in objects)
        {
            // The other forbidden functions can run only in the definition of a temporary table, which SQLite trusts.
            if (
                schemaObject.Type.AsSpan().SequenceEqual("table"u8)
                && !schemaObject.IsVirtual
                && (
                    schemaObject.IsTemporary
                    || SqlText.Contains(schemaObject.Sql, "geopoly_"u8)
                    || SqlText.Contains(schemaObject.Sql, "rtreecheck"u8)
                )
                && FirstCall(schemaObject.Sql, tokens, schemaObject.IsTemporary) is { } function
            )
            {
                string table = NameText.Of(schemaObject.Name);
                found[NameText.Fold(table)] =
                    $"the table {table} can't be written because its definition calls {function}(), whose work Graft "
                    + "can't limit; recreate the table without that call";
            }
        }

        return found;
    }

    private static string? FirstCall(ReadOnlySpan<byte> sql, SqlTokens tokens, bool isTemporary)
    {
        tokens.Read(sql);
        int expressionEnd = 0;
        for (int at = 0; at + 1 < tokens.Count; at++)
        {
            if (tokens[at + 1].Kind != SqlTokenKind.Open)
            {
                continue;
            }

            ReadOnlySpan<byte> name = SqlTokens.Name(sql, tokens[at]);
            bool isForbidden =
                OwnNames.BeginsWith(name, "geopoly_"u8)
                || OwnNames.Is(name, "rtreecheck"u8)
                || (isTemporary && Modules.WhyNotCall(name, SqlErrors.Standard) is not null);
            if (at < expressionEnd && isForbidden)
            {
                return NameText.Of(name);
            }

            if (tokens.Is(sql, at, "DEFAULT"u8) || tokens.Is(sql, at, "CHECK"u8) || tokens.Is(sql, at, "AS"u8))
            {
                expressionEnd = Math.Max(expressionEnd, tokens[at + 1].Partner);
            }
        }

        return null;
    }
}
