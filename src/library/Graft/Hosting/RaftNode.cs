using System.Text.Json.Serialization.Metadata;
using Graft.Consensus;

namespace Graft;

/// <summary>The application's typed interface to its replicated state machine.</summary>
/// <remarks>
/// Registered by <c>AddGraft</c>. The node starts in the background, because joining may take minutes. Calls wait for
/// startup for up to the <c>DefaultTimeout</c> option and are then rejected. Thread-safe.
/// </remarks>
/// <typeparam name="TMachine">The state machine type.</typeparam>
/// <typeparam name="TCommand">The type of the replicated commands.</typeparam>
/// <typeparam name="TResult">The type of the commands' results.</typeparam>
public sealed class RaftNode<TMachine, TCommand, TResult> : IRaftNode<TMachine, TCommand, TResult>
    where TMachine : class, IStateMachine<TCommand, TResult>
{
    private readonly ITypedCodec<TCommand, TResult> _codec;
    private readonly HostedNode _hosted;
    private readonly GroupId _id;

    // Looking up the group takes a lock and allocates. Only the default group, which is never deleted, is cached.
    private GraftGroup? _group;

    internal RaftNode(JsonTypeInfo<TCommand> commands, JsonTypeInfo<TResult> results, HostedNode hosted)
        : this(new JsonCodec<TCommand, TResult>(commands, results), hosted) { }

    internal RaftNode(ITypedCodec<TCommand, TResult> codec, HostedNode hosted, GroupId? id = null) =>
        (_codec, _hosted, _id) = (codec, hosted, id ?? GraftNode.DefaultGroup);

    /// <summary>Gets the underlying node, for untyped operations such as membership, leadership and status.</summary>
    /// <exception cref="InvalidOperationException">
    /// The node has not started yet. Await <see cref="StartedAsync"/> first.
    /// </exception>
    public GraftNode Node =>
        _hosted.Node ?? throw new InvalidOperationException("The node has not started yet. Await StartedAsync first.");

    /// <summary>Gets the group that the state machine belongs to.</summary>
    /// <exception cref="InvalidOperationException">
    /// The node has not started yet. Await <see cref="StartedAsync"/> first.
    /// </exception>
    /// <exception cref="RejectedException">This node doesn't have the group.</exception>
    public GraftGroup Group => Node.NamedGroups.FindGroup(_id) ?? throw NoSuchGroup();

    /// <inheritdoc/>
    public CancellationToken Leadership => Running?.Leadership ?? new CancellationToken(canceled: true);

    /// <inheritdoc/>
    public int ActiveVersion => Running?.ActiveVersion ?? 0;

    private GraftGroup? Running => _hosted.Node?.NamedGroups.FindGroup(_id);

    /// <summary>Waits until the node has started and, if configured to, has joined the cluster.</summary>
    /// <param name="cancellation">Cancels the wait. The node continues to start.</param>
    /// <exception cref="OperationCanceledException">
    /// The wait was canceled, or the host stopped before the node had started.
    /// </exception>
    /// <remarks>
    /// If the node cannot start, this method throws the same exceptions as
    /// <see cref="GraftNode.StartAsync(NodeOptions, Func{IStateMachine}, CancellationToken)"/>, or an
    /// <c>OptionsValidationException</c>.
    /// </remarks>
    public Task<GraftNode> StartedAsync(CancellationToken cancellation = default) => _hosted.StartedAsync(cancellation);

    /// <inheritdoc/>
    public async ValueTask<TResult> ProposeAsync(TCommand command, CancellationToken cancellation = default)
    {
        CallerContext.Leave();

        // Calling WriteAsync would allocate and resume a second async method for each command.
        byte[] bytes = _codec.WriteCommand(command);
        GraftGroup group = _group ?? await FindGroupAsync(default, cancellation);
        return _codec.ReadResult(await group.WriteCheckedAsync(bytes, default, cancellation));
    }

    /// <inheritdoc/>
    public ValueTask<WriteResult<TResult>> WriteAsync(TCommand command, CancellationToken cancellation = default) =>
        WriteAsync(command, options: default, cancellation);

    /// <inheritdoc/>
    public async ValueTask<WriteResult<TResult>> WriteAsync(
        TCommand command,
        WriteOptions options,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        byte[] bytes = _codec.WriteCommand(command);
        GraftGroup group = _group ?? await FindGroupAsync(options.Timeout, cancellation);
        WriteResult written = await group.WriteCheckedAsync(bytes, options, cancellation);
        return new WriteResult<TResult>(written.Index, _codec.ReadResult(written));
    }

    /// <inheritdoc/>
    public async ValueTask<ulong> OpenSessionAsync(TimeSpan lifetime, CancellationToken cancellation = default)
    {
        CallerContext.Leave();
        GraftGroup group = _group ?? await FindGroupAsync(default, cancellation);
        return await group.OpenSessionAsync(lifetime).AsTask().WaitAsync(cancellation);
    }

    /// <inheritdoc/>
    public async ValueTask<LogIndex> ResolveAsync(
        WriteId write,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        GraftGroup group;
        try
        {
            group = await FindGroupAsync(default, cancellation);
        }
        catch (RejectedException notStarted)
        {
            // Only the lookup was rejected. From a RejectedException, the caller would conclude that resending the
            // command is safe.
            throw new UnknownOutcomeException(
                $"The outcome of the write could not be looked up. {notStarted.Message}",
                write
            );
        }

        return (await group.ResolveAsync(write, timeout).AsTask().WaitAsync(cancellation)).Index;
    }

    /// <inheritdoc/>
    public ValueTask<T> ReadAsync<T>(
        Func<TMachine, T> read,
        ReadConsistency consistency = default,
        CancellationToken cancellation = default
    ) => ReadAsync(read, consistency, TimeSpan.Zero, cancellation);

    /// <inheritdoc/>
    public async ValueTask<T> ReadAsync<T>(
        Func<TMachine, T> read,
        ReadConsistency consistency,
        TimeSpan timeout,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(read);
        T result = default!;
        GraftGroup group = _group ?? await FindGroupAsync(timeout, cancellation);
        await group.VisitAsync(
            machine => result = read((TMachine)((TypedStateMachine<TCommand, TResult>)machine).Machine),
            consistency,
            timeout,
            cancellation
        );
        return result;
    }

    // GraftNode.Group would start an empty group for a mistyped ID, and calls would then time out.
    private async ValueTask<GraftGroup> FindGroupAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        GraftNode node = await _hosted.UntilUpWithinAsync(timeout, cancellation);
        if (_id == GraftNode.DefaultGroup)
        {
            return _group = node.Group();
        }

        if (Running is null && !node.Runtime.IsDeleted(_id))
        {
            try
            {
                await node.NamedGroups.CatchUpAsync(timeout, cancellation);
            }
            catch (ReadFailedException failed)
            {
                throw new RejectedException(failed.Reason, $"Can't check whether {_id} exists. {failed.Message}");
            }

            if (node.Runtime.ListKnownGroups().Contains(_id))
            {
                node.Runtime.FindOrCreate(_id);
            }
        }

        return Group;
    }

    private RejectedException NoSuchGroup() =>
        new(
            RejectReason.NoSuchGroup,
            Node.Runtime.IsDeleted(_id)
                ? GroupRequests.DescribeDeleted(_id)
                : $"{_id} does not exist. Create it with RaftGroups.CreateAsync."
        );
}
