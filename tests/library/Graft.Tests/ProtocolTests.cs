using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests;

/// <summary>Tests RPC bodies: valid ones round-trip, and malformed ones are rejected.</summary>
public sealed class ProtocolTests
{
    public static TheoryData<string> Bodies => [.. Samples().Select(sample => sample.Name)];

    [Fact]
    public void A_write_round_trips()
    {
        var call = new WriteCall(
            WriteForm.Command,
            new WriteOptions
            {
                Session = 7,
                Sequence = 300,
                AnsweredBelow = 299,
                RequestDigest = ulong.MaxValue,
                IsLocalOnly = true,
            },
            "abc"u8.ToArray()
        );
        WriteCall described = call with { Options = call.Options with { WriterContract = [1, 2] } };

        Assert.True(WriteCall.TryRead(call.Encode(), out WriteCall read));
        Assert.True(WriteCall.TryRead(described.Encode(), out WriteCall withContract));

        Assert.Equal(described.Options.WriterContract, withContract.Options.WriterContract);
        Assert.Equal(call.Command.ToArray(), withContract.Command.ToArray());
        Assert.Equal((call.Form, call.Options), (read.Form, read.Options));
        Assert.Equal(call.Command.ToArray(), read.Command.ToArray());
    }

    [Fact]
    public void A_read_round_trips()
    {
        ReadConsistency[] levels =
        [
            ReadConsistency.Linearizable,
            ReadConsistency.Lease,
            ReadConsistency.Local,
            ReadConsistency.AtLeast(new LogIndex(99)),
            ReadConsistency.Bounded(TimeSpan.FromMilliseconds(250)),
        ];
        foreach (ReadConsistency level in levels)
        {
            Assert.True(ReadCall.TryRead(new ReadCall(level, "q"u8.ToArray()).Encode(), out ReadCall read));
            Assert.Equal(level, read.Consistency);
            Assert.NotNull(read.Query);
            Assert.True(ReadCall.TryRead(new ReadCall(level, null).Encode(), out read));
            Assert.Null(read.Query);
        }
    }

    [Fact]
    public void A_failure_round_trips()
    {
        var reply = new FailureReply(
            RejectReason.NotLeader,
            new NodeId(0),
            new WriteId(EntryId.Of(3, 4), 5, 6),
            "not here"
        );

        Assert.True(FailureReply.TryRead(reply.Encode(), out FailureReply read));

        Assert.Equal(reply, read);
    }

    [Fact]
    public void Group_info_round_trips()
    {
        var info = new GroupInfo(
            new Term(4),
            new NodeId(2),
            new LogIndex(9),
            new LogIndex(3),
            Membership.Of(1, 2, 3),
            [(new NodeId(2), "b:1")]
        );

        GroupInfo? read = GroupInfo.TryRead(info.Encode());

        Assert.NotNull(read);
        Assert.Equal(
            (info.Term, info.Leader, info.Applied, info.Membership),
            (read.Term, read.Leader, read.Applied, read.Membership)
        );
        Assert.Equal(info.Addresses.AsEnumerable(), read.Addresses);
    }

    [Fact]
    public void A_membership_change_round_trips()
    {
        MembershipChange change = MembershipChange
            .None.Add(new NodeId(1))
            .AddLearner(new NodeId(2))
            .AddWitness(new NodeId(3))
            .Promote(new NodeId(4))
            .Demote(new NodeId(5))
            .Remove(new NodeId(6));

        MembersRequest? read = MembersRequest.TryRead(new MembersRequest(change, new LogIndex(8)).Encode());

        Assert.NotNull(read);
        Assert.Equal(change.Edits.AsEnumerable(), read.Change.Edits);
        Assert.Equal(new LogIndex(8), read.Expected);
    }

    [Fact]
    public void A_membership_rejection_round_trips_with_its_code()
    {
        var reply = new FailureReply(RejectReason.MembersRefused, null, default, "not so")
        {
            Members = (MembershipRefusal.QuorumUnreachable, new LogIndex(300)),
        };

        Assert.True(FailureReply.TryRead(reply.Encode(), out FailureReply read));

        Assert.Equal(reply, read);
    }

    [Fact]
    public void A_plan_round_trips()
    {
        MembersPlan plan = Plan();

        MembersPlan? read = MembersPlan.TryRead(plan.Encode(), plan.Request);

        Assert.NotNull(read);
        Assert.Equal(plan.Now.Members.AsEnumerable(), read.Now.Members);
        Assert.Equal(plan.Now with { Members = [] }, read.Now with { Members = [] });
        Assert.Equal(plan.Warnings.AsEnumerable(), read.Warnings);
        Assert.Equal(
            (plan.After, plan.Successor, plan.Refusal, plan.Why),
            (read.After, read.Successor, read.Refusal, read.Why)
        );
        Assert.Equal(plan.Now.Index, read.Request.Expected);
    }

