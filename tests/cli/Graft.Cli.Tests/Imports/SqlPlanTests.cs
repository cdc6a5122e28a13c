namespace Graft.Cli.Tests;

/// <summary>An import splits only those transactions of a SQL file that do nothing but add rows.</summary>
public sealed class SqlPlanTests : IDisposable
{
    private const string Create = "CREATE TABLE t(x);";
    private const string Insert = "INSERT INTO t VALUES(1);";

    // More than a batch holds.
    private static readonly string Rows = Repeat(Insert, 2001);

    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData("", "", true)]
    [InlineData("INSERT OR IGNORE INTO u VALUES('on conflict, select');", "SELECT 1; ANALYZE;", true)]
    [InlineData(Create, "CREATE UNIQUE INDEX i ON t(x); CREATE VIEW v AS SELECT 1; PRAGMA user_version=2;", true)]
    [InlineData("CREATE TABLE main.[T](x);", "REPLACE INTO \"t\" SELECT * FROM u;", true)]
    [InlineData(Create, "CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM u; END;", true)]
    [InlineData(Create, "DELETE FROM sqlite_sequence; INSERT INTO sqlite_sequence VALUES('t',1);", true)]
    [InlineData("CREATE TABLE IF NOT EXISTS t(x);", "", true)]
    [InlineData("CREATE TABLE IF NOT EXISTS t(x);", "REPLACE INTO t VALUES(1);", false)]
    [InlineData($"{Create}CREATE TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM u; END;", "", false)]
    [InlineData($"{Create}PRAGMA user_version=2;", "", false)]
    [InlineData($"DROP TABLE t;{Create}", "", false)]
    [InlineData(Create, "INSERT INTO u VALUES(1);", false)]
    [InlineData("DELETE FROM t;", "", false)]
    [InlineData("", "UPDATE t SET x=2;", false)]
    [InlineData("", "WITH a AS (SELECT 1) DELETE FROM t;", false)]
    [InlineData("", "insert /**/ or replace into t values(1);", false)]
    [InlineData("", "INSERT INTO t VALUES(1) on /**/ conflict DO UPDATE SET x=2;", false)]
    [InlineData("", "INSERT INTO t SELECT * FROM u;", false)]
    [InlineData("", "CREATE INDEX i ON t(x);", false)]
    public void A_large_transaction_is_split_only_if_it_adds_rows(string before, string after, bool isSplit)
    {
        using TextSource source = Open($"BEGIN;{before}{Rows}{after}COMMIT;");

        Assert.Equal(!isSplit, SqlPlan.Read(source).ReadSteps(source).Last().JoinsPrevious);
        Assert.False(SqlPlan.Read(source, splitsAny: true).ReadSteps(source).Last().JoinsPrevious);
    }

    [Theory]
    [InlineData($"BEGIN;\n{Create}", "on line 1 that never ends")]
    [InlineData($"BEGIN;COMMIT;\nSAVEPOINT a;{Create}ROLLBACK TO a;", "on line 2 that never ends")]
    [InlineData($"BEGIN;SAVEPOINT a;{Create}RELEASE a;", "never ends")]
    [InlineData($"BEGIN;DELETE FROM t;\nBEGIN;{Insert}COMMIT;", "line 2: cannot start a transaction within")]
    [InlineData($"{Insert}\nEND;", "line 2: END has no matching BEGIN")]
    [InlineData("SAVEPOINT a;RELEASE A;RELEASE a;", "no such savepoint: a")]
    [InlineData($"BEGIN;{Insert}COMMIT {Insert}", "syntax error in the COMMIT")]
    [InlineData($"BEGIN;{Create}\nROLLBACK; -- due to errors\n", ".recover")]
    public void A_file_with_unbalanced_transactions_is_rejected(string sql, string message)
    {
        using TextSource source = Open(sql);

        FormatException rejected = Assert.Throws<FormatException>(() => SqlPlan.Read(source));

        Assert.Contains(message, rejected.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($"PRAGMA foreign_keys=OFF;BEGIN;{Create}{Insert}COMMIT;", true, true)]
    [InlineData($"{Create}PRAGMA foreign_keys=0;BEGIN;DROP TABLE t;COMMIT;PRAGMA foreign_keys=1;", true, false)]
    [InlineData("PRAGMA foreign_keys=OFF;INSERT OR REPLACE INTO t VALUES(1);", true, false)]
    [InlineData($"{Create}PRAGMA foreign_keys=OFF;", false, true)]
    [InlineData("PRAGMA foreign_keys=ON;DROP TABLE t;", false, true)]
    [InlineData($"BEGIN;{Create}ROLLBACK;", true, false)]
    [InlineData($"SAVEPOINT a;{Create}RELEASE a;", true, true)]
    [InlineData($"SAVEPOINT a;{Create}ROLLBACK TO a;RELEASE a;", true, false)]
    public void A_migration_is_one_write(string sql, bool isUnit, bool allowsBatches)
    {
        using TextSource source = Open(sql);

        var plan = SqlPlan.Read(source);

        Assert.Equal((isUnit, allowsBatches), (plan.Unit is not null, plan.AllowsBatches));
        Assert.Equal(plan.ReadSteps(source).LongCount(), plan.Total);
    }

    [Fact]
    public void A_transaction_that_is_too_large_for_one_write_needs_the_flag()
    {
        string large = $"INSERT INTO t VALUES('{new string('x', 17 << 20)}');";
        using TextSource source = Open($"{Create}\nBEGIN;DELETE FROM t;{large}COMMIT;");

        Failure refused = Assert.Throws<FailureException>(() => SqlPlan.Read(source, uploadBytesMax: 1 << 20)).Failure;

        Assert.Equal(Outcome.NotApplied, refused.Outcome);
        Assert.Contains("the transaction on line 2", refused.Facts[0], StringComparison.Ordinal);
        Assert.EndsWith("--split-transactions", Assert.Single(refused.Hints), StringComparison.Ordinal);
        Assert.Null(SqlPlan.Read(source, splitsAny: true, uploadBytesMax: 1 << 20).Unit);
        Assert.NotNull(SqlPlan.Read(source).Unit);
    }

    [Theory]
    [InlineData($"BEGIN;DELETE FROM t;{Insert}COMMIT;", false)]
    [InlineData($"{Insert}BEGIN;{Insert}ROLLBACK;", false)]
    [InlineData($"BEGIN;{Insert}{Insert}COMMIT;", true)]
    [InlineData($"BEGIN;DELETE FROM t;COMMIT;BEGIN;DELETE FROM u;{Insert}COMMIT;", true)]
    public void An_import_resumes_only_where_a_batch_may_end(string sql, bool resumes)
    {
        using TextSource source = Open(sql);

        Exception? refused = Record.Exception(() => SqlPlan.Read(source, skip: 1));

        Assert.Equal(resumes ? null : typeof(FailureException), refused?.GetType());
    }

    [Fact]
    public void A_statement_has_the_line_of_its_first_word_and_not_that_of_a_preceding_comment()
    {
        using TextSource source = Open($"-- é\n\n{Create} -- note\n{Insert}\n/* a\nb */ {Insert}\n-- end\n");

        IEnumerable<ImportStep> steps = SqlPlan.Read(source).ReadSteps(source);

        Assert.Equal([3, 4, 6], steps.Select(static step => step.Line));
    }

    [Fact]
    public void An_export_is_recognized_after_a_comment()
    {
        using TextSource source = Open("-- Backup\nBEGIN TRANSACTION;\nCREATE TABLE c(p REFERENCES p);\nCOMMIT;");

        Assert.True(SqlPlan.Read(source).Unit?.SkipsForeignKeys);
    }

    internal static string Repeat(string statement, int count) =>
        string.Concat(Enumerable.Repeat($"{statement}\n", count));

    private TextSource Open(string sql)
    {
        File.WriteAllText(_path, sql);
        return TextSource.Open(_path);
    }
}
