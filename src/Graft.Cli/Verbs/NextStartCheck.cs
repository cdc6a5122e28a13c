using Graft.Network;
using Graft.Server;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>Reports whether the command that started this node would start it again now.</summary>
/// <param name="run">That command.</param>
/// <param name="started">The configuration that it read.</param>
internal sealed class NextStartCheck(Invocation run, NodeStart started) : IFactSource
{
    private readonly ApplicationFiles? _application = started.Unchanged is { } options
        ? new(options, SystemCalls.Current)
        : null;

    public NodeVitals AddFacts(NodeVitals vitals)
    {
        vitals = _application?.AddFacts(vitals) ?? vitals;
        try
        {
            return run.Settings.Files.Any(static file => file.IsPipe) ? vitals : WithCredentials(vitals, ReadNext());
        }
        catch (FailureException failure) when (failure.Failure is { Code: FailureCode.Error, Facts: [var cause] })
        {
            // Not a mistake in the configuration, but an I/O error such as a lack of file descriptors.
            return CredentialFileRules.ConfigurationProblem.SetUnknown(vitals, $"{failure.Failure.Message}: {cause}");
        }
        catch (Exception failure)
            when (failure is FailureException or ArgumentException or IOException or UnauthorizedAccessException)
        {
            string problem = (failure as FailureException)?.Failure.Message ?? failure.Message;
            return CredentialFileRules.ConfigurationProblem.Set(vitals, problem);
        }
    }

    private ServerOptions ReadNext()
    {
        (Invocation again, ServerOptions present) = (run.Reload(), started.Server);

        // graft run would query DNS to find its addresses.
        NodeStart read = started.Unchanged is null
            ? StartVerb.Read(again)
            : StartVerb.Read(again, present.Listen, () => present.Advertised);
        ServerOptions next = read.Server;
        if (Path.GetRelativePath(present.DataDirectory!, next.DataDirectory!) != ".")
        {
            throw Failure.Usage(
                $"the node would use the data directory {next.DataDirectory} instead of {present.DataDirectory}"
            );
        }

        StartVerb.Validate(again, next);
        ProgramMachine.EnsureSameKind(next.DataDirectory!, read.Program);
        string? problem =
            Path.GetDirectoryName(next.SqliteLibrary) is { Length: > 0 } && !File.Exists(next.SqliteLibrary)
                ? $"the SQLite library {next.SqliteLibrary} does not exist"
            : next.ArchiveSettings != present.ArchiveSettings ? next.ArchiveSettings.FindFault()
            : null;
        return problem is null ? next : throw Failure.Usage(problem);
    }

    // The node has already reported on the files that it uses now.
    private NodeVitals WithCredentials(NodeVitals vitals, ServerOptions next)
    {
        if (next.SecretFile != started.Server.SecretFile)
        {
            SecretFile? secrets = next.SecretFile is { } path ? new(path, run.Terminal.Time) : null;
            vitals = CredentialFileRules.SecretTrust.Set(vitals, SecretFile.TrustOf(secrets).ToString());
        }

        if (next.Tls != started.Server.Tls)
        {
            ICertificateSource tls = new SocketNetwork(new SocketNetworkOptions { Tls = next.Tls });
            string? problem = tls.FindCertificateProblem(
                (next.Advertised ?? next.Listen).Host,
                run.Terminal.Time.GetUtcNow()
            );
            vitals = CredentialFileRules.CertificateProblem.Set(vitals, problem);
            vitals = CredentialFileRules.CertificateTrust.Set(vitals, $"{tls.Trust}");
        }

        return vitals;
    }
}
