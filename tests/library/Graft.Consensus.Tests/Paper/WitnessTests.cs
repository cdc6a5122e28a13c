using static Graft.Consensus.Tests.Paper.SingleCore;

namespace Graft.Consensus.Tests.Paper;

/// <summary>
/// Tests which entries a witness may store, and how many full copies of them must exist (docs/internals/protocol.md,
/// "Witnesses").
/// </summary>
public sealed class WitnessTests
{
    // Two full members and a witness, node 3.
    private static readonly Membership TwoAndWitness = Of(2, 1);

    [Fact]
    public void A_witness_is_sent_only_entries_with_enough_full_copies()
    {
        SingleCore leader = Leader(members: TwoAndWitness);

        leader.Propose();
        leader.Persist();
        Assert.NotEmpty(leader.All(MessageKind.AppendEntries, Two));
        Assert.Empty(leader.All(MessageKind.AppendEntries, Three));

        leader.Receive(Ack(Two, leader.Core));
        Assert.Equal(leader.Core.Log.Last.Index, leader.The(MessageKind.AppendEntries, Three).Last);
        Assert.Null(leader.Core.CopyShortage);
    }

    [Fact]
    public void A_member_is_waited_for_until_it_has_been_gone_for_an_election_timeout()
    {
        SingleCore leader = Leader(members: TwoAndWitness);
        LogIndex complete = leader.Core.CommitIndex;
        leader.Propose();
        leader.Persist();

        PassWith(leader, T - Heartbeats, Three);
        Assert.Empty(leader.All(MessageKind.AppendEntries, Three));

        PassWith(leader, Heartbeats * 2, Three);
        leader.Receive(Ack(Three, leader.Core, leader.The(MessageKind.AppendEntries, Three).Last.Value));
        Assert.Equal(leader.Core.Log.Last.Index, leader.Core.CommitIndex);
        Assert.Equal(new CopyShortage(complete, 1, 2), leader.Core.CopyShortage);
        Assert.Equal(complete, leader.Core.Status(leader.Now).SingleCopyAbove);
        Assert.Contains("Single copy", leader.Core.Status(leader.Now).Explain(), StringComparison.Ordinal);
    }

    [Fact] // A member with a full disk, or one fetching a snapshot, can keep replying for hours.
    public void A_member_that_answers_and_stores_nothing_is_waited_for_no_longer()
    {
        SingleCore leader = Leader(members: TwoAndWitness);
        leader.Propose();
        leader.Persist();

        // Allow a round in progress to finish first.
        PassWith(leader, T + (Heartbeats * 3), Two, Three);

        Assert.NotEmpty(leader.All(MessageKind.AppendEntries, Three));
        Assert.NotNull(leader.Core.CopyShortage);
    }

    [Fact]
    public void A_single_copy_ends_once_the_member_has_all_that_was_committed()
    {
        SingleCore leader = InSingleCopy(out LogIndex committed);

        leader.Receive(Ack(Two, leader.Core, committed.Value - 1));
        Assert.True(leader.Core.CopyShortage is { IsSingleCopy: true });

        leader.Receive(Ack(Two, leader.Core, committed.Value));
        Assert.Null(leader.Core.CopyShortage);
    }

    [Fact]
    public void A_member_that_is_back_and_keeps_up_is_waited_for_again()
    {
        SingleCore leader = InSingleCopy(out LogIndex committed);
        leader.Receive(Ack(Two, leader.Core, committed.Value));
        PassWith(leader, Heartbeats * 2, Two, Three);
        leader.Forget();

        leader.Propose();
        leader.Persist();

        Assert.Empty(leader.All(MessageKind.AppendEntries, Three));
    }

    [Fact] // It may be hours behind, and writes must not wait for it to catch up.
    public void A_member_that_is_back_and_far_behind_is_not_waited_for()
    {
        SingleCore leader = InSingleCopy(out LogIndex committed);
        PassWith(leader, Heartbeats * 2, Two, Three);
        leader.Forget();

        leader.Propose();
        leader.Persist();

        Assert.NotEmpty(leader.All(MessageKind.AppendEntries, Three));
        Assert.True(leader.Core.CopyShortage is { IsSingleCopy: true } shortage && shortage.Above < committed);
    }

