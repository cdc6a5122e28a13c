#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>
/// Registers the SQL functions that Django's SQLite backend implements in Python
/// (django/db/backends/sqlite3/_functions.py), for the backend <c>graft.django</c>.
/// </summary>
/// <remarks>
/// Each result depends only on the arguments, so indexes and constraints may call the functions. The results must
/// therefore never change within a rule set. Names that start with <c>django_</c> are those of existing schemas. The
/// others have the prefix <c>graft_</c>, because extensions define names such as <c>md5</c> and <c>reverse</c>.
/// </remarks>
internal static unsafe class DjangoFunctions
{
    // SQLITE_UTF8, SQLITE_DETERMINISTIC and SQLITE_INNOCUOUS.
    private const int Flags = 1 | 0x800 | 0x200000;

    private static readonly Definition[] All =
    [
        new("django_date_extract", 2, DjangoDates.Extract),
        new("django_datetime_extract", 4, DjangoDates.Extract),
        new("django_time_extract", 2, DjangoDates.ExtractFromTime),
        new("django_date_trunc", 4, DjangoDates.TruncateToDate),
        new("django_datetime_trunc", 4, DjangoDates.Truncate),
        new("django_time_trunc", 4, DjangoDates.TruncateToTime),
        new("django_datetime_cast_date", 3, DjangoDates.CastToDate),
        new("django_datetime_cast_time", 3, DjangoDates.CastToTime),
        new("django_time_diff", 2, DjangoDurations.SubtractTimes),
        new("django_timestamp_diff", 2, DjangoDurations.SubtractTimestamps),
        new("django_format_dtdelta", 3, DjangoDurations.Combine),
        new("graft_lpad", 3, static call => DjangoText.Pad(call, padsStart: true)),
        new("graft_rpad", 3, static call => DjangoText.Pad(call, padsStart: false)),
        new("graft_repeat", 2, DjangoText.Repeat),
        new("graft_reverse", 1, DjangoText.Reverse),
#pragma warning disable CA5350, CA5351 // The statement chooses the algorithm.
        new("graft_md5", 1, static call => DjangoText.Hash(call, MD5.HashData)),
        new("graft_sha1", 1, static call => DjangoText.Hash(call, SHA1.HashData)),
#pragma warning restore CA5350, CA5351
        new("graft_sha224", 1, static call => DjangoText.Hash(call, Sha224.HashData)),
        new("graft_sha256", 1, static call => DjangoText.Hash(call, SHA256.HashData)),
        new("graft_sha384", 1, static call => DjangoText.Hash(call, SHA384.HashData)),
        new("graft_sha512", 1, static call => DjangoText.Hash(call, SHA512.HashData)),
        new("graft_bitxor", 2, Xor),
        new("graft_bit_and", 1, null, static () => new BitAggregate(static (left, right) => left & right)),
        new("graft_bit_or", 1, null, static () => new BitAggregate(static (left, right) => left | right)),
        new("graft_bit_xor", 1, null, static () => new BitAggregate(static (left, right) => left ^ right)),
        new("graft_var_pop", 1, null, static () => new VarianceAggregate(isSample: false, isDeviation: false)),
        new("graft_var_samp", 1, null, static () => new VarianceAggregate(isSample: true, isDeviation: false)),
        new("graft_stddev_pop", 1, null, static () => new VarianceAggregate(isSample: false, isDeviation: true)),
        new("graft_stddev_samp", 1, null, static () => new VarianceAggregate(isSample: true, isDeviation: true)),
    ];

    // The user data of each function: a handle of a Binding. Like the libraries, the handles are never freed.
    private static readonly ConcurrentDictionary<SqliteLibrary, nint[]> Handles = new();

    // Any library can read the user data of a callback's context.
    private static SqliteLibrary? _anyLibrary;

    internal static bool Has(string name) => Array.Exists(All, each => each.Name == name);

