namespace Graft.Sqlite.Tests;

public sealed class StatementSplitTests
{
    [Theory]
    [InlineData("", "")]
    [InlineData(" ; -- nothing\n /* ; */", "")]
    [InlineData("SELECT 1", "SELECT 1")]
    [InlineData("SELECT ';'; SELECT 2 -- ;", "SELECT ';';| SELECT 2 -- ;")]
    [InlineData(
        "CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; SELECT 2; END; COMMIT",
        "CREATE TRIGGER a AFTER INSERT ON t BEGIN SELECT 1; SELECT 2; END;| COMMIT"
    )]
    public void A_text_is_divided_where_SQLite_divides_it(string text, string statements) =>
        Assert.Equal(statements, string.Join('|', new SqlStatement(text).Split().Select(static one => one.Sql)));

    [Fact]
    public void Each_statement_has_the_values_that_it_takes()
    {
        IEnumerable<SqlParameter> given = Enumerable
            .Range(1, 6)
            .Select(static value => new SqlParameter(null, SqlValue.FromInteger(value)));
        var text = new SqlStatement(
            "SELECT ?, ?; SELECT :n, '?', ?; SELECT ?2, ?1; SELECT $n",
            [new SqlParameter("n", SqlValue.Null), .. given]
        );

        IEnumerable<string> values = text.Split()
            .Select(static one => string.Join(',', one.Parameters.Select(static each => each.Name ?? $"{each.Value}")));

        Assert.Equal(["n,1,2", "n,3", "n,4,5", "n"], values);
    }
}
