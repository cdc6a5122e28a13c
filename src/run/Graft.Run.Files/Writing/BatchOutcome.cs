namespace Graft.Run.Files;

/// <summary>The outcome of a <see cref="TreeBatch"/>.</summary>
/// <param name="Outcome">Whether all operations were applied.</param>
/// <param name="Position">
/// The number of operations that were applied. After a refusal, this is the position of the refused operation.
/// </param>
/// <param name="Reason">A human-readable reason why the batch was not applied completely.</param>
/// <param name="Index">The log index of the batch, or zero if the batch is not known to be in the log.</param>
internal readonly record struct BatchOutcome(PageOutcome Outcome, int Position, string Reason, ulong Index)
{
    /// <summary>Returns the <see cref="TreeEntry.Version"/> that the operation at a position assigned.</summary>
    internal ulong VersionOf(int position) => TreeEntry.VersionOf(Index, position);

    /// <summary>Whether the batch was rejected for a lack of disk space.</summary>
    internal bool IsDiskFull { get; init; }

    /// <inheritdoc cref="RejectedException.ExcessBytes"/>
    internal long ExcessBytes { get; init; }
}
