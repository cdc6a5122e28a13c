using System.Text;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>Tests how arguments are bound to parameters.</summary>
public sealed class StatementBinderTests
{
    [Theory]
    [InlineData("SELECT ?, ?", "1 2", "", "1 2")]
    [InlineData("SELECT ?3, ?1", "1 2 3", "", "1 2 3")]
    [InlineData("SELECT :b, :a, ?1", "", "a=1 :b=2", "b=2 a=1")]
    [InlineData("SELECT :a, ?", "1 2", "a=7", "a=7 2")]
    [InlineData("SELECT 1", "", "", "")]
    public void Named_arguments_take_precedence_over_positional_ones(
        string sql,
        string positional,
        string named,
        string bound
    ) => Assert.Equal(bound, Bind(sql, positional, named));

    [Theory]
    [InlineData("SELECT ?", "", "", "missing argument for parameter 1")]
    [InlineData("SELECT :a", "", "", "missing argument for parameter :a")]
    [InlineData("SELECT ?", "1 2", "", "too many arguments: got 2, but the statement has 1 parameters")]
    [InlineData("SELECT :a", "", "a=1 b=2", "the statement has no parameter named b")]
    [InlineData(
        "SELECT :a, @a",
        "",
        ":a=1 @a=2",
        "parameters that differ only in their prefix (:, @ or $) must have the same value, but those named a don't"
    )]
    [InlineData(
        "SELECT 1; SELECT 2",
        "",
        "",
        "the SQL text contains more than one statement; send the statements separately, or use a sequence request"
    )]
    [InlineData("-- SELECT 1", "", "", "the SQL text contains no statement")]
    public void Invalid_bindings_are_rejected(string sql, string positional, string named, string why) =>
        Assert.Equal(why, Assert.Throws<HranaException>(() => Bind(sql, positional, named)).Message);

    private static string Bind(string sql, string positional, string named)
    {
        var statement = new HranaStatement(
            new HranaText(Encoding.UTF8.GetBytes(sql), null),
            [.. Parts(positional).Select(Integer)],
            [.. Parts(named).Select(static part => (part.Split('=')[0], Integer(part.Split('=')[1])))],
            WantsRows: true
        );
        return string.Join(
            ' ',
            StatementBinder
                .Bind(statement, out _)
                .Parameters.Select(static parameter => $"{parameter.Name}={parameter.Value}".TrimStart('='))
        );
    }

    private static string[] Parts(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private static SqlValue Integer(string digits) => SqlValue.FromInteger(digits[0] - '0');
}
