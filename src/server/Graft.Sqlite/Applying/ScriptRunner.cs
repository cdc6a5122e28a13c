namespace Graft.Sqlite;

/// <summary>Runs the statements of SQL texts in order, and caches those that can run again.</summary>
internal sealed class ScriptRunner(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    ParameterBinder binder,
    CarriedConnection client,
    ChangeCounter changes,
    SchemaTracker schema,
    ForeignKeySwitch foreignKeys,
    VirtualTableRows tableRows,
    EmulatedTransaction transaction,
    ColumnAlterer alterer,
    StatementCompiler compiler,
    StatementRunner statements
)
{
    /// <summary>Runs the items of a request or call until the entry can't continue.</summary>
    internal void RunItems(SqlItemReader items)
    {
        foreignKeys.Settle();
        ReadOnlyMemory<byte> scanned = default;
        SurplusValues surplus = default;
        while (outcome.CanContinue() && !outcome.HasRefusedDrop && items.ReadItem())
        {
            RunItem(ref items, progress.Head.BindStrictly && session.Rules.ChecksValuesFirst && surplus.AreIn(items));
            if (!outcome.HasItemFailed || progress.IsInteractive || !outcome.CanContinue())
            {
                continue;
            }

            if (outcome.HasTransactionFailed)
            {
                transaction.Abort();
                return;
            }

            // The failure has skipped a BEGIN, so the next items would run without their transaction. A repeated text
            // takes no space in the command, and is therefore scanned only once.
            if (!items.Sql.Equals(scanned) && TransactionTracker.LeavesOpen((scanned = items.Sql).Span))
            {
                return;
            }
        }
    }

    // Return only the first error, or else the last statement's result: a million results would not fit in a response.
    internal void RunLoaded(SqlAnswerMark start)
    {
        foreignKeys.Settle();
        var text = new LoadedText(session);
        for (int number = 1; outcome.CanContinue() && text.Next() is { IsEmpty: false } sql; number++)
        {
            outcome.Answer.RollBack(start);
            if (sql.Length > session.Rules.SqlBytesMax)
            {
                outcome.Fail(ResultCode.TooBig, session.Errors.StatementTooLong(session.Rules.SqlBytesMax));
            }
            else if (sql.Contains((byte)0))
            {
                outcome.Fail(ResultCode.Error, session.Errors.NulCharacter);
            }
            else
            {
                RunText(sql, isOnlyItem: false);
            }

            // Without the earlier results, the client can't determine which statement has failed.
            if (outcome.ItemFailure is var (code, message))
            {
                outcome.Answer.RollBack(start);
                outcome.Fail(code, SqlErrors.InStatement(message, number, SqlAnswerWriter.Excerpt(sql)));
            }
        }
    }

    // Uses the cached statement if there is one.
    internal void RunCompiled(ReadOnlySpan<byte> sql, bool isOnlyItem)
    {
        // Outside an interactive transaction, recompile a statement that calls graft_id so that the authorizer rejects
        // the call.
        if (
            session.Cache.TryGet(sql, out CachedStatement? cached)
            && (progress.IsInteractive || !cached.Traits.HasFlag(StatementTraits.AsksForIds))
        )
        {
            if (compiler.TryReuse(cached))
            {
                statements.Run(sql, cached.Statement, cached.Traits, cached.Cost, standsAlone: isOnlyItem);
                cached.Statement.Reset();
            }
        }
        else
        {
            RunText(sql, isOnlyItem);
        }
    }

    private void RunItem(ref SqlItemReader items, bool hasSurplus)
    {
        outcome.BeginItem(items.Item);
        binder.Begin(ref items);
        if (outcome.Item == 0)
        {
            changes.Adopt(binder);
        }

        if (hasSurplus)
        {
            outcome.Fail(ResultCode.Range, session.Errors.TooManyParameterValues);
            return;
        }

        ReadOnlySpan<byte> sql = items.Sql.Span;
        if (sql.Contains((byte)0))
        {
            outcome.Fail(ResultCode.Error, session.Errors.NulCharacter);
            return;
        }

        schema.Refresh();
        RestartKeys();
        if (!outcome.CanContinue())
        {
            return;
        }

        sql = session.Hooks.Ids is { } ids ? ids.Write(items.Sql).Span : sql;

        RunCompiled(sql, isOnlyItem: items.Count == 1);
        if (
            progress.Head.BindStrictly
            && !session.Rules.ChecksValuesFirst
            && outcome.CanContinue()
            && binder.HasUnused()
        )
        {
            outcome.Fail(ResultCode.Range, session.Errors.TooManyParameterValues);
        }
    }

    private void RunText(ReadOnlySpan<byte> sql, bool isOnlyItem)
    {
        try
        {
            RunStatements(sql, isOnlyItem);
        }
        finally
        {
            foreignKeys.EndStatement();
        }
    }

    // Runs the statements of an SQL text in order. Each is prepared against the schema left by the previous one.
    private void RunStatements(ReadOnlySpan<byte> sql, bool isOnlyItem)
    {
        if (
            UnmeteredCallDetector.WhyNot(sql, session.Rules, session.Errors, session.Rules.ReadsAsSqlite) is
            { } unmeteredError
        )
        {
            outcome.Fail(ResultCode.Error, unmeteredError);
            return;
        }

        session.Hooks.Authorizer.Rights?.BeginText(sql);
        ReadOnlySpan<byte> text = SqliteLibrary.Preparable(sql);
        int at = 0;
        while (at < sql.Length && outcome.CanContinue() && !outcome.HasItemFailed)
        {
            foreignKeys.EndStatement();
            schema.Refresh();
            RestartKeys();
            if (tableRows.AreAccepted && !client.IsQueryOnly && VirtualTableRow.Read(sql[at..]) is { } row)
            {
                at += row.Length;
                tableRows.Insert(row);
                continue;
            }

            if (
                session.Rules.AllowsEffects
                && outcome.CanContinue()
                && ColumnAlteration.Read(sql[at..]) is { } alteration
            )
            {
                at = alterer.Run(alteration) ? at + alteration.Length : sql.Length;
                continue;
            }

            if (!compiler.TryCompile(sql[at..], text[at..], out CompiledStatement compiled))
            {
                return;
            }

            if (compiled.Code == ResultCode.Error && at == 0 && session.Hooks.Ids?.UndoRewrite() is { } sent)
            {
                // Retry the SQL as sent. With an explicit rowid SQLite compiles more code, for example for an upsert
                // into a table without a key.
                RunCompiled(sent.Span, isOnlyItem);
                return;
            }

            if (!compiler.TryAccept(compiled, sql[at..], out SqliteStatement? statement))
            {
                return;
            }

            if (statement is not null)
            {
                RunAndCache(
                    sql.Slice(at, compiled.Length),
                    statement,
                    compiled,
                    compiled.Length == sql.Length,
                    isOnlyItem
                );
            }

            at += compiled.Length;
        }
    }

    private void RunAndCache(
        ReadOnlySpan<byte> sql,
        SqliteStatement statement,
        in CompiledStatement compiled,
        bool isWholeText,
        bool isOnlyItem
    )
    {
        StatementTraits traits = compiled.Traits;

        // A pragma takes effect when prepared, so it must be prepared every time. Savepoint statements aren't cached
        // either, because they are not allowed in every context.
        const StatementTraits Uncacheable =
            StatementTraits.Pragma
            | StatementTraits.ChangesSchema
            | StatementTraits.Savepoint
            | StatementTraits.RollsBackTo;
        bool keep = isWholeText && sql.Length <= FixedSettings.KeptSqlBytesMax && (traits & Uncacheable) == 0;
        SqlCost cost = compiler.WithLongTokens(compiled.Cost, isCached: keep && !session.Cache.IsPaused);
        try
        {
            statements.Run(sql, statement, traits, cost, standsAlone: isOnlyItem && isWholeText);
            keep &= outcome.Lost is null;
        }
        catch
        {
            // An unfinalized statement would keep a closed connection and its locks alive.
            statement.Dispose();
            throw;
        }

        if (keep)
        {
            statement.Reset();
            session.Cache.Add(
                new CachedStatement(sql.ToArray(), statement, traits, cost, compiled.Grant, compiled.Writes)
            );
        }
        else
        {
            statement.Dispose();
        }
    }

    // Resets the deferred foreign key state, because a statement outside any transaction acts as its own transaction.
    private void RestartKeys()
    {
        if (session.Rules.JudgesKeysByStatement && !progress.InTransaction && !progress.IsAtomic)
        {
            session.DeferredKeys.Restart();
        }
    }
}
