using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Graft.Consensus;

namespace Graft;

/// <summary>
/// An in-memory test double for endpoints and services, which runs a state machine without a cluster, disk or network.
/// </summary>
/// <remarks>
/// Commands and results are serialized as they are in a cluster, so a command that would not survive the round trip
/// is rejected here too. Every command takes effect immediately. The node acts as the leader unless configured
/// otherwise. Sessions never expire, and timeouts are ignored. Thread-safe.
/// </remarks>
/// <typeparam name="TMachine">The state machine type.</typeparam>
/// <typeparam name="TCommand">The type of the commands.</typeparam>
/// <typeparam name="TResult">The type of the commands' results.</typeparam>
public sealed class InMemoryRaftNode<TMachine, TCommand, TResult> : IRaftNode<TMachine, TCommand, TResult>
    where TMachine : class, IStateMachine<TCommand, TResult>
{
    private readonly Lock _gate = new();
    private readonly TMachine _machine;
    private readonly ITypedCodec<TCommand, TResult> _codec;
    private readonly Dictionary<ulong, Dictionary<ulong, WriteResult>> _sessions = [];
    private DateTimeOffset _last;
    private ulong _index;

    /// <summary>
    /// Creates a node for a state machine, with the JSON settings that <c>AddGraft</c> uses by default.
    /// </summary>
    /// <param name="machine">The state machine.</param>
    [RequiresUnreferencedCode("Uses reflection-based JSON. In a trimmed application, use the JsonTypeInfo overload.")]
    [RequiresDynamicCode("Uses reflection-based JSON. In a Native AOT application, use the JsonTypeInfo overload.")]
    public InMemoryRaftNode(TMachine machine)
        : this(
            machine,
            JsonSerializerOptions.Web.GetTypeInfo<TCommand>(),
            JsonSerializerOptions.Web.GetTypeInfo<TResult>()
        ) { }

    /// <summary>Creates a node for a state machine, with the given JSON metadata.</summary>
    /// <param name="machine">The state machine.</param>
    /// <param name="commands">The JSON metadata for commands.</param>
    /// <param name="results">The JSON metadata for results.</param>
    public InMemoryRaftNode(TMachine machine, JsonTypeInfo<TCommand> commands, JsonTypeInfo<TResult> results)
    {
        ArgumentNullException.ThrowIfNull(machine);
        ArgumentNullException.ThrowIfNull(commands);
        ArgumentNullException.ThrowIfNull(results);
        _machine = machine;
        ActiveVersion = MachineVersion.Of(machine);
        _codec = new JsonCodec<TCommand, TResult>(commands, results);
    }

    /// <summary>Creates a node for a state machine, with the given serializers.</summary>
    /// <param name="machine">The state machine.</param>
    /// <param name="commands">The serializer for commands.</param>
    /// <param name="results">The serializer for results.</param>
    public InMemoryRaftNode(TMachine machine, IGraftSerializer<TCommand> commands, IGraftSerializer<TResult> results)
    {
        ArgumentNullException.ThrowIfNull(machine);
        ArgumentNullException.ThrowIfNull(commands);
        ArgumentNullException.ThrowIfNull(results);
        _machine = machine;
        ActiveVersion = MachineVersion.Of(machine);
        _codec = new SerializerCodec<TCommand, TResult>(commands, results);
    }

    /// <summary>
    /// Gets or sets the leadership token. The node acts as the leader as long as the token is not canceled.
    /// </summary>
    public CancellationToken Leadership { get; set; }

    /// <summary>
    /// Gets or sets the version with which commands are applied (<see cref="AppliedAt.Version"/>). The default is the
    /// state machine's <see cref="IVersionedStateMachine.SupportedVersion"/>.
    /// </summary>
    public int ActiveVersion { get; set; }

    /// <summary>Gets the clock for <see cref="AppliedAt.Time"/>. The default is the system clock.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// Gets or sets an exception with which every call fails, for testing error handling. While this property is set,
    /// commands have no effect.
    /// </summary>
    public GraftException? Failure { get; set; }

    /// <inheritdoc/>
    public async ValueTask<TResult> ProposeAsync(TCommand command, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        return (await WriteAsync(command, cancellation)).Answer;
    }

    /// <inheritdoc/>
    public ValueTask<WriteResult<TResult>> WriteAsync(TCommand command, CancellationToken cancellation = default) =>
        WriteAsync(command, options: default, cancellation);

    /// <inheritdoc/>
    public ValueTask<WriteResult<TResult>> WriteAsync(
        TCommand command,
        WriteOptions options,
        CancellationToken cancellation = default
    )
    {
        cancellation.ThrowIfCancellationRequested();
        byte[] bytes = _codec.WriteCommand(command);
        ThrowFailure();
        lock (_gate)
        {
            Dictionary<ulong, WriteResult>? results = null;
            if (options.Session != 0 && !_sessions.TryGetValue(options.Session, out results))
            {
                throw new SessionExpiredException(new WriteId(default, options.Session, options.Sequence));
            }

            if (results is null || !results.TryGetValue(options.Sequence, out WriteResult written))
            {
                Invariant.Check(_codec.TryReadCommitted(bytes, out TCommand? read), bytes.Length, _index);
                DateTimeOffset now = Time.GetUtcNow();
                _last = now > _last ? now : _last;
                var at = new AppliedAt(new LogIndex(++_index), _last, Seed: _index) { Version = ActiveVersion };
                written = new WriteResult(at.Index, _codec.WriteResult(_machine.Apply(read, at)));
                results?.Add(options.Sequence, written);
            }

            return new(new WriteResult<TResult>(written.Index, _codec.ReadResult(written)));
        }
    }

    /// <inheritdoc/>
    public ValueTask<ulong> OpenSessionAsync(TimeSpan lifetime, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(lifetime, TimeSpan.Zero);
        cancellation.ThrowIfCancellationRequested();
        ThrowFailure();
        lock (_gate)
        {
            ulong session = (ulong)_sessions.Count + 1;
            _sessions.Add(session, []);
            return new(session);
        }
    }

    /// <inheritdoc/>
    public ValueTask<LogIndex> ResolveAsync(
        WriteId write,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        ThrowFailure();
        return write.Entry.Index > LogIndex.Zero && write.Entry.Index.Value <= _index
            ? new(write.Entry.Index)
            : throw new RejectedException(RejectReason.Superseded, $"{write} was not applied and never will be.");
    }

    /// <inheritdoc/>
    public ValueTask<T> ReadAsync<T>(
        Func<TMachine, T> read,
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(read);
        cancellation.ThrowIfCancellationRequested();
        ThrowFailure();
        lock (_gate)
        {
            return new(read(_machine));
        }
    }

    /// <inheritdoc/>
    public ValueTask<T> ReadAsync<T>(
        Func<TMachine, T> read,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation = default
    ) => ReadAsync(read, consistency, cancellation);

    private void ThrowFailure()
    {
        if (Failure is { } failure)
        {
            throw failure;
        }
    }
}