    [Fact]
    public void A_member_that_has_been_silent_for_years_is_listed_like_any_other()
    {
        MembersView now = Plan().Now;
        MemberView gone = now.Members[1] with { SilentFor = TimeSpan.FromDays(2000), IsReachable = false };

        MembersView? read = MembersView.TryRead((now with { Members = now.Members.SetItem(1, gone) }).Encode());

        Assert.Equal(gone.SilentFor, read?.Find(gone.Node)?.SilentFor);
    }

    [Fact]
    public void Node_vitals_round_trip_and_unknown_fields_are_skipped()
    {
        NodeVitals vitals = Vitals();

        Assert.Equal(vitals, NodeVitals.TryRead([.. vitals.Encode(), 99, 7, 200, 2, 0, (byte)'h', (byte)'i']));
        Assert.Equal(new NodeVitals(), NodeVitals.TryRead([]));
        Assert.Null(NodeVitals.TryRead(vitals.Encode().AsSpan()[..^1]));
    }

    [Fact]
    public void A_length_that_no_file_has_is_refused_and_throws_nothing()
    {
        byte[] place = [1, 1, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 1];

        Assert.False(SnapshotPlace.TryRead(place, out _));
    }

    [Fact]
    public void A_membership_request_round_trips_with_its_options()
    {
        var request = new MembersRequest(MembershipChange.None.Add(new NodeId(1)), new LogIndex(8))
        {
            Addresses = [(new NodeId(1), new NodeAddress("n1", 7000))],
            StopRemoved = true,
            Force = true,
        };

        MembersRequest? read = MembersRequest.TryRead(request.Encode());

        Assert.NotNull(read);
        Assert.Equal(request.Addresses.AsEnumerable(), read.Addresses);
        Assert.Equal((true, true), (read.StopRemoved, read.Force));
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Bodies))]
    public void Whatever_the_bytes_are_no_parser_throws(string name)
    {
        (string _, byte[] bytes, Func<byte[], bool> parse) = Samples().Single(sample => sample.Name == name);
        var random = new SeededRandom(11);
        Assert.True(parse(bytes));
        for (int i = 0; i < 50_000; i++)
        {
            byte[] broken = bytes[..random.Next(0, bytes.Length)];
            for (int flip = random.Next(0, 3); flip > 0 && broken.Length > 0; flip--)
            {
                broken[random.Next(0, broken.Length - 1)] = (byte)random.NextBelow(256);
            }

            parse(broken);
        }
    }

    private static IEnumerable<(string Name, byte[] Bytes, Func<byte[], bool> Parse)> Samples()
    {
        yield return (
            "write",
            new WriteCall(
                WriteForm.Command,
                new WriteOptions { Session = 9, Sequence = 1 << 20 },
                new byte[20]
            ).Encode(),
            bytes => WriteCall.TryRead(bytes, out _)
        );
        yield return ("write reply", WriteReply.Encode(new WriteResult(new LogIndex(1 << 20), new byte[5])), bytes =>
            WriteReply.TryRead(bytes, out _)
        );
        yield return (
            "read",
            new ReadCall(ReadConsistency.Bounded(TimeSpan.FromDays(1)), new byte[3]).Encode(),
            bytes => ReadCall.TryRead(bytes, out _)
        );
        yield return (
            "read reply",
            ReadReply.Encode(new QueryResult(new LogIndex(77), ReadConsistencyKind.Lease, new byte[5])),
            bytes => ReadReply.TryRead(bytes, out _)
        );
        yield return (
            "failure",
            new FailureReply(RejectReason.NoLeader, new NodeId(5), default, "why").Encode(),
            bytes => FailureReply.TryRead(bytes, out _)
        );
        yield return (
            "group",
            new GroupInfo(
                new Term(4),
                new NodeId(2),
                default,
                default,
                Membership.Of(1, 2, 3),
                [(new NodeId(2), "b:1")]
            ).Encode(),
            bytes => GroupInfo.TryRead(bytes) is not null
        );
        yield return ("members", new MembersRequest(MembershipChange.None.Add(new NodeId(1)), null).Encode(), bytes =>
            MembersRequest.TryRead(bytes) is not null
        );
        yield return ("plan", Plan().Encode(), bytes =>
            MembersPlan.TryRead(bytes, new MembersRequest(MembershipChange.None)) is not null
        );
        yield return ("members view", Plan().Now.Encode(), bytes => MembersView.TryRead(bytes) is not null);
        yield return ("vitals", Vitals().Encode(), bytes => NodeVitals.TryRead(bytes) is not null);
        yield return ("list of groups", GroupList.Encode([new GroupId(2), new GroupId(1UL << 40)]), bytes =>
            GroupList.TryRead(bytes) is not null
        );
        yield return (
            "removed",
            new RemovedCall(new LogIndex(77), true, [(new NodeId(5), "n5:4001")]).Encode(),
            bytes => RemovedCall.TryRead(bytes, out _)
        );
        yield return ("snapshot", new SnapshotPlace(EntryId.Of(5, 1UL << 40), 1L << 40).Encode(), bytes =>
            SnapshotPlace.TryRead(bytes, out _)
        );
        yield return ("transfer", new TransferCall(new NodeId(3)).Encode(), bytes =>
            TransferCall.TryRead(bytes, out _)
        );
        yield return (
            "transfer reply",
            TransferReply.Encode(new TransferResult(new NodeId(3), TransferOutcome.Succeeded)),
            bytes => TransferReply.TryRead(bytes, out _)
        );
        yield return ("envelope", Envelope(), bytes => EntryEnvelope.TryRead(bytes, out _, out _));
        yield return ("digest", new DigestReport(new LogIndex(5), new NodeId(3), UInt128.One).Encode(), bytes =>
            DigestReport.TryRead(bytes, out _)
        );
        yield return ("row", new StateKey(StateRowKind.Answer, 5, 6).ToBytes(), bytes =>
            StateKey.TryRead(bytes, out _)
        );
        yield return ("addresses", Addresses(), bytes => new AddressBook().TryRead(bytes));
        yield return ("groups", Groups(), bytes => new GroupRegistry().TryRead(bytes));
        yield return ("sessions", Sessions(), bytes => new SessionTable().TryRead(bytes));
    }

    private static byte[] Addresses()
    {
        var book = new AddressBook();
        book.TryRecord(AddressBook.Encode(new NodeId(1), "n1:4001"), out _, out _);
        book.TryRecord(AddressBook.Encode(new NodeId(2), "n2:4001"), out _, out _);
        byte[] bytes = new byte[book.Size];
        book.Write(bytes);
        return bytes;
    }

    private static byte[] Groups()
    {
        var book = new GroupRegistry();
        book.TryRecord(GroupRegistry.Encode(new GroupId(2), Membership.Of(1, 2, 3)), out _, out _);
        book.TryRecord(GroupRegistry.Encode(new GroupId(3), Membership.Of(1, 2, 3)), out _, out _);
        Assert.True(book.TryDelete(GroupRegistry.Encode(new GroupId(3)), out _));
        byte[] bytes = new byte[book.Size];
        book.Write(bytes);
        return bytes;
    }

    private static byte[] Sessions()
    {
        var table = new SessionTable();
        table.Open(new LogIndex(1), clock: 5, TimeSpan.FromMinutes(1));
        table.Open(new LogIndex(2), clock: 5, TimeSpan.MaxValue);
        for (ulong number = 1; number < 4; number++)
        {
            table.Check(new LogIndex(2 + number), new EntryEnvelope(WriteForm.Command, 0, 0, 1, number, 0, 6), out _);
            table.Record(1, number, new byte[number]);
        }

        byte[] bytes = new byte[table.Size];
        table.Write(bytes);
        return bytes;
    }

    private static NodeVitals Vitals() =>
        new()
        {
            Name = "ann",
            Version = "1.2.3",
            Trouble = "its data differ",
            TimeZone = "Europe/Berlin",
            AddressConflict = "another cluster has its address",
            OtherCluster = "its data belong to c1",
            Clock = new DateTimeOffset(2026, 11, 21, 12, 0, 0, TimeSpan.Zero),
            DiskFree = 1L << 40,
            DiskSize = 1L << 41,
            DatabaseBytes = 0,
            LogBytes = 64 << 20,
            Window = TimeSpan.FromMinutes(1),
            Commits = 360,
            CommitMedian = TimeSpan.FromMilliseconds(1.9),
            CommitSlow = TimeSpan.FromMilliseconds(7.4),
            FlushSlow = TimeSpan.FromMilliseconds(0.8),
            BackupAt = new DateTimeOffset(2026, 11, 21, 3, 0, 0, TimeSpan.Zero),
            MissingCopies = 1,
            FullCopies = 1,
        };

    private static MembersPlan Plan()
    {
        var membership = Membership.Of(1, 2);
        MemberView[] members =
        [
            .. membership
                .Members.ToArray()
                .Select(member => new MemberView
                {
                    Member = member,
                    Address = $"n{member.Id}:1",
                    Phase = CatchUpPhase.Snapshot,
                    Match = new LogIndex(4),
                    Lag = 1 << 20,
                    SilentFor = TimeSpan.FromMilliseconds(17),
                    IsReachable = true,
                    SnapshotBytes = 5,
                    SnapshotTotal = 1L << 40,
                }),
        ];
        var now = new MembersView(
            new NodeId(1),
            new Term(3),
            new LogIndex(2),
            new LogIndex(9),
            membership,
            IsChanging: true,
            [.. members]
        );
        return new MembersPlan
        {
            Request = new MembersRequest(MembershipChange.None.Remove(new NodeId(2)), new LogIndex(2)),
            Now = now,
            After = Membership.Of(1),
            Successor = new NodeId(2),
            Refusal = MembershipRefusal.NoAddress,
            Why = "so",
            Warnings = [new PlanWarning(PlanWarningKind.EvenVoters, "even")],
        };
    }

    private static byte[] Envelope()
    {
        byte[] bytes = new byte[EntryEnvelope.SizeOf(WriteForm.Command, hasSession: true, 4)];
        new EntryEnvelope(WriteForm.Command, 1, 2, 3, 4, 5, 6).Write("abcd"u8, bytes);
        return bytes;
    }
}