    /// <exception cref="SqliteException">SQLite rejected a registration.</exception>
    internal static void Register(SqliteConnection connection)
    {
        SqliteLibrary library = connection.Library;
        _anyLibrary ??= library;
        nint[] handles = Handles.GetOrAdd(library, static owner =>
            [.. All.Select(each => GCHandle.ToIntPtr(GCHandle.Alloc(new Binding(owner, each))))]
        );
        for (int i = 0; i < All.Length; i++)
        {
            bool isAggregate = All[i].Scalar is null;
            delegate* unmanaged[Cdecl]<nint, int, nint*, void> call = &Call;
            delegate* unmanaged[Cdecl]<nint, void> end = &End;
            fixed (byte* name = SqliteLibrary.Terminated(All[i].Name))
            {
                int code = library.CreateFunctionV2(
                    connection.Handle,
                    name,
                    All[i].Arguments,
                    Flags,
                    handles[i],
                    isAggregate ? null : call,
                    isAggregate ? (nint)call : 0,
                    isAggregate ? (nint)end : 0,
                    0
                );
                if (code != ResultCode.Ok)
                {
                    throw connection.Failed(code);
                }
            }
        }
    }

    private static void Xor(FunctionCall call)
    {
        if (!call.HasNull)
        {
            call.Return(call.Integer(0) ^ call.Integer(1));
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* values)
    {
        try
        {
            BindingOf(context).Run(context, count, values);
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
            BindingOf(context).Finish(context);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private static Binding BindingOf(nint context) =>
        (Binding)GCHandle.FromIntPtr(_anyLibrary!.UserData(context)).Target!;

    private sealed record Definition(
        string Name,
        int Arguments,
        Action<FunctionCall>? Scalar,
        Func<IAggregate>? NewAggregate = null
    );

    private sealed class Binding(SqliteLibrary library, Definition function)
    {
        // A call takes a few hundred nanoseconds, and one step of function cost is about 25 ns.
        private const int StepsPerCall = 10;

        internal void Run(nint context, int count, nint* values)
        {
            var call = new FunctionCall(library, context, count, values);
            try
            {
                FunctionCall.Pay(StepsPerCall);
                if (function.Scalar is { } scalar)
                {
                    scalar(call);
                }
                else if (!call.HasNull)
                {
                    AggregateOf(context).Add(call);
                }
            }
            catch (OverflowException)
            {
                call.Fail($"{function.Name}: the result is out of range");
            }
            catch (SqliteException exception) when (exception.Code == ResultCode.Error)
            {
                call.Fail($"{function.Name}: {exception.Message}");
            }
        }

        // SQLite also finalizes the aggregates of a statement that has failed or was reset.
        internal void Finish(nint context)
        {
            nint* state = (nint*)library.AggregateContext(context, 0);
            if (state != null && *state != 0)
            {
                var handle = GCHandle.FromIntPtr(*state);
                var aggregate = (IAggregate)handle.Target!;
                handle.Free();
                *state = 0;
                aggregate.Finish(new FunctionCall(library, context, 0, null));
            }
        }

        private IAggregate AggregateOf(nint context)
        {
            nint* state = (nint*)library.AggregateContext(context, sizeof(nint));
            if (state == null)
            {
                throw new SqliteException(ResultCode.NoMemory, "out of memory");
            }

            if (*state == 0)
            {
                *state = GCHandle.ToIntPtr(GCHandle.Alloc(function.NewAggregate!()));
            }

            return (IAggregate)GCHandle.FromIntPtr(*state).Target!;
        }
    }

    private sealed class BitAggregate(Func<long, long, long> combine) : IAggregate
    {
        private long? _bits;

        public void Add(FunctionCall call) =>
            _bits = _bits is { } bits ? combine(bits, call.Integer(0)) : call.Integer(0);

        public void Finish(FunctionCall call) => call.Return(_bits.GetValueOrDefault());
    }
}
