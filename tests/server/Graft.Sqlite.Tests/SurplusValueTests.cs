using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Tests that an item of a strict request has no effect if it fails for a surplus value.</summary>
public sealed class SurplusValueTests
{
    private const string Insert = "INSERT INTO t VALUES (?)";
    private const string Stored = "SELECT coalesce(group_concat(n, ' '), '') FROM t";

    private static readonly SqlRequest Mixed = Strict(
        Item(Insert, 1),
        Item(Insert, 2, 2),
        Item(Insert, 3),
        Item($"CREATE TABLE u(n); {Insert}", 4, 4)
    );

    [Theory]
    [InlineData("SELECT 1")]
    [InlineData("SELECT ?, '?', \"?\", ? -- ?\n /* ; ? */ FROM (SELECT 1 AS [?])")]
    [InlineData("SELECT ?3, ?, ?1")]
    [InlineData("SELECT :a, ?1, ?, :a, :A, @a, $a::b(c;d), ?007")]
    [InlineData("SELECT ?5, :a", "SELECT :a, ?", "SELECT ';', ?2")]
    public void Parameters_are_counted_as_SQLite_numbers_them(params string[] statements)
    {
        using var connection = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.Create,
            vfs: null
        );
        int expected = statements.Sum(sql =>
        {
            using SqliteStatement statement = connection.Prepare(sql);
            return Encoding.UTF8.GetString(statement.ParameterNames.Span).Split('\0').Count(string.IsNullOrEmpty) - 1;
        });

        long counted = SurplusValues.CountParameters(Encoding.UTF8.GetBytes(string.Join(';', statements)));

        Assert.Equal(expected, counted);
    }

    [Fact]
    public async Task An_item_with_a_surplus_value_does_not_run()
    {
        await using TestDatabase database = await OpenAsync(RuleSets.Newest);

        SqlAnswer answer = (await database.ExecuteAsync(Mixed))[0];

        Assert.Equal("+-+-", Describe(answer));
        Assert.Equal("'1 3'", await database.RowsAsync(Stored));
        Assert.Equal("0", await database.RowsAsync("SELECT count(*) FROM sqlite_schema WHERE name = 'u'"));
    }

    [Fact]
    public async Task A_query_returns_no_rows_for_an_item_with_a_surplus_value()
    {
        await using TestDatabase database = await OpenAsync(RuleSets.Newest);

        SqlAnswer answer = await database.QueryAsync(new SqlQuery([Item("SELECT ?", 1, 1), Item("SELECT ?", 2)]));

        Assert.Equal("-+", Describe(answer));
    }

    [Fact]
    public async Task Entries_of_rule_set_7_still_report_the_error_after_the_item_has_run()
    {
        await using TestDatabase database = await OpenAsync(RuleSets.Seventh);

        SqlAnswer answer = (await database.ExecuteAsync(Mixed))[0];

        Assert.Equal("++-+++-", Describe(answer));
        Assert.Equal("'1 2 3 4'", await database.RowsAsync(Stored));
    }

    [Theory]
    [InlineData(7)]
    [InlineData(8)]
    public async Task A_command_that_the_leader_admits_fails_without_effects(int rules)
    {
        await using TestDatabase database = await OpenAsync(RuleSets.All[rules - 1]);
        SqlRequest[] requests =
        [
            Mixed,
            Strict(Item("BEGIN", 0), Item(Insert, 5), Item("COMMIT")),
            Strict(Item("BEGIN"), Item(Insert, 6), Item("COMMIT", 0)),
            Strict(Item("INSERT INTO missing VALUES (?)", 7)),
        ];

        SqlAnswer[] answers = await database.ExecuteAsync([
            .. requests.Select(each =>
                SqlCommandCodec.Decode(((ICommandGate)database.Machine).Admit(SqlWire.Encode(each)))!
            ),
        ]);

        Assert.Equal(["+-+-", "-", "++-", "-"], answers.Select(Describe));
        Assert.Equal("'1 3'", await database.RowsAsync(Stored));
    }

    private static async Task<TestDatabase> OpenAsync(SqlRules rules)
    {
        TestDatabase database = await TestDatabase.OpenAsync(options => options with { Rules = rules });
        Assert.Null((await database.ExecuteAsync("CREATE TABLE t(n)")).FirstFailure);
        return database;
    }

    // A request is strict by default.
    private static SqlRequest Strict(params SqlStatement[] items) => new(items);

    private static SqlStatement Item(string sql, params long[] values) =>
        TestDatabase.Statement(sql, [.. values.Select(SqlValue.FromInteger)]);

    private static string Describe(SqlAnswer answer) =>
        answer.Refusal?.Message ?? string.Concat(answer.Results.Select(static each => each is SqlFailure ? '-' : '+'));
}
