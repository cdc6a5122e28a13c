using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Golden-file tests for the decisions that Graft's code must make identically on all nodes, including during a rolling
/// upgrade. Each rule set has a file of expected results: <c>rules-1.txt</c>, <c>rules-2.txt</c> and so on.
/// </summary>
/// <remarks>
/// <c>GRAFT_REWRITE=1 ./test --filter-class '*RulesTests'</c> rewrites the file of an unreleased set, or of a released
/// set only if the SQLite version changed. Rejection messages are not recorded, because their wording may change.
/// Sets 1 to 7 are recorded under statement replication, which replays their entries, and later sets under effects.
/// </remarks>
public sealed class RulesTests
{
    private const string Schema =
        "CREATE TABLE t(id INTEGER PRIMARY KEY, a, x, j); CREATE INDEX i ON t(a); "
        + "CREATE TABLE l(id INTEGER PRIMARY KEY, a); CREATE TABLE u(a UNIQUE); INSERT INTO u VALUES (1);"
        + "CREATE VIEW v AS SELECT a, x FROM t WHERE id > 0; CREATE VIEW w AS SELECT p.a FROM v p, v q; "
        + "CREATE TRIGGER r AFTER INSERT ON l BEGIN UPDATE t SET a=new.a WHERE id=1; END;"
        + "INSERT INTO t VALUES (1, 7, hex(zeroblob(1000)), '{\"a\":{\"b\":[1,2,3]}}'), (2, -1.5, 'abc', '[]'), (3, "
        + "NULL, x'00ff', NULL);"
        + "PRAGMA user_version=5";

