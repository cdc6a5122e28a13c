using System.Globalization;

namespace Graft.Tests.Machines;

/// <summary>Executes the commands of a <see cref="ToyExecutingMachine"/> on a private copy of its list.</summary>
/// <remarks>
/// <c>switch</c> replaces the list with itself, <c>replace</c> with that one command, and both end the executor.
/// <c>large N</c> has N bytes of effects, and <c>result N</c> a result of N bytes. <c>index</c> is stored as
/// <c>index@INDEX</c>. The brief result of every command is <c>brief</c>.
/// </remarks>
internal sealed class ToyExecutor(ToyExecutingMachine machine, List<string> items, int partBytesMax) : ICommandExecutor
{
    internal bool IsStopped { get; private set; }

    public async Task RunAsync(Action work)
    {
        await (machine.BeforeWork?.Invoke() ?? Task.CompletedTask);
        work();
    }

    public Execution Execute(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at)
    {
        Assert.Same(this, machine.Executor);
        if (IsStopped && !machine.IgnoresStop)
        {
            throw new OperationCanceledException();
        }

        string text = TestCluster.Text(command);
        machine.Executed.Add(text);
        machine.OnExecute?.Invoke(text, at);
        bool isReplacement = text is ToyExecutingMachine.Switch or "replace";
        if (text == "replace")
        {
            items.Clear();
        }

        if (text != ToyExecutingMachine.Switch)
        {
            items.Add(machine.NeedsIndex(command) ? $"{text}@{at.Index.Value}" : text);
        }

        string change = isReplacement ? $"*:{string.Join(',', items)}" : $"{items.Count - 1}:{items[^1]}";
        byte[] effects = ToyExecutingMachine.Bytes(change.PadRight(SizeIn(text, "large "), '\n'));
        byte[] result = ToyExecutingMachine.Bytes($"{items.Count}:{text}".PadRight(SizeIn(text, "result ")));
        int inParts = (effects.Length - 1) / partBytesMax * partBytesMax;
        var execution = new Execution(result, "brief"u8.ToArray(), effects.AsMemory(inParts))
        {
            Parts = inParts > 0 ? new Parts(effects.AsMemory(0, inParts)) : null,
            EndsExecutor = isReplacement,
            HeldBytes = effects.Length,
        };
        return machine.Amend?.Invoke(text, execution) ?? execution;
    }

    public Execution Refuse(ExecutionId id, ReadOnlyMemory<byte> command, string message) =>
        new(ToyExecutingMachine.Bytes($"refused:{message}"), "refused"u8.ToArray(), default);

    public void Stop() => IsStopped = true;

    public ValueTask DisposeAsync()
    {
        machine.Executor = machine.Executor == this ? null : machine.Executor;
        return ValueTask.CompletedTask;
    }

    private static int SizeIn(string command, string prefix) =>
        command.StartsWith(prefix, StringComparison.Ordinal)
            ? int.Parse(command.AsSpan(prefix.Length), CultureInfo.InvariantCulture)
            : 0;

    private sealed class Parts(ReadOnlyMemory<byte> bytes) : IEffectsParts
    {
        private int _offset;

        public long BytesMax => bytes.Length;

        public int Read(Span<byte> part)
        {
            int length = Math.Min(part.Length, bytes.Length - _offset);
            bytes.Span.Slice(_offset, length).CopyTo(part);
            _offset += length;
            return length;
        }
    }
}
