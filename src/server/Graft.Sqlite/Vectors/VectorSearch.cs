#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>libSQL's vector functions and <see cref="NearestTable"/> on one connection.</summary>
/// <remarks>Dispose this object after the connection's last statement. No exception escapes a callback.</remarks>
internal sealed unsafe class VectorSearch : IDisposable
{
    internal const int IntegerValue = 1;
    internal const int RealValue = 2;
    internal const int TextValue = 3;
    internal const int BlobValue = 4;
    internal const int NullValue = 5;

    // SQLITE_UTF8, SQLITE_DETERMINISTIC and SQLITE_INNOCUOUS. SQLite evaluates a deterministic function of constants
    // and parameters once per statement.
    private const int Flags = 1 | 0x800 | 0x200000;

    // The costs in a write, in steps.
    private const int BlobBytesPerStep = 256;
    private const int TextBytesPerStep = 32;
    private const int StepsPerFormattedElement = 4;

    private static readonly (string Name, int Arguments, Operation Operation, VectorType Type)[] Functions =
    [
        ("vector32", 1, Operation.Convert, VectorType.Float32),
        ("vector64", 1, Operation.Convert, VectorType.Float64),
        ("vector1bit", 1, Operation.Convert, VectorType.Bit),
        ("vector8", 1, Operation.Convert, VectorType.Float8),
        ("vector16", 1, Operation.Convert, VectorType.Float16),
        ("vectorb16", 1, Operation.Convert, VectorType.BFloat16),
        ("vector", 1, Operation.Convert, VectorType.Float32),
        ("vector_extract", 1, Operation.Extract, default),
        ("vector_distance_cos", 2, Operation.Cosine, default),
        ("vector_distance_l2", 2, Operation.Euclidean, default),
        ("libsql_vector_idx", -1, Operation.Mark, default),
    ];

    // A callback receives only its context, from which any SQLite library can read the user data.
    private static SqliteLibrary? _anyLibrary;

    private readonly SqliteLibrary _library;
    private readonly Slot* _slots;
    private GCHandle _self;

    /// <summary>Registers the functions and the table.</summary>
    /// <exception cref="SqliteException">SQLite rejected a registration.</exception>
    internal VectorSearch(SqliteConnection connection)
    {
        (Connection, _library) = (connection, connection.Library);
        _anyLibrary ??= _library;
        _slots = (Slot*)NativeMemory.Alloc((nuint)(Functions.Length * sizeof(Slot)));
        _self = GCHandle.Alloc(this);
        try
        {
            for (int i = 0; i < Functions.Length; i++)
            {
                _slots[i] = new Slot(GCHandle.ToIntPtr(_self), i);
                Register(i);
            }

            NearestTable.Register(this);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    private enum Operation
    {
        Convert,
        Extract,
        Cosine,
        Euclidean,
        Mark,
    }

    internal SqliteConnection Connection { get; }

    /// <summary>
    /// Returns the reason that the client may not read a table, or null if it may. Unset if there are no accounts.
    /// </summary>
    internal Func<string, string?>? WhyNotRead { get; init; }

    /// <summary>
    /// Charges steps to a write's budget, and returns false if the budget is exceeded. Unset for queries, which have a
    /// timeout.
    /// </summary>
    internal Func<long, bool>? TryPay { get; init; }

    /// <summary>The client's running write; null while vector indexes accept every value.</summary>
    internal SqliteStatement? Write { get; set; }

    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
            NativeMemory.Free(_slots);
        }
    }

