#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Replaces the SQLite functions whose running time grows faster than their arguments with versions that charge their
/// cost before they run (docs/internals/sqlite.md, <i>Costs</i>).
/// </summary>
/// <remarks>
/// SQLite counts a call as one step however long it takes: <c>instr</c> on a one-megabyte string can take a minute and
/// cannot be interrupted. Each replacement delegates to the built-in function on a separate, empty connection, so
/// results are unchanged; <see cref="StringFunctions"/> evaluates simple calls. No exception escapes a callback.
/// </remarks>
internal sealed unsafe partial class MeteredFunctions : IDisposable
{
    /// <summary>
    /// The maximum length of a JSON path. SQLite creates missing path elements recursively, and half a million of them
    /// crash the process (measured).
    /// </summary>
    internal const int PathBytesMax = 64 * 1024;

    private const int Utf8 = 1;
    private const int Deterministic = 0x800;
    private const int Innocuous = 0x200000;
    private const int ReadsSubtypes = 0x100000;
    private const int SetsSubtype = 0x1000000;
    private const int Text = 3;
    private const int Blob = 4;
    private const int Null = 5;

    // Reads the user data from a callback's context, which any SQLite library can do. The field is static because a
    // callback receives only the context, and a full-text index calls count(*) on every write, on any thread.
    private static SqliteLibrary? _anyLibrary;

    private readonly StringFunctions _strings;
    private readonly DecimalFunctions? _decimals;
    private readonly RegexpFunction? _regexp;
    private readonly CollectingFunctions? _collecting;
    private readonly SqliteConnection _original;
#pragma warning disable CA2213 // Not owned.
    private readonly SqliteConnection _connection;
#pragma warning restore CA2213
    private readonly Dictionary<(int Function, int Arguments, string Typed), SqliteStatement> _statements = [];
    private readonly Slot* _slots;
    private GCHandle _self;
    private int _valueBytes;
    private long _left = long.MaxValue;
    private long _callMax = long.MaxValue;

    /// <summary>Replaces the functions on a connection.</summary>
    /// <param name="connection">The connection to register them on.</param>
    /// <param name="original">
    /// A connection with SQLite's built-in versions and the same clock. This object takes ownership of the connection.
    /// </param>
    /// <param name="errors">The wording of errors.</param>
    /// <param name="isQuery">Whether the connection is read-only.</param>
    /// <param name="marksSubtypes">Whether to flag the functions that distinguish JSON from other strings.</param>
    /// <param name="hasDecimals">Whether to add EF Core's functions too (<see cref="SqlRules.HasDecimals"/>).</param>
    /// <param name="boundsTexts">See <see cref="SqlRules.BoundsCollectedTexts"/>.</param>
    internal MeteredFunctions(
        SqliteConnection connection,
        SqliteConnection original,
        SqlErrors errors,
        bool isQuery,
        bool marksSubtypes,
        bool hasDecimals = true,
        bool boundsTexts = true
    )
    {
        (_connection, _original, Errors) = (connection, original, errors);
        SqliteLibrary library = connection.Library;
        _anyLibrary ??= library;
        connection.TryPay = TryPay;
        Recorded = new RecordedFunctionResults(library);
        _strings = new StringFunctions(library);
        _self = GCHandle.Alloc(this);
        _slots = (Slot*)NativeMemory.Alloc((nuint)(All.Length * sizeof(Slot)));
        for (int i = 0; i < All.Length; i++)
        {
            _slots[i] = new Slot(GCHandle.ToIntPtr(_self), i);
        }

        for (int i = 0; i < (library.HasNewerFunctions ? All : Functions).Length; i++)
        {
            if (isQuery ? All[i].InQueries : !IsPatternMatch(i))
            {
                Register(
                    connection,
                    All[i].Name,
                    All[i].Arguments,
                    i,
                    marksSubtypes ? SubtypesOf(All[i].Name) : 0,
                    &Call
                );
            }
        }

        if (hasDecimals)
        {
            _decimals = new DecimalFunctions(connection, this);
            _regexp = new RegexpFunction(connection, isQuery, this);
        }

        _collecting = boundsTexts ? CollectingFunctions.Replace(connection, original) : null;

        // Graft's own statements, such as REINDEX, can call these functions before any client statement sets a limit.
        LimitValues(FixedSettings.ValueBytesMax);

        // graft_typed returns its second argument with the subtype given by the first. Bound parameters have no
        // subtype, and JSON nested in JSON needs one to avoid being quoted.
        Register(original, "graft_typed", 2, 0, SetsSubtype, &Typed);
        if (!isQuery)
        {
            fixed (byte* name = "count\0"u8)
            {
                // With the built-in count(*), counting a table of any size takes one step.
                int code = library.CreateWindowFunction(
                    connection.Handle,
                    name,
                    0,
                    Utf8 | Innocuous,
                    (nint)_slots,
                    &CountStep,
                    &CountValue,
                    &CountValue,
                    &CountBack,
                    0
                );
                if (code != ResultCode.Ok)
                {
                    throw connection.Failed(code);
                }
            }
        }
    }

