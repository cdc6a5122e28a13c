using System.Text;

namespace Graft.Server.Tests;

/// <summary>
/// Tests that the scan finds the same statements and parameters as SQLite (sqlite3_complete,
/// sqlite3_bind_parameter_index).
/// </summary>
public sealed class StatementScanTests
{
    [Theory]
    [InlineData("", 0)]
    [InlineData(" ; -- nothing\n /* nor; here */ ;", 0)]
    [InlineData("SELECT 1", 1)]
    [InlineData("SELECT 1;", 1)]
    [InlineData("SELECT ';', \"a;b\", [c;d], `e;f`, 'it''s;' -- ; \n;", 1)]
    [InlineData("SELECT 1; SELECT 2", 2)]
    [InlineData("CREATE TRIGGER r AFTER INSERT ON t BEGIN DELETE FROM u; SELECT 1; END;", 1)]
    [InlineData("CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN SELECT CASE a WHEN 1 THEN 2 END; END; SELECT 1", 2)]
    [InlineData("EXPLAIN QUERY PLAN CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; END", 1)]
    public void Statements_are_counted_and_those_of_a_trigger_are_part_of_it(string sql, int count) =>
        Assert.Equal(count, StatementScan.Of(Encoding.UTF8.GetBytes(sql)).Count);

    [Theory]
    [InlineData("SELECT ?, ?", 2, "")]
    [InlineData("SELECT ?3, ?1, ?", 4, "")]
    [InlineData("SELECT :b, :a, ?1, :b", 2, ":b=1 :a=2")]
    [InlineData("SELECT ?, @größe, $x, ?2, '?', \":no\" -- ?", 3, "@größe=2 $x=3")]
    [InlineData("SELECT a->'$.b' FROM t", 0, "")]
    public void Parameters_have_the_numbers_that_SQLite_gives_them(string sql, int count, string names)
    {
        StatementScan scan = StatementScan.Of(Encoding.UTF8.GetBytes(sql));

        Assert.Equal(count, scan.ParameterCount);
        Assert.Equal(
            names,
            string.Join(
                ' ',
                scan.Names.OrderBy(static name => name.Value).Select(static name => $"{name.Key}={name.Value}")
            )
        );
    }
}
