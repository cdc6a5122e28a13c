using Graft.Chaos;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Tests the history checker of ./chaos with small, explicit histories. Timestamps are small integers.
/// </summary>
public sealed class HistoryCheckerTests
{
    [Fact]
    public void Reads_see_either_value_during_a_write_and_the_new_one_after_it()
    {
        Operation[] history = [Write(1, 0, 10), Write(2, 20, 50), Read(1, 25, 30), Read(2, 35, 40), Read(2, 60, 70)];

        Assert.Empty(HistoryChecker.Check(history));
    }

    [Fact]
    public void A_read_of_an_overwritten_value_is_found()
    {
        Operation[] history = [Write(1, 0, 10), Write(2, 20, 30), Read(1, 40, 50)];

        Assert.Single(HistoryChecker.Check(history));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_register_that_goes_back_during_one_long_write_is_found()
    {
        Operation[] history = [Write(1, 0, 10), Write(2, 20, 100), Read(2, 30, 40), Read(1, 50, 60)];

        Assert.NotEmpty(HistoryChecker.Check(history));
    }

    [Fact]
    public void An_empty_read_reveals_a_lost_write()
    {
        Operation[] history = [Write(1, 0, 10), Read(null, 20, 30)];

        Assert.NotEmpty(HistoryChecker.Check(history));
    }

    [Fact]
    public void An_unknown_write_may_take_effect_late_or_never_and_a_failed_one_never()
    {
        Operation unknown = Write(2, 20, 30) with { Outcome = Operation.Unknown };
        Operation[] late = [Write(1, 0, 10), unknown, Read(1, 40, 50), Read(2, 60, 70)];
        Operation[] never = [Write(1, 0, 10), unknown, Read(1, 40, 50)];

        Assert.Empty(HistoryChecker.Check(late));
        Assert.Empty(HistoryChecker.Check(never));
        Assert.NotEmpty(
            HistoryChecker.Check([
                .. late.Select(each => each == unknown ? each with { Outcome = Operation.Failed } : each),
            ])
        );
    }

    [Fact]
    public void A_list_keeps_the_order_of_appends_that_followed_each_other()
    {
        Operation[] appends = [Append(1, 0, 10), Append(2, 20, 30), Append(3, 25, 35)];

        Assert.Empty(HistoryChecker.Check([.. appends, Items([1, 3, 2], 40, 50)]));
        Assert.NotEmpty(HistoryChecker.Check([.. appends, Items([2, 1, 3], 40, 50)]));
    }

    [Fact]
    public void A_list_without_a_confirmed_append_is_found()
    {
        Operation[] appends = [Append(1, 0, 10), Append(2, 20, 30)];

        Assert.NotEmpty(HistoryChecker.Check([.. appends, Items([1], 40, 50)]));
        Assert.NotEmpty(HistoryChecker.Check([.. appends, Items([1], 40, 50), Items([1, 2], 60, 70)]));
        Assert.Empty(HistoryChecker.Check([.. appends, Items([1], 25, 50), Items([1, 2], 60, 70)]));
    }

    [Fact]
    public void Two_reads_of_a_list_that_disagree_are_found()
    {
        Operation[] appends = [Append(1, 0, 100), Append(2, 0, 100)];

        Assert.NotEmpty(HistoryChecker.Check([.. appends, Items([1], 10, 20), Items([2, 1], 30, 40)]));
    }

    [Fact]
    public void A_set_must_contain_acknowledged_elements_and_no_failed_ones()
    {
        Operation added = New("add", 1, 0, 10);
        Operation refused = New("add", 2, 0, 10) with { Outcome = Operation.Failed };

        Assert.Empty(HistoryChecker.Check([added, refused, Elements([1])]));
        Assert.NotEmpty(HistoryChecker.Check([added, refused, Elements([])]));
        Assert.NotEmpty(HistoryChecker.Check([added, refused, Elements([1, 2])]));
    }

    [Fact]
    public void A_change_in_the_total_balance_is_detected()
    {
        Operation balances = New("balances", null, 0, 10);

        Assert.Empty(HistoryChecker.Check([balances with { Result = [5, 5] }, balances with { Result = [3, 7] }]));
        Assert.NotEmpty(HistoryChecker.Check([balances with { Result = [5, 5] }, balances with { Result = [5, 7] }]));
    }

    [Fact]
    public void Duplicate_or_out_of_order_fencing_tokens_are_detected()
    {
        Operation first = New("take", 1, 0, 10) with { Result = [1] };
        Operation second = New("take", 2, 20, 30) with { Result = [3] };
        Operation unknown = New("take", 3, 5, 15) with { Outcome = Operation.Unknown };

        Assert.Empty(HistoryChecker.Check([first, unknown, second]));
        Assert.NotEmpty(HistoryChecker.Check([first, second]));
        Assert.NotEmpty(HistoryChecker.Check([first, unknown, second with { Result = [1] }]));
        Assert.NotEmpty(HistoryChecker.Check([first with { Result = [2] }, unknown, second with { Result = [1] }]));
    }

    /// <summary>Found by ./chaos --layer start --seed 103. Clients keep running while a round is checked.</summary>
    [Fact]
    public void A_read_may_find_a_write_that_is_still_under_way_but_not_one_that_then_fails()
    {
        string file = Path.GetTempFileName();
        using (var history = new History(file))
        {
            history.Begin(Write(1, 10, 0));
            history.Add(Read(1, 20, 30) with { Client = "other" });
            Assert.Empty(HistoryChecker.Check(history.ToJudge));

            history.Add(Write(1, 10, 40) with { Outcome = Operation.Failed });
            Assert.NotEmpty(HistoryChecker.Check(history.ToJudge));
        }

        File.Delete(file);
    }

    [Theory]
    [InlineData(4, 0, true)]
    [InlineData(5, 1, true)]
    [InlineData(6, 1, true)]
    [InlineData(7, 2, true)]
    [InlineData(5, 0, false)]
    [InlineData(7, 1, false)]
    [InlineData(6, 2, false)]
    public void A_read_sees_exactly_the_writes_up_to_its_index(long index, int seen, bool isValid)
    {
        long[] values = [.. Enumerable.Range(1, seen).Select(static value => (long)value)];
        Operation[] reads = [Read(seen == 0 ? null : seen, 20, 30), Items(values, 20, 30), Elements(values)];

        foreach ((string kind, Operation read) in ((string[])["write", "append", "add"]).Zip(reads))
        {
            Operation[] history =
            [
                New(kind, 1, 0, 100) with
                {
                    Index = 5,
                },
                New(kind, 2, 0, 100) with
                {
                    Index = 7,
                },
                read with
                {
                    Index = index,
                },
            ];

            Assert.Equal(isValid, !HistoryChecker.Check(history).Any());
        }
    }

    private static Operation Write(long value, long begin, long end) => New("write", value, begin, end);

    private static Operation Append(long value, long begin, long end) => New("append", value, begin, end);

    private static Operation Read(long? value, long begin, long end) =>
        New("read", null, begin, end) with
        {
            Result = value is { } found ? [found] : [],
        };

    private static Operation Items(long[] found, long begin, long end) =>
        New("items", null, begin, end) with
        {
            Result = found,
        };

    private static Operation Elements(long[] found) => New("elements", null, 20, 30) with { Result = found };

    private static Operation New(string kind, long? value, long begin, long end) =>
        new()
        {
            Client = "one",
            Kind = kind,
            Key = "key",
            Value = value,
            Begin = begin,
            End = end,
        };
}
