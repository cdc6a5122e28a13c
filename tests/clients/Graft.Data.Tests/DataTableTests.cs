using System.Data;
using System.Data.Common;
using Graft.Testing;

namespace Graft.Data.Tests;

/// <summary>A <see cref="DataTable"/> receives the reader's values, and only constraints that hold for them.</summary>
public sealed class DataTableTests(SharedServer server)
{
    private static readonly string[] Names = ["id", "a", "b"];
    private static readonly string[] Types = ["", "INT", "REAL", "TEXT", "BLOB", "DECIMAL(10,2)", "DATETIME"];
    private static readonly string[] Rules = ["", "NOT NULL", "UNIQUE", "NOT NULL UNIQUE"];
    private static readonly string[] Keys = ["id", "a", "id, a", "a, b"];

    private static readonly string[][] Values =
    [
        ["1", "2", "3", "NULL"],
        ["10", "19.99", "5.49", "9007199254740993"],
        ["'x'", "'X'", "'x '", "'y'", "NULL"],
        ["7", "0.5", "'007'", "'text'", "x'00ff'", "x'01'", "NULL"],
    ];

    private static readonly string[] Items =
    [
        "*",
        "x.*",
        "x.%",
        "x.%",
        "x.% AS %",
        "x.[%] \"%\"",
        "(x.%) AS %",
        "x.% + 1 AS %",
        "ifnull(x.%, 0.5)",
        "(SELECT % FROM #t) AS %",
        "max(x.%)",
        "x.% IS DISTINCT FROM 1",
    ];

    private static readonly string[] Queries =
    [
        "SELECT $ FROM #t x",
        "SELECT DISTINCT $ FROM main.#t AS x ORDER BY 1 DESC",
        "SELECT $ FROM #t x WHERE 0",
        "SELECT $ FROM #t x GROUP BY x.%",
        "SELECT $ FROM #v x",
        "SELECT $ FROM #t x, #t y",
        "SELECT $ FROM #t x JOIN json_each('[1,2]')",
        "SELECT $ FROM #t y LEFT JOIN #t x ON x.% = y.%",
        "SELECT $ FROM #t x UNION ALL SELECT $ FROM #t x",
        "SELECT $ FROM (SELECT a AS id, b AS a, id AS b FROM #t) x",
        "WITH #t AS (SELECT * FROM #v) SELECT $ FROM #t x",
    ];

    [Fact]
    public void Generated_queries_load_the_values_that_the_reader_returns()
    {
        using GraftConnection connection = server.Open();
        for (int seed = 0; seed < TestTier.Size(4, 40); seed++)
        {
            var random = new Random(seed);
            T Pick<T>(T[] choices) => choices[random.Next(choices.Length)];
            string Expand(string text) =>
                string.Concat(
                    text.Select(each =>
                        each == '%' ? Pick(Names)
                        : each == '#' ? $"loaded{seed}"
                        : $"{each}"
                    )
                );
            (string[] a, string[] b) = (Pick(Values), Pick(Values));
            IEnumerable<string> rows = Enumerable.Range(0, 8).Select(_ => $"({random.Next(6)}, {Pick(a)}, {Pick(b)})");
            connection.Run(
                Expand(
                    $"""
                    CREATE TABLE #t(id INTEGER NOT NULL, a {Pick(Types)} {Pick(Rules)}, b {Pick(Types)} {Pick(Rules)},
                        PRIMARY KEY({Pick(Keys)}));
                    CREATE VIEW #v AS SELECT y.% AS id, x.a, y.b FROM #t x LEFT JOIN #t y ON x.id < y.id;
                    INSERT OR IGNORE INTO #t VALUES {string.Join(',', rows)}
                    """
                )
            );

            foreach (string query in Queries)
            {
                string items = string.Join(", ", random.GetItems(Items, random.Next(1, 4)));
                AssertLoads(connection, Expand(query.Replace("$", items, StringComparison.Ordinal)));
            }
        }
    }

