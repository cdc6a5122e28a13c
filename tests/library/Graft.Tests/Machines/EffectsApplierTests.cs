using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Tests.Machines;

/// <summary>Tests the apply rules of docs/internals/effects.md.</summary>
public sealed class EffectsApplierTests
{
    [Fact]
    public void The_state_machine_receives_the_logged_execution() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            ulong entry = log.Effects(7, 1, "1:b", confirmed: 1, command: "add b");
            ToyApplier toy = await ToyApplier.OpenAsync(world);
            (ExecutionId, AppliedAt, string, string) seen = default;
            toy.Machine.OnApply = effects =>
                seen = (effects.Id, effects.At, TestCluster.Text(effects.Result), TestCluster.Text(effects.Command));

            await toy.ApplyAsync(log);

            var at = new AppliedAt(new LogIndex(entry), DateTimeOffset.UnixEpoch.AddTicks((long)entry), 100 + entry);
            Assert.Equal((EffectsLog.Id(7), at, "result", "add b"), seen);
            Assert.Equal(("a,b", EffectsLog.Id(7)), (toy.Machine.Text, toy.Harness.Position!.Value.LastExecution));
            Assert.Equal(
                (EffectsFate.Applied, RejectReason.None, "result".Length),
                (toy[entry].Fate, toy[entry].Refusal, toy[entry].Answer.Length)
            );
        });

    [Fact]
    public void Commands_are_committed_before_the_switch_and_a_replacement_before_the_next_entry() =>
        WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            log.Effects(2, 1, "1:b");
            log.Effects(3, 2, "2:c");
            ToyApplier toy = await ToyApplier.OpenAsync(world);
            var committed = new List<ulong>();
            toy.Machine.OnApply = _ => committed.Add(toy.Store.Applied.Index.Value);

            await toy.ApplyAsync(log);

            Assert.Equal([1UL, 2UL, 2UL], committed);
        });

    [Fact]
    public void Void_entries_change_nothing_and_consume_no_sequence_number() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            ulong session = log.OpenSession();
            ulong wrongBase = log.Effects(3, 2, "1:lost", session: session, sequence: 1);
            ulong plain = log.Command("plain", session, 1);
            ulong secondSwitch = log.Effects(4, 0, "*:other");
            ulong retry = log.Effects(5, 1, "1:b", session: session, sequence: 1);

            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);

            Assert.Equal(("a,b", EffectsFate.Applied), (toy.Machine.Text, toy[retry].Fate));
            Assert.All([wrongBase, plain, secondSwitch], entry =>
                Assert.Equal(EntryOutcome.Void(EntryId.Of(1, entry)), toy[entry])
            );
            Assert.Equal([wrongBase, plain, secondSwitch], VoidsOf(toy));
        });

    [Fact]
    public void A_repeated_write_gets_the_first_result_and_its_successor_is_void() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            ulong session = log.OpenSession();
            ulong first = log.Effects(2, 1, "1:b", session: session, sequence: 1, result: "first");
            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);

            // The node reuses the memory of applied entries.
            System.Runtime.InteropServices.MemoryMarshal.AsMemory(log.Entries[^1].Payload).Span.Clear();
            ulong again = log.Effects(3, 2, "2:b", session: session, sequence: 1, result: "second");
            ulong successor = log.Effects(4, 3, "3:c");
            await toy.ApplyAsync(log);

            Assert.Equal("a,b", toy.Machine.Text);
            Assert.Equal(
                (EffectsFate.Dropped, RejectReason.None, first, "first"),
                (toy[again].Fate, toy[again].Refusal, toy[again].Index.Value, TestCluster.Text(toy[again].Answer))
            );
            Assert.True(toy[successor].IsVoid);
        });

    [Theory]
    [InlineData(false, RejectReason.Fenced)]
    [InlineData(true, RejectReason.SessionExpired)]
    public void The_session_table_has_the_last_word(bool isClosed, RejectReason expected) =>
        WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            ulong session = log.OpenSession();
            log.Own(isClosed ? WriteForm.CloseSession : WriteForm.Fence, session: session, sequence: 1);
            ulong entry = log.Effects(2, 1, "1:b", session: session, sequence: 1);

            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);

            Assert.Equal(("a", EffectsFate.Dropped, expected), (toy.Machine.Text, toy[entry].Fate, toy[entry].Refusal));
        });

    [Theory]
    [InlineData(SessionTable.AnswerMax, RejectReason.None, SessionTable.AnswerMax)]
    [InlineData(SessionTable.AnswerMax + 1, RejectReason.TooLarge, 0)]
    public void A_session_keeps_a_result_up_to_the_same_size_as_for_commands(
        int size,
        RejectReason expected,
        int kept
    ) => WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            ulong session = log.OpenSession();
            ulong entry = log.Effects(2, 1, "1:b", session: session, sequence: 1, result: new string('r', size));
            ToyApplier toy = await (await ToyApplier.ApplyAsync(world, log)).RestartAsync();

            ulong fence = log.Own(WriteForm.Fence, session: session, sequence: 1);
            await toy.ApplyAsync(log);

            Assert.Equal(("a,b", expected, entry), (toy.Machine.Text, toy[fence].Refusal, toy[fence].Index.Value));
            Assert.Equal(new string('r', kept), TestCluster.Text(toy[fence].Answer));
        });

    [Fact]
    public void A_state_that_missed_an_execution_stops_until_it_is_replaced() => WorldContext.Run(1, async world =>
        {
            // The same log, except that one node sees a fence that drops execution 2.
            EffectsLog LogWith(WriteForm form)
            {
                EffectsLog log = EffectsLog.Switched();
                ulong session = log.OpenSession();
                log.Own(form, session: session, sequence: 1);
                log.Effects(2, 1, "1:b", confirmed: 1, session: session, sequence: 1);
                log.Effects(3, 2, "2:c", confirmed: 2);
                return log;
            }

            (EffectsLog right, EffectsLog wrong) = (LogWith(WriteForm.KeepAlive), LogWith(WriteForm.Fence));
            ToyApplier toy = await ToyApplier.ApplyAsync(world, wrong);

            Assert.Equal((6UL, 5UL), (toy.Harness.Lacking.Value, toy.Store.Applied.Index.Value));
            Assert.Empty(toy.Harness.Outcomes);
            await Assert.ThrowsAsync<ReadFailedException>(toy.ReadAsync);
            await Assert.ThrowsAsync<RejectedException>(() => toy.Applier.OpenExecutorAsync(100));
            await toy.RestoreAsync(await (await ToyApplier.ApplyAsync(world, right)).SnapshotAsync());
            right.Effects(4, 3, "3:d", confirmed: 3);
            await toy.ApplyAsync(right);
            Assert.Equal("a,b,c,d", await toy.ReadAsync());
        });

    // The leader had applied the entry, and its successors, before another leader skipped the entry.
    [Fact]
    public void A_skipped_execution_and_its_successors_do_not_count_as_missed() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            ulong session = log.OpenSession();
            ulong skipped = log.Effects(2, 1, "1:b", confirmed: 1, session: session, sequence: 1);
            ulong successor = log.Effects(3, 2, "2:c", confirmed: 2);
            ToyApplier before = await ToyApplier.OpenAsync(world);
            before.Applier.Submit(new SkipRequest(new LogIndex(skipped)));
            await before.ApplyAsync(log);

            ToyApplier toy = await before.RestartAsync();
            log.Effects(4, 3, "3:d", confirmed: 3);
            log.Skip(skipped);
            log.Effects(5, 1, "1:e", confirmed: 1);
            await toy.ApplyAsync(log);
            ulong missed = log.Effects(7, 6, "3:f", confirmed: 6);
            await toy.ApplyAsync(log);

            Assert.Equal((EffectsFate.Dropped, RejectReason.Fenced), (before[skipped].Fate, before[skipped].Refusal));
            Assert.True(before[successor].IsVoid);
            Assert.Equal(
                ("a,e", missed, LogIndex.Zero),
                (toy.Machine.Text, toy.Harness.Lacking.Value, toy.Harness.Missed)
            );
        });

    [Fact]
    public void Effects_that_fail_halt_the_node_at_their_entry_and_publish_nothing() =>
        WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            log.Effects(2, 1, "1:b");
            var bad = new LogIndex(log.Effects(3, 2, "9:c"));

            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);

            ApplyHaltedException halted = toy.Harness.Halted!;
            Assert.Equal(
                (bad, bad, 3UL, "a"),
                (halted.FirstSuspect, halted.LastSuspect, halted.Index.Value, toy.Machine.Text)
            );
            Assert.Contains($"graft log skip {bad}", halted.Message, StringComparison.Ordinal);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_state_machine_that_cannot_apply_effects_halts(bool isPart) => WorldContext.Run(1, async world =>
        {
            var log = new EffectsLog();
            log.Command("a");
            ulong entry = isPart ? log.Part(1, 0, 0, "*:") : log.Effects(1, 0, "*:a");
            var machine = new TestMachine();
            var harness = new ApplierHarness(world, machine);

            await harness.ApplyAsync(log.Entries, entry, () => 2);

            Assert.Equal((entry, LogIndex.Zero), (harness.Halted!.Index.Value, harness.Halted.LastSuspect));
            Assert.Contains("can only apply commands", harness.Halted.Message, StringComparison.Ordinal);
            Assert.Single(machine.Applied);
        });

    [Fact]
    public void The_last_execution_and_the_void_entries_survive_restarts_and_snapshots() =>
        WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            ulong plain = log.Command("plain");
            ToyApplier first = await ToyApplier.ApplyAsync(world, log);
            ToyApplier second = await ToyApplier.OpenAsync(world);

            await second.RestoreAsync(await first.SnapshotAsync());

            foreach (ToyApplier toy in (ToyApplier[])[second, await first.RestartAsync(), await second.RestartAsync()])
            {
                Assert.Equal(EffectsLog.Id(1), toy.Harness.Position!.Value.LastExecution);
                Assert.Equal([plain], VoidsOf(toy));
            }
        });

    // The released versions accept snapshots up to version 3 and the header row in version 1.
    [Fact]
    public void The_stored_formats_change_only_with_the_switch() => WorldContext.Run(1, async world =>
        {
            var log = new EffectsLog();
            log.Command("a");
            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);
            (int, int, int, int) Formats()
            {
                (byte[] snapshot, byte[] row) = (toy.Applier.State.Encode(), toy.Store.Rows["01"]);
                return (snapshot[0], snapshot.Length, row[0], row.Length);
            }

            Assert.Equal((2, 48, 1, 52), Formats());
            log.Effects(1, 0, "*:a");
            await toy.ApplyAsync(log);
            Assert.Equal((4, 48 + 4 + 32 + 4, 2, 52 + 32), Formats());
        });

    [Fact]
    public void The_oldest_void_entries_are_forgotten_and_become_unknown()
    {
        var state = new SystemState();
        var rows = new StateRows(state, ApplierHarness.Context);
        var effects = new EffectsApplier(null, state, rows);
        for (ulong i = 1; i <= VoidEntrySet.EntriesMax + 1; i++)
        {
            effects.MarkVoid(EntryId.Of(1, 2 * i));
        }

        StateCommit commit = rows.TakeChanges(EntryId.Of(1, 1_000_000));

        Assert.Equal(
            [null, null, true, false],
            Enumerable.Range(2, 4).Select(index => state.Executions.Voids.IsVoid(new LogIndex((ulong)index)))
        );
        Assert.Equal(
            new StateKey(StateRowKind.Void, 2).ToBytes(),
            commit.Rows.Single(static row => row.Value is null).Key.ToArray()
        );
    }

    [Fact]
    public void An_executor_opens_after_the_submitted_entries_and_its_failure_does_not_halt() =>
        WorldContext.Run(1, async world =>
        {
            ToyApplier toy = await ToyApplier.ApplyAsync(world, EffectsLog.Switched());
            toy.Machine.OnOpen = static () => throw new IOException("no scratch space");
            await Assert.ThrowsAsync<IOException>(() => toy.Applier.OpenExecutorAsync(100));
            toy.Machine.OnOpen = null;

            OpenedExecutor opened = await toy.Applier.OpenExecutorAsync(100);

            Assert.Equal(
                (EffectsLog.Id(1), EntryId.Of(1, 2), new LogClock(2)),
                (opened.Last, opened.Applied, opened.Clock)
            );
            toy.Applier.Stop();
            await Assert.ThrowsAsync<RejectedException>(() => toy.Applier.OpenExecutorAsync(100));
        });

    [Fact]
    public void A_replay_tells_void_entries_from_applied_ones_and_refuses_a_gap() => WorldContext.Run(1, async _ =>
        {
            EffectsLog log = EffectsLog.Switched();
            var applied = new LogIndex(log.Effects(2, 1, "1:b"));
            var wrongBase = new LogIndex(log.Effects(4, 3, "3:d"));
            var machine = new ToyExecutingMachine();
            await using LogReplay replay = await LogReplay.BeginAsync(machine, ApplierHarness.Context);

            await replay.ApplyAsync(log.Entries);

            Assert.Equal(("a,b", true), (machine.Text, replay.ReplicatesEffects));
            Assert.Equal([false, true], [replay.IsVoid(applied), replay.IsVoid(wrongBase)]);
            log.Effects(5, 4, "4:e", confirmed: 4);
            await Assert.ThrowsAsync<InvalidDataException>(() => replay.ApplyAsync(log.Entries));
        });

    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void Peeking_at_a_session_predicts_the_verdict_and_changes_nothing(ulong seed) =>
        WorldContext.Run(seed, async world =>
        {
            StoredEntry[] log = EntryLog.Draw(seed, 400);
            var harness = new ApplierHarness(world, new TestMachine());
            var verdicts = new HashSet<SessionVerdict>();
            foreach (StoredEntry entry in log)
            {
                if (
                    EntryEnvelope.TryRead(entry.Payload, out EntryEnvelope envelope, out _)
                    && envelope is { Form: WriteForm.Command, Session: not 0 }
                )
                {
                    byte[] before = harness.Applier.State.Encode();
                    var copy = new SystemState();
                    copy.Restore(new MemoryStream(before));

                    SessionVerdict verdict = harness.Applier.State.Sessions.Peek(envelope);

                    Assert.Equal(copy.Sessions.Check(entry.Id.Index, envelope, out _), verdict);
                    Assert.Equal(before, harness.Applier.State.Encode());
                    verdicts.Add(verdict);
                }

                await harness.ApplyAsync(log, entry.Id.Index.Value, () => 1);
            }

            Assert.Superset(
                new HashSet<SessionVerdict> { SessionVerdict.Apply, SessionVerdict.Answered, SessionVerdict.Expired },
                verdicts
            );
        });

    private static IEnumerable<ulong> VoidsOf(ToyApplier toy) =>
        toy.Applier.State.Executions.Voids.Entries.Select(static entry => entry.Value);
}
