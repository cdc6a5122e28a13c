using Graft.Consensus;
using Graft.Storage;
using Graft.Tests.Support;

namespace Graft.Tests.Machines;

/// <summary>Runs an applier in isolation and feeds it committed entries in batches of any size.</summary>
internal sealed class ApplierHarness : IApplierHost
{
    internal static readonly MachineContext Context = new(new ClusterId(7), new NodeId(1), new GroupId(1));

    private readonly WorldContext _world;
    private readonly Action _endTimers;

    internal ApplierHarness(
        WorldContext world,
        IStateMachine machine,
        MachineContext? context = null,
        ApplyCrashMarker? note = null
    )
    {
        _world = world;
        var deadlines = new DeadlineQueue(new NodeClock(world.Time));
        _endTimers = deadlines.Dispose;
        Applier = new Applier(context ?? Context, machine, this, deadlines) { CrashMarker = note };
        Applier.Start();
        if (Applier.IsOnDisk)
        {
            Applier.Open();
        }
    }

    internal Applier Applier { get; }

    /// <summary>The outcome of each entry, by index.</summary>
    internal SortedDictionary<ulong, EntryOutcome> Outcomes { get; } = [];

    internal StatePosition? Position { get; private set; }

    internal ApplyHaltedException? Halted { get; private set; }

    /// <summary>The index of an entry that was skipped by the log after it had already been applied.</summary>
    internal LogIndex Missed { get; private set; }

    /// <summary>The entry at which the applier found that the state had missed an execution, or zero.</summary>
    internal LogIndex Lacking { get; private set; }

    /// <summary>The last capture. The test must dispose the image if that matters.</summary>
    internal CapturedState? Captured { get; private set; }

    /// <summary>Simulates a process crash by stopping the applier's timers.</summary>
    internal void Kill() => _endTimers();

    private bool IsStuck => Halted is not null || Lacking != LogIndex.Zero;

    internal async Task OpenAsync() =>
        await _world.UntilAsync(() => Position is not null || Halted is not null, "it's open");

    /// <summary>
    /// Applies the entries after the last applied one, in batches whose sizes come from the callback.
    /// </summary>
    internal async Task ApplyAsync(IReadOnlyList<StoredEntry> log, ulong through, Func<int> size)
    {
        ulong next = Applier.Applied.Index.Value + 1;
        while (next <= through && !IsStuck)
        {
            var work = new ApplyWork();
            for (int i = size(); i > 0 && next <= through; i--)
            {
                work.Entries.Add(log[(int)next++ - 1]);
            }

            ulong last = work.Last.Value;
            Applier.Submit(work);
            await _world.UntilAsync(() => Outcomes.ContainsKey(last) || IsStuck, $"entry {last} is applied");
        }
    }

    void IApplierHost.Applied(ApplyWork work)
    {
        Position = work.Reached;
        foreach (EntryOutcome outcome in work.Outcomes)
        {
            Outcomes[outcome.Entry.Index.Value] = outcome;
        }
    }

    void IApplierHost.ApplyHalted(ApplyHaltedException why) => Halted = why;

    void IApplierHost.AddressChanged(NodeId node, string address)
    {
        // There are no peers to contact.
    }

    void IApplierHost.GroupCreated(GroupId group, Membership members, LogIndex at)
    {
        // The harness creates no groups.
    }

    void IApplierHost.ApplierFailed(Exception bug) => throw bug;

    void IApplierHost.Captured(CapturedState captured) => Captured = captured;

    void IApplierHost.CaptureFailed(Exception failure) => throw failure;

    void IApplierHost.Opened(StatePosition position) => Position = position;

    void IApplierHost.Restored(EntryId snapshot, StatePosition position) => (Position, Lacking) = (position, default);

    void IApplierHost.DigestBegun(LogIndex entry, IStateDigest digest) => digest.Dispose();

    void IApplierHost.DigestReported(DigestReport report)
    {
        // The harness compares no digests.
    }

    void IApplierHost.EntrySkipped(LogIndex entry)
    {
        // The state records this too.
    }

    void IApplierHost.SkipReached(LogIndex entry, bool isMissed) => Missed = isMissed ? entry : Missed;

    void IApplierHost.ExecutionMissed(LogIndex entry, string reason) => Lacking = entry;

    void IApplierHost.ReportNotice(string text) => throw new InvalidOperationException(text);
}
