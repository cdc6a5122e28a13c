using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Graft.Consensus;

namespace Graft.Sqlite.Tests;

/// <summary>The compile cost estimate bounds SQLite's actual work, however the SQL is written.</summary>
/// <remarks>
/// The work is measured by the number of authorizer calls and the length of the bytecode. <c>GRAFT_PRICES=100000 ./test
/// --filter-class '*CompilePriceTests'</c> generates that many statements.
/// </remarks>
[Trait("Tier", "All")]
public sealed unsafe class CompilePriceTests : IDisposable
{
    // A word costs at most one authorizer call and a few instructions. Exponential expansion soon exceeds that.
    private const int PerWord = 12;

    private static readonly string[] Names =
    [
        "c",
        "\"c\"\"i\"",
        "[c\"i]",
        "`c``i`",
        "'c i'",
        "window",
        "over",
        "filter",
        "left",
        "with",
        "\"from\"",
        "replace",
        "ü",
        "recursive",
        "materialized",
        "rowid",
        "_1",
        "c$",
        "\"\"",
        "[]",
        "row",
        "if",
        "key",
        "indexed",
    ];

    private static readonly string[] Blanks = [" ", "\n", "/*;*/", "--;\n", " \uFEFF", " \v", "/* ' */", "\t\uFEFF "];

    private readonly SqliteConnection _sqlite = SqliteConnection.Open(
        SqliteLibrary.Load(null),
        ":memory:",
        OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
        vfs: null
    );

    private readonly StrongBox<int> _questions = new();
    private GCHandle _counter;

    public CompilePriceTests()
    {
        _counter = GCHandle.Alloc(_questions);
        _sqlite.Library.SetAuthorizer(_sqlite.Handle, &Count, GCHandle.ToIntPtr(_counter));
    }

    public void Dispose()
    {
        _sqlite.Dispose();
        _counter.Free();
    }

    [Theory]
    [InlineData("SELECT :p(;) AS x", "b.x", "FROM", "c#")]
    [InlineData("SELECT 1 AS x", "b.x", "\uFEFFFROM", "c#")]
    [InlineData("SELECT 1 AS x", "b.x,?1", "FROM", "c#")]
    [InlineData("SELECT 1 AS x", "b.x, x'00'", "FROM", "c#")]
    [InlineData("SELECT 1 AS x", "b.x, '' \"distinct\"", "FROM", "c#")]
    [InlineData("SELECT 1 AS x", "b.x", "FROM", "\"c\"\"#\"")]
    [InlineData("SELECT 1 AS x", "b.x", "FROM", "'c#'")]
    public void Exponential_ctes_exceed_the_budget(string first, string column, string from, string name)
    {
        string At(int level) => name.Replace("#", $"{level}", StringComparison.Ordinal);
        string sql =
            $"WITH {At(0)} AS ({first})"
            + string.Concat(
                Enumerable
                    .Range(1, 40)
                    .Select(level =>
                        $", {At(level)} AS (SELECT {column} {from} {At(level - 1)} window, {At(level - 1)} b)"
                    )
            )
            + $" SELECT * FROM {At(40)}";

        Assert.True(Price(sql).Work > SqlRequest.StepBudgetMax);
    }

    [Theory]
    [InlineData("c{0} AS (SELECT x+x AS x FROM c{1})")]
    [InlineData("c{0}(x) AS (SELECT x+x FROM c{1})")]
    [InlineData("c{0} AS (SELECT 1 AS x WHERE 1 IN c{1} OR 2 IN c{1})")]
    [InlineData("c{0} AS (SELECT (SELECT x FROM c{1})+(SELECT x FROM c{1}) AS x)")]
    [InlineData("c{0} AS (WITH c0 AS (SELECT x FROM c{1}) SELECT p.x FROM c0 p, c0)")]
    [InlineData("c{0} AS (SELECT x FROM c{1} UNION ALL SELECT x FROM c{1})")]
    public void Exponential_expressions_exceed_the_budget(string level)
    {
        string sql =
            "WITH c0 AS (SELECT 1 AS x), "
            + string.Join(
                ", ",
                Enumerable
                    .Range(1, 40)
                    .Select(number => string.Format(CultureInfo.InvariantCulture, level, number, number - 1))
            )
            + " SELECT x FROM c40";

        Assert.True(Price(sql).Work > SqlRequest.StepBudgetMax);
    }

