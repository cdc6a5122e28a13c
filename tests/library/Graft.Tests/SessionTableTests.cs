using System.Text;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;
using Graft.Tests.Machines;

namespace Graft.Tests;

public sealed class SessionTableTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    [Fact]
    public void A_sequence_number_is_applied_once_and_always_gets_the_same_result()
    {
        SessionTable table = Opened(out ulong session);

        Assert.Equal(SessionVerdict.Apply, table.Check(new LogIndex(2), Numbered(session, 1), out _));
        table.Record(session, 1, "yes"u8.ToArray());

        Assert.Equal(
            SessionVerdict.Answered,
            table.Check(new LogIndex(3), Numbered(session, 1), out SessionAnswer answer)
        );
        Assert.Equal("yes", Encoding.UTF8.GetString(answer.Answer.Span));
        Assert.Equal(new LogIndex(2), answer.Index);
    }

    [Fact]
    public void A_request_digest_survives_a_snapshot_and_the_rows_of_a_state_machine()
    {
        SessionTable table = Opened(out ulong session);
        table.Check(new LogIndex(2), Numbered(session, 1), out _, digest: 77);
        table.Record(session, 1, "yes"u8.ToArray());
        byte[] snapshot = new byte[table.Size];
        table.Write(snapshot);
        (SessionTable restored, SessionTable reopened) = (new(), new());

        Assert.True(restored.TryRead(snapshot));
        foreach (StateKey key in (StateKey[])[new(StateRowKind.Session, session), new(StateRowKind.Answer, session, 1)])
        {
            Assert.True(reopened.TryReadRow(key, table.RowOf(key)!.Value));
        }

        Assert.All([restored, reopened], each =>
        {
            Assert.Equal(
                SessionVerdict.Answered,
                each.Check(new LogIndex(3), Numbered(session, 1), out SessionAnswer answer)
            );
            Assert.Equal(
                (77UL, "yes", 3L),
                (answer.RequestDigest, Encoding.UTF8.GetString(answer.Answer.Span), each.AnswerBytes)
            );
        });
    }

    [Fact]
    public void An_acknowledged_result_is_evicted_and_its_command_never_reapplied()
    {
        SessionTable table = Opened(out ulong session);
        table.Check(new LogIndex(2), Numbered(session, 1), out _);

        table.Check(new LogIndex(3), Numbered(session, 2) with { AnsweredBelow = 2 }, out _);

        Assert.Equal(SessionVerdict.Forgotten, table.Check(new LogIndex(4), Numbered(session, 1), out _));
    }

    [Fact]
    public void A_fence_blocks_a_later_command_and_reports_an_earlier_one()
    {
        SessionTable table = Opened(out ulong session);
        EntryEnvelope fence = Numbered(session, 1) with { Form = WriteForm.Fence };
        Assert.Equal(SessionVerdict.Fenced, table.Check(new LogIndex(2), fence, out _));
        Assert.Equal(SessionVerdict.Fenced, table.Check(new LogIndex(3), Numbered(session, 1), out _));

        Assert.Equal(SessionVerdict.Apply, table.Check(new LogIndex(4), Numbered(session, 2), out _));
        Assert.Equal(SessionVerdict.Answered, table.Check(new LogIndex(5), fence with { Sequence = 2 }, out _));
    }

    [Fact]
    public void A_single_write_is_applied_once_regardless_of_later_entries()
    {
        var table = new SessionTable();
        EntryEnvelope write = Single(drawn: 5, until: Minute.Ticks, clock: 1);
        Assert.Equal(SessionVerdict.Apply, table.Check(new LogIndex(1), write, out _));
        table.Record(write.Session, write.Sequence, "yes"u8.ToArray());

        // A retry may still be in flight, so neither closing nor acknowledging may evict the record.
        table.Close(write.Session, clock: 2);
        Assert.True(table.Touch(write with { Form = WriteForm.KeepAlive, AnsweredBelow = ulong.MaxValue }));
        for (ulong i = 0; i <= SessionTable.SessionsMax; i++)
        {
            table.Open(new LogIndex(10 + i), clock: 3, Minute);
        }

        Assert.Equal(
            SessionVerdict.Answered,
            table.Check(new LogIndex(90_000), write with { SessionTicks = Minute.Ticks }, out SessionAnswer answer)
        );
        Assert.Equal(new LogIndex(1), answer.Index);
        Assert.Equal(
            SessionVerdict.Expired,
            table.Check(new LogIndex(90_001), write with { SessionTicks = Minute.Ticks + 1 }, out _)
        );
        Assert.Equal(SessionVerdict.Expired, table.Check(new LogIndex(90_002), write, out _));
    }

    [Fact]
    public void A_single_write_fenced_in_advance_is_never_applied()
    {
        var table = new SessionTable();
        EntryEnvelope write = Single(drawn: 5, until: Minute.Ticks, clock: 1);

        Assert.Equal(SessionVerdict.Fenced, table.Check(new LogIndex(1), write with { Form = WriteForm.Fence }, out _));
        Assert.Equal(SessionVerdict.Fenced, table.Check(new LogIndex(2), write, out _));
    }

    [Fact]
    public void A_single_write_is_refused_where_it_could_not_be_remembered()
    {
        var table = new SessionTable();
        Assert.Equal(
            SessionVerdict.Expired,
            table.Check(new LogIndex(1), Single(1, SingleWrite.LifetimeMax.Ticks + 2, clock: 1), out _)
        );
        for (ulong i = 1; i <= SessionTable.SinglesMax; i++)
        {
            Assert.Equal(
                SessionVerdict.Apply,
                table.Check(new LogIndex(1 + i), Single(i, Minute.Ticks, clock: 1), out _)
            );
        }

        EntryEnvelope next = Single(SessionTable.SinglesMax + 1, Minute.Ticks * 2, clock: 1);
        Assert.Equal(SessionVerdict.Expired, table.Check(new LogIndex(20_000), next, out _));
        Assert.Equal(
            SessionVerdict.Apply,
            table.Check(new LogIndex(20_001), next with { SessionTicks = Minute.Ticks + 1 }, out _)
        );
        Assert.Equal(1, table.Count);
    }

    [Fact]
    public void A_session_expires_by_the_clock_of_the_log_and_that_never_goes_back()
    {
        SessionTable table = Opened(out ulong session);

        Assert.Equal(
            SessionVerdict.Apply,
            table.Check(new LogIndex(2), Numbered(session, 1) with { SessionTicks = Minute.Ticks }, out _)
        );
        table.Open(new LogIndex(3), Minute.Ticks * 3, Minute);

        Assert.Equal(
            SessionVerdict.Expired,
            table.Check(new LogIndex(4), Numbered(session, 2) with { SessionTicks = 0 }, out _)
        );
        Assert.Equal(Minute.Ticks * 3, table.Clock);
    }

    [Fact]
    public void The_longest_idle_sessions_are_evicted_when_the_table_is_full()
    {
        var table = new SessionTable();
        for (ulong i = 1; i <= SessionTable.SessionsMax; i++)
        {
            table.Open(new LogIndex(i), (long)i, Minute);
        }

        Assert.True(table.Touch(Numbered(1, 0) with { SessionTicks = SessionTable.SessionsMax }));
        table.Open(new LogIndex(SessionTable.SessionsMax + 1), SessionTable.SessionsMax + 1, Minute);

        Assert.InRange(table.Count, SessionTable.SessionsMax / 2, SessionTable.SessionsMax);
        Assert.Equal(SessionVerdict.Apply, table.Check(new LogIndex(99_999), Numbered(1, 1), out _));
        Assert.Equal(SessionVerdict.Expired, table.Check(new LogIndex(99_999), Numbered(2, 1), out _));
        Assert.Equal(
            SessionVerdict.Apply,
            table.Check(new LogIndex(99_999), Numbered(SessionTable.SessionsMax, 1), out _)
        );
    }

    [Fact]
    public void Sessions_with_infinite_lifetimes_do_not_lock_out_new_ones()
    {
        var table = new SessionTable();
        for (ulong i = 1; i <= SessionTable.SessionsMax; i++)
        {
            table.Open(new LogIndex(i), clock: 1, TimeSpan.MaxValue);
        }

        table.Open(new LogIndex(50_000), clock: 2, Minute);
        table.Open(new LogIndex(50_001), clock: 2, Minute);

        Assert.Equal(SessionVerdict.Apply, table.Check(new LogIndex(50_002), Numbered(50_000, 1), out _));
        Assert.Equal(SessionVerdict.Apply, table.Check(new LogIndex(50_003), Numbered(50_001, 1), out _));
    }

    [Fact]
    public void Large_answers_from_the_log_displace_only_each_other()
    {
        SessionTable table = Opened(out ulong session);
        byte[] large = new byte[2 << 20];

        for (ulong number = 1; number <= 40; number++)
        {
            table.Check(new LogIndex(1 + number), Numbered(session, number), out _);
            table.Record(session, number, number == 1 ? new byte[1] : large, isTooLarge: false);
        }

        table.Prune();

        Assert.Equal(SessionVerdict.Answered, table.Peek(Numbered(session, 1)));
        Assert.Equal(SessionVerdict.TooLarge, table.Peek(Numbered(session, 24)));
        Assert.Equal(SessionVerdict.Answered, table.Peek(Numbered(session, 25)));
    }

    [Fact]
    public void An_answer_that_is_too_large_to_keep_is_given_once_and_its_command_never_applied_again()
    {
        SessionTable table = Opened(out ulong session);
        Assert.Equal(SessionVerdict.Apply, table.Check(new LogIndex(2), Numbered(session, 1), out _));
        table.Record(session, 1, new byte[SessionTable.AnswerMax + 1]);
        Assert.Equal(SessionVerdict.Apply, table.Check(new LogIndex(3), Numbered(session, 2), out _));
        table.Record(session, 2, new byte[SessionTable.AnswerMax]);
        byte[] written = new byte[table.Size];
        table.Write(written);
        var read = new SessionTable();

        Assert.True(read.TryRead(written));

        Assert.All([table, read], each =>
        {
            Assert.Equal(SessionVerdict.TooLarge, each.Check(new LogIndex(4), Numbered(session, 1), out _));
            Assert.Equal(
                SessionVerdict.Answered,
                each.Check(new LogIndex(4), Numbered(session, 2), out SessionAnswer kept)
            );
            Assert.Equal(SessionTable.AnswerMax, kept.Answer.Length);
        });
    }

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task Where_a_batch_ends_makes_no_difference(ulong seed)
    {
        StoredEntry[] log = EntryLog.Draw(seed, 4000);

        (TestMachine one, byte[] oneState) = await ApplyAsync(log, new SeededRandom(seed + 100), batch: 1);
        (TestMachine other, byte[] otherState) = await ApplyAsync(log, new SeededRandom(seed + 200), batch: 700);

        Assert.Equal(one.Applied, other.Applied);
        Assert.Equal(one.Places, other.Places);
        Assert.Equal(oneState, otherState);
    }

    [Fact]
    public async Task A_snapshot_restores_the_table_byte_for_byte()
    {
        (TestMachine _, byte[] state) = await ApplyAsync(EntryLog.Draw(9, 1000), new SeededRandom(1), batch: 50);
        var restored = new SystemState();

        restored.Restore(new MemoryStream(state));

        Assert.Equal(state, restored.Encode());
    }

    [Fact]
    public async Task A_corrupt_header_throws_only_the_expected_exceptions()
    {
        (TestMachine _, byte[] state) = await ApplyAsync(EntryLog.Draw(9, 200), new SeededRandom(1), batch: 50);
        var random = new SeededRandom(5);
        for (int i = 0; i < 5_000; i++)
        {
            byte[] bytes = state[..random.Next(0, state.Length)];
            for (int flip = random.Next(0, 3); flip > 0 && bytes.Length > 0; flip--)
            {
                bytes[random.Next(0, bytes.Length - 1)] ^= (byte)(1 << random.Next(0, 7));
            }

            try
            {
                new SystemState().Restore(new MemoryStream(bytes));
            }
            catch (Exception refused) when (refused is InvalidDataException or EndOfStreamException)
            {
                Assert.NotEmpty(refused.Message);
            }
        }
    }

    private static SessionTable Opened(out ulong session)
    {
        var table = new SessionTable();
        table.Open(new LogIndex(1), clock: 0, Minute);
        session = 1;
        return table;
    }

    private static EntryEnvelope Single(ulong drawn, long until, long clock)
    {
        WriteOptions name = SingleWrite.Name(drawn, until);
        return Numbered(name.Session, name.Sequence) with { SessionTicks = clock };
    }

    private static EntryEnvelope Numbered(ulong session, ulong sequence) =>
        new(WriteForm.Command, 0, 0, session, sequence, 0, 0);

    private static async Task<(TestMachine Machine, byte[] State)> ApplyAsync(
        StoredEntry[] log,
        SeededRandom random,
        int batch
    )
    {
        var machine = new TestMachine();
        var host = new Host();
        var applier = new Applier(ApplierHarness.Context, machine, host);
        for (int at = 0; at < log.Length; )
        {
            var work = new ApplyWork();
            for (int count = random.Next(1, batch); count > 0 && at < log.Length; count--)
            {
                work.Entries.Add(log[at++]);
            }

            applier.Submit(work);
        }

        applier.Capture();
        applier.Start();
        CapturedState captured = await host.Done.Task;
        applier.Stop();
        await applier.Completion;
        return (machine, captured.Head.ToArray());
    }

    private sealed class Host : IApplierHost
    {
        internal TaskCompletionSource<CapturedState> Done { get; } = new();

        public void Applied(ApplyWork work) { }

        public void ApplyHalted(ApplyHaltedException why) => Done.TrySetException(why);

        public void ApplierFailed(Exception bug) => Done.TrySetException(bug);

        public void AddressChanged(NodeId node, string address) { }

        public void GroupCreated(GroupId group, Membership members, LogIndex at) { }

        public void Captured(CapturedState captured) => Done.TrySetResult(captured);

        public void CaptureFailed(Exception failure) => Done.TrySetException(failure);

        public void Opened(StatePosition position) { }

        public void Restored(EntryId snapshot, StatePosition position) { }

        public void DigestBegun(LogIndex entry, IStateDigest digest) => digest.Dispose();

        public void DigestReported(DigestReport report) { }

        public void EntrySkipped(LogIndex entry) { }

        public void SkipReached(LogIndex entry, bool isMissed) { }

        public void ExecutionMissed(LogIndex entry, string reason) { }

        public void ReportNotice(string text) => Done.TrySetException(new InvalidOperationException(text));
    }
}
