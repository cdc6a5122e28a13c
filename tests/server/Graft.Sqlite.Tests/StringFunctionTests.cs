using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Compares the replaced string functions with SQLite's.</summary>
public sealed class StringFunctionTests : IDisposable
{
    private static readonly byte[][] Pieces =
    [
        .. "a|a|b|ab| |é|€|\0|%s|%s|%d|%01d|%05d|%%|%".Split('|').Select(System.Text.Encoding.UTF8.GetBytes),
        [0xA9],
        [0xC3],
    ];

    private readonly SqliteConnection _plain = Open();
    private readonly SqliteConnection _metered = Open();
    private readonly MeteredFunctions _functions;

    public StringFunctionTests() =>
        _functions = new MeteredFunctions(_metered, Open(), SqlErrors.Standard, isQuery: false, marksSubtypes: true);

    public void Dispose()
    {
        _plain.Dispose();
        _metered.Dispose();
        _functions.Dispose();
    }

    [Theory]
    [InlineData("instr('café 77', '77')", "6")]
    [InlineData("replace('item item', 'item', 'é')", "é é")]
    [InlineData("trim('-a+', '+-') || ltrim('-b-', '-') || rtrim('-c-', '-')", "ab--c")]
    [InlineData("printf('%s: %d', 'a', 7) || format(' %04d', -7)", "a: 7 -007")]
    [InlineData("typeof(instr(NULL, 'a')) || typeof(replace(NULL, 'a', 'b'))", "nullnull")]
    [InlineData("json_array(trim(json('[1]'), ' '))", "[\"[1]\"]")]
    public void Usual_calls_run_no_second_statement(string call, string expected)
    {
        string? result = _metered.Scalar($"SELECT {call}");

        Assert.Equal((expected, 0L), (result, _functions.DelegatedCalls));
    }

    [Fact]
    public void A_short_call_that_exceeds_the_budget_fails()
    {
        using SqliteStatement statement = _metered.Prepare("SELECT printf('%d', 1)");
        _functions.Begin(7);

        int code = statement.Step();

        Assert.Equal((ResultCode.Error, SqlErrors.Standard.FunctionOverBudget("printf")), (code, _metered.Message));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData("instr(?, ?)")]
    [InlineData("replace(?, ?, ?)")]
    [InlineData("trim(?, ?)")]
    [InlineData("ltrim(?, ?)")]
    [InlineData("rtrim(?, ?)")]
    [InlineData("printf(?, ?, ?)")]
    public void Results_are_SQLites_and_costs_are_the_released_ones(string call)
    {
        var random = new Random(1);
        using SqliteStatement plain = _plain.Prepare($"SELECT {call}");
        using SqliteStatement metered = _metered.Prepare($"SELECT {call}");
        for (int i = 0; i < TestTier.Size(10_000, 100_000); i++)
        {
            int limit = i % 4 == 0 ? 100 : StringFunctions.ValueBytesMin;
            _plain.LimitValues(limit);
            _metered.LimitValues(limit);
            _functions.LimitValues(limit);
            _functions.Begin(long.MaxValue);
            SqlValue[] values = [Draw(random, 6, limit), Draw(random, 3, limit), Draw(random, 3, limit)];

            Assert.Equal(Run(plain, values), Run(metered, values));

            long first = LengthOf(values[0]);
            Assert.Equal(call[0] == 'p' ? 4 * first : first * LengthOf(values[1]) / 256, _functions.Paid);
        }
    }

    private static SqliteConnection Open() =>
        SqliteConnection.Open(SqliteLibrary.Load(null), ":memory:", OpenFlags.ReadWrite | OpenFlags.Create, vfs: null);

    private static int LengthOf(SqlValue value) =>
        value.Kind is SqlValueKind.Text or SqlValueKind.Blob ? value.Bytes.Length : 1;

    private static SqlValue Draw(Random random, int piecesMax, int limit)
    {
        byte[] bytes = [.. random.GetItems(Pieces, random.Next(piecesMax)).SelectMany(static piece => piece)];
        if (bytes.Length > 0 && random.Next(30) == 0)
        {
            bytes = random.GetItems(bytes, (limit >> random.Next(5)) - random.Next(3));
        }

        return random.Next(16) switch
        {
            0 => SqlValue.Null,
            1 => SqlValue.FromBlob(bytes),
            2 => SqlValue.FromReal(1.5),
            3 => SqlValue.FromInteger(long.MinValue >> random.Next(64)),
            4 or 5 => SqlValue.FromInteger(random.Next(-20, 20)),
            _ => SqlValue.FromText(bytes),
        };
    }

    private static string Run(SqliteStatement statement, SqlValue[] values)
    {
        statement.Reset();
        for (int i = 0; i < statement.ParameterCount; i++)
        {
            statement.Bind(i + 1, values[i]);
        }

        int code = statement.Step();
        return code == ResultCode.Row ? $"{statement.Type(0)} {Convert.ToHexString(statement.Bytes(0))}" : $"{code}";
    }
}
