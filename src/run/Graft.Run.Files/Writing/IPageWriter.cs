namespace Graft.Run.Files;

/// <summary>The destination of a <see cref="PageLog"/>'s commands.</summary>
internal interface IPageWriter
{
    /// <summary>The maximum size of a command, in bytes.</summary>
    int CommandBytesMax { get; }

    /// <summary>Whether this node is the leader.</summary>
    bool IsLeader { get; }

    /// <summary>
    /// Commits a command only if this node is the leader. The command is neither forwarded nor held for a future
    /// leader. The bytes must not be modified afterwards.
    /// </summary>
    /// <inheritdoc cref="GraftGroup.WriteAsync" path="/exception"/>
    ValueTask<WriteResult> WriteAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation);

    /// <summary>
    /// Like <see cref="WriteAsync"/> for two commands. The second is committed only after the first, whatever the
    /// result of the first, and is rejected if the first never enters the log.
    /// </summary>
    (Task<WriteResult> First, Task<WriteResult> Second) WritePair(
        ReadOnlyMemory<byte> first,
        ReadOnlyMemory<byte> second,
        CancellationToken cancellation
    )
    {
        Task<WriteResult> written = WriteFirstAsync();
        return (written, WriteSecondAsync());

        async Task<WriteResult> WriteFirstAsync() => await WriteAsync(first, cancellation);

        async Task<WriteResult> WriteSecondAsync()
        {
            await written;
            return await WriteAsync(second, cancellation);
        }
    }

    /// <summary>
    /// Commits a command through whichever node is the leader. The bytes must not be modified afterwards.
    /// </summary>
    /// <inheritdoc cref="GraftGroup.WriteAsync" path="/exception"/>
    ValueTask<WriteResult> ForwardAsync(ReadOnlyMemory<byte> command, CancellationToken cancellation);
}
