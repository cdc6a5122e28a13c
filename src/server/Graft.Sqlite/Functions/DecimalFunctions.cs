#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Exact decimal functions and the collation <c>EF_DECIMAL</c>. They match those that EF Core's SQLite provider
/// registers on each connection (<c>SqliteRelationalConnection</c>). They use System.Decimal, so results are the same
/// on every node.
/// </summary>
/// <remarks>
/// The functions are allowed in statements but not in a schema: another program that opens a backup lacks them, and
/// could not write to a table with an index that uses one. No exception escapes a callback.
/// </remarks>
internal sealed unsafe class DecimalFunctions : IDisposable
{
    /// <summary>The collation's name.</summary>
    internal const string Collation = "EF_DECIMAL";

    private const int Utf8 = 1;
    private const int Deterministic = 0x800;
    private const int DirectOnly = 0x80000;
    private const int Integer = 1;
    private const int Null = 5;

    // A call takes about 250 ns, plus 1 to 2 ns per digit. One step of function cost is about 25 ns.
    private const int StepsPerCall = 10;
    private const int BytesPerStep = 8;

    private static readonly (string Name, int Arguments, DecimalOperation Operation)[] All =
    [
        ("ef_add", 2, DecimalOperation.Add),
        ("ef_multiply", 2, DecimalOperation.Multiply),
        ("ef_divide", 2, DecimalOperation.Divide),
        ("ef_mod", 2, DecimalOperation.Remainder),
        ("ef_negate", 1, DecimalOperation.Negate),
        ("ef_compare", 2, DecimalOperation.Compare),
        ("ef_sum", 1, DecimalOperation.Sum),
        ("ef_avg", 1, DecimalOperation.Average),
        ("ef_min", 1, DecimalOperation.Least),
        ("ef_max", 1, DecimalOperation.Greatest),
    ];

    private readonly SqliteLibrary _library;
    private readonly MeteredFunctions _meter;
    private readonly Slot* _slots;
    private GCHandle _self;

