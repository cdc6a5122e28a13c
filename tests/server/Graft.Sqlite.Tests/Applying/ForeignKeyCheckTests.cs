namespace Graft.Sqlite.Tests;

public sealed class ForeignKeyCheckTests
{
    private const string Schema =
        "CREATE TABLE parent(id INTEGER PRIMARY KEY); CREATE TABLE child(p REFERENCES parent)";

    [Fact]
    public void Violations_cause_a_retry_in_which_only_the_new_ones_count()
    {
        using OpenEntry entry = WithOneViolation(stepBudget: 100_000);
        ForeignKeyCheck check = CheckOf(entry);
        check.RecordBrokenBefore();
        Assert.Null(check.FindNewViolations());
        Assert.True(entry.Outcome.MustRetry);

        entry.Outcome.Begin();
        check.RecordBrokenBefore();
        string? unchanged = check.FindNewViolations();
        check.RecordBrokenBefore();
        entry.Session.Connection.Execute("INSERT INTO child VALUES (2), (3)");
        string? worse = check.FindNewViolations();

        SqlErrors errors = entry.Session.Errors;
        Assert.Null(unchanged);
        Assert.Equal(errors.NewViolations(2, errors.MissingParentRows("child", "parent")), worse);
        Assert.False(entry.Outcome.IsAbandoned);
    }

    [Fact]
    public void A_scan_that_exceeds_the_budget_rejects_the_entry_instead_of_retrying_it()
    {
        using OpenEntry entry = WithOneViolation(stepBudget: 10);
        entry.Session.Connection.Execute(
            "WITH RECURSIVE n(i) AS (SELECT 2 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) "
                + "INSERT INTO child SELECT i FROM n"
        );

        string? violations = CheckOf(entry).FindNewViolations();

        Assert.Null(violations);
        Assert.Equal(ResultCode.Interrupt, entry.Outcome.RefusalCode);
        Assert.False(entry.Outcome.MustRetry);
    }

    private static OpenEntry WithOneViolation(long stepBudget)
    {
        var entry = new OpenEntry(stepBudget, schema: Schema);
        entry.ForeignKeys.Set(isOff: true);

        // The authorizer records only the statements of clients.
        entry.Session.Hooks.Authorizer.Unchecked!.RecordCompiled(AuthorizerAction.Insert, "child"u8, default);
        entry.Session.Connection.Execute("INSERT INTO child VALUES (1)");
        return entry;
    }

    private static ForeignKeyCheck CheckOf(OpenEntry entry) =>
        new(
            entry.Session,
            entry.Progress,
            entry.Outcome,
            new SchemaTracker(entry.Session, entry.Progress, entry.Outcome, entry.Budget),
            entry.ForeignKeys,
            new ForeignKeyScanner(entry.Session, entry.Outcome, entry.Budget, entry.ForeignKeys)
        );
}
