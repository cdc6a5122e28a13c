using Graft.Network;

namespace Graft;

/// <summary>Reports on the files that a node needs in order to start: its data, certificate and secret.</summary>
internal sealed class FileFacts(NodeRuntime runtime, NodeOptions options, NodeSeams seams)
{
    private readonly SharedRun<FactSet> _check = new();
    private volatile FactSet _last = FactSet.Empty;

    /// <summary>Checks the files now. Concurrent reports share a check, so a hung disk blocks one thread.</summary>
    internal async ValueTask<NodeVitals> AddAsync(NodeVitals vitals)
    {
        // A report about a stalled disk must not wait for that disk.
        FactSet found =
            runtime.Scheduler.IsSimulated ? Check()
            : runtime.Fitness.DiskDelay > GroupFitness.Limit ? _last
            : await _check.JoinAsync(CheckOnThreadAsync);
        _last = found;
        return vitals with { Facts = vitals.Facts.With(found) };
    }

    private Task<FactSet> CheckOnThreadAsync()
    {
        var done = new TaskCompletionSource<FactSet>();
        return CallbackThreads.TryStart(Run) ? done.Task : Task.FromResult(Check());

        void Run()
        {
            try
            {
                done.SetResult(Check());
            }
#pragma warning disable CA1031 // The callers receive the exception.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                done.SetException(failure);
            }
        }
    }

    private FactSet Check()
    {
        var vitals = new NodeVitals();
        if (seams.Network is ICertificateSource tls)
        {
            string host = (options.Advertised ?? options.Listen).Host;
            DateTimeOffset now = DateTimeOffset.UnixEpoch.AddTicks(runtime.Clock.WallTicks);
            vitals = CredentialFileRules.CertificateProblem.Set(vitals, tls.FindCertificateProblem(host, now));
            vitals = CredentialFileRules.CertificateTrust.Set(vitals, tls.Trust?.ToString());
            vitals = AccessRules.AllowsPlain.Set(vitals, tls.AllowsPlain ? 1 : null);
        }

        vitals = (seams.Guard as IFactSource)?.AddFacts(vitals) ?? vitals;
        vitals = options.HostFacts?.AddFacts(vitals) ?? vitals;
        if (runtime.Files is { } files)
        {
            vitals = FileRules.Obstacle.Set(files.Check(vitals), files.FindObstacle());
        }

        return vitals.Facts;
    }
}
