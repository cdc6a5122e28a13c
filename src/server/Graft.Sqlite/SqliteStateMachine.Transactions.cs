using System.Text;

namespace Graft.Sqlite;

/// <summary><content>Interactive transactions, which stay open between requests.</content></summary>
public sealed partial class SqliteStateMachine : ILockingStateMachine
{
    private const int ExaminedBytesMax = 64 * 1024;

    private readonly HeldCommits _heldCommits = new();

    /// <summary>
    /// Gets counts of the transactions that are open on this node and of the outcomes of earlier ones. Thread-safe.
    /// </summary>
    public TransactionCounts OpenTransactions => Transactions.Count(_replica?.Transactions?.RetainedBytes ?? 0);

    /// <summary>The number of forks of the database, including idle ones that await the next transaction.</summary>
    internal int ForkCount => _replica?.Transactions?.Forks.Count ?? 0;

    /// <summary>The transactions that are open on this node.</summary>
    internal TransactionManager Transactions => _services.Transactions;

    /// <summary>Handles calls from remote clients.</summary>
    internal RemoteCalls Remote { get; }

    /// <summary>
    /// Whether a request inserts rows that could take the rowids of an open transaction on this node.
    /// </summary>
    /// <remarks>Returns false if the request is large, or has statements other than row changes.</remarks>
    internal bool MayTakeOpenIds(SqlRequest request)
    {
        if (
            _replica?.Transactions?.Ids is not { HasOpen: true } ids
            || ids.FindContested() is not { } contested
            || request.Statements.Sum(static each => (long)each.TextBytes) > ExaminedBytesMax
        )
        {
            return false;
        }

        List<string>?[] tables =
        [
            .. request.Statements.Select(static each => InsertText.FindTables(Encoding.UTF8.GetBytes(each.Sql))),
        ];
        return !tables.Contains(null) && tables.Any(each => each!.Exists(contested.Contains));
    }

    bool ILockingStateMachine.ExpectsCommits => Transactions.Writers.AreBusy;

    TransactionDrain ILockingStateMachine.Drain => Remote.Drain;

    QueryUse ILockingStateMachine.UseOf(ReadOnlyMemory<byte> query) => Remote.UseOf(query);

    ValueTask<ExpandedCommit>? ILockingStateMachine.Expand(ReadOnlyMemory<byte> command) => Remote.Expand(command);

    HeldCommand? ILockingStateMachine.Hold(ReadOnlyMemory<byte> command) =>
        _replica is EffectsReplica && HasAgreed && EngineConfig.Current.Rules.HasCommitHandles
            ? _heldCommits.Hold(command)
            : null;

    void ILockingStateMachine.AttachLock(IWriteLock writeLock) => Transactions.WriteLock = writeLock;

    LockUse ILockingStateMachine.LockUseOf(ReadOnlyMemory<byte> command) => LockUses.Of(command);

    ValueTask<ReadOnlyMemory<byte>> ILockingStateMachine.QueryAsync(
        ReadOnlyMemory<byte> query,
        QueryContext context,
        CancellationToken cancellationToken
    ) => AnswerAsync(query, context, cancellationToken);

    // Dispose the forks first so that the transactions' reads fail and shutdown does not wait for them.
    private async ValueTask EndTransactionsAsync()
    {
        Remote.End();
        _replica?.Transactions?.Forks.Dispose();
        await Transactions.DisposeAsync();
    }
}
