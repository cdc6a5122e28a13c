using System.Text;

namespace Graft.Sqlite.Tests;

/// <summary>Tests later writes that store the values of the undone write again, which only the log shows.</summary>
public sealed class UndoRewriteTests : IDisposable
{
    private const string SameValue = "UPDATE t SET v = 1 WHERE id = 2";

    private readonly UndoFiles _files = new(isObserved: true);

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData(SameValue, "1 1", 2)]
    [InlineData("REPLACE INTO t VALUES (2, 1, 0)", "1 1", 2)]
    [InlineData("DELETE FROM t WHERE id = 2; INSERT INTO t VALUES (2, 1, 0)", "1 1", 2)]
    [InlineData("UPDATE t SET other = 5 WHERE id = 2", "0 1", 1)]
    [InlineData("DELETE FROM t WHERE id = 2", "0", 1)]
    public void Rows_without_a_rowid_are_skipped_if_a_later_statement_could_have_written_them(
        string later,
        string values,
        int skipped
    )
    {
        Start("WITHOUT ROWID");
        Write(later);

        UndoPlan plan = Undo();

        Assert.Equal((values, skipped), (Read("SELECT v FROM t"), plan.SkippedRows));
    }

    [Theory]
    [InlineData("", SameValue, "0 1", "2")]
    [InlineData("", "REPLACE INTO t VALUES (2, 1, 0)", "0 1", "2")]
    [InlineData("WITHOUT ROWID", SameValue, "1 1", "1 2")]
    public void A_write_between_the_plan_and_the_script_is_kept(
        string option,
        string meanwhile,
        string values,
        string saved
    )
    {
        Start(option);
        Write(
            "CREATE TABLE audit(id); CREATE TRIGGER a AFTER UPDATE ON t BEGIN INSERT INTO audit VALUES (new.id); END"
        );
        UndoPlan plan = _files.Plan();
        Write(meanwhile);
        string audit = Read("SELECT id FROM audit");
        Assert.Null(_files.TryWrite(_files.Script));
        _files.RecordOutcome(plan);

        _files.Correct(plan);

        Assert.Equal((values, audit), (Read("SELECT v FROM t"), Read("SELECT id FROM audit")));
        Assert.Equal(saved, Read("SELECT id FROM graft_undo_7_t WHERE v = 0"));
        Assert.Equal(
            saved.Split(' ').Select(static id => $"id={id}"),
            plan.Tables.Single().Skipped.Select(static row => row.Row)
        );
        Assert.Equal((0, plan.SkippedRows), (Undo().RestoredRows, _files.Plan().SkippedRows));
    }

    [Theory]
    [InlineData("REPLACE INTO t VALUES ('a', 1)")]
    [InlineData("DELETE FROM t WHERE id = 'a'; INSERT INTO t VALUES ('a', 1)")]
    public void A_row_that_is_replaced_under_a_new_rowid_after_the_plan_is_kept(string meanwhile)
    {
        Write("CREATE TABLE t(id TEXT PRIMARY KEY, v); INSERT INTO t VALUES ('a', 0), ('b', 0)");
        _files.Mistake(() => Write("UPDATE t SET v = 1"));
        UndoPlan plan = _files.Plan();
        Write(meanwhile);

        Assert.Null(_files.TryWrite(_files.Script));
        _files.RecordOutcome(plan);

        Assert.Equal("1 0", Read("SELECT v FROM t"));
        Assert.Equal(("id='a'", UndoJournal.ConcurrentWrite), Assert.Single(plan.Tables.Single().Skipped));
    }

    [Theory]
    [InlineData("")]
    [InlineData("WITHOUT ROWID")]
    public void The_correction_keeps_a_row_that_was_written_after_the_script(string option)
    {
        Start(option);
        UndoPlan plan = _files.Plan();
        Write(SameValue);
        Assert.Null(_files.TryWrite(_files.Script));
        Write("REPLACE INTO t VALUES (2, 0, 9)");

        _files.Correct(plan);

        Assert.Equal("0", Read("SELECT v FROM t WHERE other = 9"));
        Assert.EndsWith("so check them: id=2", plan.Tables.Single().Omission, StringComparison.Ordinal);
    }

    [Fact]
    public void A_write_that_cannot_be_put_back_is_named()
    {
        Write("CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE); INSERT INTO t VALUES (1, 1), (2, 2)");
        _files.Mistake(() => Write("UPDATE t SET v = v + 10; UPDATE t SET v = 13 - v"));
        UndoPlan plan = _files.Plan();
        Write(SameValue);
        Assert.Null(_files.TryWrite(_files.Script));

        _files.Correct(plan);

        Assert.EndsWith("so check them: id=2", plan.Tables.Single().Omission, StringComparison.Ordinal);
        Assert.False(plan.IsComplete);
    }

    [Fact]
    public void An_undo_that_was_rolled_back_cancels_no_later_write()
    {
        Start("");
        Write(SameValue);
        ulong second = _files.NextEntry;
        _files.Mistake(() => Write("UPDATE t SET v = 2"), second);
        _files.Plan(second);
        Assert.NotNull(_files.TryWrite([.. _files.Script, .. "SELECT missing"u8]));
        Assert.Null(_files.TryWrite(_files.Script));

        UndoPlan plan = Undo();

        Assert.Equal("1", Read("SELECT v FROM t WHERE id = 2"));
        Assert.Contains(("id=2", "it was modified by a later write"), plan.Tables.Single().Skipped);
    }

    [Theory]
    [InlineData("")]
    [InlineData("WITHOUT ROWID")]
    public void An_attempt_that_was_rolled_back_does_not_count_as_a_later_write(string option)
    {
        Start(option);
        _files.Plan();
        Assert.NotNull(_files.TryWrite([.. _files.Script, .. "SELECT missing"u8]));

        Assert.True(Undo().IsComplete);

        Assert.Equal("0 0", Read("SELECT v FROM t"));
    }

    private void Start(string option)
    {
        Write($"CREATE TABLE t(id INTEGER PRIMARY KEY, v, other) {option}; INSERT INTO t VALUES (1, 0, 0), (2, 0, 0)");
        _files.Mistake(() => Write("UPDATE t SET v = 1"));
    }

    private UndoPlan Undo()
    {
        UndoPlan plan = _files.Plan();
        Assert.Null(_files.TryWrite([.. _files.Script, .. "SELECT 1"u8]));
        return plan;
    }

    private void Write(string sql) => Assert.Null(_files.TryWrite(Encoding.UTF8.GetBytes(sql)));

    private string Read(string query) =>
        string.Join(' ', _files.Query($"{query} ORDER BY id").Select(static row => row[0]));
}
