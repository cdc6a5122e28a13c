using Graft.Consensus;
using Graft.Simulation.Core;

namespace Graft.Simulation.Tests;

/// <summary>
/// Checks that the ledger reports violations in forged histories. Otherwise a passing simulation would prove nothing.
/// </summary>
public sealed class LedgerTests
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);

    private readonly Ledger _ledger = new();

    [Fact]
    public void An_honest_history_passes()
    {
        Propose(Entry(1, 1), Entry(1, 2));

        ApplyAll(One, Entry(1, 1), Entry(1, 2));
        ApplyAll(Two, Entry(1, 1), Entry(1, 2));
        _ledger.RecordCommitted(new LogIndex(2));
        _ledger.RecordAcknowledged(new LogIndex(2));
        Read(floor: 2, index: 2, served: 2);

        Assert.Equal(1, _ledger.Acknowledged);
        Assert.Equal(1, _ledger.ReadsServed);
    }

    [Fact]
    public void Two_leaders_of_one_term_are_reported()
    {
        _ledger.RecordLeader(new Term(3), One, new Incarnation(1));
        _ledger.RecordLeader(new Term(3), One, new Incarnation(1));

        Reports("one leader per term", () => _ledger.RecordLeader(new Term(3), Two, new Incarnation(1)));
        Reports("one leader per term", () => _ledger.RecordLeader(new Term(3), One, new Incarnation(2)));
    }

    [Fact]
    public void A_lost_write_is_reported()
    {
        Propose(Entry(1, 1), Entry(1, 2));
        ApplyAll(One, Entry(1, 1), Entry(1, 2));

        ApplyAll(Two, Entry(1, 1));

        Reports("the same entry at a given index", () => Apply(Two, new LogEntry(EntryId.Of(2, 2), 0, 0, null)));
    }

    [Fact]
    public void Another_payload_under_the_same_name_is_reported()
    {
        Propose(Entry(1, 1));
        ApplyAll(One, Entry(1, 1));

        Reports("the same payload at a given index", () => Apply(Two, Entry(1, 1) with { Payload = 0 }));
    }

    [Fact]
    public void A_refused_proposal_that_shows_up_is_reported()
    {
        ulong refused = _ledger.NumberPayloads(1);

        Reports("at the index and term assigned to its proposal", () =>
            Apply(One, new LogEntry(EntryId.Of(1, 1), refused, 0, null))
        );
    }

    [Fact]
    public void A_write_that_shows_up_twice_is_reported()
    {
        Propose(Entry(1, 1));
        ApplyAll(One, Entry(1, 1));

        Reports("at the index and term assigned to its proposal", () => Apply(One, Entry(1, 2) with { Payload = 1 }));
    }

    [Fact]
    public void An_unproposed_entry_is_reported() =>
        Reports("only proposed payloads", () => Apply(One, new LogEntry(EntryId.Of(1, 1), 99, 0, null)));

    [Fact]
    public void A_gap_is_reported()
    {
        Propose(Entry(1, 1), Entry(1, 2));

        Reports("without a gap", () => Apply(One, Entry(1, 2)));
    }

    [Fact]
    public void A_stale_read_is_reported()
    {
        _ledger.RecordCommitted(new LogIndex(7));

        Reports("a read must see every entry committed", () => Read(floor: 7, index: 6, served: 7));
    }

    [Fact]
    public void A_read_served_before_its_index_is_applied_is_reported() =>
        Reports("before its read index is applied", () => Read(floor: 5, index: 7, served: 6));

    [Fact]
    public void An_acknowledgement_of_an_uncommitted_entry_is_reported() =>
        Reports("an acknowledged write must be committed", () => _ledger.RecordAcknowledged(new LogIndex(1)));

    [Fact]
    public void A_diverging_state_is_reported()
    {
        Propose(Entry(1, 1));
        ApplyAll(One, Entry(1, 1));

        Reports("states at the same index must be equal", () =>
            _ledger.CheckState(Two, new StateImage(new LogIndex(1), 42))
        );
        Reports("a state must not be ahead", () => _ledger.CheckState(Two, new StateImage(new LogIndex(2), 42)));
    }

    private static LogEntry Entry(ulong term, ulong index) => new(EntryId.Of(term, index), index, 10, null);

    private static void Reports(string rule, Action forged)
    {
        InvariantViolationException violation = Assert.Throws<InvariantViolationException>(forged);
        Assert.Contains(rule, violation.Message, StringComparison.Ordinal);
    }

    private void Propose(params ReadOnlySpan<LogEntry> entries)
    {
        ulong first = _ledger.NumberPayloads(entries.Length);
        for (int i = 0; i < entries.Length; i++)
        {
            _ledger.RecordProposed(first + (ulong)i, entries[i].Id);
        }
    }

    private void ApplyAll(NodeId node, params ReadOnlySpan<LogEntry> entries)
    {
        foreach (LogEntry entry in entries)
        {
            Apply(node, entry);
        }
    }

    private void Apply(NodeId node, LogEntry entry) => _ledger.RecordApplied(node, entry, isWitness: false);

    private void Read(ulong floor, ulong index, ulong served)
    {
        var read = new OpenRead(new LogIndex(floor), Instant.Never, ReadLevel.Linearizable);
        var result = new ReadResult(new ReadId(1), ReadOutcome.Confirmed, new LogIndex(index), ReadLevel.Linearizable);
        _ledger.RecordRead(One, read, result, new LogIndex(served));
    }
}
