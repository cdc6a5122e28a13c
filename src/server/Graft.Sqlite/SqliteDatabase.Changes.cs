using System.Runtime.CompilerServices;
using Graft.Consensus;

namespace Graft.Sqlite;

/// <content>The stream of row changes.</content>
public sealed partial class SqliteDatabase
{
    private static readonly TimeSpan ChangeWait = TimeSpan.FromSeconds(15);

    // The time for a page of changes, in addition to the wait for a change.
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Turns row changes on or off, or changes their retention, on all nodes at the same log position. Turning them off
    /// deletes the retained changes, and ends every stream.
    /// </summary>
    /// <param name="retention">The limits; null to turn row changes off.</param>
    /// <param name="options">The deadline and session.</param>
    /// <param name="cancellation">Cancels the wait. The change may still take effect.</param>
    /// <returns>The log position of the change.</returns>
    /// <exception cref="ArgumentOutOfRangeException">A limit is invalid.</exception>
    /// <exception cref="InvalidOperationException">
    /// The database must be converted first, or the SQLite library lacks the pre-update hook. Nothing was changed.
    /// </exception>
    /// <exception cref="RejectedException">The change was rejected and will not take effect.</exception>
    /// <exception cref="UnknownOutcomeException">The change may have taken effect. Retrying is safe.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async ValueTask<LogIndex> SetChangeRetentionAsync(
        ChangeRetention? retention,
        WriteOptions options = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        byte[] command = SqlWire.EncodeChangeRetention(retention);
        await RequireConversionAsync("set the retention of row changes", options.Timeout, cancellation);
        return await WriteSettingAsync(command, options, cancellation);
    }

    /// <summary>
    /// Reads committed row changes from this node, in order and without end. Turn them on with
    /// <see cref="SetChangeRetentionAsync"/> first.
    /// </summary>
    /// <remarks>
    /// The stream starts with the first call of <c>MoveNextAsync</c>, and continues through elections and other
    /// temporary failures. It reads a page only when the caller needs one, so a slow caller delays no write.
    /// </remarks>
    /// <param name="options">The tables and the start; null for all tables, from now on.</param>
    /// <param name="cancellation">Ends the stream.</param>
    /// <exception cref="ChangeStreamException">The stream can't start or continue.</exception>
    /// <exception cref="ReadFailedException">This node has stopped, was removed, or has halted.</exception>
    /// <exception cref="QueryFailedException">The database could not be read.</exception>
    /// <exception cref="OperationCanceledException">The stream was canceled.</exception>
    public IAsyncEnumerable<RowChange> ReadChangesAsync(
        ChangeStreamOptions? options = null,
        CancellationToken cancellation = default
    ) => CallerContext.DetachAsync(ReadChangesCoreAsync(options, cancellation));

    private async IAsyncEnumerable<RowChange> ReadChangesCoreAsync(
        ChangeStreamOptions? options,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        await using ChangeSubscription subscription = Subscribe(options ?? new ChangeStreamOptions());
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            IReadOnlyList<RowChange> page = [];
            try
            {
                page = await subscription.NextAsync(ChangeWait, cancellation);
            }
            catch (GraftException failure) when (IsTemporary(failure))
            {
                await Machine.Time.PauseAsync(ProposalPause, cancellation);
            }

            foreach (RowChange change in page)
            {
                yield return change;
            }
        }
    }

    /// <summary>Creates a subscription that reads from this node.</summary>
    internal ChangeSubscription Subscribe(ChangeStreamOptions options) =>
        new(options, async (query, consistency, wait, cancellation) =>
        {
            ReadOnlyMemory<byte> page = default;
            await Group.AskAsync(
                async token => page = await Machine.QueryAsync(query, token),
                wait + ChangeTimeout,
                consistency.Kind == ReadConsistencyKind.Local ? ReadConsistency.Local : consistency,
                default,
                cancellation
            );
            return page;
        });

    private static bool IsTemporary(GraftException failure) =>
        failure
            is OverloadedException
                or ReadFailedException
                {
                    Reason: RejectReason.TimedOut
                        or RejectReason.NoLeader
                        or RejectReason.NotLeader
                        or RejectReason.NoQuorum
                };
}
