#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>The SQL functions <c>uuid4</c>, <c>gen_random_uuid</c> and <c>uuid7</c> of one connection.</summary>
internal sealed unsafe class UuidFunctions : IDisposable
{
    internal const string NeedsEffects =
        "UUID functions in writes and transactions require effects replication; switch the cluster with "
        + "'graft configuration set replication=effects'";

    // SQLITE_UTF8 and SQLITE_INNOCUOUS. Without SQLITE_DETERMINISTIC, indexes and generated columns reject them.
    private const int Flags = 0x200001;
    private const int TextBytes = 36;

    private static readonly string[] Names = ["uuid4", "gen_random_uuid", "uuid7"];

    // Any library can read the user data of a callback's context.
    private static SqliteLibrary? _anyLibrary;

    private readonly SqliteLibrary _library;
    private readonly TimeProvider _clock;
    private GCHandle _self;

    /// <summary>Registers the functions.</summary>
    /// <exception cref="SqliteException">SQLite rejected a registration.</exception>
    internal UuidFunctions(SqliteConnection connection, TimeProvider? clock = null)
    {
#pragma warning disable RS0030 // For scripts that run outside a node.
        (_library, _clock) = (connection.Library, clock ?? TimeProvider.System);
#pragma warning restore RS0030
        _anyLibrary ??= _library;
        _self = GCHandle.Alloc(this);
        foreach (string name in Names)
        {
            delegate* unmanaged[Cdecl]<nint, int, nint*, void> call = name is "uuid7" ? &Version7 : &Version4;
            fixed (byte* text = SqliteLibrary.Terminated(name))
            {
                int code = _library.CreateFunctionV2(connection.Handle, text, 0, Flags, (nint)_self, call, 0, 0, 0);
                if (code != ResultCode.Ok)
                {
                    Dispose();
                    throw connection.Failed(code);
                }
            }
        }
    }

    internal UuidGenerator Generator { get; set; } = new(new UuidSeed());

    /// <summary>The seed of the command that is being executed, which its effects record.</summary>
    internal UuidSeed? CommandSeed { get; set; }

    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
        }
    }

    /// <summary>Restarts the generator for an attempt at a write, or at a transaction that has its own seed.</summary>
    internal void BeginEntry(UuidSeed? seed) => Generator = new UuidGenerator(seed ?? CommandSeed ?? new UuidSeed());

    internal static bool IsFunction(string? name) => Names.Contains(name, StringComparer.OrdinalIgnoreCase);

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Version4(nint context, int count, nint* values)
    {
        try
        {
            Generate(context, hasTime: false);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Version7(nint context, int count, nint* values)
    {
        try
        {
            Generate(context, hasTime: true);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private static void Generate(nint context, bool hasTime)
    {
        var self = (UuidFunctions)GCHandle.FromIntPtr(_anyLibrary!.UserData(context)).Target!;
        UuidGenerator generator = self.Generator;
        Guid uuid = hasTime ? generator.NextVersion7(self._clock.GetUtcNow()) : generator.NextVersion4();
        self.Generator = generator;
        byte* text = stackalloc byte[TextBytes];
        _ = uuid.TryFormat(new Span<byte>(text, TextBytes), out int length);
        self._library.ResultText(context, text, length, SqliteLibrary.Transient);
    }
}
