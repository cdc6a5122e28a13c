using System.Buffers;
using System.Globalization;
using System.Text;
using Graft.Consensus;

namespace Graft.Tests.Machines;

/// <summary>
/// An executing state machine whose state is the list of its commands. A command's result is <c>LENGTH:COMMAND</c>,
/// and a query returns the committed commands, separated by commas. <see cref="ToyExecutor"/> lists special commands.
/// </summary>
/// <remarks>
/// Effects are the text <c>POSITION:COMMAND</c>, padded with line feeds, so applying them to the wrong state throws.
/// The position <c>*</c> replaces the list with the commands that follow, and empty effects change nothing. The machine
/// also throws if the node breaks the order of calls that <see cref="IExecutingStateMachine"/> promises.
/// </remarks>
/// <param name="store">The committed state. Pass the same store again to restart.</param>
internal sealed class ToyExecutingMachine(ToyStore store) : IExecutingStateMachine, IDigest, IAsyncDisposable
{
    internal const string Switch = "switch";

    private readonly ArrayBufferWriter<byte> _staged = new();
    private List<string> _items = [];

    internal ToyExecutingMachine()
        : this(new ToyStore()) { }

    public bool CanExecute { get; set; } = true;

    public long FreeBytes { get; set; } = long.MaxValue;

    public long DiskBytes { get; set; } = long.MaxValue;

    public long StateBytes { get; set; }

    public bool QueriesRunBeside => BeforeSlowCommit is not null;

    /// <summary>Delays the commit of the command <c>settings</c> until the returned task completes.</summary>
    internal Func<Task>? BeforeSlowCommit { get; set; }

    /// <summary>Delays the opening of an executor until the returned task completes.</summary>
    internal Func<Task>? BeforeOpen { get; set; }

    /// <summary>Whether an executor was open when the machine was disposed. Null before the disposal.</summary>
    internal bool? WasDisposedWithExecutor { get; private set; }

    public LogIndex Durable => store.Applied.Index;

    /// <summary>The committed commands, separated by commas.</summary>
    internal string Text => string.Join(',', store.Items);

    internal int StagedParts { get; private set; }

    internal int ImagesWritten { get; private set; }

    /// <summary>The commands that this node's executors have started, in order.</summary>
    internal List<string> Executed { get; } = [];

    /// <summary>The open executor, or null.</summary>
    internal ToyExecutor? Executor { get; set; }

    internal int ExecutorsOpened { get; private set; }

    /// <summary>Runs before an executor is opened, and may throw.</summary>
    internal Action? OnOpen { get; set; }

    /// <summary>Delays the work of an executor until the returned task completes.</summary>
    internal Func<Task>? BeforeWork { get; set; }

    /// <summary>Runs at the start of each execution, and may throw.</summary>
    internal Action<string, AppliedAt>? OnExecute { get; set; }

    /// <summary>Changes the output of a command's execution.</summary>
    internal Func<string, Execution, Execution>? Amend { get; set; }

    /// <summary>
    /// Delays the staging of a part and the application of effects until the returned task completes.
    /// </summary>
    internal Func<Task>? BeforeApply { get; set; }

    /// <summary>Runs before a part is staged, and may throw.</summary>
    internal Action<int>? OnStage { get; set; }

    /// <summary>Runs before effects are applied, and may throw.</summary>
    internal Action<AppliedEffects>? OnApply { get; set; }

    /// <summary>Whether executors continue after <see cref="ICommandExecutor.Stop"/>.</summary>
    internal bool IgnoresStop { get; set; }

    internal static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public bool SwitchesToEffects(ReadOnlyMemory<byte> command) => TestCluster.Text(command) == Switch;

    public bool NeedsIndex(ReadOnlyMemory<byte> command) => command.Span.StartsWith("index"u8);

