namespace Graft;

/// <summary>A batch of committed commands in log order, with a slot for each command's result.</summary>
/// <remarks>
/// Batch boundaries differ between nodes, so neither results nor state may depend on them. The batch is valid until
/// <see cref="IStateMachine.ApplyAsync"/> completes, and is not thread-safe.
/// </remarks>
public sealed class CommandBatch
{
    private (ReadOnlyMemory<byte> Command, AppliedAt At)[] _commands = new (ReadOnlyMemory<byte>, AppliedAt)[16];
    private ReadOnlyMemory<byte>[] _answers = new ReadOnlyMemory<byte>[16];

    /// <summary>
    /// Gets the number of commands, which is at least one in a batch supplied by a node. Positions are zero-based.
    /// </summary>
    public int Count { get; private set; }

    /// <summary>
    /// Gets a command's bytes. The buffer is reused after the batch completes, so copy any bytes that you keep.
    /// </summary>
    /// <param name="position">The command's position. Must be less than <see cref="Count"/>.</param>
    /// <exception cref="IndexOutOfRangeException">The position is out of range.</exception>
    public ReadOnlyMemory<byte> this[int position] => _commands.AsSpan(0, Count)[position].Command;

    /// <summary>Returns a command's log position, timestamp and random seed.</summary>
    /// <param name="position">The command's position. Must be less than <see cref="Count"/>.</param>
    /// <exception cref="IndexOutOfRangeException">The position is out of range.</exception>
    public AppliedAt At(int position) => _commands.AsSpan(0, Count)[position].At;

    /// <summary>Sets a command's result. A command whose result is not set gets an empty one.</summary>
    /// <param name="position">The command's position. Must be less than <see cref="Count"/>.</param>
    /// <param name="answer">
    /// The result. The bytes are cached for as long as the caller's session may retry, so they must not be modified
    /// afterwards. A slice of the command itself is copied, because the node reuses the command's buffer.
    /// </param>
    /// <exception cref="IndexOutOfRangeException">The position is out of range.</exception>
    public void Answer(int position, ReadOnlyMemory<byte> answer) =>
        _answers[position] = this[position].Span.Overlaps(answer.Span) ? answer.ToArray() : answer;

    /// <summary>
    /// Returns a command's result, which is empty if none was set. Intended for testing a state machine; the node reads
    /// the results after the batch.
    /// </summary>
    /// <param name="position">The command's position. Must be less than <see cref="Count"/>.</param>
    /// <exception cref="IndexOutOfRangeException">The position is out of range.</exception>
    public ReadOnlyMemory<byte> AnswerAt(int position) => _answers.AsSpan(0, Count)[position];

    /// <summary>
    /// Appends a command. Intended for testing a state machine; batches supplied by a node are already complete.
    /// </summary>
    /// <param name="command">The command's bytes, which must not be modified while the batch is in use.</param>
    /// <param name="at">The command's log position, timestamp and random seed.</param>
    public void Add(ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        if (Count == _commands.Length)
        {
            Array.Resize(ref _commands, Count * 2);
            Array.Resize(ref _answers, Count * 2);
        }

        (_commands[Count], _answers[Count]) = ((command, at), default);
        Count++;
    }

    internal void Clear()
    {
        _commands.AsSpan(0, Count).Clear();
        _answers.AsSpan(0, Count).Clear();
        Count = 0;
    }
}
