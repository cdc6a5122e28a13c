namespace Graft;

/// <summary>
/// A state machine whose commands can be executed once, on the leader. The log then carries the <em>effects</em> of
/// each execution, which are opaque to the node (docs/internals/effects.md).
/// </summary>
/// <remarks>
/// A group replicates commands until its first effects entry is applied, and only effects from then on. The methods
/// that return tasks never overlap with each other or with those of <see cref="IDiskStateMachine"/>.
/// </remarks>
internal interface IExecutingStateMachine : IDiskStateMachine
{
    /// <summary>
    /// Whether this node can execute commands. If not, the node keeps applying effects, but hands leadership over. Read
    /// from any thread.
    /// </summary>
    bool CanExecute { get; }

    /// <summary>Why <see cref="CanExecute"/> is false, and the remedy; null for a general message.</summary>
    string? WhyNotExecute => null;

    /// <summary>The native extensions that this node has, separated by commas; null if it has none.</summary>
    string? LoadedExtensions => null;

    /// <summary>The SHA-256 hash of each of those extensions' files, in hexadecimal.</summary>
    IEnumerable<(string Label, string Hash)> ExtensionFiles => [];

    /// <summary>Called once by the node that drives this state machine, before the state is opened.</summary>
    /// <param name="alarm">Reports a problem that does not halt the node to the operator, from any thread.</param>
    /// <param name="halt">Halts the node because the state has failed, from any thread. Returns immediately.</param>
    void Attach(Action<string> alarm, Action<Exception> halt) { }

    /// <summary>
    /// Whether captured images are <see cref="IFlushingImage"/>s. The node then takes a snapshot without
    /// <see cref="IDiskStateMachine.CheckpointAsync"/>, for which reads would wait.
    /// </summary>
    bool HasFlushingImages => false;

    /// <summary>
    /// Returns why this node can't switch to effects, phrased to follow the node's name; null if it can. Called from
    /// any thread.
    /// </summary>
    string? WhyNotSwitch() => null;

    /// <summary>
    /// The free space on the state's disk, or the maximum value if that is unknown. Read very frequently, from any
    /// thread, and must return immediately.
    /// </summary>
    long FreeBytes => long.MaxValue;

    /// <summary>
    /// The capacity of that disk, or the maximum value if that is unknown. Read like <see cref="FreeBytes"/>.
    /// </summary>
    long DiskBytes => long.MaxValue;

    /// <summary>
    /// Returns whether a command asks a group that still replicates commands to switch to effects. The leader passes
    /// such a command to an executor after all earlier entries have been applied. Called from any thread.
    /// </summary>
    bool SwitchesToEffects(ReadOnlyMemory<byte> command);

    /// <summary>
    /// Returns whether executing a command depends on <see cref="AppliedAt.Index"/>. For other commands, the executor
    /// receives only an estimate of the index. Called from any thread.
    /// </summary>
    bool NeedsIndex(ReadOnlyMemory<byte> command);

    /// <summary>Opens an executor on the committed state. At most one executor is open at a time.</summary>
    /// <param name="last">The last execution in that state; the default value before the switch.</param>
    /// <param name="partBytesMax">The maximum size of <see cref="Execution.Effects"/> and of each part.</param>
    ValueTask<ICommandExecutor> OpenExecutorAsync(ExecutionId last, int partBytesMax);

    /// <summary>
    /// Stages a part of large effects, invisibly to queries. The state is committed before part 0. No commit follows
    /// until <see cref="ApplyEffectsAsync"/> or <see cref="DiscardPartsAsync"/>, but queries and captures of the
    /// committed state continue. <see cref="IStateMachine.RestoreAsync"/> also discards the parts.
    /// </summary>
    /// <param name="number">The part's number, counted from zero without gaps.</param>
    /// <param name="part">The part. Valid until the call completes.</param>
    ValueTask StagePartAsync(int number, ReadOnlyMemory<byte> part);

    /// <summary>Returns whether a command is maintenance that no client is waiting for. Accepts any bytes.</summary>
    bool IsBackground(ReadOnlyMemory<byte> command) => false;

    /// <summary>The ID of a request that has kept other writes waiting for long, or null. Thread-safe.</summary>
    string? BlockingWork => null;

    /// <summary>Describes damage that all nodes share, or is null if none is known. Thread-safe.</summary>
    string? Damage => null;

    /// <summary>Reports whether other clients' writes are waiting for the current execution. Thread-safe.</summary>
    void ReportWaiters(bool hasAny) { }

    /// <summary>Discards the staged parts.</summary>
    ValueTask DiscardPartsAsync();

    /// <summary>
    /// Applies the effects of one execution, including the staged parts, to the open transaction. An exception halts
    /// the node at this entry, and nothing uncommitted is ever published.
    /// </summary>
    /// <returns>Whether the transaction must be committed before the next entry is applied.</returns>
    ValueTask<bool> ApplyEffectsAsync(AppliedEffects effects);

    /// <summary>
    /// Returns whether the commit of these effects waits for the disk. The node then commits all earlier entries first,
    /// and starts queries from any thread during that commit. Accepts any bytes.
    /// </summary>
    bool CommitsSlowly(ReadOnlySpan<byte> effects) => false;

    /// <summary>
    /// Whether the state from before the switch occupies disk space until the next snapshot. Thread-safe.
    /// </summary>
    bool KeepsReplacedState => false;
}
