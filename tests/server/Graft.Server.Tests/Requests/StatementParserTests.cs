using System.Text;
using Graft.Sqlite;

namespace Graft.Server.Tests;

public sealed class StatementParserTests
{
    private const string Expected =
        """: expected a JSON array of statements, such as ["SELECT 1"] or [["SELECT ?", 1]]""";

    [Fact]
    public void Plain_and_parameterized_statements_may_be_mixed()
    {
        IReadOnlyList<SqlStatement> statements = Parse(
            """["SELECT 1",["INSERT INTO t VALUES(?,?)",7,"seven"],["SELECT 2"]]"""
        );

        Assert.Equal(
            ["SELECT 1", "INSERT INTO t VALUES(?,?)", "SELECT 2"],
            statements.Select(statement => statement.Sql)
        );
        Assert.Equal([(null, SqlValue.FromInteger(7)), (null, SqlValue.FromText("seven"))], Pairs(statements[1]));
        Assert.Empty(statements[2].Parameters);
    }

    [Fact]
    public void An_objects_members_are_bound_by_name() =>
        Assert.Equal(
            [("name", SqlValue.FromText("fiona")), ("age", SqlValue.FromInteger(20)), (null, SqlValue.FromInteger(1))],
            Pairs(Parse("""[["…",{"name":"fiona","age":20},1]]""")[0])
        );

    [Fact]
    public void A_statement_may_say_how_many_rows_it_expects()
    {
        SqlStatement statement = Parse("""[["…",7,{"$expected_rows":2},8]]""")[0];

        Assert.Equal(2, statement.ExpectedRowCount);
        Assert.Equal([7, 8], statement.Parameters.Select(static parameter => parameter.Value.Integer));
    }

    [Theory]
    [InlineData("-1")]
    [InlineData("1.5")]
    [InlineData("\"1\"")]
    [InlineData("1,\"a\":2")]
    public void An_invalid_expected_row_count_is_rejected(string rows) =>
        Assert.Contains(
            "$expected_rows must be a non-negative integer",
            Assert.Throws<RequestRefusedException>(() => Parse($$"""[["…",{"$expected_rows":{{rows}}}]]""")).Message,
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData("1", "1")]
    [InlineData("-0", "0")]
    [InlineData("9223372036854775807", "9223372036854775807")]
    [InlineData("-9223372036854775808", "-9223372036854775808")]
    [InlineData("1e3", "1000")]
    [InlineData("0.5", "0.5")]
    [InlineData("true", "1")]
    [InlineData("false", "0")]
    [InlineData("null", "NULL")]
    [InlineData("\"x'0'\"", "'x''0'''")]
    [InlineData("\"x'zz'\"", "'x''zz'''")]
    [InlineData("[0,255]", "x'00ff'")]
    [InlineData("[]", "x''")]
    [InlineData("{\"$integer\":\"-9223372036854775808\"}", "-9223372036854775808")]
    [InlineData("{\"$real\":\"1e3\"}", "1000")]
    [InlineData("{\"$real\":\"-Infinity\"}", "-Infinity")]
    [InlineData("{\"$blob\":\"AP8=\"}", "x'00ff'")]
    [InlineData("{\"a\":{\"$blob\":\"AP8=\"}}", "x'00ff'")]
    [InlineData("{\"$text\":\"eCcwMCc=\"}", "'x''00'''")]
    public void JSON_parameters_are_converted_to_SQL_values(string json, string literal) =>
        Assert.Equal(literal, Value(json).ToString());

    [Theory]
    [InlineData("1.0")]
    [InlineData("1e0")]
    public void A_number_with_a_fraction_or_an_exponent_is_a_real(string json) =>
        Assert.Equal(SqlValueKind.Real, Value(json).Kind);

    [Fact]
    public void A_tagged_text_may_hold_any_bytes() =>
        Assert.Equal([0xFF, 0x00, 0x61], Value("""{"$text":"/wBh"}""").Bytes.ToArray());

    [Theory]
    [InlineData("\"x'0aFF'\"", "x'0aFF'", "x'0aff'")]
    [InlineData("\"X''\"", "X''", "x''")]
    [InlineData("\"x\\u002741'\"", "x'41'", "x'41'")]
    [InlineData("{\"a\":\"x'41'\"}", "x'41'", "x'41'")]
    public void A_hex_string_is_refused_unless_the_typing_makes_it_text_or_a_blob(string json, string text, string blob)
    {
        byte[] body = Encoding.UTF8.GetBytes($"[[\"…\",{json}]]");

        Assert.StartsWith($"ambiguous parameter {text}:", Refusal($"[[\"…\",{json}]]"), StringComparison.Ordinal);
        Assert.Equal(SqlValue.FromText(text), StatementParser.Parse(body, Typing.Lossless)[0].Parameters[0].Value);
        Assert.Equal(blob, StatementParser.Parse(body, Typing.Rqlite)[0].Parameters[0].Value.ToString());
    }

