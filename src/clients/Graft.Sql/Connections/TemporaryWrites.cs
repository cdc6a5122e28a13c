namespace Graft.Sqlite;

/// <summary>Finds the requests whose statements name only temporary objects as their targets.</summary>
/// <remarks>
/// Such a request starts without the write lock. Triggers may still write to the database, so the node decides from
/// the prepared statements. The text only spares all other writes the cost of that attempt.
/// </remarks>
internal static class TemporaryWrites
{
    /// <summary>Whether a deferred transaction that begins with these statements may never need the lock.</summary>
    /// <remarks>Programs drop a temporary table before they create it, usually without naming the schema.</remarks>
    internal static bool MayNeedNoLock(IReadOnlyList<ConnectionStatement> first, TemporaryImage? existing)
    {
        ConnectionStatement[] writes = [.. first.Where(static each => each.Info.Writes && !IsConditionalDrop(each))];
        return writes.Length == 0 || FindRemaining(writes, existing) is not null;
    }

    /// <summary>Returns the case-folded names of the temporary objects after the statements.</summary>
    /// <returns>Null unless each statement reads, or targets a temporary object.</returns>
    internal static HashSet<string>? FindRemaining(
        IReadOnlyList<ConnectionStatement> statements,
        TemporaryImage? existing
    )
    {
        if (existing is null && !statements.Any(static each => each.Info.CreatesTemporary || IsDrop(each)))
        {
            return null;
        }

        var names = new HashSet<string>(
            existing?.Objects.Select(static each => NameText.Fold(each.Name)) ?? [],
            StringComparer.Ordinal
        );
        bool createsAny = statements.Any(static each => each.Info.CreatesTemporary);
        return statements.All(each =>
            each.Info.Kind == StatementKind.Read || TryFollow(each, names) || (createsAny && IsConditionalDrop(each))
        )
            ? names
            : null;
    }

    private static bool IsDrop(ConnectionStatement statement) => statement.Info.Keyword == "DROP";

    private static bool IsConditionalDrop(ConnectionStatement statement) =>
        IsDrop(statement) && statement.Statement.Sql.Contains("EXISTS", StringComparison.OrdinalIgnoreCase);

    private static bool TryFollow(ConnectionStatement statement, HashSet<string> names)
    {
        ReadOnlySpan<byte> sql = statement.Statement.ToUtf8();
        if (TemporaryStatements.CreatedName(sql) is { } created)
        {
            names.Add(created);
            return true;
        }

        // SQLite resolves a name in the temporary schema first (sqlite3FindTable in build.c).
        (string schema, string name) = TemporaryStatements.TargetOf(sql);
        if (statement.Info.Keyword == "ANALYZE" && name == "temp")
        {
            return true;
        }

        return statement.Info.Kind == StatementKind.Write
            && schema is "" or "temp"
            && (IsDrop(statement) ? names.Remove(name) || schema == "temp" : names.Contains(name));
    }
}
