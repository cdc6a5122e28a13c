#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// Implements <c>graft_id(table)</c>, which supplies the rowid for a row inserted by an interactive transaction. The
/// function chooses a rowid on the originating node, and returns the same rowids on replay.
/// </summary>
/// <remarks>
/// One instance per writer connection. No exception escapes a callback, because SQLite's native frames cannot be
/// unwound.
/// </remarks>
internal sealed unsafe class IdSource : IDisposable
{
    // A fixed charge per rowid, because the lookup's own steps are not counted in the running statement.
    internal const int StepsEach = 16;

    private const int InsertedRunsMax = 256;
    private const int Utf8 = 1;
    private const int DirectOnly = 0x80000;

    // The full signature is graft_id(table, computedFirst, columns), and the last two arguments are optional.
    // computedFirst means that the function is called for all rows of a statement before the first is inserted. columns
    // lists the columns filled by an INSERT without a column list.
    private readonly WriterSession _session;
    private readonly Dictionary<string, InsertTarget?> _targets = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SqliteStatement> _lookups = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _lastOfStatement = new(StringComparer.Ordinal);
    private readonly List<(string Table, long Id)> _given = [];
    private readonly HashSet<long> _inserted = [];
    private readonly AutoincrementGaps _gaps;
    private readonly InsertRewriter _rewriter;
    private IdList? _ids;
    private IRowIds? _share;
    private bool _isReplay;
    private long _callCount;
    private (byte[] Bytes, string Name) _lastTable = ([], "");

    internal IdSource(WriterSession session)
    {
        (_session, _gaps, _rewriter) = (session, new AutoincrementGaps(session), new InsertRewriter(FindToRewrite));
        SqliteConnection connection = session.Connection;
        int code;
        fixed (byte* name = "graft_id\0"u8)
        {
            code = connection.Library.CreateFunctionV2(
                connection.Handle,
                name,
                -1,
                Utf8 | DirectOnly,
                0,
                &Call,
                0,
                0,
                0
            );
        }

        if (code != ResultCode.Ok)
        {
            throw connection.Failed(code);
        }
    }

    /// <summary>
    /// The table in which a rowid was found to be taken since <see cref="BeginCall"/>; null if all were free.
    /// </summary>
    internal string? Taken { get; private set; }

    /// <summary>An error local to this node that occurred during a rowid lookup.</summary>
    internal SqliteException? Failure { get; private set; }

    /// <summary>The rowids that the last call inserted, unless it was a replay. Long lists are incomplete.</summary>
    internal IdList Inserted { get; } = new();

    public void Dispose() => EndLookups();

    /// <summary>Clears the cached table information after a schema change.</summary>
    internal void Forget()
    {
        _targets.Clear();
        _rewriter.ForgetLast();
        EndLookups();
        _gaps.ForgetDropped();
    }

    /// <summary>Looks up a table; null unless the name refers to an ordinary table.</summary>
    /// <param name="name">The case-folded table name.</param>
    internal InsertTarget? Find(string name)
    {
        if (!_targets.TryGetValue(name, out InsertTarget? target))
        {
            // No other transaction can take a rowid of a temporary table.
            target = _session.Temporary.Has(name)
                ? null
                : InsertTarget.Find(_session.Connection, _session.Names.ObjectsWithTemporary, name, _session.Rules);
            _targets.Add(name, target);
        }

        return target;
    }

    /// <summary>Called when a transaction begins or restarts.</summary>
    internal void BeginTransaction() => _gaps.Begin();

    /// <summary>Called when the transaction commits. Records the rowids that it skipped.</summary>
    internal void KeepTransaction()
    {
        _gaps.ForgetUndone(LastUsedIfAny);
        _gaps.Keep();
    }

    /// <summary>Begins a call (one request) of an interactive transaction.</summary>
    /// <param name="ids">The rowids to replay, or the list in which to record new ones.</param>
    /// <param name="isAgain">Whether this is a replay.</param>
    /// <param name="share">
    /// The allocator that coordinates with other transactions. If null, SQLite chooses the rowids.
    /// </param>
    internal void BeginCall(IdList ids, bool isAgain, IRowIds? share)
    {
        (_ids, _isReplay, _share, Taken, Failure) = (ids, isAgain, share, null, null);
        _rewriter.Begin();
        Inserted.Clear();
        if (isAgain)
        {
            ids.Rewind();
        }
        else
        {
            ids.Clear();
        }

        BeginStatement();
    }