    /// <summary>Whether the name is that of a vector function.</summary>
    internal static bool IsFunction(string name) =>
        Array.Exists(Functions, each => each.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the name of the function that creates vectors of a type.</summary>
    internal static string ConstructorOf(VectorType type) => Array.Find(Functions, each => each.Type == type).Name;

    /// <summary>Evaluates a call of <c>replace</c> if it is the expression of a <see cref="VectorIndex"/>.</summary>
    /// <returns>False for any other call. Otherwise the result is NULL, or an error for an invalid vector.</returns>
    internal bool TryCheckIndexed(nint context, nint* values)
    {
        if (
            _library.ValueType(values[0]) != NullValue
            || _library.ValueType(values[1]) != TextValue
            || VectorIndex.ParseLabel(BytesOf(values[1], TextValue)) is not var (column, _)
        )
        {
            return false;
        }

        try
        {
            if (Write is not null && _library.ValueType(values[2]) != NullValue)
            {
                column.Check(Read(values[2]), "insert");
            }
        }
        catch (SqliteException invalid)
        {
            // SQLite also evaluates the expression to remove a row. A restored file may contain an invalid vector, and
            // deleting its row must be possible.
            var tokens = new SqlTokens(isExact: true);
            tokens.Read(Write!.Sql);
            if (!tokens.Is(Write.Sql, 0, "DELETE"u8))
            {
                Fail(context, invalid);
            }
        }

        return true;
    }

    /// <summary>Reads a blob without copying it, or parses text.</summary>
    /// <param name="value">A <c>sqlite3_value</c>.</param>
    /// <param name="typeOfText">The type to which text is converted.</param>
    /// <exception cref="SqliteException">The value isn't a vector.</exception>
    internal VectorBlob Read(nint value, VectorType typeOfText = VectorType.Float32)
    {
        int type = _library.ValueType(value);
        if (type is not (TextValue or BlobValue))
        {
            string name = type switch
            {
                IntegerValue => "INTEGER",
                RealValue => "FLOAT",
                _ => "NULL",
            };
            string hint = type == NullValue ? "; exclude rows without a vector with IS NOT NULL" : "";
            throw VectorErrors.Of($"vector: unexpected value type: got {name}, expected TEXT or BLOB{hint}");
        }

        ReadOnlySpan<byte> bytes = BytesOf(value, type);
        Pay(1 + (bytes.Length / (type == TextValue ? TextBytesPerStep : BlobBytesPerStep)));
        return VectorBlob.Read(type == TextValue ? VectorText.Parse(bytes, typeOfText) : bytes);
    }

    /// <summary>Returns the bytes of a string or blob, which are valid until the value changes.</summary>
    internal ReadOnlySpan<byte> BytesOf(nint value, int type)
    {
        byte* bytes = type == TextValue ? _library.ValueText(value) : _library.ValueBlob(value);
        int length = _library.ValueBytes(value);
        return bytes != null || (type == BlobValue && length == 0)
            ? new ReadOnlySpan<byte>(bytes, length)
            : throw new SqliteException(ResultCode.NoMemory, "out of memory");
    }

    /// <summary>Sets a string or blob as the result of a function or a column.</summary>
    internal void Return(nint context, ReadOnlySpan<byte> bytes, bool isText)
    {
        // A null pointer would return NULL, so an empty value needs a valid address.
        fixed (byte* address = bytes.IsEmpty ? "\0"u8 : bytes)
        {
            (isText ? _library.ResultText : _library.ResultBlob)(
                context,
                address,
                bytes.Length,
                SqliteLibrary.Transient
            );
        }
    }

    private void Register(int function)
    {
        fixed (byte* name = SqliteLibrary.Terminated(Functions[function].Name))
        {
            int arguments = Functions[function].Arguments;
            nint slot = (nint)(_slots + function);
            int code = _library.CreateFunctionV2(Connection.Handle, name, arguments, Flags, slot, &Call, 0, 0, 0);
            if (code != ResultCode.Ok)
            {
                throw Connection.Failed(code);
            }
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* values)
    {
        try
        {
            var slot = (Slot*)_anyLibrary!.UserData(context);
            ((VectorSearch)GCHandle.FromIntPtr(slot->Owner).Target!).TryRun(slot->Function, context, count, values);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private void TryRun(int function, nint context, int count, nint* values)
    {
        try
        {
            Run(Functions[function].Operation, Functions[function].Type, context, count, values);
        }
        catch (SqliteException invalid)
        {
            Fail(context, invalid);
        }
    }

    private void Run(Operation operation, VectorType type, nint context, int count, nint* values)
    {
        switch (operation)
        {
            case Operation.Cosine or Operation.Euclidean:
                float distance = VectorDistance.Between(
                    ReadOperand(context, values, 0),
                    ReadOperand(context, values, 1),
                    isEuclidean: operation == Operation.Euclidean,
                    isPortable: !Connection.IsQueryOnly
                );
                _library.ResultDouble(context, distance);
                break;
            case Operation.Convert:
                VectorBlob vector = Read(values[0], type == VectorType.Float64 ? type : VectorType.Float32);
                vector.EnsureFinite();

                // The type byte of a 32-bit vector is optional, and results omit it.
                ReadOnlySpan<byte> converted =
                    vector.Type != type ? VectorBlob.Encode(vector.ToDoubles(), type)
                    : type == VectorType.Float32 ? vector.Bytes[..(vector.Dimensions * sizeof(float))]
                    : vector.Bytes;
                Pay(vector.Type == type ? 0 : vector.Dimensions / 8);
                Return(context, converted, isText: false);
                break;
            case Operation.Extract:
                double[] elements = Read(values[0]).ToDoubles();
                Pay(StepsPerFormattedElement * elements.Length);
                Return(context, VectorText.Format(elements), isText: true);
                break;
            case Operation.Mark when count > 0:
                _library.ResultValue(context, values[0]);
                break;
        }
    }

    // Parses a constant or a parameter only for the first row: SQLite keeps auxiliary data while the argument is
    // unchanged (https://sqlite.org/c3ref/get_auxdata.html). The data is the blob's length, followed by the blob.
    private VectorBlob ReadOperand(nint context, nint* values, int position)
    {
        if (_library.GetAuxiliary(context, position) is var kept && kept != null)
        {
            return VectorBlob.Read(new ReadOnlySpan<byte>(kept + sizeof(long), *(int*)kept));
        }

        VectorBlob vector = Read(values[position]);
        if (_library.ValueType(values[position]) == TextValue)
        {
            byte* copy = _library.Allocate(sizeof(long) + vector.Bytes.Length);
            if (copy != null)
            {
                *(int*)copy = vector.Bytes.Length;
                vector.Bytes.CopyTo(new Span<byte>(copy + sizeof(long), vector.Bytes.Length));
                _library.SetAuxiliary(context, position, copy, _library.Free);
            }
        }

        return vector;
    }

    private void Pay(long steps)
    {
        if (TryPay?.Invoke(steps) == false)
        {
            throw VectorErrors.Of("vector: the request has exceeded its step budget");
        }
    }

    private void Fail(nint context, SqliteException error)
    {
        if (error.Code == ResultCode.NoMemory)
        {
            _library.ResultNoMemory(context);
            return;
        }

        fixed (byte* message = SqliteLibrary.Terminated(error.Message))
        {
            _library.ResultError(context, message, -1);
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Slot(nint Owner, int Function);
}
