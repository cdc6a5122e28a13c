using System.Text;

namespace Graft.Sqlite;

/// <content>Transactions that stay open between their requests.</content>
public sealed partial class SqliteStateMachine
{
    private const int ExaminedBytesMax = 64 * 1024;

    /// <summary>The transactions that are open on this node, and how earlier ones have ended. Any thread.</summary>
    public TransactionCounts OpenTransactions => Transactions.Count(Volatile.Read(ref _open)?.Forks.SavedBytes ?? 0);

    /// <summary>How many forks of the database there are, those included that wait for the next transaction.</summary>
    internal int ForkCount => Volatile.Read(ref _open)?.Forks.Count ?? 0;

    /// <summary>The transactions that are open on this node.</summary>
    internal TransactionDesk Transactions => Remote.Transactions;

    /// <summary>Answers clients elsewhere.</summary>
    internal RemoteCalls Remote { get; }

    /// <summary>Whether a request inserts rows that may take the rowids of an open transaction of this node.</summary>
    /// <remarks>False if the request is long, or has other statements than those that change rows.</remarks>
    internal bool MayTakeOpenIds(SqlRequest request)
    {
        if (Volatile.Read(ref _open)?.Batch.Ids is not { HasOpen: true } ids || ids.FindContested() is not { } contested
            || request.Statements.Sum(static each => (long)each.TextBytes) > ExaminedBytesMax)
        {
            return false;
        }

        List<string>?[] tables =
            [.. request.Statements.Select(static each => InsertText.FindTables(Encoding.UTF8.GetBytes(each.Sql)))];
        return !tables.Contains(null) && tables.Any(each => each!.Exists(contested.Contains));
    }

    // For answers that are taken slowly.
    private ScratchBytes? NewAnswer() => Volatile.Read(ref _open)?.Forks.NewAnswer();

    // What they still read fails, so nobody waits for it.
    private async ValueTask EndTransactionsAsync()
    {
        Remote.End();
        _open?.Forks.Dispose();
        await Transactions.DisposeAsync();
    }
}
