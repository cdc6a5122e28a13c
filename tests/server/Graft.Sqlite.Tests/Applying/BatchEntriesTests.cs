namespace Graft.Sqlite.Tests;

public sealed class BatchEntriesTests
{
    private const string Insert = "INSERT INTO t(b) VALUES (0)";
    private const string RollsBack = "INSERT OR ROLLBACK INTO t VALUES (9, 0), (9, 0)";

    [Fact]
    public void A_kept_entry_is_replayed_from_a_copy_of_its_command()
    {
        using var batch = new OpenBatch();
        byte[] body = OpenBatch.BodyOf(Insert);
        batch.Apply(body);
        Assert.True(batch.Entries.TryKeep());
        Array.Clear(body);

        SqlAnswer answer = batch.Apply(RollsBack);

        Assert.NotNull(answer.FirstFailure);
        Assert.Equal("1", batch.Keys);
    }

    [Fact]
    public void Committed_entries_are_not_replayed()
    {
        using var batch = new OpenBatch();
        batch.Apply(Insert);
        batch.Session.Commit();

        batch.Entries.Close();
        batch.Entries.Open();
        batch.Apply(RollsBack);

        Assert.Equal("1", batch.Keys);
    }

    [Fact]
    public void A_replay_with_a_different_result_throws()
    {
        using var batch = new OpenBatch();
        // The replay lacks this row, so the entry gets another rowid.
        batch.Session.Connection.Execute(Insert);
        batch.Apply(Insert);

        InvalidOperationException error = Assert.Throws<InvalidOperationException>(() => batch.Apply(RollsBack));

        Assert.StartsWith("Nondeterministic result", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_rollback_during_a_shallow_attempt_loses_no_earlier_entry()
    {
        using var batch = new OpenBatch();
        batch.Apply(Insert);

        byte[]? attempt = batch.Entries.ApplyShallow(OpenBatch.BodyOf(RollsBack), OpenBatch.At);
        SqlAnswer answer = batch.Apply(RollsBack);

        Assert.Null(attempt);
        Assert.NotNull(answer.FirstFailure);
        Assert.Equal("1", batch.Keys);
    }

    [Theory]
    [InlineData(64, 0, true)]
    [InlineData(65, 0, false)]
    [InlineData(1, 40_000, true)]
    [InlineData(2, 40_000, false)]
    public void The_number_and_total_size_of_kept_entries_are_limited(int count, int padding, bool expected)
    {
        using var batch = new OpenBatch();
        for (int i = 0; i < count; i++)
        {
            batch.Apply($"INSERT INTO t(b) {new string(' ', padding)}VALUES (0)");
        }

        bool isKept = batch.Entries.TryKeep();

        Assert.Equal(expected, isKept);
    }
}