    [Fact] // Entries acknowledged by an earlier incarnation are on disk unless the member reports otherwise.
    public void A_restart_of_a_member_is_no_single_copy_unless_it_has_lost_what_it_had()
    {
        SingleCore leader = Leader(members: TwoAndWitness);
        leader.Pass(Heartbeats);
        leader.Receive(Answer(leader.The(MessageKind.Heartbeat, Two)) with { FromIncarnation = new Incarnation(2) });
        Assert.Null(leader.Core.CopyShortage);

        leader.Receive(
            RefuseAppend(leader.The(MessageKind.AppendEntries, Two), 1, 1) with
            {
                FromIncarnation = new Incarnation(2),
            }
        );
        Assert.Equal(new CopyShortage(new LogIndex(1), 1, 2), leader.Core.CopyShortage);
    }

    [Fact]
    public void A_new_leader_waits_for_a_silent_member_before_relying_on_a_witness()
    {
        SingleCore leader = Elected(members: TwoAndWitness);
        leader.Persist();

        PassWith(leader, T - Heartbeats, Three);
        Assert.DoesNotContain(leader.All(MessageKind.AppendEntries, Three), append =>
            append.Last == leader.Core.Log.Last.Index
        );

        PassWith(leader, Heartbeats * 2, Three);
        Assert.Contains(leader.All(MessageKind.AppendEntries, Three), append =>
            append.Last == leader.Core.Log.Last.Index
        );
    }

    [Theory] // Otherwise each failover would take an election timeout longer.
    [InlineData(false)]
    [InlineData(true)]
    public void The_leader_whose_silence_called_the_election_is_waited_for_only_if_it_has_answered_since(
        bool hasAnswered
    )
    {
        SingleCore node = Following(members: TwoAndWitness);
        node.Pass(T * 1.5);
        Message[] questions = node.All(MessageKind.PreVote);
        if (hasAnswered)
        {
            node.Receive(Refuse(questions.Single(question => question.To == Two), MessageReason.LogBehind, 3));
        }

        node.Receive(Grant(questions.Single(question => question.To == Three)));
        node.Persist();
        node.Receive(Grant(node.The(MessageKind.RequestVote, Three)));
        Assert.Equal(Role.Leader, node.Core.Role);
        node.Persist();

        // The leader first probes where the logs match.
        node.Receive(Ack(Three, node.Core, 1));

        Assert.Equal(
            !hasAnswered,
            node.All(MessageKind.AppendEntries, Three).Any(append => append.Last == node.Core.Log.Last.Index)
        );
    }

    [Fact]
    public void One_member_and_a_witness_are_a_single_copy_and_accept_writes()
    {
        SingleCore leader = Leader(members: Of(1, 1));
        leader.Propose();
        leader.Persist();
        leader.Receive(Ack(Two, leader.Core, leader.The(MessageKind.AppendEntries, Two).Last.Value));

        Assert.Equal(leader.Core.Log.Last.Index, leader.Core.CommitIndex);
        Assert.True(leader.Core.CopyShortage is { IsSingleCopy: true });
    }

    [Fact] // Three full members and two witnesses tolerate two failures, so a third copy is needed.
    public void Tolerating_two_failures_requires_three_full_copies()
    {
        SingleCore leader = Leader(members: Of(3, 2));
        leader.Propose();
        leader.Persist();

        leader.Receive(Ack(Two, leader.Core));
        Assert.Empty(leader.All(MessageKind.AppendEntries, Four));

        PassWith(leader, T + (Heartbeats * 2), Two, Four, Five);
        leader.Receive(Ack(Four, leader.Core));
        Assert.Equal(leader.Core.Log.Last.Index, leader.Core.CommitIndex);
        Assert.True(leader.Core.CopyShortage is { Copies: 2, Wanted: 3, IsSingleCopy: false });
        Assert.Null(leader.Core.Status(leader.Now).SingleCopyAbove);
    }

