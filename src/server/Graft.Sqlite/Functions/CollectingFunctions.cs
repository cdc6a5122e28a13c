#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Replacements for the SQLite functions that build strings without checking the value limit. Results are identical up
/// to that limit. Above the limit, the replacements fail immediately with <c>string or blob too big</c>. SQLite's
/// versions continue until memory runs out or an allocation reaches 2 GiB (<c>jsonStringGrow</c> in json.c,
/// <c>concatFuncCore</c> in func.c).
/// </summary>
/// <remarks>No exception escapes a callback.</remarks>
internal sealed unsafe class CollectingFunctions : IDisposable
{
    private const int Utf8 = 1;
    private const int Flags = Utf8 | 0x800 | 0x200000;
    private const int ReadsSubtypes = 0x100000;
    private const int SetsSubtype = 0x1000000;
    private const uint JsonSubtype = 'J';

    // This value affects replicated step counts and must not change. Version 0.2.0 kept a buffer of up to this size
    // between calls. Starting with the largest such buffer counts the fewest steps, so writes that 0.2.0 acknowledged
    // still succeed when its log is replayed.
    private const int InitialCapacity = 64 << 10;

    // The first SQLite version whose built-in functions match these replacements. From this version on, a row with a
    // NULL name is omitted from an object, and a NUL terminates a name (jsonObjectStep).
    private const int FirstCompatibleVersion = 3_053_003;

    private static readonly (string Name, CollectingFunction Function)[] All =
    [
        ("concat", CollectingFunction.Concat),
        ("concat_ws", CollectingFunction.ConcatWithSeparator),
        ("json_array", CollectingFunction.Array),
        ("jsonb_array", CollectingFunction.Array | CollectingFunction.Binary),
        ("json_object", CollectingFunction.Object),
        ("jsonb_object", CollectingFunction.Object | CollectingFunction.Binary),
        ("json_pretty", CollectingFunction.Pretty),
        ("json_group_array", CollectingFunction.GroupArray),
        ("jsonb_group_array", CollectingFunction.GroupArray | CollectingFunction.Binary),
        ("json_group_object", CollectingFunction.GroupObject),
        ("jsonb_group_object", CollectingFunction.GroupObject | CollectingFunction.Binary),
    ];

    private readonly SqliteLibrary _library;
    private readonly SqliteConnection _original;
    private readonly JsonValues _values;
    private readonly Slot* _slots;
    private GCHandle _self;
    private TextBuffer _text;

    private CollectingFunctions(SqliteConnection connection, SqliteConnection original)
    {
        (_library, _original, _values) = (connection.Library, original, new JsonValues(original));
        _self = GCHandle.Alloc(this);
        _slots = (Slot*)NativeMemory.Alloc((nuint)(All.Length * sizeof(Slot)));
        for (int i = 0; i < All.Length; i++)
        {
            _slots[i] = new Slot(GCHandle.ToIntPtr(_self), All[i].Function);
            foreach (int count in CountsOf(All[i].Function))
            {
                Register(connection, All[i].Name, count, All[i].Function, (nint)(_slots + i));
            }
        }

        // SQLite rejects these argument counts at prepare time. Do the same, so that no schema can contain a call that
        // other programs could not read.
        RejectArgumentCount(connection, "concat", 0);
        RejectArgumentCount(connection, "concat_ws", 0);
        RejectArgumentCount(connection, "concat_ws", 1);
    }

    /// <summary>The maximum length of a result.</summary>
    internal int ValueBytesMax { get; set; } = FixedSettings.ValueBytesMax;

