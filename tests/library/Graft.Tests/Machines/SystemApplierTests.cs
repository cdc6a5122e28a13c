using Graft.Consensus;
using Graft.Network;

namespace Graft.Tests.Machines;

public sealed class SystemApplierTests
{
    private static readonly LogIndex Lethal = new(3);

    private readonly ReplayHost _host = new(onIneffective: null);
    private readonly ApplyProgress _progress = new();
    private readonly SystemApplier _system;

    public SystemApplierTests() =>
        _system = new SystemApplier(ApplierHarness.Context, new CountingMachine(), _host, _progress);

    [Theory]
    [InlineData(WriteForm.SkipEntry)]
    [InlineData(WriteForm.ReportDigest)]
    [InlineData(WriteForm.Announce)]
    public void A_truncated_command_is_refused(WriteForm form) =>
        Assert.Equal(RejectReason.Malformed, Apply(form, [1]).Refusal);

    [Theory]
    [InlineData(4UL, true)]
    [InlineData(5UL, false)]
    public void A_rebuild_reports_a_missed_skip_only_if_it_was_not_reached_before(ulong applied, bool isReported)
    {
        _progress.Applied = EntryId.Of(1, applied);
        _progress.BeginRebuild(ApplyProgressTests.Rebuild);

        Apply(WriteForm.SkipEntry, new SkipCommand(Lethal).Encode());

        Assert.Equal(isReported ? Lethal : LogIndex.Zero, _host.Missed);
    }

    [Fact]
    public void A_repair_skips_the_entries_that_the_damaged_state_had_skipped()
    {
        _system.MarkSkipped(Lethal);

        _system.Reset(isRepair: true);

        Assert.True(_system.MustSkip(Lethal));
        Assert.Empty(_system.State.Skips.Entries);
    }

    [Fact]
    public void An_unsupported_version_halts_without_blaming_an_entry()
    {
        byte[] command = new VersionCommand(1, LogIndex.Zero).Encode();

        ApplyHaltedException halted = Assert.Throws<ApplyHaltedException>(() => Apply(VersionCommand.Form, command));

        Assert.Equal(LogIndex.Zero, halted.LastSuspect);
    }

    private EntryOutcome Apply(WriteForm form, byte[] command) =>
        _system.Apply(EntryId.Of(1, 5), new EntryEnvelope(form, 0, 0, 0, 0, 0, 0), command);
}
