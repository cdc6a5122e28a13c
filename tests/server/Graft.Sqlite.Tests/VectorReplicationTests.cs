namespace Graft.Sqlite.Tests;

/// <summary>Under statement replication, only queries can use vector search.</summary>
public sealed class VectorReplicationTests
{
    [Theory]
    [InlineData("INSERT INTO t VALUES (vector32('[1]'))", "no such function: vector32")]
    [InlineData("CREATE INDEX i ON t(libsql_vector_idx(e))", "no such function: libsql_vector_idx")]
    [InlineData("DELETE FROM t WHERE rowid IN vector_top_k('i', '[1]', 1)", "no such table: vector_top_k")]
    public async Task A_write_names_the_switch_unless_its_rule_set_is_released(string sql, string released)
    {
        await using TestDatabase newest = await TestDatabase.OpenAsync(ReplicationMode.Statements);
        await using TestDatabase third = await TestDatabase.OpenAsync(ReplicationMode.Statements, static options =>
            options with
            {
                Rules = RuleSets.Third,
            }
        );

        SqlAnswer refused = await newest.ExecuteAsync($"CREATE TABLE t(e F32_BLOB(1)); {sql}");
        SqlAnswer failed = await third.ExecuteAsync($"CREATE TABLE t(e F32_BLOB(1)); {sql}");

        Assert.Contains(
            "'graft configuration set replication=effects'",
            refused.FirstFailure?.Message,
            StringComparison.Ordinal
        );
        Assert.Equal(released, failed.FirstFailure?.Message);
        Assert.Equal("5", await newest.RowsAsync("SELECT vector_distance_l2('[0,0]', '[3,4]')"));
    }
}
