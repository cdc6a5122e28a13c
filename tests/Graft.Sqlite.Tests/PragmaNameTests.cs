namespace Graft.Sqlite.Tests;

/// <summary>Schema objects that would hide the pragma functions which Graft's own SQL reads.</summary>
public sealed class PragmaNameTests
{
    [Theory]
    [InlineData(4, "CREATE TABLE pragma_table_xinfo(a)", true)]
    [InlineData(4, "CREATE VIEW PRAGMA_Index_List AS SELECT 1", true)]
    [InlineData(4, "ALTER TABLE t RENAME TO pragma_foreign_key_list", true)]
    [InlineData(4, "CREATE TABLE pragma_notes(a)", false)]
    [InlineData(3, "CREATE TABLE pragma_table_xinfo(a)", false)]
    public async Task A_name_that_hides_a_pragma_function_is_rejected(int rules, string sql, bool isRejected)
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Rules = SqlRules.All[rules - 1],
            }
        );
        await database.ExecuteAsync("CREATE TABLE t(a)");

        SqlAnswer answer = await database.ExecuteAsync(sql);

        Assert.Equal(isRejected, TestDatabase.Text(answer).Contains("is reserved", StringComparison.Ordinal));
        Assert.Equal(
            isRejected ? "0" : "1",
            await database.RowsAsync("SELECT count(*) FROM sqlite_master WHERE name LIKE 'pragma%'")
        );
    }
}
