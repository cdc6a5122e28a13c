#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The callbacks of a writer connection, on the database or on a transaction's fork: the entry's random generator, the
/// authorizer, the step budget, and the update and WAL hooks.
/// </summary>
/// <remarks>No exception escapes a callback, because SQLite's native frames cannot be unwound.</remarks>
internal sealed unsafe partial class WriterHooks : IDisposable
{
    /// <summary>The number of steps between calls of the progress handler.</summary>
    internal const int StepsPerCall = 1000;

    private const int Utf8 = 1;

    // Allows Graft's functions in defaults, triggers and views even if the schema is untrusted. The functions are not
    // DETERMINISTIC, so indexes reject them.
    private const int Innocuous = 0x200000;

    // A SQL function receives only a context pointer, and two libraries may be loaded. So a thread-static field
    // identifies the owning hooks.
    [ThreadStatic]
    private static WriterHooks? _running;

    private readonly SqliteConnection _connection;
    private GCHandle _self;
    private EntryRandom _random;
    private int _totalChangesBase;
    private (long Allowed, long Left, long? UntilStop) _calls;
    private (int Changes, long EarlierTotal) _shown;

    internal WriterHooks(SqliteConnection connection, SqlRules rules, TemporarySchema temporary)
    {
        (_connection, Authorizer) = (connection, new WriteAuthorizer(rules, temporary, connection.Extensions));
        _self = GCHandle.Alloc(this);
        nint argument = GCHandle.ToIntPtr(_self);
        SqliteLibrary library = connection.Library;
        Register("random"u8, 0, &Random);
        Register("randomblob"u8, 1, &RandomBlob);
        Register("changes"u8, 0, &Changes);
        Register("total_changes"u8, 0, &TotalChanges);
        library.SetAuthorizer(connection.Handle, &Authorize, argument);
        library.UpdateHook(connection.Handle, &Updated, argument);
        library.WalHook(connection.Handle, &Committed, argument);
    }

    /// <summary>The hooks of the connection whose statement is running on this thread.</summary>
    internal static WriterHooks? Running => _running;

    /// <summary>Records the duration of each statement; null if durations are not recorded.</summary>
    internal StatementTimes? Times { get; set; }

    internal WriteAuthorizer Authorizer { get; }

    /// <summary>
    /// Supplies rowids for the rows of interactive transactions; null if the rule set does not support such
    /// transactions.
    /// </summary>
    internal IdSource? Ids { get; set; }

    /// <summary>The UUID functions, whose generator is part of the <see cref="State"/>.</summary>
    internal UuidFunctions? Uuids { get; set; }

    /// <summary>Notified of each inserted row; null on a connection that does not apply entries.</summary>
    internal IRowIdListener? OpenIds { get; set; }

    /// <summary>The observer of a replay; null on a node.</summary>
    internal IWriterObserver? Observer { get; set; }

    // A rebuild that keeps all rowids doesn't affect the identity of any row.
    private IWriterObserver? RowObserver => Authorizer.Temporary.RebuildKeepsRowIds ? null : Observer;

    /// <summary>Whether one of our functions is running a nested statement, whose steps are not counted.</summary>
    internal bool IsNested { get; set; }

    /// <summary>Whether a row with rowid 2⁶³−1 was written since <see cref="BeginEntry"/>.</summary>
    internal bool SawLastRowId { get; private set; }

    /// <summary>
    /// The rowid of the last row inserted into a virtual table since <see cref="BeginSteps"/>; null if there is none.
    /// </summary>
    internal long? VirtualRowId { get; private set; }

    /// <summary>The blocks that full-text indexes have written since <see cref="BeginSteps"/>.</summary>
    internal FtsSegmentLossDetector Pieces { get; } = new();

    /// <summary>Tracks the automerge setting that FTS3 and FTS4 indexes cache.</summary>
    internal IndexMerges Merges { get; } = new();

    /// <summary>Tracks the configuration that FTS5 indexes cache.</summary>
    internal IndexSettings Settings { get; } = new();

    /// <summary>Whether the budget has interrupted a statement since <see cref="BeginSteps"/>.</summary>
    internal bool WasInterrupted { get; private set; }

    /// <summary>
    /// Whether FTS4's automerge was set since <see cref="BeginEntry"/>. FTS4 stores that setting in a dedicated row.
    /// </summary>
    internal bool SawAutomerge { get; set; }

    /// <summary>
    /// The steps taken since <see cref="BeginSteps"/>, counted in whole thousands per statement. SQLite's inner
    /// statements are included.
    /// </summary>
    internal long StepsSeen => (_calls.Allowed - _calls.Left) * StepsPerCall;

    /// <summary>The maximum length of a blob from <c>randomblob</c>.</summary>
    internal int ValueBytesMax { get; set; } = FixedSettings.ValueBytesMax;

    /// <summary>The number of pages in the WAL, as of the last commit.</summary>
    internal int WalPages { get; private set; }

