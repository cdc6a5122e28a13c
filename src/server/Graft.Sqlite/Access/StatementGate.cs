namespace Graft.Sqlite;

/// <summary>
/// Prepares client statements and authorizes the compiled result, because SQLite does not report every table that a
/// statement reads.
/// </summary>
/// <remarks>One instance per connection. The connection's authorizer is still called during preparation.</remarks>
/// <param name="connection">
/// The connection, which must have <see cref="SchemaTable"/> registered if internal tables are hidden.
/// </param>
/// <param name="errors">The wording of errors.</param>
/// <param name="rules">
/// Determines which lists of tables omit Graft's internal ones (<see cref="VisibleSchema"/>).
/// </param>
internal sealed class StatementGate(SqliteConnection connection, SqlErrors errors, SqlRules rules)
{
    /// <summary>
    /// The reason the last statement was rejected although SQLite compiled it; null if there was no rejection.
    /// </summary>
    internal string? Refusal { get; private set; }

    /// <summary>Returns the conditions of the statement that was just prepared.</summary>
    internal StatementGrant GrantFor(StatementRights? rights) =>
        new(connection.KeepsViewsApart, rights is BytecodePermissionCheck { WritesHidden: true });

    /// <summary>Restores the conditions of a cached statement before it runs.</summary>
    /// <remarks>
    /// SQLite compiles a statement again if a new parameter value may change the plan
    /// (https://sqlite.org/c3ref/prepare.html), and must not flatten its views then either.
    /// </remarks>
    internal void Restore(StatementGrant grant, StatementRights? rights)
    {
        connection.KeepsViewsApart = grant.KeepsViewsApart;
        (rights as BytecodePermissionCheck)?.WritesHidden = grant.WritesHidden;
    }

    /// <summary>Prepares the first statement of an SQL text.</summary>
    /// <param name="text">As for <see cref="SqliteConnection.TryPrepare"/>.</param>
    /// <param name="names">The current schema.</param>
    /// <param name="rights">The sender's permissions; null if the sender may read and write everything.</param>
    /// <param name="isWrite">Whether the statement is part of a replicated write.</param>
    /// <param name="statement">The statement; null if it is rejected or the text contains none.</param>
    /// <param name="used">The number of bytes consumed.</param>
    /// <returns>The SQLite result code.</returns>
    internal int TryPrepare(
        ReadOnlySpan<byte> text,
        SchemaNames names,
        BytecodePermissionCheck? rights,
        bool isWrite,
        out SqliteStatement? statement,
        out int used
    )
    {
        Refusal = null;
        connection.KeepsViewsApart = rights is not null;
        rights?.Begin(names, Explained(text) > 0);
        int code = connection.TryPrepare(text, keep: true, out statement, out used);
        if (code != ResultCode.Ok || statement is null || (statement.IsExplain && rights is null))
        {
            return code;
        }

        ReadOnlySpan<byte> sql = text[..used];
        if (statement.IsExplain)
        {
            code = AuthorizeExplain(sql[Explained(sql)..], names, rights!);
            if (code != ResultCode.Ok)
            {
                statement.Dispose();
                statement = null;
            }

            return code;
        }

        bool mayCopySchema = isWrite && (names.MentionsSchema || OwnNames.IsSchemaIn(sql)) && ChangesRows(sql);
        byte[]? rewritten = rules.HidesOwnTables
            ? VisibleSchema.Rewrite(sql, names, rules, mayReadAll: rights is null)
            : null;
        bool isSuspect =
            rights is not null
            || names.MentionsInternalTables
            || mayCopySchema
            || names.Discarded.Count > 0
            || OwnNames.AreIn(sql);
        if (!isSuspect && rewritten is null)
        {
            return code;
        }

        // Authorize only the statement as sent, not the forms that are prepared below.
        rights?.Trust(isAuthorized: true);
        code = isSuspect ? Authorize(sql, names, rights, mayCopySchema) : code;
        bool mayFlatten = rights is { ReadsHidden: false } && (rights.HasParts || rewritten is not null);
        if (code == ResultCode.Ok && (mayFlatten || rewritten is not null))
        {
            connection.KeepsViewsApart &= !mayFlatten;
            statement.Dispose();
            code = connection.TryPrepare(rewritten ?? sql, keep: true, out statement, out _);

            // Fall back to the original: a common table expression lacks the hidden columns of a table-valued pragma.
            if (rewritten is not null && ResultCode.Primary(code) == ResultCode.Error)
            {
                code = connection.TryPrepare(sql, keep: true, out statement, out _);
            }
        }

        rights?.Trust(isAuthorized: false);
        if (code != ResultCode.Ok)
        {
            statement?.Dispose();
            statement = null;
        }

        return code;
    }

    private int Authorize(
        ReadOnlySpan<byte> sql,
        SchemaNames names,
        BytecodePermissionCheck? rights,
        bool mayCopySchema
    )
    {
        int code = OpenedTables.TryFind(connection, sql, names, out OpenedTables? opened);
        if (code != ResultCode.Ok)
        {
            return code;
        }

        Refusal =
            opened!.HasOwn ? errors.ReservedName
            : opened.Discarded is { } discarded && !RebuildStatements.IsDropTable(sql)
                ? ConnectionErrors.Discarded(discarded)
            : rights?.AuthorizeOpened(opened, sql)
                ?? (mayCopySchema && opened.ReadsRootPages ? errors.SchemaCopy : null);
        return Refusal is null ? ResultCode.Ok : ResultCode.Authorization;
    }

    // The bytecode reveals the defaults, conditions and index names of every table that the statement involves, and a
    // query plan reveals some of them.
    private int AuthorizeExplain(ReadOnlySpan<byte> sql, SchemaNames names, BytecodePermissionCheck rights)
    {
        rights.Trust(isAuthorized: true);
        int code = OpenedTables.TryFind(connection, sql, names, out OpenedTables? opened);
        rights.Trust(isAuthorized: false);
        if (code != ResultCode.Ok)
        {
            return code;
        }

        Refusal = opened!.HasOwn
            ? errors.ReservedName
            : rights.AuthorizeOpened(opened, sql) ?? rights.AuthorizeExplain(opened);
        return Refusal is null ? ResultCode.Ok : ResultCode.Authorization;
    }

    // Returns the offset of the statement after EXPLAIN or EXPLAIN QUERY PLAN, or zero without such a prefix.
    private static int Explained(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens();
        tokens.Read(sql);
        int first =
            !tokens.Is(sql, 0, "EXPLAIN"u8) ? 0
            : tokens.Is(sql, 1, "QUERY"u8) && tokens.Is(sql, 2, "PLAN"u8) ? 3
            : 1;
        return first > 0 && first < tokens.Count ? tokens[first].Start : 0;
    }

    // Excludes schema changes, which write root pages as part of their normal work.
    private static bool ChangesRows(ReadOnlySpan<byte> sql)
    {
        var tokens = new SqlTokens();
        tokens.Read(sql);
        return tokens.Is(sql, 0, "INSERT"u8)
            || tokens.Is(sql, 0, "REPLACE"u8)
            || tokens.Is(sql, 0, "UPDATE"u8)
            || tokens.Is(sql, 0, "DELETE"u8)
            || tokens.Is(sql, 0, "WITH"u8);
    }
}
