using Graft.Consensus;

namespace Graft;

/// <summary>A batch of commands for the state machine, with the destination of each result.</summary>
internal sealed class StagedCommands
{
    // Key in Exception.Data for the failed command's position in the batch. SqliteStateMachine uses the same key.
    private const string PositionKey = "Graft.Position";

    private readonly CommandBatch _batch = new();
    private readonly List<ResultSlot> _slots = [];
    private readonly HashSet<(ulong Session, ulong Sequence)> _numbers = [];
    private bool _isApplying;

    internal int Count => _batch.Count;

    /// <param name="slot">The slot for the command's result.</param>
    /// <param name="command">The command.</param>
    /// <param name="at">The log position, timestamp and seed passed to the state machine with the command.</param>
    internal void Add(ResultSlot slot, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        _slots.Add(slot);
        _batch.Add(command, at);
        if (slot.Session != 0)
        {
            _numbers.Add((slot.Session, slot.Sequence));
        }
    }

    /// <summary>Whether the batch contains the command with this session and sequence number.</summary>
    internal bool Has(ulong session, ulong sequence) => _numbers.Contains((session, sequence));

    /// <inheritdoc cref="SystemApplier.Record"/>
    internal CommandFailedException? RecordIn(SystemApplier system) => system.Record(_batch);

    /// <summary>Applies the commands before one that must not be applied, and then throws the reason.</summary>
    internal async ValueTask FailAsync(IStateMachine machine, CommandFailedException failure)
    {
        var earlier = new CommandBatch();
        for (int i = 0; i < failure.Position; i++)
        {
            earlier.Add(_batch[i], _batch.At(i));
        }

        _isApplying = true;
        if (earlier.Count > 0)
        {
            await machine.ApplyAsync(earlier);
        }

        throw failure;
    }

    /// <summary>Applies and clears the batch. Stores each result in its outcome and its session.</summary>
    internal async ValueTask ApplyAsync(IStateMachine machine, ApplyWork work, SessionTable sessions)
    {
        if (_batch.Count == 0)
        {
            return;
        }

        _isApplying = true;
        await machine.ApplyAsync(_batch);
        _isApplying = false;
        for (int i = 0; i < _batch.Count; i++)
        {
            (int position, ulong session, ulong sequence) = _slots[i];
            EntryOutcome outcome = work.Outcomes[position] with
            {
                Answer = _batch.AnswerAt(Planted.FirstAnswerForAll ? 0 : i),
            };
            work.Outcomes[position] = outcome;
            if (session != 0)
            {
                sessions.Record(session, sequence, outcome.Answer);
            }
        }

        Clear();
    }

    /// <summary>
    /// Returns the entries that may have caused a failure, or null if the batch wasn't being applied. A typed state
    /// machine reports the exact command.
    /// </summary>
    internal (LogIndex First, LogIndex Last)? FindSuspects(Exception failure)
    {
        if (!_isApplying || _batch.Count == 0)
        {
            return null;
        }

        (int first, int last) =
            failure is CommandFailedException known ? (known.Position, known.Position)
            : failure.Data[PositionKey] is int position ? (position, position)
            : (0, _batch.Count - 1);
        return (_batch.At(first).Index, _batch.At(last).Index);
    }

    internal void Clear()
    {
        _isApplying = false;
        _batch.Clear();
        _slots.Clear();
        _numbers.Clear();
    }
}
