using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Filters per-table conflict counts for a user who may not see all tables.</summary>
internal static class ConflictStatsFilter
{
    private const string Others = "others";

    /// <summary>Returns a database's counts, naming only the tables that all of its users may read.</summary>
    internal static TransactionCounts ForAllUsers(SqliteStateMachine machine) =>
        machine.OpenTransactions.For(table =>
            machine.Accounts.Accounts.Values.All(account => account.Rights.May(TableAccess.Read, table))
        );

    /// <summary>Merges the conflict counts of hidden tables into one entry.</summary>
    /// <param name="counts">The node's counts.</param>
    /// <param name="isVisible">Returns whether a table's name may be disclosed.</param>
    internal static TransactionCounts For(this TransactionCounts counts, Func<string, bool> isVisible)
    {
        var shown = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach ((string table, long conflicts) in counts.ConflictsByTable)
        {
            string name = isVisible(table) ? table : Others;
            shown[name] = shown.GetValueOrDefault(name) + conflicts;
        }

        return counts with
        {
            ConflictsByTable = shown,
        };
    }
}