    /// <summary>The steps charged since <see cref="Begin"/>.</summary>
    internal long Paid { get; private set; }

    /// <summary>The number of calls that have run a statement on the second connection.</summary>
    internal long DelegatedCalls { get; private set; }

    /// <summary>The recorded results of functions that can differ between nodes.</summary>
    internal RecordedFunctionResults Recorded { get; }

    internal SqlErrors Errors { get; }

    /// <summary>The connection's vector search, which is disposed with this object; null if there is none.</summary>
    internal VectorSearch? Vectors { get; set; }

    /// <summary>The replacement for <c>fts5_locale</c>, if there is one. It is disposed with this object.</summary>
    internal IDisposable? Locales { get; set; }

    /// <summary>The connection's UUID functions, which are disposed with this object; null if there are none.</summary>
    internal UuidFunctions? Uuids { get; set; }

    /// <summary>Whether a write may call the system's math library, because only the leader executes it.</summary>
    internal bool AllowsMathInWrites { get; init; }

    /// <summary>Whether a call has exceeded the budget since <see cref="Begin"/>.</summary>
    internal bool IsOverBudget { get; private set; }

    public void Dispose()
    {
        foreach (SqliteStatement statement in _statements.Values)
        {
            statement.Dispose();
        }

        _statements.Clear();
        _decimals?.Dispose();
        _regexp?.Dispose();
        _collecting?.Dispose();
        Vectors?.Dispose();
        Locales?.Dispose();
        Uuids?.Dispose();
        _original.Dispose();
        Recorded.Dispose();
        if (_self.IsAllocated)
        {
            _self.Free();
            NativeMemory.Free(_slots);
        }
    }

    /// <summary>
    /// Also replaces <c>like</c> and <c>glob</c>. SQLite then uses no index for them
    /// (https://sqlite.org/optoverview.html#the_like_optimization).
    /// </summary>
    internal void MeterPatterns(SqliteConnection connection)
    {
        foreach (int i in Enumerable.Range(0, Functions.Length).Where(IsPatternMatch))
        {
            Register(connection, All[i].Name, All[i].Arguments, i, 0, &Call);
        }
    }

    private static bool IsPatternMatch(int function) => All[function].Name is "like" or "glob";

    /// <summary>Returns the user data that a function was registered with.</summary>
    internal static nint UserDataOf(nint context) => _anyLibrary!.UserData(context);

    /// <summary>Charges for a call.</summary>
    /// <returns>False if the budget is exceeded and the statement must stop.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal bool TryPay(long steps)
    {
        Paid += steps;

        // One row can have many costly calls, and SQLite notices an interrupt only between rows.
        _left = steps > _callMax || _connection.Stop is { IsSet: true } ? 0 : _left;
        IsOverBudget |= Paid > _left;
        return Paid <= _left;
    }

    /// <summary>Sets the budget for the next statement, and for each of its calls.</summary>
    internal void Begin(long steps, long callMax = long.MaxValue) =>
        (_left, _callMax, Paid, IsOverBudget) = (steps, callMax, 0, false);

    /// <summary>Removes the budget, for Graft's own SQL.</summary>
    internal void End() => (_left, _callMax, Recorded.IsOn) = (long.MaxValue, long.MaxValue, false);

    /// <summary>Sets the maximum length of a result.</summary>
    internal void LimitValues(int bytes)
    {
        if (_valueBytes != bytes)
        {
            _valueBytes = bytes;
            _original.LimitValues(bytes);
            _collecting?.ValueBytesMax = bytes;
        }
    }

