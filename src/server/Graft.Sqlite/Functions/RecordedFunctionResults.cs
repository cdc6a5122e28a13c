using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Graft.Sqlite;

/// <summary>
/// Records the results of functions that can differ between nodes, such as <c>pow</c> and <c>regexp</c>, in the queries
/// of an interactive transaction. The originating node computes them, and the replay at commit reads them from the
/// recorded call.
/// </summary>
/// <remarks>
/// These results never reach the stored data, because only read-only statements may use them. If a function has
/// different arguments on replay, the digest differs and the transaction conflicts.
/// </remarks>
internal sealed unsafe class RecordedFunctionResults(SqliteLibrary library) : IDisposable
{
    private const int Integer = 1;
    private const int Real = 2;
    private const int Text = 3;
    private const int Blob = 4;

    // The cost of computing, storing and sending one result.
    private const int StepsOfCall = 10;
    private const int BytesPerStep = 8;

    private readonly IncrementalHash _arguments = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly SqlByteWriter _written = new();
    private ReadOnlyMemory<byte>? _recorded;
    private bool _hasAny;
    private bool _hasFailed;

    /// <summary>Whether the active rule set supports recorded results.</summary>
    internal bool AreSupported { get; set; }

    /// <summary>Whether the running statement may use recorded results.</summary>
    internal bool IsOn { get; set; }

    /// <summary>Whether more was recorded than any step budget allows, as is possible with a time limit.</summary>
    internal bool IsFull => _written.Length > SqlRequest.StepBudgetMax;

    public void Dispose()
    {
        _arguments.Dispose();
        _written.Dispose();
    }

    /// <summary>Begins a call (one request) of an interactive transaction.</summary>
    /// <param name="recorded">
    /// The output of <see cref="Take"/> from the first run; null if this is the first run.
    /// </param>
    internal void BeginCall(ReadOnlyMemory<byte>? recorded)
    {
        _recorded = recorded;
        _written.Length = 0;
        if (_hasAny)
        {
            _arguments.GetHashAndReset(stackalloc byte[SHA256.HashSizeInBytes]);
        }

        (_hasAny, _hasFailed) = (false, false);
    }

    /// <summary>Returns the function results recorded since <see cref="BeginCall"/>.</summary>
    internal ReadOnlyMemory<byte> Take() => _written.Length == 0 ? default : _written.Written.ToArray();

    /// <summary>Combines the digest of a transaction call's result with the hash of the function arguments.</summary>
    internal UInt128 With(UInt128 digest)
    {
        if (!_hasAny)
        {
            return digest;
        }

        Span<byte> both = stackalloc byte[16 + SHA256.HashSizeInBytes + 1];
        BinaryPrimitives.WriteUInt128LittleEndian(both, digest);
        _arguments.GetCurrentHash(both[16..]);
        both[^1] = _hasFailed ? (byte)1 : (byte)0;
        return BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(both));
    }

    /// <summary>Adds a function call and its arguments to the hash.</summary>
    /// <returns>The cost of the call in steps.</returns>
    internal long HashCall(int function, int count, nint* values)
    {
        _hasAny = true;
        long bytes = 0;
        Span<byte> head = stackalloc byte[1 + sizeof(long)];
        BinaryPrimitives.WriteInt32LittleEndian(head, function);
        _arguments.AppendData(head[..sizeof(int)]);
        for (int i = 0; i < count; i++)
        {
            int type = library.ValueType(values[i]);
            int length = type is Text or Blob ? library.ValueBytes(values[i]) : 0;
            head[0] = (byte)type;
            BinaryPrimitives.WriteInt64LittleEndian(
                head[1..],
                type switch
                {
                    Integer => library.ValueInt64(values[i]),
                    Real => BitConverter.DoubleToInt64Bits(library.ValueDouble(values[i])),
                    _ => length,
                }
            );
            _arguments.AppendData(head);
            if (length > 0)
            {
                _arguments.AppendData(library.BytesOf(values[i], asText: type == Text));
                bytes += length;
            }
        }

        return StepsOfCall + (bytes / BytesPerStep);
    }

    /// <summary>On replay, sets the function's result to the recorded one.</summary>
    /// <returns>False if the result must be computed and recorded.</returns>
    internal bool TryReplay(nint context)
    {
        if (_recorded is not { } recorded)
        {
            return false;
        }

        try
        {
            var reader = new SqlByteReader(recorded);
            SqlValue value = reader.ReadValue(isParameter: false);
            _recorded = reader.Rest;
            SetResult(context, value);
        }
        catch (SqlFormatException)
        {
            _hasFailed = true;
        }

        return true;
    }

    /// <summary>
    /// Records a value and sets it as the function's result. A text value represents an error message.
    /// </summary>
    internal void Record(nint context, SqlValue value)
    {
        _written.WriteValue(value);
        SetResult(context, value);
    }

    /// <summary>Sets the function's result. A text value represents an error message.</summary>
    internal void SetResult(nint context, SqlValue value)
    {
        switch (value.Kind)
        {
            case SqlValueKind.Integer:
                library.ResultInt64(context, value.Integer);
                break;
            case SqlValueKind.Real:
                library.ResultDouble(context, value.Real);
                break;
            case SqlValueKind.Text:
                fixed (byte* message = value.Bytes.Span)
                {
                    library.ResultError(context, message, value.Bytes.Length);
                }

                break;
            default:
                break;
        }
    }
}