    /// <summary>Replaces the functions on a connection.</summary>
    /// <param name="connection">The connection to register them on.</param>
    /// <param name="original">A connection that has SQLite's built-in versions.</param>
    /// <returns>
    /// Null if the library's built-in versions may give different results, in which case they are kept.
    /// </returns>
    internal static CollectingFunctions? Replace(SqliteConnection connection, SqliteConnection original) =>
        connection.Library.VersionNumber >= FirstCompatibleVersion
            ? new CollectingFunctions(connection, original)
            : null;

    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _values.Dispose();
            _text.Free();
            _self.Free();
            NativeMemory.Free(_slots);
        }
    }

    // Returns the argument counts that a function accepts; −1 means any number.
    private static int[] CountsOf(CollectingFunction function) =>
        function == CollectingFunction.Pretty ? [1, 2]
        : !function.HasFlag(CollectingFunction.Group) ? [-1]
        : function.HasFlag(CollectingFunction.Object) ? [2]
        : [1];

    // A function without an implementation yields "wrong number of arguments" (sqlite3FindFunction in SQLite's
    // callback.c). The function must be registered first so that the implementation can be removed.
    private void RejectArgumentCount(SqliteConnection connection, string function, int count)
    {
        Register(connection, function, count, CollectingFunction.Concat, (nint)_slots);
        fixed (byte* name = SqliteLibrary.Terminated(function))
        {
            int code = _library.CreateFunctionV2(connection.Handle, name, count, Flags, 0, null, 0, 0, 0);
            if (code != ResultCode.Ok)
            {
                throw connection.Failed(code);
            }
        }
    }

    private void Register(SqliteConnection connection, string function, int count, CollectingFunction kind, nint slot)
    {
        int subtypeFlags =
            function.StartsWith("concat", StringComparison.Ordinal) || kind == CollectingFunction.Pretty
                ? 0
                : ReadsSubtypes | SetsSubtype;
        fixed (byte* name = SqliteLibrary.Terminated(function))
        {
            int code = kind.HasFlag(CollectingFunction.Group)
                ? _library.CreateWindowFunction(
                    connection.Handle,
                    name,
                    count,
                    Flags | subtypeFlags,
                    slot,
                    &Step,
                    &Final,
                    &Value,
                    &Inverse,
                    0
                )
                : _library.CreateFunctionV2(connection.Handle, name, count, Flags | subtypeFlags, slot, &Call, 0, 0, 0);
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
            slot->Me.Run(slot->Function, context, new ReadOnlySpan<nint>(values, count));
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Step(nint context, int count, nint* values)
    {
        try
        {
            Slot* slot = SlotOf(context);
            slot->Me.Collect(slot->Function, context, values);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Inverse(nint context, int count, nint* values)
    {
        try
        {
            var group = (JsonGroup*)SlotOf(context)->Me._library.AggregateContext(context, 0);
            if (group != null)
            {
                group->RemoveFirst();
            }
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Value(nint context)
    {
        try
        {
            Slot* slot = SlotOf(context);
            slot->Me.SetGroupResult(
                slot->Function,
                context,
                (JsonGroup*)slot->Me._library.AggregateContext(context, 0)
            );
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Final(nint context)
    {
        try
        {
            Slot* slot = SlotOf(context);
            var group = (JsonGroup*)slot->Me._library.AggregateContext(context, 0);
            try
            {
                slot->Me.SetGroupResult(slot->Function, context, group);
            }
            finally
            {
                if (group != null)
                {
                    group->Text.Free();
                }
            }
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private static Slot* SlotOf(nint context) => (Slot*)MeteredFunctions.UserDataOf(context);

    private void Run(CollectingFunction function, nint context, ReadOnlySpan<nint> values)
    {
        _text.Reset(InitialCapacity);
        switch (function & ~CollectingFunction.Binary)
        {
            case CollectingFunction.Concat:
                Concat(context, values, separator: default);
                break;
            case CollectingFunction.ConcatWithSeparator:
                ConcatWithSeparator(context, values);
                break;
            case CollectingFunction.Pretty:
                Indent(context, values);
                break;
            case CollectingFunction.Array:
                WriteArray(function, context, values);
                break;
            default:
                WriteObject(function, context, values);
                break;
        }
    }

    private void ConcatWithSeparator(nint context, ReadOnlySpan<nint> values)
    {
        if (_values.TryReadText(values[0], out ReadOnlySpan<byte> separator))
        {
            Concat(context, values[1..], separator);
        }
    }

    private void Concat(nint context, ReadOnlySpan<nint> values, ReadOnlySpan<byte> separator)
    {
        bool isFirst = true;
        foreach (nint value in values)
        {
            if (!_values.TryReadText(value, out ReadOnlySpan<byte> text))
            {
                continue;
            }

            if (!_text.TryReserve((long)separator.Length + text.Length, ValueBytesMax))
            {
                _library.ResultTooBig(context);
                return;
            }

            _text.Add(isFirst ? default : separator);
            _text.Add(text);
            isFirst = false;
        }

        _text.TryReserve(0, ValueBytesMax);
        SetResult(context, _text.Text);
    }

    // The compact JSON and the indent are each within the limit, but the indented result may not be.
    private void Indent(nint context, ReadOnlySpan<nint> values)
    {
        if (_values.TryIndent(context, values, ValueBytesMax, out ReadOnlySpan<byte> text))
        {
            SetResult(context, text);
        }

        _values.Forget();
    }

    private void WriteArray(CollectingFunction function, nint context, ReadOnlySpan<nint> values)
    {
        for (int i = 0; i < values.Length; i++)
        {
            if (!_values.TryAdd(ref _text, context, values[i], i == 0 ? default : ","u8, ValueBytesMax))
            {
                return;
            }
        }

        _text.TryReserve(0, ValueBytesMax);
        SetResult(function, context, _text.Between((byte)'[', (byte)']'));
    }

    private void WriteObject(CollectingFunction function, nint context, ReadOnlySpan<nint> values)
    {
        if ((values.Length & 1) != 0)
        {
            Fail(context, "json_object() requires an even number of arguments");
            return;
        }

        // Check all labels first: SQLite reports an invalid label even if an earlier value is invalid too.
        for (int i = 0; i < values.Length; i += 2)
        {
            if (_library.ValueType(values[i]) != JsonValues.TextType)
            {
                Fail(context, "json_object() labels must be TEXT");
                return;
            }
        }

        for (int i = 0; i < values.Length; i += 2)
        {
            _values.TryReadText(values[i], out ReadOnlySpan<byte> name);
            if (
                !_values.TryAddQuoted(ref _text, context, name, i == 0 ? default : ","u8, ValueBytesMax)
                || !_values.TryAdd(ref _text, context, values[i + 1], ":"u8, ValueBytesMax)
            )
            {
                return;
            }
        }

        _text.TryReserve(0, ValueBytesMax);
        SetResult(function, context, _text.Between((byte)'{', (byte)'}'));
    }

    private void Collect(CollectingFunction function, nint context, nint* values)
    {
        var group = (JsonGroup*)_library.AggregateContext(context, sizeof(JsonGroup));
        if (group == null)
        {
            _library.ResultNoMemory(context);
            return;
        }

        ReadOnlySpan<byte> before = group->Text.Length == 0 ? default : ","u8;
        if (!function.HasFlag(CollectingFunction.Object))
        {
            _values.TryAdd(ref group->Text, context, values[0], before, ValueBytesMax);
        }
        else if (!_values.TryReadText(values[0], out ReadOnlySpan<byte> name))
        {
            group->HasNameless = true;
            _values.TryAddRaw(ref group->Text, context, JsonGroup.Nameless, before, ValueBytesMax);
        }
        else if (_values.TryAddQuoted(ref group->Text, context, JsonGroup.UpToZero(name), before, ValueBytesMax))
        {
            _values.TryAdd(ref group->Text, context, values[1], ":"u8, ValueBytesMax);
        }
    }

    // Also called between the rows of a window.
    private void SetGroupResult(CollectingFunction function, nint context, JsonGroup* group)
    {
        bool isObject = function.HasFlag(CollectingFunction.Object);
        (byte opening, byte closing) = isObject ? ((byte)'{', (byte)'}') : ((byte)'[', (byte)']');
        _text.Reset(InitialCapacity);
        ref TextBuffer text = ref (group == null || group->HasNameless ? ref _text : ref group->Text);
        if (group != null && group->HasNameless)
        {
            _text.TryReserve(group->Text.Length, int.MaxValue);
            group->CopyNamed(ref _text);
        }

        text.TryReserve(0, int.MaxValue);
        SetResult(function, context, text.Between(opening, closing));
    }

    private void SetResult(CollectingFunction function, nint context, ReadOnlySpan<byte> json)
    {
        if (json.Length > ValueBytesMax)
        {
            _library.ResultTooBig(context);
            return;
        }

        if (function.HasFlag(CollectingFunction.Binary))
        {
            _values.SetBinaryResult(context, json);

            // SQLite sets the JSON subtype on binary results too, but for aggregates only if they are empty.
            if (function.HasFlag(CollectingFunction.Group) && json.Length > 2)
            {
                return;
            }
        }
        else
        {
            SetResult(context, json);
        }

        _library.ResultSubtype(context, JsonSubtype);
    }

    private void SetResult(nint context, ReadOnlySpan<byte> text)
    {
        byte nothing = 0;
        fixed (byte* start = text)
        {
            _library.ResultText(context, text.IsEmpty ? &nothing : start, text.Length, SqliteLibrary.Transient);
        }
    }

    private void Fail(nint context, string message)
    {
        byte[] text = Encoding.UTF8.GetBytes(message);
        fixed (byte* start = text)
        {
            _library.ResultError(context, start, text.Length);
        }
    }

    // The user data that SQLite passes back with each call.
    private readonly struct Slot(nint owner, CollectingFunction function)
    {
        internal CollectingFunction Function { get; } = function;

        internal CollectingFunctions Me => (CollectingFunctions)GCHandle.FromIntPtr(owner).Target!;
    }
}
