#pragma warning disable CA1031 // Native callbacks pass every exception to CallbackGuard.

using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;

namespace Graft.Sqlite;

/// <summary>
/// Implements <c>regexp(pattern, input)</c>, which <c>input REGEXP pattern</c> calls, with .NET regular expressions as
/// in EF Core's SQLite provider. The function is available in queries. Calling it in a write is an error, because nodes
/// may run different .NET releases and a match has a timeout. For interactive transactions, see
/// <see cref="RecordedFunctionResults"/>.
/// </summary>
internal sealed unsafe class RegexpFunction : IDisposable
{
    private const int Utf8 = 1;
    private const int Deterministic = 0x800;
    private const int DirectOnly = 0x80000;
    private const int Null = 5;

    // This function's ID in the hash of recorded calls. A negative value cannot collide with the index of a metered
    // function.
    private const int Number = -1;

    // For some patterns, .NET stores several integers per input character.
    private const int InputBytesMax = 4 << 20;

    // This timeout is the only way to interrupt a match.
    private static readonly TimeSpan MatchTimeMax = TimeSpan.FromSeconds(1);

    private readonly SqliteLibrary _library;
    private readonly bool _isQuery;
    private readonly MeteredFunctions _functions;
    private GCHandle _self;
    private byte[] _pattern = [];
    private Regex? _expression;
    private Regex? _nonBacktracking;
    private long _longestInput;

    /// <summary>Registers the function on a connection.</summary>
    /// <param name="connection">The connection to register the function on.</param>
    /// <param name="isQuery">Whether the connection is read-only.</param>
    /// <param name="functions">The connection's metered functions.</param>
    internal RegexpFunction(SqliteConnection connection, bool isQuery, MeteredFunctions functions)
    {
        (_library, _isQuery, _functions) = (connection.Library, isQuery, functions);
        _self = GCHandle.Alloc(this);
        fixed (byte* name = "regexp\0"u8)
        {
            const int Flags = Utf8 | Deterministic | DirectOnly;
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
                throw connection.Failed(code);
            }
        }
    }

    public void Dispose()
    {
        if (_self.IsAllocated)
        {
            _self.Free();
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Call(nint context, int count, nint* values)
    {
        try
        {
            var function = (RegexpFunction)GCHandle.FromIntPtr(MeteredFunctions.UserDataOf(context)).Target!;
            SqlErrors errors = function._functions.Errors;
            string refusal = function._functions.Recorded.AreSupported
                ? errors.RegexpInWrite
                : errors.RegexpInWriteOrTransaction;
            if (!function._isQuery && !function._functions.MayCompute(context, Number, count, values, refusal))
            {
                return;
            }

            if (function._library.ValueType(values[0]) == Null || function._library.ValueType(values[1]) == Null)
            {
                function.SetResult(context, SqlValue.Null);
            }
            else
            {
                function.Match(context, function.TextOf(values[0]), function.TextOf(values[1]));
            }
        }
        catch (Exception exception)
        {
            CallbackGuard.FailFunction(exception, context);
        }
    }

    private void Match(nint context, ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> input)
    {
        if (input.Length > InputBytesMax || pattern.Length > FixedSettings.QueryPatternBytesMax)
        {
            Fail(
                context,
                _functions.Errors.RegexpInputTooLarge(InputBytesMax >> 20, FixedSettings.QueryPatternBytesMax)
            );
            return;
        }

        char[] text = ArrayPool<char>.Shared.Rent(Encoding.UTF8.GetMaxCharCount(input.Length));
        try
        {
            int length = Encoding.UTF8.GetChars(input, text);
            SetResult(
                context,
                SqlValue.FromInteger(Expression(pattern, length).IsMatch(text.AsSpan(0, length)) ? 1 : 0)
            );
        }
        catch (RegexMatchTimeoutException)
        {
            Fail(context, _functions.Errors.RegexpTimeout(MatchTimeMax.TotalSeconds));
        }
        catch (RegexParseException exception)
        {
            Fail(context, exception.Message);
        }
        catch (NotSupportedException)
        {
            Fail(context, SqlErrors.RegexpMemory);
        }
        catch (Exception failed)
        {
            // The regex engine has bugs that throw for valid patterns, and may leave its cached runner in any state.
            // The error is safe to report: only one node evaluates a match, and the others read the result from the
            // log.
            _expression = null;
            Fail(context, $"regexp can't evaluate this pattern ({failed.GetType().Name}); use a simpler pattern");
        }
        finally
        {
            ArrayPool<char>.Shared.Return(text);
        }
    }

    // Caches the last regex, because the pattern is nearly always the same as for the previous row.
    private Regex Expression(ReadOnlySpan<byte> pattern, int inputLength)
    {
        if (_expression is null || !pattern.SequenceEqual(_pattern))
        {
            _expression = new Regex(Encoding.UTF8.GetString(pattern), RegexOptions.CultureInvariant, MatchTimeMax);
            (_pattern, _longestInput, _nonBacktracking) = (pattern.ToArray(), RegexMemory.LongestInput(pattern), null);
        }

        // The non-backtracking engine finds the same matches with bounded memory, but rejects lookarounds and
        // backreferences.
        const RegexOptions Bounded = RegexOptions.CultureInvariant | RegexOptions.NonBacktracking;
        return inputLength <= _longestInput
            ? _expression
            : _nonBacktracking ??= new Regex(_expression.ToString(), Bounded, MatchTimeMax);
    }

    private ReadOnlySpan<byte> TextOf(nint value)
    {
        byte* start = _library.ValueText(value);
        var text = new ReadOnlySpan<byte>(start, start == null ? 0 : _library.ValueBytes(value));
        int end = text.IndexOf((byte)0);
        return end < 0 ? text : text[..end];
    }

    private void Fail(nint context, string message) => SetResult(context, SqlValue.FromText(message));

    // A text value represents an error message.
    private void SetResult(nint context, SqlValue value)
    {
        if (_isQuery)
        {
            _functions.Recorded.SetResult(context, value);
        }
        else
        {
            _functions.Recorded.Record(context, value);
        }
    }
}
