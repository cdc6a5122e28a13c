using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>
/// Makes a plain SQLite connection use an entry's random numbers and count changes from the start of the entry. All
/// other functions remain SQLite's own.
/// </summary>
internal sealed unsafe class PlainChance
{
    private const int Utf8AndInnocuous = 1 | 0x200000;

    // The native callbacks are static and receive only SQLite's context, so track the instance per thread.
    [ThreadStatic]
    private static PlainChance? _running;

    private readonly SqliteConnection _connection;
    private EntryRandom _random;
    private int _changesBefore;

    internal PlainChance(SqliteConnection connection)
    {
        _connection = connection;
        Register("random"u8, 0, &Random);
        Register("randomblob"u8, 1, &RandomBlob);
        Register("total_changes"u8, 0, &TotalChanges);
    }

    /// <summary>Begins an entry. Subsequent statements on this thread belong to it.</summary>
    internal void Begin(ulong seed)
    {
        _running = this;
        _random = new EntryRandom(seed);
        _changesBefore = _connection.Library.TotalChanges(_connection.Handle);
        _connection.Library.SetLastInsertRowId(_connection.Handle, 0);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Random(nint context, int count, nint* values) =>
        _running!._connection.Library.ResultInt64(context, unchecked((long)_running._random.Next()));

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void RandomBlob(nint context, int count, nint* values)
    {
        SqliteLibrary library = _running!._connection.Library;
        long wanted = Math.Max(1, library.ValueInt64(values[0]));
        if (wanted > FixedSettings.ValueBytesMax)
        {
            library.ResultTooBig(context);
            return;
        }

        byte[] bytes = new byte[wanted];
        _running._random.Fill(bytes);
        fixed (byte* start = bytes)
        {
            library.ResultBlob(context, start, bytes.Length, SqliteLibrary.Transient);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void TotalChanges(nint context, int count, nint* values)
    {
        SqliteLibrary library = _running!._connection.Library;
        int changes = library.TotalChanges(_running._connection.Handle) - _running._changesBefore;
        library.ResultInt64(context, changes);
    }

    private void Register(
        ReadOnlySpan<byte> name,
        int arguments,
        delegate* unmanaged[Cdecl]<nint, int, nint*, void> function
    )
    {
        fixed (byte* text = name)
        {
            int code = _connection.Library.CreateFunctionV2(
                _connection.Handle,
                text,
                arguments,
                Utf8AndInnocuous,
                0,
                function,
                0,
                0,
                0
            );
            if (code != ResultCode.Ok)
            {
                throw _connection.Failed(code);
            }
        }
    }
}
