namespace Graft.Sqlite;

/// <summary>Compiles a client's statements, charges for that, and rejects those that must not run.</summary>
internal sealed class StatementCompiler(
    WriterSession session,
    EntryProgress progress,
    AttemptOutcome outcome,
    EntryBudget budget,
    ForeignKeySwitch foreignKeys,
    StatementModes modes,
    TemporaryGuard temporary
)
{
    private readonly WriteAuthorizer _authorizer = session.Hooks.Authorizer;
    private readonly StatementGate _gate = new(session.Connection, session.Errors, session.Rules);

    /// <summary>Prepares a cached statement for another run.</summary>
    /// <returns>False if the cost causes the request to be rejected.</returns>
    internal bool TryReuse(CachedStatement cached)
    {
        // Charge the compile cost even on a cache hit, because another node may have to compile the statement.
        if (!budget.PayFor(cached.Cost))
        {
            return false;
        }

        _gate.Restore(cached.Grant, _authorizer.Rights);
        _authorizer.Unchecked?.RecordCached(cached.Writes ?? [], Replacements.HasReplace(cached.Statement.Sql));
        return true;
    }

    /// <summary>Compiles the first statement of an SQL text. Pass the result to <see cref="TryAccept"/>.</summary>
    /// <param name="sql">The text.</param>
    /// <param name="text">The same text, from <see cref="SqliteLibrary.Preparable"/>.</param>
    /// <param name="compiled">The statement, or SQLite's error code.</param>
    /// <returns>False if the entry can't continue.</returns>
    internal bool TryCompile(ReadOnlySpan<byte> sql, ReadOnlySpan<byte> text, out CompiledStatement compiled)
    {
        compiled = default;
        SqlCost cost = session.Measure.First(sql, session.Costs, out _);
        if (!outcome.CanContinue() || !budget.PayFor(cost))
        {
            return false;
        }

        foreignKeys.SuspendIfRebuilding(sql, modes.KeepsReferences);
        _authorizer.BeginPrepare(
            session.Costs,
            budget.Meter.LeftAtOnce,
            session.Measure.Altered(sql),
            session.HasOpenForeignKeys()
        );
        int code = Prepare(text, out SqliteStatement? statement, out int used);
        StatementGrant grant = _gate.GrantFor(_authorizer.Rights);
        _authorizer.IsTrusted = true;
        StatementTraits traits = _authorizer.Traits | Replacements.TraitsOf(session, statement);
        progress.Traits |= traits;
        if (_authorizer.Unchecked is { } writes && statement is not null)
        {
            // A temporary trigger may be dropped before the writes are checked.
            writes.MayReplace |=
                Replacements.HasReplace(statement.Sql)
                || (
                    traits.HasFlag(StatementTraits.ChangesSchema)
                    && session.Temporary.Objects.Any(static each => Replacements.HasReplace(each.Sql))
                );
        }

        SqlCost triggers = _authorizer.Triggers;
        if (!budget.PayFor(triggers))
        {
            statement?.Dispose();
            return false;
        }

        cost = WithFrames(cost, triggers, statement is null ? default : statement.Sql);
        compiled = new CompiledStatement(
            code,
            statement,
            used,
            traits,
            cost,
            grant,
            _authorizer.Unchecked?.CopyCompiled()
        );
        return true;
    }

    /// <summary>Fails a statement that didn't compile or must not run.</summary>
    /// <param name="compiled">The result of <see cref="TryCompile"/>.</param>
    /// <param name="sql">The text that was compiled.</param>
    /// <param name="statement">The statement to run, which the caller must dispose; null if the text has none.</param>
    /// <returns>False if the statement has failed.</returns>
    internal bool TryAccept(in CompiledStatement compiled, ReadOnlySpan<byte> sql, out SqliteStatement? statement)
    {
        statement = compiled.Statement;
        if (compiled.Code != ResultCode.Ok)
        {
            progress.Ordinal++;
            (int code, string message) = session.Errors.Translate(
                compiled.Code,
                session.Connection.Message,
                _authorizer.Refusal
            );
            outcome.FailOrThrow(code, message);
            temporary.RefuseIfExpired(sql, code, message);
            return false;
        }

        if (statement is null)
        {
            return true;
        }

        sql = sql[..compiled.Length];
        (int Code, string Reason)? error = WhyNotRun(statement, compiled.Traits, sql)
            ?? TranslateVectorIndex(ref statement, compiled.Traits, sql);
        if (error is var (errorCode, reason))
        {
            statement.Dispose();
            progress.Ordinal++;
            outcome.Fail(errorCode, reason);
            return false;
        }

        if (compiled.Traits.HasFlag(StatementTraits.Alters) && session.Rules.PreparesTwice)
        {
            ViewColumns.ComputeAll(session.Connection);
        }

        return true;
    }

    // SQLite also accepts "text" as a string, and after DEFAULT any identifier. A string is checked against the value
    // length limit only until the check has passed once (OP_String8 in vdbe.c). The limit must therefore admit every
    // token, or a cached statement would pass where a new one needs a higher level. Call this after measuring the
    // statement.
    internal SqlCost WithLongTokens(in SqlCost cost, bool isCached)
    {
        int longest = Math.Max(session.Measure.LongestToken, session.Costs.LongestToken);
        if (session.Rules.ChargesForLongTokens)
        {
            return cost with { Longest = Math.Max(cost.Longest, longest) };
        }

        // Older rule sets behave like a node that has the statement cached, which preserves acknowledged writes.
        return isCached ? cost with { MinValueBytes = longest } : cost;
    }

    // The authorizer doesn't see a table's new name, and Graft's own SQL runs before the request ends.
    private static bool RenamesToReserved(ReadOnlySpan<byte> sql, StatementTraits traits)
    {
        if (!traits.HasFlag(StatementTraits.WritesTemporary) || !RebuildStatements.IsRenameTable(sql))
        {
            return false;
        }

        var tokens = new SqlTokens(isExact: true);
        tokens.Read(sql);
        return TemporarySchema.IsReserved(SqlTokens.Name(sql, tokens[tokens.Count - 1]));
    }

    // Adds the memory of the trigger frames to the cost of a statement that has just been prepared.
    private SqlCost WithFrames(SqlCost cost, in SqlCost triggers, ReadOnlySpan<byte> sql)
    {
        SqlCost both = cost.With(triggers);
        if (
            !session.Rules.BoundsTriggerMemory
            || !session.EstimatesMemory
            || triggers.Words == 0
            || session.TriggerGraph.FramesOf(sql, cost.Words, _authorizer.Writes, modes.TriggersRecurse)
                is not { } frames
        )
        {
            return both;
        }

        long reserved = Math.Min(frames.TotalWords, cost.Words + frames.ReservedWords);
        return both with { Words = Math.Max(both.Words, reserved), Frames = frames };
    }

    private int Prepare(ReadOnlySpan<byte> text, out SqliteStatement? statement, out int used)
    {
        if (!session.Rules.JudgesOpenedTables)
        {
            return session.Connection.TryPrepare(text, keep: true, out statement, out used);
        }

        int code = TryPrepare(text, out statement, out used);

        // SQLite computes a view's columns once per connection (sqlite3ViewGetColumnNames in build.c), and reports a
        // failure only to the first statement. So every node uses the outcome of the second attempt.
        if (ResultCode.Primary(code) == ResultCode.Error && session.Rules.PreparesTwice && _authorizer.Refusal is null)
        {
            code = TryPrepare(text, out statement, out used);
        }

        _authorizer.Refusal ??= _gate.Refusal;
        if (WhyNeedsEffects(code) is { } reason)
        {
            _authorizer.Refusal ??= reason;
            return ResultCode.Authorization;
        }

        return code;
    }

    private int TryPrepare(ReadOnlySpan<byte> text, out SqliteStatement? statement, out int used) =>
        _gate.TryPrepare(
            text,
            session.Names,
            (BytecodePermissionCheck?)_authorizer.Rights,
            isWrite: !session.ReplicatesEffects,
            out statement,
            out used
        );

    // Explains a statement that has just failed to compile because statement replication lacks a function. Rule sets
    // that precede the function keep SQLite's error.
    private string? WhyNeedsEffects(int code)
    {
        if (code != ResultCode.Error || !session.Rules.AllowsEffects || session.ReplicatesEffects)
        {
            return null;
        }

        string message = session.Connection.Message;
        string name = SqliteMessages.UnknownName(message) ?? "";
        return VectorSearch.IsFunction(name) || name.Equals(NearestTable.Name, StringComparison.OrdinalIgnoreCase)
                ? VectorErrors.NeedsEffects
            : session.Rules.HasUuids && UuidFunctions.IsFunction(SqliteMessages.UnknownFunctionOf(message))
                ? UuidFunctions.NeedsEffects
            : null;
    }

    private (int Code, string Reason)? WhyNotRun(
        SqliteStatement statement,
        StatementTraits traits,
        ReadOnlySpan<byte> sql
    )
    {
        if (traits == StatementTraits.Pragma && statement.Name(0).SequenceEqual("data_version"u8))
        {
            return (ResultCode.Authorization, session.Errors.PragmaNotAllowed("data_version"));
        }

        if (
            traits.HasFlag(StatementTraits.ChangesSchema)
            && session.Rules.HasDecimals
            && SchemaCollations.HasDecimal(sql)
        )
        {
            return (ResultCode.Authorization, session.Errors.DecimalCollationInSchema);
        }

        if (RenamesToReserved(sql, traits))
        {
            return (ResultCode.Authorization, SqlErrors.ReservedTemporaryName);
        }

        // An INSERT has result columns only with RETURNING.
        if (
            traits.HasFlag(StatementTraits.MarksLocale)
            && (
                statement.ColumnCount > 0
                || !LocaleCalls.AreColumns(sql)
                || (session.Rules.RestrictsLocales && LocaleCalls.AreSortedWithOtherValues(sql))
            )
        )
        {
            return (ResultCode.Authorization, session.Errors.LocaleNotAllowed);
        }

        // SQLite 3.35 returns arbitrary memory or crashes if a write to a view returns the rowid.
        return traits.HasFlag(StatementTraits.ChangesView) && session.Measure.ReturnsRowId(sql)
            ? (ResultCode.Error, session.Errors.ViewRowId)
            : null;
    }

    // Replaces a compiled statement that creates a vector index. The statement as sent has already been authorized, and
    // the replacement differs only in the indexed expression. Returns the error if the definition is invalid.
    private (int Code, string Reason)? TranslateVectorIndex(
        ref SqliteStatement statement,
        StatementTraits traits,
        ReadOnlySpan<byte> sql
    )
    {
        if (session.Functions.Vectors is null || !traits.HasFlag(StatementTraits.ChangesSchema))
        {
            return null;
        }

        try
        {
            byte[]? translated = VectorIndexSql.Translate(session.Connection, sql);
            VectorIndexSql.EnsurePortable(translated ?? sql);
            if (translated is not null)
            {
                SqliteStatement replacement = session.Connection.Prepare(NameText.Of(translated));
                statement.Dispose();
                statement = replacement;
            }

            return null;
        }
        catch (SqliteException invalid) when (ErrorClass.IsResult(invalid.Code, session.Vfs.SawFailure))
        {
            return (invalid.Code, invalid.Message);
        }
        catch
        {
            statement.Dispose();
            throw;
        }
    }
}

/// <summary>The outcome of compiling the first statement of a text.</summary>
/// <param name="Code">SQLite's result code.</param>
/// <param name="Statement">The statement; null after an error, or if the text contains none.</param>
/// <param name="Length">The number of bytes consumed.</param>
/// <param name="Traits">What the statement does.</param>
/// <param name="Cost">The cost of the statement and its triggers.</param>
/// <param name="Grant">The conditions under which the statement was authorized.</param>
/// <param name="Writes">The writes for <see cref="UncheckedWrites"/>; null if the entry doesn't collect them.</param>
internal readonly record struct CompiledStatement(
    int Code,
    SqliteStatement? Statement,
    int Length,
    StatementTraits Traits,
    SqlCost Cost,
    StatementGrant Grant,
    UncheckedWrites.Write[]? Writes
);