    /// <summary>The value of <c>total_changes()</c>, which may include the client's earlier requests.</summary>
    internal long ConnectionChanges
    {
        get => _shown.EarlierTotal + EntryChanges;
        set
        {
            _shown.EarlierTotal = value;
            RestoreTotalChanges(0);
        }
    }

    // sqlite3_total_changes is a 32-bit counter that covers the lifetime of the connection and wraps around.
    // Differences are correct modulo 2^32, so all arithmetic on the counter is unchecked.
    private int EntryChanges => unchecked(_connection.Library.TotalChanges(_connection.Handle) - _totalChangesBase);

    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
        }

        // The thread may belong to the caller and outlive this object.
        _running = _running == this ? null : _running;
    }

    /// <summary>
    /// Resets the random generator and the connection state for a new entry (docs/internals/sqlite.md, D2 and D5).
    /// </summary>
    internal void BeginEntry(ulong seed)
    {
        Enter();
        _random = Planted.ChanceGoesOn ? _random : new EntryRandom(seed);
        _totalChangesBase = _connection.Library.TotalChanges(_connection.Handle);
        if (!Planted.LastRowidOutlivesEntry)
        {
            _connection.Library.SetLastInsertRowId(_connection.Handle, 0);
        }

        _shown = default;
        SawLastRowId = false;
        SawAutomerge = false;
        Pieces.HasNewIndex = false;
        Merges.BeginEntry();
    }

    /// <summary>
    /// Binds the SQL functions on this thread to this connection. Call before running statements if another connection
    /// may have used the thread since <see cref="BeginEntry"/>.
    /// </summary>
    internal void Enter() => _running = this;

    /// <summary>Unbinds the current connection from the thread.</summary>
    internal static void Leave() => _running = null;

    /// <summary>
    /// Makes <c>changes()</c> return the previous statement's count, although a virtual table's inner statements have
    /// run since. SQLite's own count must be zero at this point.
    /// </summary>
    internal void ShowChanges(int changes) => _shown.Changes = changes;

    /// <summary>
    /// Subtracts changes from <c>total_changes()</c>, such as those of a statement that was rolled back with its
    /// transaction.
    /// </summary>
    internal void Uncount(int changes) => _totalChangesBase = unchecked(_totalChangesBase + changes);

    /// <summary>Makes <c>total_changes()</c> return the value that it had in an earlier <see cref="State"/>.</summary>
    internal void RestoreTotalChanges(int total) =>
        _totalChangesBase = unchecked(_connection.Library.TotalChanges(_connection.Handle) - total);

    /// <summary>Captures the state that the next statement would see.</summary>
    internal EntryState State() =>
        new(
            _random,
            EntryChanges,
            _connection.Library.LastInsertRowId(_connection.Handle),
            SawLastRowId,
            SawAutomerge,
            Uuids?.Generator
        );

    /// <summary>Restores the state after a skipped statement, as if it had run.</summary>
    internal void RestoreState(in EntryState state)
    {
        _random = state.Random;
        Uuids?.Generator = state.Uuids ?? Uuids.Generator;
        RestoreTotalChanges(state.TotalChanges);
        _connection.Library.SetLastInsertRowId(_connection.Handle, state.LastRowId);
        SawLastRowId |= state.SawLastRowId;
        SawAutomerge |= state.SawAutomerge;
    }

    /// <summary>Sets the step limit for a statement.</summary>
    internal void BeginSteps(long steps)
    {
        _calls.Allowed = _calls.Left = Math.Max(0, steps) / StepsPerCall;
        WasInterrupted = false;
        TriggerDepth = TriggerFrames.DepthMax;
        VirtualRowId = null;
        Pieces.Begin();
        _connection.Library.ProgressHandler(_connection.Handle, StepsPerCall, &Progress, GCHandle.ToIntPtr(_self));
    }

    /// <summary>Limits the total steps of later statements, which then fail with an error local to this node.</summary>
    /// <param name="steps">The limit; null to remove it.</param>
    internal void StopAfter(long? steps) => _calls.UntilStop = steps / StepsPerCall;

    /// <summary>Stops counting steps. SQLite's work to read the schema does not belong to the statement.</summary>
    internal void EndSteps()
    {
        _connection.Library.ProgressHandler(_connection.Handle, 0, null, 0);
        RestoreTriggerDepth();
    }

    private static WriterHooks Of(nint argument) => (WriterHooks)GCHandle.FromIntPtr(argument).Target!;

    private void Register(
        ReadOnlySpan<byte> name,
        int arguments,
        delegate* unmanaged[Cdecl]<nint, int, nint*, void> function
    )
    {
        int code;
        fixed (byte* text = name)
        {
            code = _connection.Library.CreateFunctionV2(
                _connection.Handle,
                text,
                arguments,
                Utf8 | Innocuous,
                GCHandle.ToIntPtr(_self),
                function,
                0,
                0,
                0
            );
        }

        if (code != ResultCode.Ok)
        {
            throw _connection.Failed(code);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Random(nint context, int count, nint* values)
    {
        try
        {
            WriterHooks? hooks = _running;
            hooks?._connection.Library.ResultInt64(context, unchecked((long)hooks._random.Next()));
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void RandomBlob(nint context, int count, nint* values)
    {
        try
        {
            WriterHooks? hooks = _running;
            if (hooks is null)
            {
                return;
            }

            SqliteLibrary library = hooks._connection.Library;
            long length = Math.Max(1, library.ValueInt64(values[0]));
            if (length > hooks.ValueBytesMax)
            {
                library.ResultTooBig(context);
                return;
            }

            void* bytes = NativeMemory.Alloc((nuint)length);
            hooks._random.Fill(new Span<byte>(bytes, (int)length));
            library.ResultBlob(context, (byte*)bytes, (int)length, SqliteLibrary.Transient);
            NativeMemory.Free(bytes);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    // The value set by ShowChanges applies until a trigger's statement sets a new count.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Changes(nint context, int count, nint* values)
    {
        try
        {
            WriterHooks? hooks = _running;
            if (hooks is not null)
            {
                SqliteLibrary library = hooks._connection.Library;
                int changes = library.Changes(hooks._connection.Handle);
                library.ResultInt64(context, changes == 0 ? hooks._shown.Changes : changes);
            }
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
            WriterHooks? hooks = _running;
            if (hooks is not null)
            {
                hooks._connection.Library.ResultInt64(context, hooks.ConnectionChanges);
            }
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Authorize(nint argument, int action, byte* first, byte* second, byte* database, byte* within)
    {
        try
        {
            WriterHooks hooks = Of(argument);
            if (hooks.RowObserver is { } observer && SqliteLibrary.Span(database).SequenceEqual("main"u8))
            {
                observer.Compiled((AuthorizerAction)action, SqliteLibrary.Span(first), SqliteLibrary.Span(second));
            }

            // VACUUM only copies the options. The flag would reach the next entry, except on a node that has restarted.
            hooks.Settings.MayHaveChanged |=
                action == (int)AuthorizerAction.Insert
                && !hooks.Authorizer.IsVacuuming
                && hooks.Authorizer.IsConfigShadowTable(SqliteLibrary.Span(first));
            return (int)
                hooks.Authorizer.Authorize(
                    (AuthorizerAction)action,
                    SqliteLibrary.Span(first),
                    SqliteLibrary.Span(second),
                    SqliteLibrary.Span(database),
                    SqliteLibrary.Span(within)
                );
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, (int)AuthorizerResult.Deny);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Updated(nint argument, int operation, byte* database, byte* table, long rowId)
    {
        try
        {
            WriterHooks hooks = Of(argument);
            if (hooks.RowObserver is { } observer && SqliteLibrary.Span(database).SequenceEqual("main"u8))
            {
                observer.RowChanged((AuthorizerAction)operation, SqliteLibrary.Span(table), rowId);
            }

            // Deleting a row with the maximum rowid is harmless, and is the way to remove one that came from a loaded
            // file.
            if (rowId == long.MaxValue && operation != (int)AuthorizerAction.Delete)
            {
                hooks.SawLastRowId = true;
            }

            if (hooks.Authorizer.Temporary.IsUsed && SqliteLibrary.Span(database).SequenceEqual("temp"u8))
            {
                return;
            }

            if (operation != (int)AuthorizerAction.Delete)
            {
                hooks.Authorizer.Unchecked?.RecordRow(SqliteLibrary.Span(table), rowId);
            }
            else
            {
                hooks.Authorizer.Unchecked?.RecordDeletedRow(SqliteLibrary.Span(table), rowId);
            }

            const long AutomergeRow = 2;
            if (
                rowId == AutomergeRow
                && operation != (int)AuthorizerAction.Delete
                && hooks.Authorizer.IsStatShadowTable(SqliteLibrary.Span(table))
            )
            {
                hooks.SawAutomerge = true;
            }

            if (operation == (int)AuthorizerAction.Insert)
            {
                hooks.Pieces.RecordInsert(SqliteLibrary.Span(table), rowId);
                hooks.Merges.RecordInsert(SqliteLibrary.Span(table));
                hooks.OpenIds?.RecordApplied(SqliteLibrary.Span(table), rowId);
                hooks.Ids?.RecordInserted(SqliteLibrary.Span(table), rowId);
            }

            if (operation == (int)AuthorizerAction.Insert && hooks.Authorizer.IsRowOfVirtual(SqliteLibrary.Span(table)))
            {
                hooks.VirtualRowId = rowId;
            }
        }
        catch (Exception exception)
        {
            CallbackGuard.Fail(exception);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Committed(nint argument, nint connection, byte* database, int pages)
    {
        try
        {
            Of(argument).WalPages = pages;
            return ResultCode.Ok;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, ResultCode.Internal);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Progress(nint argument)
    {
        try
        {
            WriterHooks hooks = Of(argument);
            if (hooks._connection.Stop is { IsSet: true } || --hooks._calls.UntilStop < 0)
            {
                return 1;
            }

            if (hooks.IsNested || --hooks._calls.Left >= 0)
            {
                hooks.ApplyPendingDepth();
                return 0;
            }

            hooks.WasInterrupted = true;
            return 1;
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 1);
        }
    }
}
