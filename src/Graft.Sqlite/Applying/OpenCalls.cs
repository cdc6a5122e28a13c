namespace Graft.Sqlite;

/// <summary>
/// The state that an <see cref="EntryExecutor"/> keeps between the calls of an interactive transaction.
/// </summary>
internal sealed class OpenCalls
{
    /// <inheritdoc cref="EntryExecutor.IsForked"/>
    internal bool IsForked { get; set; }

    /// <summary>Whether an interactive transaction is running.</summary>
    internal bool AreOpen { get; set; }

    /// <summary>The combined traits of the statements in earlier calls.</summary>
    internal StatementTraits EarlierTraits { get; set; }

    /// <summary>The number of steps that the last call took.</summary>
    internal long StepsOfLast { get; set; }

    /// <summary>Allocates rowids for new rows; null when the calls are replayed.</summary>
    internal IRowIds? Ids { get; set; }

    /// <summary>Whether the last call's result is chunked.</summary>
    internal bool IsLong { get; set; }

    /// <summary>
    /// Receives the chunks of the next call's result, if that result is chunked. If null, the chunks are discarded but
    /// still included in the digest.
    /// </summary>
    internal ResultChunks? Pieces { get; set; }

    /// <summary>Whether the space for storing chunks is exhausted.</summary>
    internal bool IsOutOfSpace { get; set; }

    /// <summary>
    /// The start of the current chunk within the running statement's result; null if the chunk began before that
    /// statement.
    /// </summary>
    internal SqlAnswerMark? ChunkStart { get; set; }

    /// <summary>The number of the running statement's rows that are in earlier chunks.</summary>
    internal long RowsEmitted { get; set; }

    /// <summary>The statements to skip. Their ordinals count across all calls.</summary>
    internal IReadOnlyList<SkippedStatement> Skipped { get; set; } = [];

    /// <summary>Whether a statement that may have written has run.</summary>
    internal bool HaveWritten { get; set; }

    /// <summary>
    /// Whether the replay is only a check. A transaction that could commit is then rolled back, and rejected with
    /// <see cref="ResultCode.Done"/>.
    /// </summary>
    internal bool IsCheck { get; set; }
}
