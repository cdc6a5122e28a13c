namespace Graft.Sqlite.Tests;

/// <summary>Counters and rowids at the end of their range cause no overflow.</summary>
public sealed class CounterOverflowTests
{
    [Fact]
    public void The_count_of_changes_is_correct_when_its_base_wraps_around()
    {
        using var connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );
        using var hooks = new WriterHooks(
            connection,
            RuleSets.Newest,
            new TemporarySchema(null, isAllowed: false, null)
        );
        hooks.BeginEntry(seed: 1);
        connection.Execute("CREATE TABLE t(a); INSERT INTO t VALUES (1), (2), (3)");

        // These wrap the 32-bit base around once. Making 2^32 real changes would take minutes.
        foreach (int changes in (int[])[int.MaxValue, 1, int.MaxValue, 1])
        {
            hooks.Uncount(changes);
            hooks.RestoreState(hooks.State());
        }

        Assert.Equal("3", connection.Scalar("SELECT total_changes()"));
    }

    [Fact]
    public async Task A_transaction_conflicts_if_the_sequence_reaches_the_largest_integer_before_its_commit()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a); INSERT INTO t(a) VALUES (1)"
        );
        using IdShare ids = new GeneratedIds().Open(seed: 1);
        using TestTransaction transaction = await TestTransaction.BeginAsync(database, head => head with { Ids = ids });
        transaction.Execute("INSERT INTO t(a) VALUES (2)");

        await database.ExecuteAsync($"UPDATE sqlite_sequence SET seq={long.MaxValue}");

        Assert.Contains(
            "with the ids that this transaction generated",
            await transaction.CommitAsync(),
            StringComparison.Ordinal
        );
    }
}
