namespace Graft.Sqlite.Tests;

public sealed class EntryBudgetTests
{
    [Theory]
    [InlineData(400, true)]
    [InlineData(401, false)]
    [InlineData(5000, false)]
    public void An_overrun_rejects_the_entry_and_is_reported_as_exactly_the_budget(long work, bool fits)
    {
        using var entry = new OpenEntry(stepBudget: 1000);
        Assert.True(entry.Budget.PayFor(new SqlCost(600, 0, 0, 0, 0)));

        bool isPaid = entry.Budget.PayFor(new SqlCost(work, 0, 0, 0, 0));

        Assert.Equal(fits, isPaid);
        Assert.Equal(fits ? 0 : ResultCode.Interrupt, entry.Outcome.RefusalCode);
        Assert.Equal(1000, entry.Budget.ReportedSteps);
    }

    [Fact]
    public void A_statement_that_is_nested_too_deeply_is_rejected_without_a_charge()
    {
        using var entry = new OpenEntry();

        bool isPaid = entry.Budget.PayFor(new SqlCost(600, 0, 0, SqlMeasure.DepthMax + 1, 0));

        Assert.False(isPaid);
        Assert.Equal(entry.Session.Errors.NestedTooDeeply, entry.Outcome.Refusal);
        Assert.Equal(0, entry.Budget.ReportedSteps);
    }
}
