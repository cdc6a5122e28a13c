using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Tests.Machines;

/// <summary>Tests the staging of parts (docs/internals/effects.md).</summary>
public sealed class EffectsStagingTests
{
    [Fact]
    public void Parts_are_invisible_and_uncommitted_until_the_final_entry() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = WithTwoParts();
            log.Membership();
            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);

            StatePosition position = toy.Harness.Position!.Value;
            Assert.Equal("a,b", await toy.ReadAsync());
            Assert.Equal(
                (6UL, 3UL, EntryId.Of(1, 3)),
                (position.Applied.Index.Value, position.Durable.Value, position.BeforeParts)
            );
            Assert.Equal(3UL, toy.Store.Applied.Index.Value);

            log.Effects(3, 2, "ge", parts: 2);
            await toy.ApplyAsync(log);
            Assert.Equal(("a,b,large", null), (toy.Machine.Text, toy.Harness.Position!.Value.BeforeParts));
        });

    [Fact]
    public void A_restart_and_a_snapshot_both_begin_before_the_first_part() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = WithTwoParts();
            ToyApplier stopped = await ToyApplier.ApplyAsync(world, log);
            (EntryId Last, byte[] Content) snapshot = await stopped.SnapshotAsync();
            stopped.Applier.Stop();
            await stopped.Applier.Completion;
            ToyApplier restarted = await stopped.RestartAsync();
            ToyApplier restored = await ToyApplier.OpenAsync(world);
            await restored.RestoreAsync(snapshot);

            log.Effects(3, 2, "ge", parts: 2);
            await restarted.ApplyAsync(log);
            await restored.ApplyAsync(log);

            Assert.Equal(
                (EntryId.Of(1, 3), "a,b,large", "a,b,large"),
                (snapshot.Last, restarted.Machine.Text, restored.Machine.Text)
            );
            Assert.Equal(restarted.Applier.State.Encode(), restored.Applier.State.Encode());
        });

    [Theory]
    [InlineData("keep-alive")]
    [InlineData("comparison")]
    [InlineData("command")]
    [InlineData("term")]
    [InlineData("gap in the numbers")]
    [InlineData("part of another execution")]
    [InlineData("other effects")]
    [InlineData("too few parts")]
    public void Any_other_entry_discards_the_parts(string intruder) => WorldContext.Run(1, async world =>
        {
            EffectsLog log = WithTwoParts();
            ulong entry = intruder switch
            {
                "keep-alive" => log.Own(WriteForm.KeepAlive),
                "comparison" => log.Own(WriteForm.CompareStates),
                "command" => log.Command("plain"),
                "term" => log.NewTerm(),
                "gap in the numbers" => log.Part(3, 2, 3, "x"),
                "part of another execution" => log.Part(4, 2, 2, "x"),
                "other effects" => log.Effects(4, 2, "x", parts: 2),
                _ => log.Effects(3, 2, "x", parts: 3),
            };

            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);

            Assert.Equal((0, entry), (toy.Machine.StagedParts, toy.Store.Applied.Index.Value));
            ulong final = log.Effects(3, 2, "ge", parts: 2);
            await toy.ApplyAsync(log);
            Assert.Equal(("a,b", true), (toy.Machine.Text, toy[final].IsVoid));
        });

    [Fact]
    public void A_new_execution_replaces_abandoned_parts() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = WithTwoParts();
            log.Part(4, 2, 0, "2:");
            log.Effects(4, 2, "c", parts: 1);
            log.Part(5, 4, 0, "3:");
            log.Effects(6, 4, "3:d");

            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);

            Assert.Equal("a,b,c,d", toy.Machine.Text);
        });

    [Fact]
    public void Parts_on_the_wrong_base_never_reach_the_state_machine() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = EffectsLog.Switched();
            ulong part = log.Part(3, 2, 0, "2:");

            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);

            Assert.Equal((0, true), (toy.Machine.StagedParts, toy[part].IsVoid));
        });

    [Fact]
    public void The_capture_for_a_recovery_gap_discards_the_parts() => WorldContext.Run(1, async world =>
        {
            ToyApplier toy = await ToyApplier.ApplyAsync(world, WithTwoParts());

            await toy.SnapshotAsync(isForGap: true);
            var end = new EntryId(new Term(1), toy.Harness.Captured!.GapEnd!.Value);
            toy.Applier.Submit(new GapRequest(end));

            Assert.Equal("a,b", await toy.ReadAsync());
            Assert.Equal((0, end), (toy.Machine.StagedParts, toy.Store.Applied));
        });

    [Fact]
    public void A_restore_discards_the_parts() => WorldContext.Run(1, async world =>
        {
            EffectsLog log = WithTwoParts();
            ToyApplier toy = await ToyApplier.ApplyAsync(world, log);
            log.Effects(3, 2, "ge", parts: 2);

            await toy.RestoreAsync(await (await ToyApplier.ApplyAsync(world, log)).SnapshotAsync());

            Assert.Equal(("a,b,large", null), (toy.Machine.Text, toy.Harness.Position!.Value.BeforeParts));
        });

    [Theory]
    [InlineData(4UL)]
    [InlineData(5UL)]
    [InlineData(6UL)]
    public void Skipping_any_entry_of_an_execution_skips_all_of_it(ulong skipped) => WorldContext.Run(1, async world =>
        {
            EffectsLog log = WithTwoParts();
            log.Effects(3, 2, "ge", parts: 2);
            log.Effects(4, 3, "3:successor", confirmed: 3);
            log.Skip(skipped);
            log.Effects(5, 2, "2:c", confirmed: 2);
            ToyApplier toy = await ToyApplier.OpenAsync(world);

            toy.Applier.Submit(new SkipRequest(new LogIndex(skipped)));
            await toy.ApplyAsync(log);

            Assert.Equal(("a,b,c", LogIndex.Zero), (toy.Machine.Text, toy.Harness.Missed));
        });

    [Theory]
    [InlineData(5UL)]
    [InlineData(6UL)]
    public void Crashes_are_attributed_to_the_part_or_final_entry_in_progress(ulong fatal) =>
        WorldContext.Run(1, async world =>
        {
            EffectsLog log = WithTwoParts();
            log.Effects(3, 2, "ge", parts: 2);
            (var disk, var store) = (new MemoryDisk(), new ToyStore());
            ApplyCrashMarker Open() => new(disk, TestCluster.Group, program: 7, new LogIndex(log.Last), now: 0);
            for (ulong crash = 0; crash < ApplyCrashMarker.CrashesMax; crash++)
            {
                ToyApplier toy = await ToyApplier.OpenAsync(world, store, Open());
                MemoryDisk? atCrash = null;
                void CrashIf(bool isFatal)
                {
                    if (isFatal)
                    {
                        atCrash = MemoryCluster.CopyOf(disk);
                        throw new IOException("the process is gone");
                    }
                }

                toy.Machine.OnStage = number => CrashIf((ulong)number + 4 == fatal);
                toy.Machine.OnApply = effects => CrashIf(effects.At.Index.Value == fatal);
                await toy.Harness.ApplyAsync(log.Entries, log.Last, () => 1);
                Assert.Equal(fatal, toy.Harness.Halted!.LastSuspect.Value);
                disk = atCrash!;
            }

            Assert.Equal(EntryId.Of(1, fatal), Open().Held);
        });

    // Every mix of parts, overflow, void entries and sessions must end alike, wherever batches end and processes die.
    [Theory]
    [Trait("Tier", "All")]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    [InlineData(4UL)]
    public void Outcomes_do_not_depend_on_batches_restarts_or_snapshots(ulong seed) =>
        WorldContext.Run(seed, async world =>
        {
            var random = new SeededRandom(seed);
            EffectsLog log = Draw(random);
            ToyApplier reference = await ToyApplier.ApplyAsync(world, log);
            ToyApplier toy = await ToyApplier.OpenAsync(world);

            while (toy.Applier.Applied.Index.Value < log.Last)
            {
                ulong through = Math.Min(log.Last, toy.Applier.Applied.Index.Value + (ulong)random.Next(1, 12));
                await toy.Harness.ApplyAsync(log.Entries, through, () => random.Next(1, 5));
                Assert.Null(toy.Harness.Halted);
                Assert.All(toy.Harness.Outcomes, each =>
                    Assert.Equal(Describe(reference[each.Key]), Describe(each.Value))
                );
                (EntryId Last, byte[] Content) snapshot = await toy.SnapshotAsync();
                toy = await (random.Chance(500) ? toy.RestartAsync() : ToyApplier.OpenAsync(world));
                await toy.RestoreAsync(snapshot);
            }

            Assert.Equal(reference.Machine.Text, toy.Machine.Text);
            Assert.Equal(reference.Store.Rows, toy.Store.Rows);
            Assert.Equal(
                Enum.GetValues<EffectsFate>(),
                reference.Harness.Outcomes.Values.Select(static each => each.Fate).Distinct().Order()
            );
        });

    private static (EffectsFate, RejectReason, LogIndex, string) Describe(EntryOutcome outcome) =>
        (outcome.Fate, outcome.Refusal, outcome.Index, TestCluster.Text(outcome.Answer));

    private static EffectsLog Draw(SeededRandom random)
    {
        EffectsLog log = EffectsLog.Switched();
        ulong session = log.OpenSession();
        (ulong last, int length, ulong used) = (1, 1, 0);
        for (ulong id = 2; id < 60; id++)
        {
            (bool isVoid, bool isRepeated) = (random.Chance(150), used > 0 && random.Chance(150));
            ulong @base = isVoid && random.Chance(500) ? 0 : last;
            int parts = random.Next(0, 2);
            for (int part = 0; part < parts; part++)
            {
                log.Part(id, @base, part, "0");
            }

            if (isVoid && @base == last)
            {
                log.Command("plain");
                parts++;
            }

            string result = new('r', random.Next(1, 2 * EffectsLog.PayloadBytesMax));
            log.Effects(id, @base, $"{length}:{id}", last, parts, session, isRepeated ? used : used + 1, result);
            (last, length, used) = isVoid || isRepeated ? (last, length, used) : (id, length + 1, used + 1);
        }

        return log;
    }

    // Entries 4 and 5 are the parts of execution 3, whose final entry needs the effects "ge".
    private static EffectsLog WithTwoParts()
    {
        EffectsLog log = EffectsLog.Switched();
        log.Effects(2, 1, "1:b");
        log.Part(3, 2, 0, "2:");
        log.Part(3, 2, 1, "lar");
        return log;
    }
}