    // Uses the same flags as SQLite's built-ins (sqlite3RegisterJsonFunctions in json.c). The jsonb_… functions return
    // blobs, which have no subtype.
    private static int SubtypesOf(string name) =>
        (name.StartsWith("json_", StringComparison.Ordinal) ? SetsSubtype : 0)
        | (
            name.StartsWith("json", StringComparison.Ordinal)
            && (
                name.EndsWith("set", StringComparison.Ordinal)
                || name.EndsWith("insert", StringComparison.Ordinal)
                || name.EndsWith("replace", StringComparison.Ordinal)
            )
                ? ReadsSubtypes
                : 0
        );

    private void Register(
        SqliteConnection connection,
        string name,
        int arguments,
        int function,
        int subtypeFlags,
        delegate* unmanaged[Cdecl]<nint, int, nint*, void> call
    )
    {
        fixed (byte* text = SqliteLibrary.Terminated(name))
        {
            int code = connection.Library.CreateFunctionV2(
                connection.Handle,
                text,
                arguments,
                Utf8 | Deterministic | Innocuous | subtypeFlags,
                (nint)(_slots + function),
                call,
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
    private static void Call(nint context, int count, nint* values)
    {
        try
        {
            Slot* slot = SlotOf(context);
            slot->Me.Run(slot->Function, slot->Operation, context, count, values);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Typed(nint context, int count, nint* values)
    {
        try
        {
            SqliteLibrary library = SlotOf(context)->Me._original.Library;
            library.ResultValue(context, values[1]);
            library.ResultSubtype(context, (uint)library.ValueInt64(values[0]));
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void CountStep(nint context, int count, nint* values)
    {
        try
        {
            Count(context, 1);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void CountBack(nint context, int count, nint* values)
    {
        try
        {
            Count(context, -1);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void CountValue(nint context)
    {
        try
        {
            SqliteLibrary library = SlotOf(context)->Me._original.Library;
            long* rows = (long*)library.AggregateContext(context, 0);
            library.ResultInt64(context, rows == null ? 0 : *rows);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private static void Count(nint context, int rows)
    {
        long* sum = (long*)SlotOf(context)->Me._original.Library.AggregateContext(context, sizeof(long));
        if (sum != null)
        {
            *sum += rows;
        }
    }

    private static Slot* SlotOf(nint context) => (Slot*)UserDataOf(context);

    // A call on short strings takes so little time that it can be charged afterwards.
    private void Run(int function, StringOperation operation, nint context, int count, nint* values)
    {
        if (
            operation == StringOperation.None
            || _valueBytes < StringFunctions.ValueBytesMin
            || !_strings.TryEvaluate(operation, context, new ReadOnlySpan<nint>(values, count), out long cost)
        )
        {
            RunBuiltIn(function, operation, context, count, values);
        }
        else if (!TryPay(cost))
        {
            Fail(context, ResultCode.Error, Errors.FunctionOverBudget(All[function].Name));
        }
    }

    private void RunBuiltIn(int function, StringOperation operation, nint context, int count, nint* values)
    {
        SqliteLibrary library = _original.Library;
        (string name, _, FunctionCost kind, _) = All[function];
        if (name == "replace" && Vectors?.TryCheckIndexed(context, values) == true)
        {
            return;
        }

        if (
            kind == FunctionCost.Forbidden
            && (Recorded.IsOn || !AllowsMathInWrites)
            && !MayCompute(context, function, count, values, Errors.InexactFunction(name))
        )
        {
            return;
        }

        long cost = CallCosts.Of(library, kind, count, values, out long longestPath);
        if (longestPath > PathBytesMax)
        {
            Fail(context, ResultCode.Error, Errors.JsonPathTooLong(name, PathBytesMax));
            return;
        }

        if (kind == FunctionCost.Format && PrintfFormat.Repeated(library, count, values) > _valueBytes)
        {
            library.ResultTooBig(context);
            return;
        }

        if (!TryPay(cost))
        {
            Fail(context, ResultCode.Error, Errors.FunctionOverBudget(name));
            return;
        }

        // The result is NULL unless another one is set.
        if (operation != StringOperation.None && count > 0 && library.ValueType(values[0]) == Null)
        {
            return;
        }

        DelegatedCalls++;
        string typed = GetTypedPositions(library, count, values);
        if (!_statements.TryGetValue((function, count, typed), out SqliteStatement? statement))
        {
            int code = _original.TryPrepare(
                Encoding.UTF8.GetBytes(Statement(name, count, typed)),
                keep: true,
                out statement,
                out _
            );
            if (code != ResultCode.Ok || statement is null)
            {
                Fail(context, code, _original.Message);
                return;
            }

            _statements.Add((function, count, typed), statement);
        }

        try
        {
            Evaluate(statement, kind, typed, context, count, values);
        }
        finally
        {
            statement.Reset();
        }
    }

    private void Evaluate(
        SqliteStatement statement,
        FunctionCost kind,
        string typed,
        nint context,
        int count,
        nint* values
    )
    {
        SqliteLibrary library = _original.Library;
        int next = count;
        for (int i = 0; i < count; i++)
        {
            statement.Bind(i + 1, values[i]);
            if (typed.Contains((char)i, StringComparison.Ordinal))
            {
                statement.BindInteger(++next, library.ValueSubtype(values[i]));
            }
        }

        int code = statement.Step();
        if (code == ResultCode.Row && kind == FunctionCost.Forbidden && Recorded.IsOn)
        {
            Recorded.Record(context, statement.Value(0));
        }
        else if (code == ResultCode.Row)
        {
            SetResult(context, statement);
        }
        else if (ResultCode.Primary(code) == ResultCode.TooBig)
        {
            library.ResultTooBig(context);
        }
        else
        {
            Fail(context, code, _original.Message);
        }
    }

    /// <summary>Decides whether to evaluate a function whose result can differ between nodes.</summary>
    /// <returns>
    /// False if the call was rejected or its recorded result was used. If true, the caller must record the result.
    /// </returns>
    internal bool MayCompute(nint context, int function, int count, nint* values, string refusal)
    {
        if (!Recorded.IsOn)
        {
            Fail(context, ResultCode.Error, refusal);
            return false;
        }

        _left = Recorded.IsFull ? 0 : _left;
        if (!TryPay(Recorded.HashCall(function, count, values)))
        {
            Fail(context, ResultCode.Error, Errors.RecordingOverBudget);
            return false;
        }

        return !Recorded.TryReplay(context);
    }

    // Returns the positions of the arguments that have a subtype, such as JSON, encoded as one character each.
    private static string GetTypedPositions(SqliteLibrary library, int count, nint* values)
    {
        List<char>? typed = null;
        for (int i = 0; i < count; i++)
        {
            if (library.ValueSubtype(values[i]) != 0)
            {
                (typed ??= []).Add((char)i);
            }
        }

        return typed is null ? "" : string.Concat(typed);
    }

    // A string or blob result may still point into the statement's parameters, so force a copy regardless of the
    // value's flags.
    private void SetResult(nint context, SqliteStatement statement)
    {
        SqliteLibrary library = _original.Library;
        nint value = statement.ValueHandle(0);
        if (library.ValueType(value) is not (Text or Blob))
        {
            library.ResultValue(context, value);
            return;
        }

        byte nothing = 0;
        ReadOnlySpan<byte> bytes = statement.Bytes(0);
        fixed (byte* pinned = bytes)
        {
            byte* start = bytes.IsEmpty ? &nothing : pinned;
            (library.ValueType(value) == Text ? library.ResultText : library.ResultBlob)(
                context,
                start,
                bytes.Length,
                SqliteLibrary.Transient
            );
        }

        // Set the subtype only if there is one: some libraries allow that only for flagged functions.
        if (library.ValueSubtype(value) is not 0 and uint subtype)
        {
            library.ResultSubtype(context, subtype);
        }
    }

    private static string Statement(string name, int count, string typed)
    {
        int next = count;
        IEnumerable<string> arguments = Enumerable
            .Range(0, count)
            .Select(i =>
                typed.Contains((char)i, StringComparison.Ordinal) ? $"graft_typed(?{++next},?{i + 1})" : $"?{i + 1}"
            );

        // Without an alias the column is named after the expression. That name can exceed the limit on values
        // (sqlite3VdbeSetColName in vdbeaux.c), which would only affect a node that has not cached the statement.
        return $"SELECT {name}({string.Join(',', arguments)}) AS result";
    }

    private void Fail(nint context, int code, string message)
    {
        byte[] text = Encoding.UTF8.GetBytes(message);
        fixed (byte* start = text)
        {
            _original.Library.ResultError(context, start, text.Length);
        }

        _original.Library.ResultErrorCode(context, code);
    }

    // The user data that SQLite passes back with each call.
    private readonly struct Slot(nint owner, int function)
    {
        internal int Function { get; } = function;

        internal StringOperation Operation { get; } = StringFunctions.OperationOf(All[function].Name);

        internal MeteredFunctions Me => (MeteredFunctions)GCHandle.FromIntPtr(owner).Target!;
    }
}
