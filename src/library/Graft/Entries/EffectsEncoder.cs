using Graft.Consensus;

namespace Graft;

/// <summary>
/// Encodes the last entries of an execution: any overflow parts, and then the final entry (docs/internals/effects.md).
/// </summary>
/// <remarks>
/// The command is always in the final entry, so that tools can show the command without joining entries. The effects
/// and the result move to overflow parts if they don't fit beside the command.
/// </remarks>
internal readonly struct EffectsEncoder
{
    /// <summary>
    /// The size of the largest result that an entry carries and a session keeps, unless
    /// <see cref="Execution.RetainsResult"/> is set.
    /// </summary>
    internal const int ResultBytesMax = 256 << 10;

    /// <summary>The same size while the sessions have no memory for more results.</summary>
    internal const int SmallResultBytesMax = 4 << 10;

    private readonly EffectsHeader _header;
    private readonly ReadOnlyMemory<byte> _effects;
    private readonly ReadOnlyMemory<byte> _result;
    private readonly ReadOnlyMemory<byte> _command;
    private readonly bool _isNumbered;
    private readonly int _partBytes;

    /// <param name="id">The execution.</param>
    /// <param name="base">The execution on whose effects this execution builds.</param>
    /// <param name="confirmed">The last execution that the leader had applied before this execution.</param>
    /// <param name="parts">The number of parts that <see cref="Execution.Parts"/> produced.</param>
    /// <param name="execution">The execution's output.</param>
    /// <param name="command">The executed command.</param>
    /// <param name="isNumbered">Whether the write has a session.</param>
    /// <param name="payloadBytesMax">The maximum size of an entry's payload.</param>
    /// <param name="resultBytesMax">The size of the largest result that the entry carries.</param>
    /// <param name="requestDigest">The digest that the session stores with the result, or zero.</param>
    internal EffectsEncoder(
        ExecutionId id,
        ExecutionId @base,
        ExecutionId confirmed,
        int parts,
        in Execution execution,
        ReadOnlyMemory<byte> command,
        bool isNumbered,
        int payloadBytesMax,
        int resultBytesMax = ResultBytesMax,
        ulong requestDigest = 0
    )
    {
        bool isWhole = execution.Result.Length <= resultBytesMax || execution.RetainsResult;
        _effects = execution.Effects;
        _result = isWhole ? execution.Result : execution.BriefResult;
        _command = execution.OmitsCommand ? default : command;
        (_isNumbered, _partBytes) = (isNumbered, payloadBytesMax - EffectsPart.Overhead);

        int output = _effects.Length + _result.Length;
        int digestBytes = requestDigest != 0 ? sizeof(ulong) : 0;
        int room = payloadBytesMax - SizeWithBody(EffectsHeader.Size + digestBytes + _command.Length);
        bool overflows = output > room;
        Invariant.Check(room >= 0 && (!overflows || output <= EffectsHeader.OverflowBytesMax), room, output);
        Count = 1 + (overflows ? (output + _partBytes - 1) / _partBytes : 0);
        _header = new EffectsHeader(
            id,
            @base,
            confirmed,
            parts + Count - 1,
            _effects.Length,
            _result.Length,
            isWhole,
            overflows
        )
        {
            RequestDigest = requestDigest,
        };
    }

    /// <summary>The number of entries. The last is the final entry.</summary>
    internal int Count { get; }

    /// <summary>Returns the size of an entry's payload.</summary>
    internal int SizeOf(int entry) =>
        entry == Count - 1
            ? SizeWithBody(_header.CommandOffset + _command.Length)
            : EffectsPart.Overhead + Math.Min(_partBytes, _header.OutputLength - (entry * _partBytes));

    /// <summary>Writes an entry's payload.</summary>
    /// <param name="entry">The entry's position, below <see cref="Count"/>.</param>
    /// <param name="envelope">The write's envelope.</param>
    /// <param name="into">A buffer of the size that <see cref="SizeOf"/> returns.</param>
    internal void Write(int entry, in EntryEnvelope envelope, Span<byte> into)
    {
        Invariant.Check(into.Length == SizeOf(entry) && _isNumbered == (envelope.Session != 0), into.Length, envelope);
        if (entry < Count - 1)
        {
            int number = _header.Parts - (Count - 1) + entry;
            new EffectsPart(_header.Id, _header.Base, number, default) { IsOverflow = true }.Write(
                envelope.WallTicks,
                into
            );
            CopyOutput(entry * _partBytes, into[EffectsPart.Overhead..]);
            return;
        }

        Span<byte> body = (envelope with { Body = EntryBody.Effects }).WriteHeader(_isNumbered, into);
        _header.Write(body);
        CopyOutput(0, body[EffectsHeader.Size.._header.OutputEnd]);
        _command.Span.CopyTo(body[_header.CommandOffset..]);
    }

    private int SizeWithBody(int body) => EntryEnvelope.SizeOf(WriteForm.Command, _isNumbered, body);

    // Fills the buffer from the concatenation of the effects and the result.
    private void CopyOutput(int offset, Span<byte> into)
    {
        ReadOnlySpan<byte> effects = _effects.Span[Math.Min(offset, _effects.Length)..];
        effects = effects[..Math.Min(effects.Length, into.Length)];
        effects.CopyTo(into);
        Span<byte> rest = into[effects.Length..];
        _result.Span.Slice(Math.Max(0, offset - _effects.Length), rest.Length).CopyTo(rest);
    }
}