    [Fact]
    public void The_refusal_of_a_long_hex_string_is_short() =>
        Assert.InRange(Refusal($"[[\"…\",\"x'{new string('0', 10_000)}'\"]]").Length, 1, 500);

    [Theory]
    [InlineData("", "invalid JSON body" + Expected)]
    [InlineData("[", "invalid JSON body" + Expected)]
    [InlineData("[\"SELECT 1\"", "invalid JSON body" + Expected)]
    [InlineData("[\"a\"] [\"b\"]", "invalid JSON body" + Expected)]
    [InlineData("garbage", "invalid JSON body" + Expected)]
    [InlineData("{\"a\":", "invalid JSON body" + Expected)]
    [InlineData("{}", "invalid request" + Expected)]
    [InlineData("\"SELECT 1\"", "invalid request" + Expected)]
    [InlineData("[1]", "invalid request" + Expected)]
    [InlineData("[null]", "invalid request" + Expected)]
    [InlineData("[[]]", "invalid request" + Expected)]
    [InlineData("[[1,2]]", "invalid request" + Expected)]
    [InlineData("[]", "no statements")]
    [InlineData("[[\"…\",1e400]]", "invalid number 1e400")]
    public void Malformed_requests_get_rqlites_error_messages(string json, string error) =>
        Assert.Equal(error, Refusal(json));

    [Theory]
    [InlineData("[[\"…\",[256]]]", "unsupported type")]
    [InlineData("[[\"…\",[\"a\"]]]", "unsupported type")]
    [InlineData("[[\"…\",[[1]]]]", "unsupported type")]
    [InlineData("[[\"…\",{\"a\":{\"b\":1}}]]", "unsupported type")]
    [InlineData("[[\"…\",{\"a\":{}}]]", "unsupported type")]
    [InlineData("[[\"…\",{\"$integer\":7}]]", "$integer must be a string that contains a 64-bit integer")]
    [InlineData("[[\"…\",{\"$integer\":\"7.5\"}]]", "$integer must be a string that contains a 64-bit integer")]
    [InlineData("[[\"…\",{\"$blob\":\"?\"}]]", "$blob must be a base64 string")]
    [InlineData("[[\"…\",{\"$blob\":\"\",\"b\":1}]]", "$blob must be the only member of its object")]
    [InlineData("[\"\\ud800\"]", "invalid JSON body: a string is not valid UTF-8")]
    public void Values_that_cannot_be_converted_exactly_are_rejected(string json, string error) =>
        Assert.StartsWith(error, Refusal(json), StringComparison.Ordinal);

    [Theory]
    [InlineData("9223372036854775808")]
    [InlineData("-9223372036854775809")]
    [InlineData("123456789012345678901234567890")]
    public void An_integer_beyond_64_bits_isnt_rounded_but_refused(string number) =>
        Assert.StartsWith(
            $"invalid number {number}: out of range for a 64-bit integer",
            Refusal($"[[\"…\",{number}]]"),
            StringComparison.Ordinal
        );

    [Fact]
    [Trait("Tier", "All")]
    public void Fuzzed_input_is_parsed_or_rejected_with_400()
    {
        var random = new Random(1);
        byte[][] seeds =
        [
            """[["a",1,{"b":[1,2],"$x":null},{"$blob":"AA=="}],"c"]"""u8.ToArray(),
            """[["a","x'00'",1e3,-1]]"""u8.ToArray(),
        ];
        for (int i = 0; i < 20_000; i++)
        {
            byte[] body = [.. seeds[i % 2]];
            for (int changes = random.Next(1, 4); changes > 0; changes--)
            {
                body[random.Next(body.Length)] = (byte)(
                    random.Next(3) == 0 ? random.Next(256) : "[]{}\",:1$\\"[random.Next(10)]
                );
            }

            try
            {
                Assert.NotEmpty(StatementParser.Parse(body.AsMemory(0, random.Next(body.Length + 1))));
            }
            catch (RequestRefusedException refused)
            {
                Assert.Equal(400, refused.Status);
            }
        }
    }

    private static IReadOnlyList<SqlStatement> Parse(string json) =>
        StatementParser.Parse(Encoding.UTF8.GetBytes(json));

    private static SqlValue Value(string json) => Parse($"[[\"…\",{json}]]")[0].Parameters[0].Value;

    private static string Refusal(string json) => Assert.Throws<RequestRefusedException>(() => Parse(json)).Message;

    private static IEnumerable<(string?, SqlValue)> Pairs(SqlStatement statement) =>
        statement.Parameters.Select(parameter => (parameter.Name, parameter.Value));
}