    private static readonly (string Kind, string Sql)[] Statements =
    [
        ("steps alone", "SELECT a FROM t"),
        ("a word each", "SELECT a, a, a, a, a, a, a, a FROM t WHERE a IS NOT NULL OR a IS NULL"),
        ("a long word", $"SELECT '{new string('w', 1000)}'"),
        ("a row", "INSERT INTO t VALUES (4, 'a', 'b', 'c')"),
        ("a trigger", "INSERT INTO l VALUES (1, 2)"),
        ("a view", "SELECT a FROM v"),
        ("a view of views", "SELECT a FROM w"),
        ("a common table expression, twice", "WITH c AS (SELECT a, x FROM t) SELECT p.a FROM c p, c q"),
        (
            "a recursive one",
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100) SELECT sum(i) FROM n"
        ),
        ("a join of five", "SELECT 1 FROM t a, t b, t c, t d JOIN t e"),
        ("rows counted", "SELECT count(*) FROM t"),
        ("instr", "SELECT instr(x, x) FROM t WHERE id=1"),
        ("replace", "SELECT length(replace(x, x, '')) FROM t WHERE id=1"),
        ("trim", "SELECT trim(x, x) FROM t WHERE id=1"),
        ("like", "SELECT x LIKE x FROM t WHERE id=1"),
        ("glob", "SELECT x GLOB x FROM t WHERE id=1"),
        ("printf", "SELECT length(printf(x, 1)) FROM t WHERE id=1"),
        ("json_patch", "SELECT json_patch(j, j) FROM t WHERE id=1"),
        ("json_set", "SELECT length(json_set('{}', '$.a', x, '$.b', x)) FROM t WHERE id=1"),
        ("json_extract of few paths", "SELECT json_extract(j, '$.a') FROM t WHERE id=1"),
        (
            "json_extract of many",
            $"SELECT json_extract('[{new string(' ', 1000)}]', {List(10, static i => $"'$[{i}]'")})"
        ),
        ("a deep path", "SELECT json_set('{}', '$' || replace(hex(zeroblob(20000)), '0', '.a'), 1)"),
        ("the machine's digits", "SELECT sin(1)"),
        ("more than 4 KiB in a value", "SELECT length(hex(zeroblob(2049))) FROM t"),
        ("more than 16 KiB", "SELECT length(hex(zeroblob(8193))) FROM t"),
        ("more than 64 KiB", "SELECT length(hex(zeroblob(32769))) FROM t"),
        ("more than 256 KiB", "SELECT length(hex(zeroblob(131073))) FROM t"),
        ("more than 1 MiB", "SELECT length(hex(zeroblob(524289))) FROM t"),
        ("more than 4 MiB", "SELECT length(hex(zeroblob(2097153))) FROM t"),
        ("long values in many words", $"SELECT {List(1_000, static _ => "length(hex(zeroblob(2000000)))")}"),
        ("windows", $"SELECT {List(60, static i => $"sum(a) OVER (ORDER BY a + {i})")} FROM t"),
        ("aggregates", $"SELECT {List(100, static i => $"sum(a + {i})")} FROM t"),
        ("parameters by name", $"SELECT 1 WHERE 0 IN ({List(500, static i => $":p{i}")})"),
        (
            "constants of a CASE",
            "SELECT CASE a "
                + $"{string.Concat(Enumerable.Range(0, 300).Select(static i => $" WHEN {i} THEN {i}"))} END FROM t"
        ),
        ("constants of a list", $"SELECT 1 WHERE 0 IN ({List(500, static i => $"{i + 1}")})"),
        ("common table expressions", $"WITH {List(100, static i => $"c{i} AS (SELECT 1)")} SELECT 1"),
        ("a compound", string.Join(" UNION ", Enumerable.Repeat("SELECT a, x FROM t", 60))),
        ("a change of the schema", "CREATE TABLE n(a)"),
        ("an altered table", "ALTER TABLE t RENAME COLUMN x TO y"),
        ("statistics", "ANALYZE"),
        ("a statement undone", "CREATE TABLE n(a); INSERT INTO n VALUES (json('x')); SELECT a FROM n"),
        (
            "a transaction rolled back",
            "INSERT INTO l VALUES (1, 2); INSERT OR ROLLBACK INTO u VALUES (1); SELECT a FROM t WHERE id=1"
        ),
        ("more of those than may be", string.Concat(Enumerable.Repeat("INSERT OR ROLLBACK INTO u VALUES (1);", 17))),
        ("a row set beside FROM", "UPDATE t SET (a, x)=(SELECT 1, 2) FROM u"),
        ("a transaction left open", "BEGIN; SELECT 1"),
        ("the highest rowid", "INSERT INTO l VALUES (9223372036854775807, 1)"),
        ("local time", "SELECT datetime('now', 'localtime')"),
        ("an attached file", "ATTACH 'x' AS x"),
        ("a temporary table", "CREATE TEMP TABLE x(a)"),
        ("a savepoint", "SAVEPOINT x"),
        ("a name of ours", "CREATE TABLE _graft_x(a)"),
        ("an explanation", "EXPLAIN SELECT 1"),
        (
            "an answer that is too long",
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300) SELECT x FROM n, "
                + "t WHERE t.id=1"
        ),
        ("a budget spent", "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT sum(i) FROM n"),
    ];

    public static TheoryData<int> Sets => [.. RuleSets.All.Select(static rules => rules.Number)];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Sets))]
    public async Task ASetOfRulesThatIsReleasedNeverChangesAsync(int number)
    {
        SqlRules rules = RuleSets.All.Single(rules => rules.Number == number);
        bool isReleased = rules.ReleasedAs is not null;
        SqliteLibrary library = SqliteLibrary.Load(null);
        string name = isReleased
            ? $"{rules.NameFor(library)} on SQLite {library.Version}"
            : Number($"set {number}, not released, on SQLite {library.Version}");
        string settings = isReleased
            ? ""
            : "\n\n"
                + rules
                    .NameFor(library)["SqlRules { ".Length..^" }".Length]
                    .Replace(", ", "\n", StringComparison.Ordinal);
        string found =
            $"{name}{settings}\n\n"
            + string.Join(
                "\n\n",
                await ChargesAsync(rules),
                await AllowedAsync(rules),
                Functions(),
                Limits(),
                await DigestAsync(rules)
            )
            + "\n";
        found += await DecimalsAsync(rules);

        string path = Path.Combine(
            SourceTree.Root,
            "tests",
            "server",
            "Graft.Sqlite.Tests",
            Number($"rules-{number}.txt")
        );
        string[] expected = File.Exists(path)
            ? await File.ReadAllLinesAsync(path, TestContext.Current.CancellationToken)
            : [""];
        string[] lines = found.TrimEnd('\n').Split('\n');
        string[] changes =
        [
            .. expected.Except(lines).Select(static line => $"- {line}"),
            .. lines.Except(expected).Select(static line => $"+ {line}"),
        ];
        bool mayChange = !isReleased || expected[0] != name;
        if (changes.Length > 0 && mayChange && Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1")
        {
            // Fail, so that a rewrite cannot be mistaken for a passing run.
            await File.WriteAllTextAsync(path, found, TestContext.Current.CancellationToken);
            Assert.Fail($"{path} was regenerated. Review the diff.");
        }

        Assert.True(
            changes.Length == 0,
            (
                mayChange
                    ? $"""
                    Rule set {number} differs from {Path.GetFileName(path)}. The file may change, because
                    {(isReleased ? "it was written for another SQLite version" : "the set isn't released")}.
                    If the change is intended, run GRAFT_REWRITE=1 ./test --filter-class '*RulesTests' and review
                    the diff.
                    """
                    : $"""
                    Rule set {number} is released, but its behavior has changed.

                    During a rolling upgrade, nodes of two releases apply the same log. If they charge or reject a
                    request differently, their data diverges. Revert the change, or make it a rule of the newest set,
                    as SqlRules describes (docs/internals/sqlite.md, section 13).
                    """
            ) + $"\n\n{string.Join('\n', changes.Take(40))}"
        );
    }

    /// <summary>
    /// Nodes identify the rules in force by this fingerprint, which is derived from the rule set's name, the settings
    /// and the library.
    /// </summary>
    [Theory]
    [InlineData(1, "fe835f76bf11a9618ad5bc73cf71d01e")]
    [InlineData(2, "3fcca211c42afe8354215fcb1106759d")]
    [InlineData(3, "41ff9adbe060875f4340af433ba8ba65")]
    [InlineData(4, "87f6dd94d2ae49a979ac44b739340d5b")]
    [InlineData(5, "ecbd51c9f1c9b83bd93fab932d52a752")]
    [InlineData(6, "353b04d52ba53485170ce32e13e5da70")]
    [InlineData(7, "8129e23fbb7096bbf173ffbc28da5be8")]
    public void NodesKnowTheRulesOfAReleaseByTheSameFingerprint(int number, string fingerprint)
    {
        SqliteLibrary library = SqliteLibrary.Load(null);
        Assert.SkipUnless(
            library.Version == "3.53.4"
                && OperatingSystem.IsLinux()
                && RuntimeInformation.ProcessArchitecture == Architecture.X64,
            "The number is of another library."
        );
        SqlRules rules = RuleSets.All.Single(rules => rules.Number == number);
        Assert.Equal(fingerprint, FingerprintProbe.Of(library, foreignKeys: true, rules).Value);
    }

    private static Task<TestDatabase> OpenAsync(SqlRules rules) =>
        TestDatabase.OpenAsync(
            rules.Number <= RuleSets.Seventh.Number ? ReplicationMode.Statements : ReplicationMode.Effects,
            options => options with { Rules = rules }
        );

    private static async Task<string> ChargesAsync(SqlRules rules)
    {
        var text = new StringBuilder("steps, and how it ends");
        foreach ((string kind, string sql) in Statements)
        {
            await using TestDatabase database = await OpenAsync(rules);
            Assert.Null((await database.ExecuteAsync(Schema)).FirstFailure);
            SqlAnswer answer = await database.ExecuteAsync(sql);
            string end = answer.Refusal is { } refusal
                ? Number($"refused {refusal.Code}")
                : string.Join(
                    ", ",
                    answer.Results.Select(static result =>
                        result is SqlFailure failure ? Number($"error {failure.Code}") : "done"
                    )
                );
            text.Append(CultureInfo.InvariantCulture, $"\n{answer.Steps, 9} {kind}: {end}");
        }

        return text.ToString();
    }

    // Enumerates every module, function and pragma rather than a hand-picked list.
    private static async Task<string> AllowedAsync(SqlRules rules)
    {
        await using TestDatabase database = await OpenAsync(rules);
        string[] modules = await NamesAsync(
            database,
            "SELECT DISTINCT name FROM pragma_module_list WHERE name NOT LIKE 'pragma_%'"
        );
        string[] functions = await NamesAsync(database, "SELECT DISTINCT name FROM pragma_function_list");
        using SqliteConnection plain = SqliteConnection.Open(
            SqliteLibrary.Load(null),
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.NoMutex,
            vfs: null
        );
        string[] pragmas =
        [
            .. TableShape.Column(plain, "SELECT name FROM pragma_pragma_list").Order(StringComparer.Ordinal),
        ];
        Assert.True(modules.Length > 5 && functions.Length > 100 && pragmas.Length > 50);
        return $"""
            modules: {string.Join(' ', modules.Where(name => Modules.IsAllowed(Encoding.UTF8.GetBytes(name), rules)))}
            functions refused: {string.Join(
                ' ',
                functions.Where(static name =>
                    Modules.WhyNotCall(Encoding.UTF8.GetBytes(name), SqlErrors.Standard) is not null
                )
            )}
            pragmas: {string.Join(
                ' ',
                pragmas.Where(static name => Pragmas.IsForWrites(Encoding.UTF8.GetBytes(name), hasArgument: false))
            )}
            pragmas with a value: {string.Join(
                ' ',
                pragmas.Where(static name => Pragmas.IsForWrites(Encoding.UTF8.GetBytes(name), hasArgument: true))
            )}
            """;
    }

    private static string Functions() =>
        "functions with a price\n"
        + string.Join(
            '\n',
            MeteredFunctions
                .All.GroupBy(static each => (each.Name, each.Cost))
                .Select(static each =>
                    $"{each.Key.Cost} {each.Key.Name} "
                    + $"{string.Join(',', each.Select(static one => one.Arguments).Where(static count => count < 10))}"
                )
        );

    // These results come from .NET, which can change too.
    private static async Task<string> DecimalsAsync(SqlRules rules)
    {
        if (!rules.HasDecimals)
        {
            return "";
        }

        await using TestDatabase database = await OpenAsync(rules);
        var text = new StringBuilder("\nfunctions on decimals: steps, and the result\n");
        foreach (string sql in DecimalFunctionTests.Expressions)
        {
            SqlAnswer answer = await database.ExecuteAsync($"SELECT {sql}");
            text.Append(CultureInfo.InvariantCulture, $"{answer.Steps, 9} {sql}: {TestDatabase.Text(answer)}\n");
        }

        return text.ToString();
    }

    // SQLite's own limits are part of the fingerprint and need not be listed.
    private static string Limits() =>
        Number(
            $"""
            steps {SqlRequest.StepBudgetMax}
            bytes of an answer {SqlFormat.AnswerBytesMin} to {SqlFormat.CommandAnswerBytesMax}
            views {FixedSettings.ViewsMax}, tables and triggers {FixedSettings.TablesAndTriggersMax}
            bytes of a path {MeteredFunctions.PathBytesMax}, views nested {SqlMeasure.DepthMax}
            bytes of an upload {Upload.SizeMax}
            """
        );

    private static async Task<string> DigestAsync(SqlRules rules)
    {
        await using TestDatabase database = await OpenAsync(rules);
        await database.ExecuteAsync(
            Schema
                + "; CREATE TABLE k(b TEXT, c, g AS (c + 1), h AS (c + 2) STORED, PRIMARY KEY (c, b)) WITHOUT "
                + "ROWID; INSERT INTO k VALUES ('ü', 9223372036854775806 - 10), ('', 1e300)"
        );
        return $"a digest: {(await database.DigestAsync()).ToString("x32", CultureInfo.InvariantCulture)}";
    }

    private static async Task<string[]> NamesAsync(TestDatabase database, string sql) =>
        [
            .. (await database.RowsAsync(sql))
                .Split('\n')
                .Select(static name => name.Trim('\''))
                .Order(StringComparer.Ordinal),
        ];

    private static string List(int count, Func<int, string> item) =>
        string.Join(',', Enumerable.Range(0, count).Select(item));

    private static string Number(FormattableString text) => FormattableString.Invariant(text);
}