    [Fact]
    public void A_commit_waits_for_the_copies_of_both_halves_while_members_are_exchanged()
    {
        // Node 4 replaces node 2, and the witness stays.
        SingleCore leader = Leader(
            members: Membership.Of(
                (Member[])
                    [
                        new(Self, MemberRole.Voter),
                        new(Two, MemberRole.Voter),
                        new(Three, MemberRole.Voter, IsWitness: true),
                        new(Four, MemberRole.Learner),
                    ]
            )
        );
        Assert.True(leader.Change(MembershipChange.None.Promote(Four).Remove(Two)).IsAppended);
        leader.Persist();

        leader.Receive(Ack(Two, leader.Core));
        Assert.Empty(leader.All(MessageKind.AppendEntries, Three));

        leader.Receive(Ack(Four, leader.Core));
        Assert.NotEmpty(leader.All(MessageKind.AppendEntries, Three));
    }

    // Checks the general rule for each kind of configuration, with replies in random order.
    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 1)]
    [InlineData(2, 2)]
    [InlineData(4, 1)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 2)]
    public void Whichever_minority_is_lost_a_member_is_left_that_has_all_that_the_witnesses_have(
        int full,
        int witnesses
    )
    {
        Membership members = Of(full, witnesses);
        var random = new SeededRandom((ulong)((full * 10) + witnesses));
        SingleCore leader = Leader(members: members);
        var has = members
            .Members.ToArray()
            .ToDictionary(static member => member.Id, _ => leader.Core.Log.Last.Index.Value);
        for (int step = 0; step < 200; step++)
        {
            if (random.Chance(300))
            {
                leader.Propose();
                leader.Persist();
                has[Self] = leader.Core.DurableIndex.Value;
            }

            // A random member stores part of the entries sent to it.
            Member one = members.Members[random.Next(1, members.Members.Length - 1)];
            ulong sent = leader
                .All(MessageKind.AppendEntries, one.Id)
                .Select(static append => append.Last.Value)
                .Append(has[one.Id])
                .Max();
            has[one.Id] += (ulong)random.Next(0, (int)(sent - has[one.Id]));
            leader.Receive(Ack(one.Id, leader.Core, has[one.Id]));

            Assert.Null(leader.Core.CopyShortage);
            ulong most = members
                .Members.ToArray()
                .Where(static member => member.IsWitness)
                .Max(member => has[member.Id]);
            int copies = members
                .Members.ToArray()
                .Count(member => !member.IsWitness && has[member.Id] >= Math.Max(most, leader.Core.CommitIndex.Value));
            Assert.True(
                copies > members.Quorum.Incoming.Tolerance,
                $"{copies} of {full} have what a witness has, up to {most}."
            );
        }

        Assert.True(leader.Core.CommitIndex.Value > 20, $"{leader.Core.CommitIndex}");
    }

    private static Membership Of(int full, int witnesses) =>
        Membership.Of(
            Enumerable
                .Range(1, full + witnesses)
                .Select(id => new Member(new NodeId((ulong)id), MemberRole.Voter, IsWitness: id > full))
        );

    // Creates a leader for which the witness has completed commits while node 2 was unresponsive.
    private static SingleCore InSingleCopy(out LogIndex committed)
    {
        SingleCore leader = Leader(members: TwoAndWitness);
        leader.Propose(3);
        leader.Persist();
        PassWith(leader, T + Heartbeats, Three);
        leader.Receive(Ack(Three, leader.Core));
        committed = leader.Core.CommitIndex;
        Assert.Equal(leader.Core.Log.Last.Index, committed);
        Assert.True(leader.Core.CopyShortage is { IsSingleCopy: true });
        leader.Forget();
        return leader;
    }

    private static void PassWith(SingleCore leader, TimeSpan span, params NodeId[] answering)
    {
        for (TimeSpan passed = TimeSpan.Zero; passed < span; passed += Heartbeats)
        {
            leader.Pass(Heartbeats);
            leader.AnswerHeartbeats(answering);
        }
    }
}
