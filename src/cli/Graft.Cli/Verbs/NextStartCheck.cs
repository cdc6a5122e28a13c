using System.Net;
using System.Net.Sockets;
using Graft.Network;
using Graft.Run.Supervisor;
using Graft.Server;

namespace Graft.Cli;

/// <summary>Reports whether the command that started this node would start it again now.</summary>
/// <param name="run">That command.</param>
/// <param name="started">The configuration that it read.</param>
internal sealed class NextStartCheck(Invocation run, NodeStart started) : IFactSource
{
    private readonly RunOptionFacts? _application = started.Unchanged is { } options ? new(options) : null;
    private readonly string? _entryPath = FindEntryPath(run);

    public NodeVitals AddFacts(NodeVitals vitals)
    {
        vitals = _application?.AddFacts(vitals) ?? vitals;
        try
        {
            return run.Settings.Files.Any(static file => file.IsPipe) ? vitals : WithChanges(vitals, ReadNext());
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

    // This node still occupies its present port, so for that port only the host can be checked.
    private static void RequireFree(NodeAddress next, NodeAddress present)
    {
        if (next != present && IPAddress.TryParse(next.Host, out IPAddress? host))
        {
            try
            {
                using var socket = new Socket(host.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                socket.Bind(new IPEndPoint(host, next.Port == present.Port ? 0 : next.Port));
            }
            catch (SocketException failure)
            {
                throw Failure.Usage($"the node couldn't listen on {next}: {failure.Message}");
            }
        }
    }

    // A shell sets PWD to the path by which it entered the directory (POSIX, "cd"). A deployment may since have pointed
    // a symbolic link in that path to another release.
    private static string? FindEntryPath(Invocation run) =>
        !OperatingSystem.IsWindows()
        && run.Terminal.Variable("PWD") is { Length: > 0 } path
        && PhysicalPath.Resolve(path) == Environment.CurrentDirectory
            ? path
            : null;

    private ServerOptions ReadNext()
    {
        (Invocation again, ServerOptions present) = (run.Reload(), started.Server);

        // graft run would query DNS to find its addresses.
        NodeStart read = started.Unchanged is null
            ? StartVerb.Read(again)
            : StartVerb.Read(again, present.Listen, () => present.Advertised);
        ServerOptions next = read.Server;
        string data = _entryPath is null
            ? next.DataDirectory!
            : Path.Combine(PhysicalPath.Resolve(_entryPath), next.DataDirectory!);
        if (Path.GetRelativePath(present.DataDirectory!, data) != ".")
        {
            throw Failure.Usage(
                $"the node would use the data directory {data} instead of {Path.GetFullPath(present.DataDirectory!)}"
            );
        }

        RequireFree(next.Listen, present.Listen);
        StartVerb.Validate(again, next);
        ProgramMachine.EnsureSameKind(next.DataDirectory!, read.Program);
        string? problem =
            Path.GetDirectoryName(next.SqliteLibrary) is { Length: > 0 } && !File.Exists(next.SqliteLibrary)
                ? $"the SQLite library {next.SqliteLibrary} does not exist"
            : next.ArchiveSettings != present.ArchiveSettings ? next.ArchiveSettings.FindFault()
            : null;
        return problem is null ? next : throw Failure.Usage(problem);
    }

    private NodeVitals WithChanges(NodeVitals vitals, ServerOptions next)
    {
        string dropped = string.Join(
            ',',
            started
                .Server.Extensions.Select(static each => each.Label)
                .Except(next.Extensions.Select(static each => each.Label), StringComparer.Ordinal)
        );
        return ExtensionFacts.Dropped.Set(WithCredentials(vitals, next), dropped.Length > 0 ? dropped : null);
    }

    // The node has already reported on the files that it uses now.
    private NodeVitals WithCredentials(NodeVitals vitals, ServerOptions next)
    {
        if (next.SecretFile != started.Server.SecretFile)
        {
            SecretFile? secrets = next.SecretFile is { } path ? new(path, run.Terminal.Time) : null;
            vitals = CredentialFileRules.SecretTrust.Set(vitals, SecretFile.TrustOf(secrets).ToString());
        }

        if (
            started.Server.ArchiveSettings is { KeyFile: not null, Url: var url }
            && next.ArchiveSettings is { KeyFile: null } archive
            && archive.Url == url
        )
        {
            vitals = ArchiveEncryptionRules.EndsAtRestart.Set(vitals, 1);
        }

        string host = (next.Advertised ?? next.Listen).Host;
        string presentHost = (started.Server.Advertised ?? started.Server.Listen).Host;
        if (next.Tls != started.Server.Tls || host != presentHost)
        {
            CertificateFiles? files = next.Tls is { } after ? new(after, null) : null;
            DateTimeOffset now = run.Terminal.Time.GetUtcNow();
            string? problem = files?.FindProblem(host, now);
            if (problem is null && started.Server.Tls is { } before)
            {
                problem = files?.FindRegression(host, new(before, null), presentHost, now);
            }

            vitals = CredentialFileRules.CertificateProblem.Set(vitals, problem);
            vitals = CredentialFileRules.CertificateTrust.Set(vitals, $"{CertificateFiles.TrustOf(files)}");
        }

        return vitals;
    }
}
