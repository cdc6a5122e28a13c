namespace Graft.Sqlite.Tests;

public sealed class AttemptOutcomeTests
{
    [Theory]
    [InlineData(false, false, false, true)]
    [InlineData(true, false, false, false)]
    [InlineData(false, true, false, false)]
    [InlineData(false, true, true, true)]
    public void A_failure_stops_only_a_request_that_is_atomic_or_has_turned_foreign_keys_off(
        bool isAtomic,
        bool turnsKeysOff,
        bool isInteractive,
        bool continues
    )
    {
        using var entry = new OpenEntry(isAtomic: isAtomic);
        entry.Progress.IsInteractive = isInteractive;
        entry.ForeignKeys.Set(turnsKeysOff);
        entry.ForeignKeys.Resume();

        entry.Outcome.Fail(ResultCode.Error, "failed");

        Assert.Equal(continues, entry.Outcome.CanContinue());
        Assert.False(entry.Outcome.IsAbandoned);
    }

    [Theory]
    [InlineData(null, ResultCode.TooBig)]
    [InlineData("earlier", ResultCode.Authorization)]
    public void A_result_over_the_limit_rejects_an_entry_unless_it_is_already_rejected(string? earlier, int code)
    {
        using var entry = new OpenEntry();
        if (earlier is not null)
        {
            entry.Outcome.Refuse(ResultCode.Authorization, earlier);
        }

        entry.Outcome.Fail(ResultCode.Error, new string('x', SqlFormat.AnswerBytesMin));
        entry.Outcome.ValidateSize();

        Assert.Equal(code, entry.Outcome.RefusalCode);
        Assert.False(entry.Outcome.CanContinue());
    }

    [Fact]
    public void A_new_attempt_keeps_nothing_of_the_previous_one()
    {
        using var entry = new OpenEntry(isAtomic: true);
        entry.Outcome.Fail(ResultCode.Error, "failed");
        entry.Outcome.Refuse(ResultCode.Error, "refused");
        entry.Outcome.Lost = new SkippedStatement(0, ResultCode.Error, "lost", 0, default);
        entry.Outcome.MustRetry = true;

        entry.Outcome.Begin();

        Assert.True(entry.Outcome.CanContinue());
        Assert.Empty(SqlWire.DecodeAnswer(entry.Outcome.Answer.End(0)).Results);
    }
}
