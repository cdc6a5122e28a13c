using Graft.Consensus;

namespace Graft;

/// <summary>Periodically compares the states of a group's nodes by digest, if the state has changed.</summary>
internal sealed class StateComparison(
    GroupServices services,
    GroupSettings settings,
    RaftCore core,
    ApplyPipeline apply,
    Applier applier,
    StateRepair repair,
    WriteIntake writes,
    PublishedView view,
    GroupInbox inbox
)
{
    private readonly DigestTally _digests = new();
    private CancellationTokenSource? _computing;
    private bool _hasChanges;
    private Instant _compareAt = Instant.Never;
    private LogIndex _alarmed;

    /// <summary>Detects that the logs have diverged, which no later digest disproves.</summary>
    internal required CommittedLogGuard LogGuard { get; init; }

    /// <summary>The time of the next comparison, or never if there is nothing to compare.</summary>
    internal Instant NextDeadline => IsWanted ? _compareAt : Instant.Never;

    private bool IsWanted =>
        _hasChanges
        && applier.HasDigest
        && settings.CompareInterval > TimeSpan.Zero
        && core.Role == Role.Leader
        && apply.Halted is null;

    /// <summary>Called when this node becomes leader.</summary>
    internal void BeginLeading(Instant now) => _compareAt = now + settings.CompareInterval;

    /// <summary>
    /// Records that applied commands may have changed the state. An unchanged state is not compared, so an idle group
    /// isn't woken.
    /// </summary>
    internal void OnStateChanged() => _hasChanges = true;

    /// <summary>If a comparison is due, proposes an entry at which all nodes compute their state digest.</summary>
    internal void Consider(Instant now)
    {
        if (IsWanted && now >= _compareAt)
        {
            _hasChanges = false;
            _compareAt = now + settings.CompareInterval;
            writes.Submit(WriteForm.CompareStates, [], new WriteOptions { IsLocalOnly = true });
        }
    }

    /// <summary>
    /// Computes a digest outside the group's turns, and publishes the result to all nodes through the log.
    /// </summary>
    internal void Compute(LogIndex entry, IStateDigest digest)
    {
        if (_computing is not null)
        {
            // The state is so large that the previous digest is still being computed. Run only one at a time.
            digest.Dispose();
            return;
        }

        Volatile.Write(ref _computing, new CancellationTokenSource());
        CancellationToken cancellation = _computing.Token;
        services.DigestLane.Post(() => _ = ComputeAsync(entry, digest, cancellation));
    }

    private async Task ComputeAsync(LogIndex entry, IStateDigest digest, CancellationToken cancellation)
    {
        UInt128? value = null;
        try
        {
            using (digest)
            {
                value = await digest.ComputeAsync(cancellation);
            }
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return;
        }
        catch (Exception failure) when (failure is not InvariantViolationException)
        {
            services.Failure.ReportNotice(
                settings.Group,
                $"Failed to compute the digest of the state after entry {entry}. {failure.Message}"
            );
        }

        inbox.Post(_ =>
        {
            _computing = null;
            if (value is { } computed && entry > repair.ReplacedAt)
            {
                writes.Submit(WriteForm.ReportDigest, new DigestReport(entry, core.Id, computed).Encode(), default);
            }
        });
    }

    /// <summary>Compares the digests that have been reported for an entry so far.</summary>
    internal DigestVerdict Evaluate(LogIndex entry) => _digests.Evaluate(entry, core.Membership, core.Id);

    /// <summary>Handles a node's digest report from the log.</summary>
    internal void OnReport(DigestReport report)
    {
        _digests.Add(report.Entry, report.Node, report.Digest);
        DigestVerdict verdict = Evaluate(report.Entry);
        string? divergence = null;
        switch (verdict)
        {
            case DigestVerdict.Open:
                return;
            case DigestVerdict.Agree:
                break;
            default:
                divergence =
                    $"The states of {settings.Group} differ after entry {report.Entry}: "
                    + $"{_digests.Describe(report.Entry)}. {Advice(verdict)}";

                // Keep comparing until all nodes agree again, even if there are no writes.
                _hasChanges = true;
                break;
        }

        if (divergence is not null && _alarmed != report.Entry)
        {
            _alarmed = report.Entry;
            services.Failure.ReportDivergence(settings.Group, divergence);
        }

        if (verdict == DigestVerdict.OursIsWrong && apply.Halted is null && !apply.IsRestoring)
        {
            repair.Replace(_digests.MajorityAt(report.Entry, core.Membership), HaltReason.Diverged, divergence!);
        }

        view.SetDivergence(LogGuard.Conflict ?? divergence);
    }

    private string Advice(DigestVerdict verdict) =>
        verdict switch
        {
            DigestVerdict.OursIsWrong =>
                $"{core.Id} is in the minority, so it stops applying entries and serving reads until it has fetched "
                    + "a snapshot from another node. Don't rely on results that it returned since the last "
                    + "successful comparison.",
            DigestVerdict.AnothersIsWrong =>
                "Each node that differs from the majority stops applying entries and fetches the state "
                    + "from another node.",
            _ => "No majority of voters has the same state, so the correct state cannot be determined and all nodes "
                + "keep running. Stop writing, and compare the data on the nodes.",
        };

    /// <summary>Discards the reports after the state has been replaced, because they no longer apply.</summary>
    internal void Forget() => _digests.Clear();

    /// <summary>Called when the group stops on this node.</summary>
    internal void Stop()
    {
        if (_computing is { } computing)
        {
            services.Scheduler.Post(new Cancellation(computing, services.Events));
        }
    }
}