    [Fact]
    public void A_late_value_of_a_streamed_result_determines_the_type()
    {
        const string Sql = """
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 40)
            SELECT iif(i = 40, 19.99, i) AS amount, zeroblob(100000) FROM n;
            """;
        using GraftConnection connection = server.Open();
        using var command = new GraftCommand($"{Sql} {Sql} SELECT 'last'", connection);
        using var set = new DataSet();

        set.Load(command.ExecuteReader(), LoadOption.OverwriteChanges, "first", "second", "third");

        Assert.Equal([40, 40, 1], set.Tables.Cast<DataTable>().Select(static table => table.Rows.Count));
        Assert.Equal([19.99, 19.99, "last"], set.Tables.Cast<DataTable>().Select(static table => table.Rows[^1][0]));
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(CommandBehavior.Default)]
    [InlineData(CommandBehavior.SchemaOnly)]
    public void An_endless_result_can_be_described(CommandBehavior behavior)
    {
        using GraftConnection connection = server.Open("Default Timeout=0");
        using var command = new GraftCommand(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i, zeroblob(100000) FROM n",
            connection
        );

        using GraftDataReader reader = command.ExecuteReader(behavior);

        Assert.Equal(typeof(object), reader.GetColumnSchema()[0].DataType);
    }

    [Theory]
    [InlineData("SELECT * FROM shaped", "id key required, n key required, code unique required")]
    [InlineData("SELECT n AS id, s.ID n FROM Shaped s ORDER BY 1, 2", "n key required, id key required")]
    [InlineData("SELECT id, n + 0 AS n FROM shaped", "id required, ?")]
    [InlineData("SELECT code, count(*) FROM shaped", "code, ?")]
    [InlineData("SELECT y.n AS id, x.*, y.id AS n FROM shaped x LEFT JOIN shaped y", "n, id, n, code, id")]
    [InlineData("SELECT code FROM shaped UNION ALL SELECT code FROM shaped", "?")]
    [InlineData("SELECT code FROM shaped_view", "?")]
    public void A_column_has_the_constraints_of_its_source_only_if_the_query_preserves_them(string sql, string expected)
    {
        using GraftConnection connection = server.Open();
        connection.Run(
            """
            CREATE TABLE IF NOT EXISTS shaped(id INT NOT NULL, n INT NOT NULL, code TEXT NOT NULL UNIQUE,
                PRIMARY KEY(id, n));
            CREATE VIEW IF NOT EXISTS shaped_view AS SELECT n AS code FROM shaped;
            INSERT OR IGNORE INTO shaped VALUES (1, 1, 'a')
            """
        );
        using var command = new GraftCommand(sql, connection);

        using GraftDataReader reader = command.ExecuteReader(CommandBehavior.KeyInfo);

        IEnumerable<string> columns = reader
            .GetColumnSchema()
            .Select(static column =>
                (column.BaseColumnName ?? "?")
                + (column.IsKey == true ? " key" : "")
                + (column.IsUnique == true ? " unique" : "")
                + (column.AllowDBNull == false ? " required" : "")
            );
        Assert.Equal(expected, string.Join(", ", columns));
    }

    [Fact]
    public void Keys_that_differ_only_in_case_stay_separate_rows()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE cased(k TEXT NOT NULL PRIMARY KEY); INSERT INTO cased VALUES ('a'), ('A')");

