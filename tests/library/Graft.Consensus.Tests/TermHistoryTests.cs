namespace Graft.Consensus.Tests;

public sealed class TermHistoryTests
{
    private readonly TermRuns _log = new(EntryId.Zero);

    [Fact]
    public void A_term_that_only_one_side_has_recorded_matches()
    {
        var unrecorded = new TermRuns(EntryId.Zero);
        unrecorded.Append(new Term(1), 1);
        TermHistory leader = Lead(TermHistory.Empty, term: 1, id: 7);

        Assert.Equal(leader, TermHistory.Empty.Follow(leader, new Term(1), unrecorded, new LogIndex(1)));
        Assert.Equal(leader, leader.Follow(TermHistory.Empty, new Term(2), _log, LogIndex.Zero));
    }

    [Fact]
    public void A_reused_term_conflicts_only_if_the_follower_has_its_entries()
    {
        TermHistory follower = Lead(TermHistory.Empty, term: 1, id: 7);
        TermHistory leader = TermHistory.Empty.Begin(_log, id: 8);

        Assert.Null(follower.Follow(leader, new Term(1), _log, LogIndex.Zero));
        Assert.Equal(leader, follower.Follow(leader, new Term(1), new TermRuns(EntryId.Zero), LogIndex.Zero));
    }

    // Figure 3.7 of the thesis: an entry of term 2 is committed after the leader of term 3 has used its index.
    [Fact]
    public void A_term_whose_entries_were_replaced_does_not_contradict_the_committed_ones()
    {
        TermHistory leader = Lead(TermHistory.Empty, term: 3, id: 7);
        var follower = new TermRuns(EntryId.Of(2, 1));
        var commit = new LogIndex(1);

        Assert.NotNull(TermHistory.Empty.Follow(leader, new Term(4), follower, commit));
        Assert.Null(TermHistory.Empty.Follow(leader.Commit(_log, commit), new Term(4), follower, commit));
    }

    [Fact]
    public void An_earlier_term_at_the_index_of_a_committed_later_term_conflicts()
    {
        var theirLog = new TermRuns(EntryId.Of(3, 1));
        TermHistory leader = TermHistory.Empty.Begin(theirLog, id: 8).Commit(theirLog, new LogIndex(1));
        TermHistory follower = Lead(TermHistory.Empty, term: 4, id: 7);
        _log.Append(new Term(4), 5);

        Assert.Null(follower.Follow(leader, new Term(5), _log, _log.Last.Index));
        Assert.NotNull(follower.Follow(leader, new Term(5), _log, LogIndex.Zero));
    }

    [Theory]
    [InlineData(false, TermHistory.RecordsMax)]
    [InlineData(true, 16)]
    public void A_history_keeps_the_newest_terms_and_forgets_most_compacted_ones(bool compacts, int expected)
    {
        TermHistory history = TermHistory.Empty;
        for (ulong term = 1; term <= 200; term++)
        {
            history = Lead(history, term, id: term);
            _log.CompactTo(compacts ? _log.Last.Index : LogIndex.Zero);
            history = history.Trim(_log);
        }

        byte[] bytes = new byte[history.Size];
        history.Write(bytes);
        Assert.Equal(expected, history.Records.Length);
        Assert.Equal(new Term(200), history.Records[^1].Term);
        Assert.Equal(history, TermHistory.Read(bytes));
    }

    private TermHistory Lead(TermHistory history, ulong term, ulong id)
    {
        _log.Append(new Term(term), 1);
        return history.Begin(_log, id);
    }
}
