#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Replaces <c>fts5_locale</c> on the writer, so that the function's random header is never stored in a table.
/// </summary>
/// <remarks>
/// The function returns a header that FTS5 generates randomly for each connection, followed by the locale, a zero byte
/// and the text (fts5LocaleFunc in SQLite's fts5_main.c). The authorizer accepts a call only where FTS5 removes the
/// header again. But SQLite does not report calls in column defaults to the authorizer, nor calls in constraints that
/// are already in the schema, so this class catches those calls when they run.
/// </remarks>
internal sealed unsafe class LocaleFunction : IDisposable
{
    // The flags that FTS5 registers the function with: SQLITE_UTF8, SQLITE_SUBTYPE, SQLITE_INNOCUOUS and
    // SQLITE_RESULT_SUBTYPE.
    private const int Flags = 1 | 0x100000 | 0x200000 | 0x1000000;

    private static readonly byte[] Refusal = Encoding.UTF8.GetBytes(SqlErrors.Standard.LocaleNotAllowed);

    private readonly SqliteLibrary _library;
    private readonly WriteAuthorizer _authorizer;
    private readonly bool _rejectsOtherCalls;
    private readonly byte[] _header;
    private GCHandle _self;

    private LocaleFunction(SqliteConnection connection, WriteAuthorizer authorizer, SqlRules rules, byte[] header)
    {
        (_library, _authorizer, _header) = (connection.Library, authorizer, header);
        _rejectsOtherCalls = rules.RestrictsLocales;
        _self = GCHandle.Alloc(this);
        fixed (byte* name = "fts5_locale\0"u8)
        {
            int code = _library.CreateFunctionV2(
                connection.Handle,
                name,
                2,
                Flags,
                GCHandle.ToIntPtr(_self),
                &Call,
                0,
                0,
                0
            );
            if (code != ResultCode.Ok)
            {
                _self.Free();
                throw connection.Failed(code);
            }
        }
    }

    /// <summary>Replaces the function on a connection.</summary>
    /// <returns>Null if the library has no such function, or the rule set allows it everywhere.</returns>
    /// <exception cref="SqliteException">SQLite reported an error.</exception>
    internal static LocaleFunction? Replace(SqliteConnection connection, WriteAuthorizer authorizer, SqlRules rules) =>
        rules.KeepsLocalesInIndexes && ReadHeader(connection) is { } header
            ? new LocaleFunction(connection, authorizer, rules, header)
            : null;

    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
        }
    }

    private static byte[]? ReadHeader(SqliteConnection connection)
    {
        ReadOnlySpan<byte> sql = "SELECT fts5_locale('x', '')"u8;
        int code = connection.TryPrepare(sql, keep: false, out SqliteStatement? call, out _);
        using (call)
        {
            return code == ResultCode.Error ? null
                : call is not null && call.StepOrThrow() ? call.Bytes(0)[..^"x\0"u8.Length].ToArray()
                : throw connection.Failed(code);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* values)
    {
        try
        {
            var function = (LocaleFunction)GCHandle.FromIntPtr(MeteredFunctions.UserDataOf(context)).Target!;
            function.Evaluate(context, values[0], values[1]);
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private void Evaluate(nint context, nint localeValue, nint textValue)
    {
        bool isAuthorized = _authorizer.AllowsLocale;
        if (!isAuthorized && _rejectsOtherCalls)
        {
            fixed (byte* message = Refusal)
            {
                _library.ResultError(context, message, Refusal.Length);
            }

            return;
        }

        ReadOnlySpan<byte> locale = _library.BytesOf(localeValue);
        byte* start = _library.ValueText(textValue);
        ReadOnlySpan<byte> text = _library.BytesOf(textValue);
        if (locale is [] or [0, ..])
        {
            _library.ResultText(context, start, text.Length, SqliteLibrary.Transient);
            return;
        }

        // Clusters on SQL rule set 3 have acknowledged writes with calls that the authorizer never saw, so those writes
        // must still succeed. Such calls get an all-zero header, which is the same on every node.
        byte[] header = isAuthorized ? _header : new byte[_header.Length];
        byte[] result = [.. header, .. locale, 0, .. text];
        fixed (byte* bytes = result)
        {
            _library.ResultBlob(context, bytes, result.Length, SqliteLibrary.Transient);
        }
    }
}