        AssertLoads(connection, "SELECT * FROM cased");
    }

    [Theory]
    [InlineData("10", "19.99")]
    [InlineData("0.5", "9007199254740993")]
    [InlineData("'text'", "'a' AS n UNION ALL SELECT x'00'")]
    public void An_adapter_rejects_a_value_that_an_existing_column_would_change(string first, string later)
    {
        using GraftConnection connection = server.Open();
        using var adapter = new GraftDataAdapter($"SELECT 1; SELECT {first} AS n", connection);
        adapter.TableMappings.Add("Table1", "sums").ColumnMappings.Add("n", "total");
        using var set = new DataSet();
        adapter.Fill(set);

        adapter.SelectCommand!.CommandText = $"SELECT 1; SELECT {later} AS n";
        Assert.Throws<InvalidCastException>(() => adapter.Fill(set));
        adapter.SelectCommand.CommandText = $"SELECT {later} AS n";
        Assert.Throws<InvalidCastException>(() => adapter.Fill(set.Tables["sums"]!));
    }

    [Fact]
    public void An_adapter_never_merges_rows_with_different_keys()
    {
        using GraftConnection connection = server.Open();
        connection.Run("CREATE TABLE unmerged(k TEXT NOT NULL PRIMARY KEY); INSERT INTO unmerged VALUES ('a'), ('A')");
        using var adapter = new GraftDataAdapter("SELECT * FROM unmerged", connection);
        using var table = new DataTable();
        adapter.FillSchema(table, SchemaType.Source);

        Assert.Throws<ConstraintException>(() => adapter.Fill(table));
        table.CaseSensitive = true;
        adapter.Fill(table);

        Assert.Equal(2, table.Rows.Count);
    }

    [Fact]
    public void SchemaOnly_never_rounds_a_value_that_it_has_not_examined()
    {
        using GraftConnection connection = server.Open();
        connection.Run(
            """
            CREATE TABLE sampled(n INT);
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 40)
            INSERT INTO sampled SELECT iif(i = 40, 19.99, i) FROM n
            """
        );
        using var command = new GraftCommand("SELECT n, zeroblob(100000) FROM sampled", connection);
        using var table = new DataTable();

        Assert.Throws<InvalidCastException>(() => table.Load(command.ExecuteReader(CommandBehavior.SchemaOnly)));
    }

    [Fact]
    public void An_adapter_saves_changes_with_generated_commands()
    {
        using GraftConnection connection = server.Open();
        connection.Run(
            """
            CREATE TABLE adapted(id INTEGER PRIMARY KEY, name TEXT, price DECIMAL, twice AS (price * 2));
            INSERT INTO adapted VALUES (1, 'old', 10), (2, NULL, 20)
            """
        );
        using DbDataAdapter adapter = GraftProviderFactory.Instance.CreateDataAdapter();
        using DbCommandBuilder builder = GraftProviderFactory.Instance.CreateCommandBuilder();
        adapter.SelectCommand = new GraftCommand("SELECT id, name AS label, price, twice FROM adapted", connection);
        builder.DataAdapter = adapter;
        adapter.InsertCommand = builder.GetInsertCommand(useColumnsForParameterNames: true);
        using var set = new DataSet();
        adapter.Fill(set);
        DataRowCollection rows = set.Tables[0].Rows;

        (rows[0]["label"], rows[0]["price"]) = ("new", 19.99);
        rows[1].Delete();
        rows.Add(7, "added", 1);
        adapter.Update(set);

        Assert.Equal("1new19.99,7added1", connection.Ask("SELECT group_concat(id || name || price) FROM adapted"));
    }

    private static void AssertLoads(GraftConnection connection, string sql)
    {
        using var command = new GraftCommand(sql, connection);
        using var adapter = new GraftDataAdapter(command);
        using DataTable loaded = new(),
            keyed = new(),
            filled = new();
        string[] expected;
        using (GraftDataReader reader = command.ExecuteReader())
        {
            expected =
            [
                .. reader
                    .Cast<IDataRecord>()
                    .Select(row => Show(Enumerable.Range(0, row.FieldCount).Select(row.GetValue))),
            ];
        }

        Exception? failure = Record.Exception(() =>
        {
            loaded.Load(command.ExecuteReader());
            keyed.Load(command.ExecuteReader(CommandBehavior.KeyInfo));
            adapter.Fill(filled);
            Assert.All([loaded, keyed, filled], table =>
                Assert.Equal(expected, table.Rows.Cast<DataRow>().Select(static row => Show(row.ItemArray)))
            );
        });
        Assert.True(failure is null, $"{sql}: {failure}");
    }

    // An integer and a double with the same value look the same.
    private static string Show(IEnumerable<object?> values) =>
        string.Join('|', values.Select(static value => value is long or double ? $"{value}" : Outcome.Show(value)));
}