    [Fact]
    public void The_estimate_bounds_the_compile_work_of_random_statements()
    {
        string? asked = Environment.GetEnvironmentVariable("GRAFT_PRICES");
        ulong count = ulong.Parse(asked ?? "400", CultureInfo.InvariantCulture);
        int compiled = 0;
        for (ulong seed = 1; seed <= count; seed++)
        {
            (string[] schema, string sql) = new Draw(new SeededRandom(seed)).Statement();
            _sqlite.Execute("SAVEPOINT drawn");
            foreach (string one in schema)
            {
                TryRun(one);
            }

            _questions.Value = 0;
            long length = Compile(sql);
            if (length > 0)
            {
                compiled++;
                long written = Math.Max(length, _questions.Value);
                SqlCost price = Price(sql);
                Assert.True(
                    written <= PerWord * (price.Words + 20),
                    $"seed {seed}: {written} for {price.Words} words: {string.Join("; ", schema)}; {sql}"
                );
            }

            _sqlite.Execute("ROLLBACK TO drawn; RELEASE drawn");
        }

        Assert.True(compiled > (int)count / 2, $"Only {compiled} texts were SQL.");
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Count(nint counter, int action, byte* first, byte* second, byte* database, byte* within)
    {
        ((StrongBox<int>)GCHandle.FromIntPtr(counter).Target!).Value++;
        return 0;
    }

    private SqlCost Price(string sql) =>
        new SqlMeasure(isExact: true).First(
            Encoding.UTF8.GetBytes(sql),
            new SchemaCosts(SchemaObject.ReadAll(_sqlite), isExact: true),
            out _
        );

    private void TryRun(string sql)
    {
        int code = _sqlite.TryPrepare(Encoding.UTF8.GetBytes(sql), keep: false, out SqliteStatement? statement, out _);
        using (statement)
        {
            if (code == ResultCode.Ok)
            {
                statement!.Run();
            }
        }
    }

    // Returns the number of bytecode instructions, or 0 if the SQL is invalid.
    private long Compile(string sql)
    {
        int code = _sqlite.TryPrepare(
            Encoding.UTF8.GetBytes($"EXPLAIN {sql}"),
            keep: false,
            out SqliteStatement? statement,
            out _
        );
        using (statement)
        {
            long length = 0;
            while (code == ResultCode.Ok && statement!.StepOrThrow())
            {
                length++;
            }

            return length;
        }
    }

    /// <summary>Generates a random statement in which each level references the one below more than once.</summary>
    private sealed class Draw(SeededRandom random)
    {
        private readonly List<string> _schema = ["CREATE TABLE base(x, y AS (x + x), z AS (y + y + x))"];

        internal (string[] Schema, string Sql) Statement()
        {
            string below = "base";
            int levels = 2 + (int)random.NextBelow(4);
            var text = new StringBuilder();
            for (int level = 1; level <= levels; level++)
            {
                string name = Pick(Names);
                name =
                    name.Length > 2 && name[^1] is '"' or ']' or '`' or '\'' ? $"{name[..^1]}{level}{name[^1]}"
                    : name.Length > 2 && name[0] != '"' && name[0] != '[' ? name
                    : $"c{level}";
                string select = Select(below);
                if (text.Length == 0 && random.NextBelow(3) == 0)
                {
                    _schema.Add($"CREATE VIEW {name}{Columns()} AS {select}");
                }
                else
                {
                    text.Append(text.Length == 0 ? "WITH" : ",")
                        .Append(Blank())
                        .Append(name)
                        .Append(Columns())
                        .Append(Blank())
                        .Append("AS")
                        .Append(Pick(["", " NOT MATERIALIZED", " MATERIALIZED", Blank()]))
                        .Append('(')
                        .Append(select)
                        .Append(')');
                }

                below = name;
            }

            return ([.. _schema], $"{text}{Blank()}{Select(below)}");
        }

        private string Columns() => random.NextBelow(4) == 0 ? "(x, y, z)" : "";

        private string Select(string from)
        {
            string columns = Pick([
                "p.x AS x, p.x + p.y AS y, p.z + p.z AS z",
                "p.*",
                "p.z + p.y AS x, p.y, (p.z) COLLATE nocase AS z",
                "p.x, (SELECT y FROM " + from + ") AS y, p.z IN (SELECT x FROM " + from + ") AS z",
                "p.x x, p.y y, p.z \"z\"",
                "p.x, p.y, CASE p.z WHEN 1 THEN p.z ELSE p.z + p.x END z",
            ]);
            string tables = Pick([
                    "# p",
                    "# AS p, # q",
                    "# p, # window",
                    "(# p, # q)",
                    "# p JOIN # q ON p.x = q.x",
                    "(SELECT * FROM #) p",
                    "# p LEFT JOIN (# q JOIN # r) ON q.x",
                    "(WITH w AS (SELECT * FROM #) SELECT a.* FROM w a, w b) p",
                    "main.base p, # q",
                ])
                .Replace("#", from, StringComparison.Ordinal);
            string rest = Pick([
                "",
                "",
                "WHERE p.x > 1",
                "WHERE p.x IS NOT DISTINCT FROM p.z",
                "ORDER BY 1, 2, 3",
                "GROUP BY p.x, p.z",
                "WHERE EXISTS (SELECT 1 FROM " + from + " WHERE x = p.z)",
                "LIMIT 5",
                "UNION ALL SELECT x, y, z + z FROM " + from,
            ]);
            return $"SELECT{Blank()}{columns}{Blank()}FROM{Blank()}{tables}{Blank()}{rest}";
        }

        private string Blank() => random.NextBelow(2) == 0 ? " " : Pick(Blanks);

        private string Pick(string[] from) => from[random.NextBelow((ulong)from.Length)];
    }
}