    public ValueTask<IReadOnlyList<StateRow>> OpenAsync(MachineContext context)
    {
        _items = [.. store.Items];
        return new([.. store.Rows.Select(static row => new StateRow(Convert.FromHexString(row.Key), row.Value))]);
    }

    public bool CommitsSlowly(ReadOnlySpan<byte> effects) => effects.EndsWith(":settings"u8);

    public async ValueTask<ICommandExecutor> OpenExecutorAsync(ExecutionId last, int partBytesMax)
    {
        await (BeforeOpen?.Invoke() ?? Task.CompletedTask);
        Assert.Null(Executor);
        Assert.Equal(store.Items, _items);
        OnOpen?.Invoke();
        ExecutorsOpened++;
        return Executor = new ToyExecutor(this, [.. store.Items], partBytesMax);
    }

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        Assert.Equal(0, StagedParts);
        for (int i = 0; i < batch.Count; i++)
        {
            _items.Add(TestCluster.Text(batch[i]));
            batch.Answer(i, Bytes($"{_items.Count}:{_items[^1]}"));
        }

        return ValueTask.CompletedTask;
    }

    public async ValueTask StagePartAsync(int number, ReadOnlyMemory<byte> part)
    {
        await (BeforeApply?.Invoke() ?? Task.CompletedTask);
        Assert.Equal(StagedParts, number);
        Assert.Equal(store.Items, _items);
        OnStage?.Invoke(number);
        _staged.Write(part.Span);
        StagedParts++;
    }

    public ValueTask DiscardPartsAsync()
    {
        _staged.Clear();
        StagedParts = 0;
        return ValueTask.CompletedTask;
    }

    public async ValueTask<bool> ApplyEffectsAsync(AppliedEffects effects)
    {
        await (BeforeApply?.Invoke() ?? Task.CompletedTask);
        OnApply?.Invoke(effects);
        _staged.Write(effects.Effects.Span);
        string[] fields = TestCluster.Text(_staged.WrittenMemory).TrimEnd('\n').Split(':', 2);
        await DiscardPartsAsync();
        if (fields is ["*", string items])
        {
            _items = [.. items.Split(',', StringSplitOptions.RemoveEmptyEntries)];
            return true;
        }

        if (fields is [string position, string item])
        {
            Assert.Equal(_items.Count, int.Parse(position, CultureInfo.InvariantCulture));
            _items.Add(item);
        }

        return fields is [_, "settings"];
    }

    public bool TryLeaveOpen() => BeforeSlowCommit is not null;

    public async ValueTask CommitAsync(StateCommit commit)
    {
        Assert.Equal(0, StagedParts);
        if (_items is [.., "settings"] && BeforeSlowCommit is { } delay)
        {
            await delay();
        }

        store.Commit(_items, commit);
    }

    public bool HasRoomFor(ReadOnlyMemory<byte> command, bool isDiskFull) =>
        !isDiskFull || command.Span.StartsWith("delete"u8);

    public ValueTask DisposeAsync()
    {
        WasDisposedWithExecutor = Executor is not null;
        return ValueTask.CompletedTask;
    }

    public ValueTask CheckpointAsync() => ValueTask.CompletedTask;

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        new(Bytes(Text));

    public ValueTask<IStateImage> CaptureAsync() => new(new Image(this, Bytes(Text)));

    public async ValueTask<IStateDigest?> BeginDigestAsync() => StateDigest.Of(await CaptureAsync());

    public async ValueTask RestoreAsync(Stream image)
    {
        await DiscardPartsAsync();
        using var reader = new StreamReader(image);
        _items =
        [
            .. (await reader.ReadToEndAsync(CancellationToken.None)).Split(',', StringSplitOptions.RemoveEmptyEntries),
        ];
    }

    private sealed class Image(ToyExecutingMachine machine, byte[] bytes) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation)
        {
            machine.ImagesWritten++;
            return image.WriteAsync(bytes, cancellation);
        }

        public void Dispose() { }
    }
}
