using System.Runtime.InteropServices;

namespace Graft;

/// <summary>A batch of commands for the state machine, with the destination of each result.</summary>
internal sealed class StagedCommands
{
    private readonly List<ResultSlot> _slots = [];
    private readonly HashSet<(ulong Session, ulong Sequence)> _numbers = [];

    /// <summary>The batch passed to the state machine.</summary>
    internal CommandBatch Batch { get; } = new();

    /// <summary>Whether the state machine is applying the batch.</summary>
    internal bool IsApplying { get; set; }

    /// <summary>The result slot of each command, in batch order.</summary>
    internal ReadOnlySpan<ResultSlot> Places => CollectionsMarshal.AsSpan(_slots);

    /// <param name="slot">The slot for the command's result.</param>
    /// <param name="command">The command.</param>
    /// <param name="at">The log position, timestamp and seed passed to the state machine with the command.</param>
    internal void Add(ResultSlot slot, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        _slots.Add(slot);
        Batch.Add(command, at);
        if (slot.Session != 0)
        {
            _numbers.Add((slot.Session, slot.Sequence));
        }
    }

    /// <summary>Whether the batch contains the command with this session and sequence number.</summary>
    internal bool Has(ulong session, ulong sequence) => _numbers.Contains((session, sequence));

    internal void Clear()
    {
        IsApplying = false;
        Batch.Clear();
        _slots.Clear();
        _numbers.Clear();
    }
}