    /// <summary>Rewrites the next item's SQL to call <c>graft_id</c>, if rowids are being chosen.</summary>
    internal ReadOnlyMemory<byte> Write(ReadOnlyMemory<byte> sql) =>
        _ids is null || _isReplay ? sql : _rewriter.Next(sql);

    /// <inheritdoc cref="InsertRewriter.UndoLast"/>
    internal ReadOnlyMemory<byte>? UndoRewrite() => _ids is null || _isReplay ? null : _rewriter.UndoLast();

    /// <summary>Returns the last call with the SQL that actually ran.</summary>
    internal ReadOnlyMemory<byte> Written(ReadOnlyMemory<byte> call) => call.IsEmpty ? call : _rewriter.Of(call);

    internal void EndCall() => (_ids, _share) = (null, null);

    internal void BeginStatement()
    {
        _callCount = 0;
        _lastOfStatement.Clear();
        _given.Clear();
        _inserted.Clear();
        if (_isReplay && _ids is not null && _gaps.HasAny)
        {
            // Do this before the statement uses more rowids. Afterwards the rolled-back rowids could no longer be
            // identified.
            (bool, int) before = BeginNested();
            _gaps.ForgetUndone(LastUsedIfAny);
            EndNested(before);
        }
    }

    /// <summary>Records the rowids that a statement was given. A rowid that no row received is not reserved.</summary>
    /// <returns>The cost of the lookups in steps.</returns>
    internal long EndStatement()
    {
        if (_ids is null)
        {
            return 0;
        }

        if (!_isReplay)
        {
            foreach ((string table, long id) in _given)
            {
                _ids.Add(table, _inserted.Contains(id) ? id : IdRun.ChosenBySqlite);
            }
        }

        return _callCount * StepsEach;
    }

    /// <summary>Records an insert into any table.</summary>
    internal void RecordInserted(ReadOnlySpan<byte> table, long rowId)
    {
        if (_isReplay || _ids is null)
        {
            return;
        }

        if (_given.Count > 0)
        {
            _inserted.Add(rowId);
        }

        if (rowId is > 0 and < long.MaxValue - IdShare.Headroom)
        {
            _lastTable = table.SequenceEqual(_lastTable.Bytes) ? _lastTable : (table.ToArray(), NameText.Of(table));
            _share?.Record(_lastTable.Name, rowId);
            if (Inserted.Runs.Count < InsertedRunsMax)
            {
                Inserted.Add(_lastTable.Name, rowId);
            }
        }
    }

