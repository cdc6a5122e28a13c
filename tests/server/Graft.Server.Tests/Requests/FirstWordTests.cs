namespace Graft.Server.Tests;

public sealed class FirstWordTests
{
    [Theory]
    [InlineData("SELECT 1")]
    [InlineData("  select 1")]
    [InlineData("\uFEFFSELECT 1")]
    [InlineData("\n-- a comment\n/* another; */ ( SELECT 1)")]
    [InlineData(";;VALUES(1)")]
    [InlineData("with a as (select 1) select * from a")]
    [InlineData("PRAGMA table_info(t)")]
    [InlineData("EXPLAIN SELECT 1")]
    [InlineData("SELECT '; BEGIN'; VALUES (1); -- COMMIT")]
    [InlineData("EXPLAIN CREATE TRIGGER r AFTER INSERT ON t BEGIN DELETE FROM t; DELETE FROM u; END")]
    public void Possible_reads_are_recognized(string sql) => Assert.True(FirstWord.MayRead(new(sql)));

    [Theory]
    [InlineData("")]
    [InlineData("-- SELECT")]
    [InlineData("/* SELECT")]
    [InlineData("INSERT INTO t SELECT 1")]
    [InlineData("SELECTED")]
    [InlineData("1")]
    public void Other_statements_are_not_treated_as_reads(string sql) => Assert.False(FirstWord.MayRead(new(sql)));
}