    /// <summary>Registers the functions on a connection.</summary>
    /// <param name="connection">The connection to register them on.</param>
    /// <param name="meter">The meter that calls are charged to.</param>
    internal DecimalFunctions(SqliteConnection connection, MeteredFunctions meter)
    {
        (_library, _meter) = (connection.Library, meter);
        _self = GCHandle.Alloc(this);
        _slots = (Slot*)NativeMemory.Alloc((nuint)(All.Length * sizeof(Slot)));
        for (int i = 0; i < All.Length; i++)
        {
            _slots[i] = new Slot(GCHandle.ToIntPtr(_self), All[i].Operation);
            Register(connection, All[i].Name, All[i].Arguments, (nint)(_slots + i));
        }

        fixed (byte* name = SqliteLibrary.Terminated(Collation))
        {
            Check(connection, _library.CreateCollationV2(connection.Handle, name, Utf8, 0, &Order, 0));
        }
    }

    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
            NativeMemory.Free(_slots);
        }
    }

    private void Register(SqliteConnection connection, string function, int arguments, nint slot)
    {
        bool isAggregate = ((Slot*)slot)->Operation >= DecimalOperation.Sum;
        fixed (byte* name = SqliteLibrary.Terminated(function))
        {
            delegate* unmanaged[Cdecl]<nint, int, nint*, void> call = isAggregate ? null : &Call;
            delegate* unmanaged[Cdecl]<nint, int, nint*, void> step = isAggregate ? &Step : null;
            delegate* unmanaged[Cdecl]<nint, void> end = isAggregate ? &End : null;
            const int Flags = Utf8 | Deterministic | DirectOnly;
            Check(
                connection,
                _library.CreateFunctionV2(
                    connection.Handle,
                    name,
                    arguments,
                    Flags,
                    slot,
                    call,
                    (nint)step,
                    (nint)end,
                    0
                )
            );
        }
    }

    private static void Check(SqliteConnection connection, int code)
    {
        if (code != ResultCode.Ok)
        {
            throw connection.Failed(code);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Order(nint state, int length, byte* text, int otherLength, byte* other)
    {
        try
        {
            return DecimalText.Compare(
                new ReadOnlySpan<byte>(text, length),
                new ReadOnlySpan<byte>(other, otherLength)
            );
        }
        catch (Exception exception)
        {
            return CallbackGuard.Fail(exception, 0);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* values)
    {
        try
        {
            var slot = (Slot*)MeteredFunctions.UserDataOf(context);
            slot->Me.Compute(slot->Operation, context, count, values);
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
            var slot = (Slot*)MeteredFunctions.UserDataOf(context);
            slot->Me.Collect(slot->Operation, context, values[0]);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void End(nint context)
    {
        try
        {
            var slot = (Slot*)MeteredFunctions.UserDataOf(context);
            slot->Me.Conclude(slot->Operation, context);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private void Compute(DecimalOperation operation, nint context, int count, nint* values)
    {
        if (!TryRead(context, values[0], out decimal? left))
        {
            return;
        }

        decimal? right = 0;
        if (count > 1 && !TryRead(context, values[1], out right))
        {
            return;
        }

        if (
            left is not { } first
            || right is not { } second
            || (second == 0 && operation is DecimalOperation.Divide or DecimalOperation.Remainder)
        )
        {
            // A function that sets no result returns NULL.
            return;
        }

        if (operation == DecimalOperation.Compare)
        {
            _library.ResultInt64(context, decimal.Compare(first, second));
            return;
        }

        try
        {
            SetResult(
                context,
                operation switch
                {
                    DecimalOperation.Add => first + second,
                    DecimalOperation.Multiply => first * second,
                    DecimalOperation.Divide => first / second,
                    DecimalOperation.Remainder => first % second,
                    _ => -first,
                }
            );
        }
        catch (OverflowException)
        {
            Fail(context, DecimalText.TooLarge);
        }
    }

    private void Collect(DecimalOperation operation, nint context, nint value)
    {
        if (!TryRead(context, value, out decimal? read) || read is not { } number)
        {
            return;
        }

        var state = (State*)_library.AggregateContext(context, sizeof(State));
        if (state == null)
        {
            _library.ResultNoMemory(context);
            return;
        }

        try
        {
            state->Value =
                state->Count == 0
                    ? number
                    : operation switch
                    {
                        DecimalOperation.Least => decimal.Min(state->Value, number),
                        DecimalOperation.Greatest => decimal.Max(state->Value, number),
                        _ => state->Value + number,
                    };
            state->Count++;
        }
        catch (OverflowException)
        {
            Fail(context, DecimalText.TooLarge);
        }
    }

    private void Conclude(DecimalOperation operation, nint context)
    {
        // With size 0, SQLite does not allocate a context if there were no values.
        var state = (State*)_library.AggregateContext(context, 0);
        if (state != null && state->Count > 0)
        {
            SetResult(context, operation == DecimalOperation.Average ? state->Value / state->Count : state->Value);
        }
    }

    // Returns false after reporting an error to SQLite.
    private bool TryRead(nint context, nint value, out decimal? number)
    {
        number = null;
        int type = _library.ValueType(value);
        if (type == Null)
        {
            return true;
        }

        ReadOnlySpan<byte> text = default;
        if (type != Integer)
        {
            byte* start = _library.ValueText(value);
            text = new ReadOnlySpan<byte>(start, start == null ? 0 : _library.ValueBytes(value));
            int end = text.IndexOf((byte)0);
            text = end < 0 ? text : text[..end];
        }

        if (!_meter.TryPay(StepsPerCall + (text.Length / BytesPerStep)))
        {
            Fail(context, _meter.Errors.DecimalsOverBudget);
            return false;
        }

        if (type == Integer)
        {
            number = _library.ValueInt64(value);
            return true;
        }

        if (!DecimalText.TryParse(text, out decimal read))
        {
            Fail(context, DecimalText.WhyNot(text));
            return false;
        }

        number = read;
        return true;
    }

    private void SetResult(nint context, decimal value)
    {
        byte* text = stackalloc byte[DecimalText.BytesMax];
        int length = DecimalText.Write(value, new Span<byte>(text, DecimalText.BytesMax));
        _library.ResultText(context, text, length, SqliteLibrary.Transient);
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
    private readonly struct Slot(nint owner, DecimalOperation operation)
    {
        internal DecimalOperation Operation { get; } = operation;

        internal DecimalFunctions Me => (DecimalFunctions)GCHandle.FromIntPtr(owner).Target!;
    }

    // The aggregate context, which SQLite allocates and zeroes.
    private struct State
    {
        internal decimal Value;
        internal long Count;
    }
}