    private InsertTarget? FindToRewrite(string name) =>
        Find(name) is { } target && _share?.Chooses(target.Name) != false ? target : null;

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* values)
    {
        try
        {
            if (count == 0 || WriterHooks.Running is not { Ids: { _ids: not null } source })
            {
                return;
            }

            (bool, int) before = source.BeginNested();
            try
            {
                source.SupplyId(context, count, values);
            }
            finally
            {
                source.EndNested(before);
            }
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private void SupplyId(nint context, int count, nint* values)
    {
        SqliteLibrary library = _session.Connection.Library;
        string table = NameText.Of(library.BytesOf(values[0]));
        long id = IdRun.ChosenBySqlite;
        bool isOutdated = false;
        try
        {
            isOutdated = HasOtherColumns(table, count, values);

            // Rowids reveal information about a table's contents, so require write permission.
            id =
                _session.Hooks.Authorizer.Rights?.MayWrite(NameText.Fold(table)) == false ? IdRun.ChosenBySqlite
                : _isReplay ? Repeat(table)
                : Choose(table, isComputedFirst: count > 1 && library.ValueInt64(values[1]) != 0);
        }
        catch (SqliteException exception) when (ErrorClass.IsResult(exception.Code, _session.Vfs.SawFailure))
        {
            // The statement cannot write the table either, and reports that error itself.
        }
        catch (SqliteException exception)
        {
            Failure = exception;
        }

        _callCount++;
        if (!_isReplay)
        {
            _given.Add((table, id));
        }

        if (id != IdRun.ChosenBySqlite)
        {
            library.ResultInt64(context, id);
        }

        if (Failure is not null || Taken is not null || isOutdated)
        {
            fixed (byte* message = "rowid"u8)
            {
                library.ResultError(context, message, "rowid".Length);
            }
        }
    }

    // An INSERT without a column list was rewritten with an explicit list. Returns whether the original statement would
    // fill different columns at commit time.
    private bool HasOtherColumns(string table, int count, nint* values)
    {
        SqliteLibrary library = _session.Connection.Library;
        return _isReplay
            && count > 2
            && _session.Rules.ComparesInsertedColumns
            && Find(NameText.Fold(table)) is { } target
            && target.ColumnList != NameText.Of(library.BytesOf(values[2]));
    }

    // Lifts the value size limit for a lookup, which may read values longer than the statement's limit. Otherwise nodes
    // would diverge, because a node that has cached the result skips the lookup.
    private (bool WasTrusted, int Limit) BeginNested()
    {
        WriterHooks hooks = _session.Hooks;
        bool wasTrusted = hooks.Authorizer.IsTrusted;
        (hooks.Authorizer.IsTrusted, hooks.IsNested) = (true, true);
        SqliteConnection connection = _session.Connection;
        return (wasTrusted, connection.Library.Limit(connection.Handle, 0, FixedSettings.ValueBytesMax));
    }

    private void EndNested((bool WasTrusted, int Limit) before)
    {
        WriterHooks hooks = _session.Hooks;
        _session.Connection.Library.Limit(_session.Connection.Handle, 0, before.Limit);
        (hooks.Authorizer.IsTrusted, hooks.IsNested) = (before.WasTrusted, false);
    }

    // Chooses as SQLite does (OP_NewRowid in vdbe.c), but above the rowids given to other transactions.
    private long Choose(string table, bool isComputedFirst)
    {
        if (_share is null || Find(NameText.Fold(table)) is not { } target)
        {
            return IdRun.ChosenBySqlite;
        }

        long highest = Lookup(
            $"SELECT max({TableShape.Quoted(target.RowId)}) FROM main.{TableShape.Quoted(target.Name)}",
            null
        ) ?? 0;
        if (target.IsAutoincrement)
        {
            highest = Math.Max(highest, LastUsed(target.Name));
        }

        if ((target.IsAutoincrement || isComputedFirst) && _lastOfStatement.TryGetValue(table, out long last))
        {
            highest = Math.Max(highest, last);
        }

        // Leave the edge cases to SQLite, which continues from a negative maximum and picks random rowids after the
        // highest possible one.
        if (highest is < 0 or >= long.MaxValue - IdShare.Headroom)
        {
            return IdRun.ChosenBySqlite;
        }

        long id = _share.Next(table, highest);
        _lastOfStatement[table] = id;
        return id;
    }

    private long Repeat(string table)
    {
        // A row without a recorded rowid may get any rowid, since only the results that the client saw must match. A
        // table that can no longer be looked up has changed in the meantime.
        long id = _ids!.Take(table) ?? IdRun.ChosenBySqlite;
        if (
            id != IdRun.ChosenBySqlite
            && !Planted.IdsTakenUnseen
            && (
                Find(NameText.Fold(table)) is not { } target
                || Lookup(
                    $"SELECT 1 FROM main.{TableShape.Quoted(target.Name)} WHERE {TableShape.Quoted(target.RowId)}=?1",
                    id
                )
                    is not null
                || (target.IsAutoincrement && !TryUse(target, id))
            )
        )
        {
            Taken = table;
        }

        return id;
    }

    private bool TryUse(InsertTarget target, long id)
    {
        // SQLite updates sqlite_sequence only when the statement ends.
        long last = Math.Max(LastUsed(target.Name), _lastOfStatement.GetValueOrDefault(target.Name));
        _lastOfStatement[target.Name] = Math.Max(id, last);
        return _gaps.TryUse(target.Name, id, last);
    }

    private long LastUsed(string table)
    {
        string name = table.Replace("'", "''", StringComparison.Ordinal);
        return Lookup($"SELECT seq FROM main.sqlite_sequence WHERE name='{name}'", null) ?? 0;
    }

    private long LastUsedIfAny(string table)
    {
        try
        {
            return LastUsed(table);
        }
        catch (SqliteException exception) when (ErrorClass.IsResult(exception.Code, _session.Vfs.SawFailure))
        {
            // The creation of the first AUTOINCREMENT table was rolled back, so sqlite_sequence no longer exists.
            return 0;
        }
    }

    private void EndLookups()
    {
        foreach (SqliteStatement lookup in _lookups.Values)
        {
            lookup.Dispose();
        }

        _lookups.Clear();
    }

    private long? Lookup(string sql, long? value)
    {
        if (!_lookups.TryGetValue(sql, out SqliteStatement? lookup))
        {
            lookup = _session.Connection.Prepare(sql);
            _lookups.Add(sql, lookup);
        }

        if (value is { } bound)
        {
            lookup.BindInteger(1, bound);
        }

        long? found = lookup.StepOrThrow() && lookup.Type(0) != SqlValueKind.Null ? lookup.Integer(0) : null;
        lookup.Reset();
        return found;
    }
}
