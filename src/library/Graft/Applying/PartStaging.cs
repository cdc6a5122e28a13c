using System.Buffers;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// Tracks the parts of one execution from its first part until its final entry. The state machine stages the ordinary
/// parts; overflow parts are joined here.
/// </summary>
/// <remarks>
/// Staging is never stored. Nothing is committed while staging is open, so a restart replays all parts from the log.
/// </remarks>
/// <param name="machine">The state machine, or null if the state machine can't apply effects.</param>
internal sealed class PartStaging(IExecutingStateMachine? machine)
{
    private ExecutionId _id;
    private int _count;
    private bool _isInMachine;
    private ArrayBufferWriter<byte>? _overflow;

    internal bool IsOpen => _count > 0;

    /// <summary>The term of the staged parts' entries.</summary>
    internal Term Term { get; private set; }

    /// <summary>The joined overflow parts.</summary>
    internal ReadOnlyMemory<byte> Overflow => _overflow?.WrittenMemory ?? default;

    /// <summary>Returns whether parts of this execution are staged.</summary>
    internal bool Holds(ExecutionId id) => IsOpen && id == _id;

    /// <summary>Returns whether a part is the next one of the open staging.</summary>
    internal bool ContinuesWith(in EffectsPart part) =>
        Holds(part.Id)
        && part.Number == _count
        && (
            part.IsOverflow ? part.Bytes.Length <= EffectsHeader.OverflowBytesMax - Overflow.Length : _overflow is null
        );

    /// <summary>Returns whether the staged parts, which belong to a final entry, are all of its parts.</summary>
    internal bool IsCompleteFor(in EffectsHeader header) =>
        header.Parts == _count && Overflow.Length == (header.Overflows ? header.OutputLength : 0);

    /// <summary>Stages the first or the next part.</summary>
    internal ValueTask AddAsync(Term term, in EffectsPart part)
    {
        (_id, _count, Term) = (part.Id, _count + 1, term);
        if (part.IsOverflow)
        {
            (_overflow ??= new()).Write(part.Bytes.Span);
            return ValueTask.CompletedTask;
        }

        _isInMachine = true;
        return machine!.StagePartAsync(part.Number, part.Bytes);
    }

    /// <summary>Discards the staged parts, if there are any.</summary>
    internal ValueTask DiscardAsync()
    {
        bool isInMachine = _isInMachine;
        Close();
        return isInMachine ? machine!.DiscardPartsAsync() : ValueTask.CompletedTask;
    }

    /// <summary>Ends the staging after the state machine has consumed or dropped the parts.</summary>
    internal void Close() => (_count, _isInMachine, _overflow) = (0, false, null);
}
