using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Graft.Data;

/// <summary>
/// The exception thrown when a command fails. Has SQLite result codes, even for failures caused by the cluster.
/// </summary>
/// <remarks>
/// Outside a transaction, the command had no effect unless <see cref="IsOutcomeUnknown"/> is true or the command has
/// its own <c>BEGIN</c> or <c>COMMIT</c>. Within a transaction, SQLite's rules apply: a failed statement leaves the
/// transaction open, with the earlier statements applied.
/// </remarks>
public sealed class GraftSqlException : SqliteException
{
    /// <summary>Creates an exception, for use in an application's tests.</summary>
    /// <param name="message">The error message.</param>
    /// <param name="errorCode">SQLite's primary result code.</param>
    /// <param name="extendedErrorCode">SQLite's extended result code.</param>
    public GraftSqlException(string? message, int errorCode, int extendedErrorCode)
        : base(message, errorCode, extendedErrorCode) { }

    /// <summary>
    /// Whether a retry is safe and may succeed, as after a transaction conflict or while the cluster had no leader.
    /// Within a transaction, retry the whole transaction from its start.
    /// </summary>
    public override bool IsTransient => IsSafeToRepeat;

    /// <summary>
    /// Whether the outcome of a write could not be determined in time, or its result was lost. The write may have taken
    /// effect or may still do so.
    /// </summary>
    public bool IsOutcomeUnknown => UnknownWrite is not null;

    /// <summary>Whether the connection's named database doesn't exist or was dropped.</summary>
    public bool IsDatabaseNotFound { get; internal init; }

    /// <summary>
    /// Gets the ID of the write whose outcome is unknown, which can be passed to <c>GraftClient.ResolveAsync</c>.
    /// </summary>
    public WriteId? UnknownWrite { get; init; }

    /// <summary>
    /// Gets the zero-based index of the failed statement in the command text, or null if the failure is not specific to
    /// a statement. For a batch, the index is within <see cref="DbException.BatchCommand"/>.
    /// </summary>
    public int? StatementIndex { get; internal init; }

    /// <summary>
    /// Gets the details if the command failed because a statement changed an unexpected number of rows, and null
    /// otherwise.
    /// </summary>
    public RowCountMismatch? RowCountMismatch { get; internal init; }

    /// <inheritdoc/>
    protected override DbBatchCommand? DbBatchCommand => FailedCommand;

    internal bool IsSafeToRepeat { get; init; }

    /// <summary>The zero-based index of the failed command in its batch.</summary>
    internal int CommandIndex { get; init; }

    /// <summary>The failed command of a batch.</summary>
    internal DbBatchCommand? FailedCommand { get; set; }
}
