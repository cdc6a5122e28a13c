using Graft.Consensus.Tests.Paper;

namespace Graft.Consensus.Tests.Units;

/// <summary>No message from a peer may make a core throw, violate its invariants or lower its commit index.</summary>
public sealed class NonsenseTests
{
    private const int Lives = 200;
    private const int MessagesPerLife = 200;

    public static TheoryData<string> Roles =>
        ["follower", "following", "pre-candidate", "candidate", "elected", "leader"];

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Roles))]
    public void No_message_breaks_a_core(string role)
    {
        for (ulong life = 0; life < Lives; life++)
        {
            var random = new SeededRandom((life << 8) + (ulong)role.Length);
            SingleCore node = Begin(role);
            for (int i = 0; i < MessagesPerLife; i++)
            {
                Message message = Nonsense(node, random);
                View before = View.Of(node);

                StepOutcome outcome = node.Feed(message);

                AssertAllowed(message, outcome, before, View.Of(node));
                LiveOn(node, random);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Roles))]
    public void A_malformed_message_has_no_effect(string role)
    {
        SingleCore node = Begin(role);
        View before = View.Of(node);
        Message sound = SingleCore.Append(SingleCore.Two, 99, 1, 1, count: 2) with
        {
            FromIncarnation = new Incarnation(1),
        };
        Message offer = SingleCore.Offer(SingleCore.Two, 99, SingleCore.SnapshotAt(5, 9));
        Message[] malformed =
        [
            sound with
            {
                FromIncarnation = Incarnation.Unknown,
            },
            sound with
            {
                Term = Term.Zero,
            },
            sound with
            {
                Term = new Term(ulong.MaxValue),
            },
            sound with
            {
                Last = LogIndex.Zero,
            },
            sound with
            {
                Last = new LogIndex(ulong.MaxValue),
            },
            sound with
            {
                Last = new LogIndex((1UL << 24) + 2),
            },
            sound with
            {
                EntriesTerm = Term.Zero,
            },
            sound with
            {
                EntriesTerm = new Term(100),
            },
            sound with
            {
                Entry = EntryId.Of(7, 1),
                EntriesTerm = new Term(6),
            },
            sound with
            {
                Entry = EntryId.Of(1, 0),
            },
            sound with
            {
                Entry = EntryId.Of(0, 1),
            },
            sound with
            {
                Bytes = -1,
            },
            sound with
            {
                Commit = new LogIndex(1UL << 62),
            },
            sound with
            {
                Snapshot = offer.Snapshot,
            },
            sound with
            {
                Membership = Membership.Empty,
            },
            sound with
            {
                Last = new LogIndex(1),
                Membership = SingleCore.ThreeVoters,
            },
            sound with
            {
                Kind = MessageKind.None,
            },
            sound with
            {
                Kind = (MessageKind)99,
            },
            offer with
            {
                Snapshot = null,
            },
            offer with
            {
                Snapshot = SingleCore.SnapshotAt(100, 9),
            },
            offer with
            {
                Snapshot = SingleCore.SnapshotAt(0, 9),
            },
            offer with
            {
                Snapshot = SingleCore.SnapshotAt(5, 9, membershipIndex: 10),
            },
            offer with
            {
                Snapshot = SingleCore.SnapshotAt(5, 9, Membership.Empty),
            },
            offer with
            {
                Snapshot = SingleCore.SnapshotAt(5, 9) with { Membership = null! },
            },
            offer with
            {
                Snapshot = SingleCore.SnapshotAt(5, 9) with { Bytes = -1 },
            },
            offer with
            {
                Snapshot = SingleCore.SnapshotAt(5, 9, Voters(1025)),
            },
            sound with
            {
                Membership = Voters(1025),
            },
            SingleCore.RequestVote(SingleCore.Two, 99, 99, 9),
            SingleCore.RequestVote(SingleCore.Two, 99, 0, 9),
            SingleCore.Heartbeat(SingleCore.Two, 99) with
            {
                Kind = MessageKind.ReadIndex,
            },
            SingleCore.Heartbeat(SingleCore.Two, 99) with
            {
                Kind = MessageKind.ReadIndexReply,
                Flags = MessageFlags.Granted,
            },
            SingleCore.Heartbeat(SingleCore.Two, 99) with
            {
                Membership = SingleCore.ThreeVoters,
            },
        ];

        Assert.All(malformed, message => Assert.Equal(StepOutcome.Malformed, node.Feed(message)));
        Assert.Equal(before, View.Of(node));
    }

    [Fact] // the limit bounds the stack space used to compute a quorum
    public void The_maximum_number_of_members_is_accepted()
    {
        SingleCore node = SingleCore.Following();

        Assert.Equal(
            StepOutcome.Accepted,
            node.Receive(SingleCore.Append(SingleCore.Two, 3, 1, 1, count: 1) with { Membership = Voters(1024) })
        );
        Assert.Equal(1024, node.Core.Membership.Members.Length);
    }

    [Theory] // one such message used to exhaust the term space and prevent all further elections
    [MemberData(nameof(Roles))]
    public void An_implausibly_high_term_is_rejected(string role)
    {
        SingleCore node = Begin(role);
        View before = View.Of(node);
        var beyond = new Term(node.Core.Term.Value + (1UL << 32) + 1);

        for (MessageKind kind = MessageKind.PreVote; kind <= MessageKind.ReadIndexReply; kind++)
        {
            Message message = SingleCore.Heartbeat(SingleCore.Two, beyond.Value) with { Kind = kind, Sequence = 1 };
            message =
                kind == MessageKind.InstallSnapshot ? message with { Snapshot = SingleCore.SnapshotAt(1, 9) } : message;
            Assert.Equal(StepOutcome.Malformed, node.Feed(message));
            Assert.Equal(StepOutcome.Malformed, node.Feed(message with { Term = new Term((1UL << 62) - 1) }));
        }

        Assert.Equal(before, View.Of(node));
    }

    [Fact] // as for a new node, or one that was offline for years
    public void A_node_that_knows_of_no_term_learns_the_cluster_s()
    {
        var core = new RaftCore(SingleCore.Options(), RestoredState.Blank, default);

        Assert.Equal(StepOutcome.Accepted, core.Step(SingleCore.Heartbeat(SingleCore.Two, 1UL << 32), default));

        Assert.Equal((new Term(1UL << 32), SingleCore.Two), (core.Term, core.Leader));
    }

    [Theory]
    [InlineData("follower")]
    [InlineData("candidate")]
    [InlineData("leader")]
    public void A_reply_from_a_non_member_raises_no_term(string role)
    {
        SingleCore node = Begin(role);
        View before = View.Of(node);
        Message answer = SingleCore.Heartbeat(new NodeId(77), 50) with
        {
            Sequence = 1,
            Reason = MessageReason.TermBehind,
        };
        MessageKind[] answers =
        [
            MessageKind.PreVoteReply,
            MessageKind.RequestVoteReply,
            MessageKind.AppendEntriesReply,
            MessageKind.HeartbeatReply,
            MessageKind.InstallSnapshotReply,
            MessageKind.ReadIndexReply,
        ];

        Assert.All(answers, kind => Assert.Equal(StepOutcome.NotMember, node.Feed(answer with { Kind = kind })));

        Assert.Equal(before, View.Of(node));
    }

    [Fact] // we may lack the configuration that made it a member
    public void A_non_member_leader_or_candidate_is_accepted()
    {
        SingleCore node = SingleCore.Follower();

        Assert.Equal(StepOutcome.Accepted, node.Receive(SingleCore.RequestVote(new NodeId(77), 9, 3, 9)));
        Assert.Equal(new Term(9), node.Core.Term);
        Assert.Equal(StepOutcome.Accepted, node.Receive(SingleCore.Append(new NodeId(78), 11, 1, 1, count: 1)));
        Assert.Equal(
            (new Term(11), new NodeId(78), 2UL),
            (node.Core.Term, node.Core.Leader, node.Core.Log.Last.Index.Value)
        );
    }

    [Fact] // rejected messages are logged, whatever they contain
    public void A_malformed_message_can_still_be_formatted()
    {
        Message backwards = SingleCore.Append(SingleCore.Two, 3, 2, 9) with
        {
            Last = new LogIndex(4),
            EntriesTerm = new Term(3),
        };
        Assert.Equal(0UL, backwards.EntryCount);
        Assert.Equal("n2->n1 t3 AppendEntries prev=9@t2 backwards to 4 commit=0", backwards.ToString());

        Message most = backwards with { Entry = EntryId.Of(ulong.MaxValue, ulong.MaxValue), Last = LogIndex.Zero };
        Assert.Equal(0UL, most.EntryCount);
        Message widest = backwards with
        {
            Entry = EntryId.Zero,
            Last = new LogIndex(ulong.MaxValue),
            Membership = Membership.Empty,
        };
        Assert.Equal(ulong.MaxValue, widest.EntryCount);

        var random = new SeededRandom(1);
        SingleCore node = Begin("leader");
        for (int i = 0; i < 2000; i++)
        {
            Message nonsense = Nonsense(node, random);
            Assert.NotEmpty(nonsense.ToString());
            Assert.True(nonsense.EntryCount <= nonsense.Last.Value);
        }

        Assert.All([most, widest, default, default(Message) with { Kind = (MessageKind)200 }], message =>
            Assert.NotEmpty(message.ToString())
        );
    }

    [Fact]
    public void A_misaddressed_message_has_no_effect_and_is_counted()
    {
        SingleCore node = SingleCore.Follower();
        Message message = SingleCore.Append(SingleCore.Two, 99, 1, 1, count: 2);

        Assert.Equal(StepOutcome.ForeignCluster, node.Receive(message with { Cluster = new ClusterId(2) }));
        Assert.Equal(StepOutcome.NotForUs, node.Receive(message with { To = SingleCore.Three }));
        Assert.Equal(StepOutcome.FromSelf, node.Receive(message with { From = SingleCore.Self }));

        Assert.Equal((new Term(3), 1UL), (node.Core.Term, node.Core.Log.Last.Index.Value));
        Assert.Equal(
            [StepOutcome.ForeignCluster, StepOutcome.NotForUs, StepOutcome.FromSelf],
            node.Core.Status(node.Now).Refusals.Select(refusal => refusal.Reason)
        );
    }

    private static Membership Voters(int count) =>
        Membership.Of([.. Enumerable.Range(1, count).Select(id => (ulong)id)]);

    private static SingleCore Begin(string role) =>
        role switch
        {
            "follower" => SingleCore.Follower(log: [1, 2, 2, 3], commit: 2),
            "following" => SingleCore.Following(log: [1, 2, 2, 3], commit: 2),
            "pre-candidate" => SingleCore.PreCandidate(log: [1, 2, 2, 3]),
            "candidate" => SingleCore.Candidate(log: [1, 2, 2, 3]),
            "elected" => SingleCore.Elected(log: [1, 2, 2, 3]),
            _ => SingleCore.Leader(log: [1, 2, 2, 3]),
        };

    // A rejected message may update only the term and that term's leader.
    private static void AssertAllowed(Message message, StepOutcome outcome, View before, View after)
    {
        Assert.True(after.Commit >= before.Commit);
        Assert.True(after.Term >= before.Term);
        Assert.True(after.Term == before.Term || after.Term <= Later(message.Term, before.Term).Next);
        if (
            outcome
                is StepOutcome.Malformed
                    or StepOutcome.ForeignCluster
                    or StepOutcome.NotForUs
                    or StepOutcome.FromSelf
                    or StepOutcome.OtherIncarnation
            && message.Term <= before.Term
        )
        {
            Assert.Equal(before, after);
        }
        else if (outcome != StepOutcome.Accepted)
        {
            // A read index reply carries a valid commit index even if its request is stale.
            Assert.True(after.Commit == before.Commit || message.Kind == MessageKind.ReadIndexReply);
            Assert.Equal(
                (before.Last, before.Base, before.MembershipIndex),
                (after.Last, after.Base, after.MembershipIndex)
            );
            Assert.True(after.Term > before.Term || after.VotedFor == before.VotedFor);
        }
    }

    private static Term Later(Term left, Term right) => left > right ? left : right;

    private static void LiveOn(SingleCore node, SeededRandom random)
    {
        if (random.Chance(500))
        {
            node.Take();
        }

        if (random.Chance(300) && node.Orders.Count > 0)
        {
            node.Persist(node.Orders[random.Next(0, node.Orders.Count - 1)]);
        }

        if (random.Chance(100))
        {
            node.Pass(random.Next(TimeSpan.Zero, SingleCore.T / 2));
        }

        if (random.Chance(100) && node.ToReceive is { } snapshot)
        {
            node.Core.SnapshotReceived(snapshot.Last, node.Now);
        }

        if (random.Chance(50))
        {
            node.Propose(random.Next(1, 3));
            node.Read(random.NextUInt64(), ReadLevel.Lease, SingleCore.T);
        }

        node.Forget();
    }

    private static Message Nonsense(SingleCore node, SeededRandom random)
    {
        RaftCore core = node.Core;
        var kind = (MessageKind)random.Next(0, random.Chance(20) ? 255 : (int)MessageKind.ReadIndexReply);
        Term term = new(Near(core.Term.Value, random));
        bool isOffer = kind == MessageKind.InstallSnapshot ^ random.Chance(10);
        EntryId entry = Place(core, random);
        return new Message
        {
            Kind = kind,
            Flags = (MessageFlags)random.Next(0, random.Chance(50) ? 255 : 3),
            Reason = (MessageReason)random.Next(0, random.Chance(50) ? 255 : (int)MessageReason.OtherLogKind),
            Cluster = random.Chance(5) ? new ClusterId(random.NextUInt64()) : new ClusterId(0xC1),
            From = new NodeId(random.Chance(5) ? 1 : 2 + random.NextBelow(3)),
            To = random.Chance(5) ? SingleCore.Two : SingleCore.Self,
            FromIncarnation = new Incarnation(random.Chance(5) ? (uint)random.NextBelow(4) : 1),
            ToIncarnation = new Incarnation(random.Chance(20) ? (uint)random.NextBelow(9) : 7),
            Term = term,
            Entry = entry,
            Last = new LogIndex(
                random.Chance(300)
                    ? Near(core.Log.Last.Index.Value, random)
                    : unchecked(entry.Index.Value + random.NextBelow(4))
            ),
            EntriesTerm = random.Chance(300) ? term : new Term(Near(core.Log.Last.Term.Value, random)),
            Commit = new LogIndex(Near(core.CommitIndex.Value, random)),
            Round = Near(5, random),
            Sequence = Near(3, random),
            Bytes = random.Chance(10) ? long.MinValue : (long)random.NextBelow(100),
            Membership = kind == MessageKind.AppendEntries && random.Chance(100) ? Members(random) : null,
            Snapshot = isOffer
                ? new Snapshot(Place(core, random), Members(random), new LogIndex(random.NextBelow(4)))
                : null,
        };
    }

    private static EntryId Place(RaftCore core, SeededRandom random)
    {
        var index = new LogIndex(Near(core.Log.Last.Index.Value, random));
        return random.Chance(700) && core.Log.Contains(index)
            ? new EntryId(core.Log.TermAt(index), index)
            : EntryId.Of(Near(core.Log.Last.Term.Value, random), index.Value);
    }

    private static ulong Near(ulong value, SeededRandom random) =>
        random.Next(0, 199) switch
        {
            0 => 0,
            1 => ulong.MaxValue,
            2 => (1UL << 62) - 1,
            3 => 1UL << 62,
            4 => random.NextUInt64(),
            < 20 => random.NextBelow(8),
            < 60 => unchecked(value + random.NextBelow(4)),
            < 130 => value - Math.Min(value, random.NextBelow(4)),
            _ => value,
        };

    private static Membership Members(SeededRandom random) =>
        random.Next(0, 3) switch
        {
            0 => Membership.Of(2, 3),
            1 => SingleCore.FiveVoters,
            2 => Membership.Empty,
            _ => Membership.Of(
                (Member[])
                    [
                        new(SingleCore.Self, MemberRole.Learner, VotesInOutgoing: true),
                        new(SingleCore.Two, MemberRole.Voter),
                        new(SingleCore.Four, MemberRole.Joining),
                    ]
            ),
        };

    private sealed record View(
        Term Term,
        NodeId? VotedFor,
        Role Role,
        NodeId? Leader,
        LogIndex Commit,
        EntryId Last,
        EntryId Base,
        LogIndex Durable,
        LogIndex MembershipIndex
    )
    {
        internal static View Of(SingleCore node) =>
            new(
                node.Core.Term,
                node.Core.VotedFor,
                node.Core.Role,
                node.Core.Leader,
                node.Core.CommitIndex,
                node.Core.Log.Last,
                node.Core.Log.Base,
                node.Core.DurableIndex,
                node.Core.MembershipIndex
            );
    }
}
