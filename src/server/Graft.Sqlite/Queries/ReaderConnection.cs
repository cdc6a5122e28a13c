#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>Shows a client's <see cref="ConnectionState"/> to the query that runs on a reader.</summary>
internal static unsafe class ReaderConnection
{
    // SQLITE_UTF8 and SQLITE_INNOCUOUS, which allows the functions in views.
    private const int FunctionFlags = 1 | 0x200000;

    // A query runs on one thread from start to end.
    [ThreadStatic]
    private static ConnectionState? _current;

    /// <summary>Replaces the counters that SQLite has no function to set.</summary>
    internal static void Register(SqliteConnection connection)
    {
        Register(connection, "changes\0"u8, &Changes);
        Register(connection, "total_changes\0"u8, &TotalChanges);
    }

    /// <summary>Applies a state until <see cref="End"/>.</summary>
    /// <param name="reader">A reader that has begun a query.</param>
    /// <param name="state">The state.</param>
    /// <param name="query">Bytes that include all of the query's SQL.</param>
    /// <returns>The reason that the query can't run, or null.</returns>
    internal static SqlFailure? Begin(Reader reader, ConnectionState state, ReadOnlySpan<byte> query)
    {
        if (state.HasTemporary && Restore(reader, state.Temporary!) is { } failure)
        {
            return failure;
        }

        // A reader can't be reused once it has a client's pragmas, so apply them only if the query can observe them.
        if (state.Pragmas != PragmaFlags.None && MayObserve(query, state.Pragmas))
        {
            ShowPragmas(reader, state.Pragmas);
        }

        _current = state;
        reader.ShowLastRowId(state.LastRowId);
        return null;
    }

    internal static void End() => _current = null;

    /// <summary>Recreates temporary objects. The reader can't be reused afterwards.</summary>
    /// <returns>The first error, or null.</returns>
    internal static SqlFailure? Restore(Reader reader, TemporaryImage image)
    {
        // Temporary views would run with more privileges than the account has.
        if (reader.Hooks.Authorizer.Rights is { } rights)
        {
            return Failure(ResultCode.Authorization, ConnectionErrors.NotRestored(rights.SchemaChangeError()));
        }

        if (
            image.Objects.Any(static each =>
                each.Kind is TemporaryKind.Table or TemporaryKind.View
                && TemporarySchema.IsReserved(NameText.Bytes(each.Name))
            )
        )
        {
            return Failure(ResultCode.Authorization, ConnectionErrors.NotRestored(SqlErrors.ReservedTemporaryName));
        }

        reader.IsPrivate = true;
        SqliteConnection connection = reader.Connection;
        try
        {
            connection.Execute("PRAGMA query_only=OFF");
            SqlFailure? failure = TemporaryScript.Run(connection, image, (sql, values) => Run(reader, sql, values));
            connection.Execute("PRAGMA query_only=ON");
            connection.Library.SetLastInsertRowId(connection.Handle, 0);
            return failure;
        }
        catch (SqliteException stopped) when (stopped.Code == ResultCode.Interrupt)
        {
            return Failure(stopped.Code, stopped.Message);
        }
    }

    private static SqlFailure? Run(Reader reader, byte[] sql, ReadOnlySpan<SqlValue> values)
    {
        if (!reader.Cache.TryGet(sql, out CachedStatement? cached))
        {
            return Prepare(reader, sql) ?? Run(reader, sql, values);
        }

        int valueBytes = EntryMeter.BytesFor(cached.Cost.Words, FixedSettings.ValueBytesMax);
        reader.Connection.LimitValues(valueBytes);
        reader.Functions.LimitValues(valueBytes);
        int code = ResultCode.Ok;
        for (int i = 0; i < values.Length && code == ResultCode.Ok; i++)
        {
            code = cached.Statement.Bind(i + 1, values[i]);
        }

        reader.Hooks.Authorizer.BeginRun();
        code = code == ResultCode.Ok ? cached.Statement.Step() : code;
        reader.Hooks.Authorizer.IsTrusted = true;
        SqlFailure? failure = code == ResultCode.Done ? null : Failure(code, reader.Connection.Message);
        cached.Statement.Reset();
        reader.Connection.LimitValues(FixedSettings.ValueBytesMax);
        if (failure is null && values.IsEmpty)
        {
            reader.LoadSchema();
        }

        return failure;
    }

    // Caches the first statement of the text, which can write only to the temporary schema. The rest never runs.
    private static SqlFailure? Prepare(Reader reader, byte[] sql)
    {
        SqlCost cost = reader.Measure.First(sql, reader.Costs, out _);
        if (cost.FindQueryError() is { } tooExpensive)
        {
            return Failure(ResultCode.TooBig, tooExpensive);
        }

        if (UnmeteredCallDetector.WhyNot(sql, reader.Rules, SqlErrors.Standard, isExact: true) is { } unmetered)
        {
            return Failure(ResultCode.Error, unmetered);
        }

        reader.Hooks.Authorizer.IsTrusted = false;
        int code = reader.Connection.TryPrepare(sql, keep: true, out SqliteStatement? statement, out _);
        reader.Hooks.Authorizer.IsTrusted = true;
        if (statement is null)
        {
            return Failure(code, reader.Connection.Message);
        }

        reader.Cache.Add(new CachedStatement(sql, statement, StatementTraits.None, cost));
        return null;
    }

    /// <summary>Whether a query's result can depend on pragmas that differ from their defaults.</summary>
    internal static bool MayObserve(ReadOnlySpan<byte> query, PragmaFlags pragmas)
    {
        bool hasPragma = SqlText.Contains(query, "pragma"u8);
        foreach (PragmaDefinition pragma in PragmaDefinition.All)
        {
            if (
                pragmas.HasFlag(pragma.Flag)
                && (pragma.AffectsQueries || (hasPragma && SqlText.Contains(query, NameText.Bytes(pragma.Name))))
            )
            {
                return true;
            }
        }

        return false;
    }

    private static void ShowPragmas(Reader reader, PragmaFlags pragmas)
    {
        reader.IsPrivate = true;
        foreach (PragmaDefinition pragma in PragmaDefinition.All)
        {
            if (pragma.IsMode || pragma.Flag == PragmaFlags.DeferForeignKeys)
            {
                reader.Connection.Execute(pragma.ToSql(pragmas));
            }
        }

        if (pragmas.HasFlag(PragmaFlags.ForeignKeysOff))
        {
            TemporaryScript.EnforceForeignKeys(reader.Connection, isOn: false);
        }
    }

    private static SqlFailure Failure(int code, string message) => new(SqlFailure.OfRequest, code, message);

    private static void Register(
        SqliteConnection connection,
        ReadOnlySpan<byte> name,
        delegate* unmanaged[Cdecl]<nint, int, nint*, void> function
    )
    {
        fixed (byte* text = name)
        {
            int code = connection.Library.CreateFunctionV2(
                connection.Handle,
                text,
                0,
                FunctionFlags,
                0,
                function,
                0,
                0,
                0
            );
            if (code != ResultCode.Ok)
            {
                throw connection.Failed(code);
            }
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Changes(nint context, int count, nint* values)
    {
        try
        {
            LocalTime.CurrentConnection!.Library.ResultInt64(context, _current?.Changes ?? 0);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void TotalChanges(nint context, int count, nint* values)
    {
        try
        {
            LocalTime.CurrentConnection!.Library.ResultInt64(context, _current?.TotalChanges ?? 0);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }
}
