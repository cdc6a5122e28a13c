using Graft.Network;

namespace Graft;

/// <summary>Reports on the files that a node needs in order to start: its data, certificate and secret.</summary>
internal sealed class FileFacts(NodeRuntime runtime, NodeOptions options, NodeSeams seams) : IFactSource
{
    public NodeVitals AddFacts(NodeVitals vitals)
    {
        if (seams.Network is ICertificateSource tls)
        {
            string host = (options.Advertised ?? options.Listen).Host;
            DateTimeOffset now = DateTimeOffset.UnixEpoch.AddTicks(runtime.Clock.WallTicks);
            vitals = CredentialFileRules.CertificateProblem.Set(vitals, tls.FindCertificateProblem(host, now));
            vitals = AccessRules.AllowsPlain.Set(vitals, tls.AllowsPlain ? 1 : null);
        }

        return runtime.CheckFiles((seams.Guard as IFactSource)?.AddFacts(vitals) ?? vitals);
    }
}
