using System.Text.Json.Serialization.Metadata;
using Graft.Consensus;

namespace Graft;

/// <summary>Adapts a typed state machine to the byte-based interface.</summary>
internal sealed class TypedStateMachine<TCommand, TResult>(
    IStateMachine<TCommand, TResult> machine,
    ITypedCodec<TCommand, TResult> codec,
    Action<string>? warn = null
)
    : IStateMachine,
        IDigest,
        IMarkingGate,
        IContractSource,
        IVersionedStateMachine,
        IOptionalDeletionClassifier,
        IAsyncDisposable
{
    private const int LostNamesMax = 5;

    private readonly IRemoteQueries? _queries = machine as IRemoteQueries;

    /// <summary>Creates an adapter that serializes commands and results as JSON.</summary>
    internal TypedStateMachine(
        IStateMachine<TCommand, TResult> machine,
        JsonTypeInfo<TCommand> commands,
        JsonTypeInfo<TResult> results,
        Action<string>? warn = null
    )
        : this(machine, new JsonCodec<TCommand, TResult>(commands, results, warn), warn) =>
        RemoteQueryJson.Register(_queries, commands);

    internal IStateMachine<TCommand, TResult> Machine => machine;

    /// <summary>Whether this adapter disposes the state machine, because no service container does.</summary>
    internal bool OwnsMachine { get; set; }

    public int SupportedVersion => MachineVersion.Of(machine);

    public CommandContract? Contract => codec.Contract;

    public ValueTask DisposeAsync()
    {
        object? owned = OwnsMachine ? machine : null;
        if (owned is IAsyncDisposable disposable)
        {
            return disposable.DisposeAsync();
        }

        (owned as IDisposable)?.Dispose();
        return ValueTask.CompletedTask;
    }

    public override string ToString() => machine.ToString() ?? typeof(TCommand).Name;

    public ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command) => codec.Admit(command);

    bool IMarkingGate.RequiresMarker => codec.RequiresMarker;

    bool IMarkingGate.IsMarked(ReadOnlySpan<byte> command) => codec.IsMarked(command);

    ReadOnlyMemory<byte> IMarkingGate.Unmark(ReadOnlyMemory<byte> command) => codec.Unmark(command);

    public bool? IsDeletion(ReadOnlyMemory<byte> command) =>
        machine is IDeletionClassifier<TCommand> classifier
            ? codec.TryReadCommitted(codec.Admit(command).Span, out TCommand? read) && classifier.IsDeletion(read)
            : null;

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        if (warn is not null && codec.TakeWarning() is { } warning)
        {
            warn(warning);
        }

        for (int i = 0; i < batch.Count; i++)
        {
            try
            {
                batch.Answer(
                    i,
                    codec.TryReadCommitted(batch[i].Span, out TCommand? command)
                        ? codec.WriteResult(machine.Apply(command, batch.At(i)))
                        : TypedAnswer.NotUnderstood
                );
            }
            catch (Exception failure) when (failure is not InvariantViolationException)
            {
                throw new CommandFailedException(i, failure);
            }
        }

        return default;
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        _queries is { } queries
            ? ValueTask.FromResult(queries.Answer(query))
            : throw new NotSupportedException(
                $"{machine.GetType().Name} does not support remote queries. Implement IRemoteQueries<TQuery, "
                    + "TAnswer>, or read the state with RaftNode.ReadAsync on a node."
            );

    public ValueTask<IStateDigest?> BeginDigestAsync() =>
        machine is IDigest digested ? digested.BeginDigestAsync() : default;

    public ValueTask<IStateImage> CaptureAsync()
    {
        var saved = new MemoryStream();
        machine.Save(saved);
        return ValueTask.FromResult<IStateImage>(new Image(saved));
    }

    public ValueTask RestoreAsync(Stream image)
    {
        if (warn is null)
        {
            machine.Load(image);
            return default;
        }

        using var sampled = new SampledStream(image);
        machine.Load(sampled);
        if (FindLost(sampled.FindNames()) is { Count: > 0 } lost)
        {
            IEnumerable<string> names = lost.Order(StringComparer.Ordinal).Take(LostNamesMax);
            warn(
                $"The snapshot contains properties that {machine.GetType().Name} no longer saves: "
                    + $"'{string.Join("', '", names)}'. "
                    + "If a property was renamed, its values will be lost at the next snapshot. Stop the nodes, and "
                    + "use [JsonPropertyName] to keep the old name. See 'graft help library'."
            );
        }

        return default;
    }

    // Returns the property names that were in the loaded state but would be missing from the next snapshot.
    private HashSet<string> FindLost(HashSet<string> names)
    {
        if (names.Count > 0)
        {
            try
            {
                using var search = new MissingPropertyScanner(names);
                machine.Save(search);
            }
#pragma warning disable CA1031 // If saving fails, the next snapshot attempt reports the error.
            catch (Exception)
#pragma warning restore CA1031
            {
                names.Clear();
            }
        }

        return names;
    }

    private sealed class Image(MemoryStream saved) : IStateImage
    {
        public async ValueTask WriteAsync(Stream image, CancellationToken cancellation) =>
            await image.WriteAsync(saved.GetBuffer().AsMemory(0, (int)saved.Length), cancellation);

        public void Dispose() => saved.Dispose();
    }
}
