using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Lists the steps of the upgrade checklist that apply to a cluster of the previous release.</summary>
/// <remarks>A step for which a health condition exists, such as the conversion of a database, isn't repeated.</remarks>
internal static class UpgradeSteps
{
    /// <summary>The checklist's help topic, which is also its file name in <c>docs/releases</c>.</summary>
    internal const string Topic = "from-0.6";

    // Only the previous release reports this: the database whose name a request's host name began with.
    private static readonly Fact NamedByHost = new("database-named-by-host");

    internal static IReadOnlyList<Step> All { get; } =
    [
        new(
            "Add TLS or opt out",
            "an upgraded node doesn't start like that. Turn on TLS, or make sure that its environment has "
                + "GRAFT_ALLOW_NO_TLS=true",
            static seen =>
                Naming(
                    "reachable from other machines without TLS",
                    seen.Exposed.Where(static each => each.Vitals.CertificateExpires is null)
                )
        ),
        new(
            "Add a secret or opt out",
            "an upgraded node doesn't start like that. Give all nodes a secret, or make sure that their environment "
                + "has GRAFT_ALLOW_ANONYMOUS=true",
            static seen =>
                seen is { IsEmbedded: true, IsAnonymous: true }
                    ? Naming("reachable from other machines without a secret", seen.Exposed)
                    : null
        ),
        new(
            "Configure host names",
            "upgraded nodes refuse such requests. Start all nodes with --database-domain",
            static seen =>
                seen.Cluster.Vitals.Select(NamedByHost.Text).OfType<string>().FirstOrDefault() is { } name
                    ? $"requests for the host {name}.DOMAIN use the default database, not database {name}"
                    : null
        ),
        new("Check size limits", "upgraded nodes create no database with such a limit, so raise it", static seen =>
            seen.Cluster.Vitals.Select(ReplicatedSettings.MaxSizeOfNew.Read).OfType<string>().FirstOrDefault()
                is { } text
            && SettingSyntax.Size.TryParse(text, null) is > 0L and < DatabaseLifecycle.SizeLimitMin
                ? $"default-max-size is only {text}"
                : null
        ),
        new(
            "Select what to back up",
            "graft backup, graft restore and graft archive verify now fail if they omit data. "
                + "In your scripts, select a database or add --all. For graft backup --all, the permission read isn't "
                + "enough: the user needs the permission backup",
            static seen =>
                seen.Cluster.HasNamedDatabases ? "the cluster has named databases"
                : seen.Older.Any(static each => each.Vitals.ProgramRoots.Length > 0) ? "the cluster replicates files"
                : seen.Older.Any(static each => each.Vitals.ProgramDatabases.Contains('/', StringComparison.Ordinal))
                    ? "the application has several databases"
                : null
        ),
        new(
            "Check what reads your backups",
            "where that key is configured, backups and dumps are now encrypted too, unless you add --no-encrypt",
            static seen => seen.Cluster.Vitals.Exists(HasKey) ? "the nodes have an archive key" : null
        ),
        new(
            "Give every node the archive key",
            "an upgraded node uploads nothing to an encrypted archive without the key",
            static seen =>
                Naming(
                    "archiving without the key",
                    seen.Older.Where(each =>
                        !each.Vitals.IsWitness
                        && ArchiveEncryptionRules.Mode.Text(each.Vitals) switch
                        {
                            ArchiveEncryptionRules.KeyRemoved => true,
                            ArchiveEncryptionRules.Off => seen.Cluster.Vitals.Exists(HasKey),
                            _ => false,
                        }
                    )
                )
        ),
        new(
            "Name the S3 endpoint",
            "if its URL has no endpoint, an upgraded node doesn't start while AWS_ENDPOINT_URL is set",
            static seen =>
                seen.Older.Any(static each => each.Vitals.Archive.StartsWith("s3://", StringComparison.Ordinal))
                    ? "the archive is in S3"
                    : null
        ),
        new(
            "Name or exclude every database",
            "upgraded nodes refuse commits to such a database, except in a temporary or cache directory. On all "
                + "machines, add --database PATH, or --exclude 'PATH*' if a failover may discard the database",
            static seen =>
                ListUncovered(seen) is [_, ..] paths
                    ? $"the application uses {string.Join(", ", paths)} without replication"
                    : null
        ),
        new(
            "Decide how long deleted files are kept",
            "upgraded nodes keep every deleted file for a day, and restore it only on request. If the application "
                + "deletes data for privacy, start them with --keep-deleted 0",
            static seen =>
                seen.Older.Any(static each => each.Vitals.ProgramRoots.Length > 0)
                    ? "the cluster replicates files"
                    : null
        ),
        new(
            "Unmodified applications",
            "on a standby, the new graft exec fails without -q, and an upgraded node replaces each database with a "
                + "text file. Check your cron jobs",
            static seen =>
                seen.Older.Any(static each => each.Vitals.Program.Length > 0) ? "the cluster runs an application" : null
        ),
        new(
            "HTTP and gRPC clients",
            "the defaults for errors, query options, values and reads have changed. Test those clients",
            static seen => Using(seen, "/db/execute", "/db/query", "/db/request", "/graft.v1.")
        ),
        new(
            "Choose optimistic transactions",
            "those transactions now take the write lock, unless they have the option optimistic",
            static seen => Using(seen, "/api/v1/transactions")
        ),
        new(
            "Python driver",
            "the new driver needs upgraded nodes, and starts with foreign keys off unless its URL has foreign_keys=on",
            static seen => Using(seen, "/v3-graft")
        ),
        new(
            "Separate permissions with spaces",
            "that list was taken for one table's name. Revoke it, and grant its permissions separately",
            static seen =>
                (
                    from account in seen.Accounts.Accounts.Values
                    from name in account.Rights.Names
                    where
                        name.Contains(",read", StringComparison.Ordinal)
                        || name.Contains(",write", StringComparison.Ordinal)
                    select $"user {account.Name} has the permission {name}"
                ).FirstOrDefault()
        ),
        new(
            ".NET libraries",
            "the packages require .NET 11, and a node now creates a cluster only with Found or Peers",
            static seen => seen.IsEmbedded ? "applications embed the nodes" : null
        ),
    ];

    /// <summary>Returns a warning for each step that applies, and then a note about the other steps.</summary>
    internal static List<Check> Find(UpgradeEvidence seen) =>
        [
            .. from step in All
            let reason = step.FindReason(seen)
            where reason is not null
            select new Check(CheckLevel.Warn, $"upgrade step \"{step.Heading}\": {reason}", step.Advice, ""),
            new Check(
                seen.Unread.Count > 0 ? CheckLevel.Warn : CheckLevel.Ok,
                "the cluster doesn't reveal whether other upgrade steps apply",
                (seen.Unread.Count > 0 ? $"this command couldn't read {string.Join(" or ", seen.Unread)}. " : "")
                    + "Check your scripts, settings files and clients against the checklist:",
                $"graft help {Topic}"
            ),
        ];

    private static bool HasKey(NodeVitals vitals) =>
        ArchiveEncryptionRules.Mode.Text(vitals) == ArchiveEncryptionRules.On;

    // The previous release names these databases only in the text of its notices.
    private static string[] ListUncovered(UpgradeEvidence seen)
    {
        const string Prefix = "The application opened the SQLite database ";
        IEnumerable<string> paths =
            from member in seen.Older
            from note in member.Vitals.ProgramNotes.Split('\n')
            where note.StartsWith(Prefix, StringComparison.Ordinal)
            select note[Prefix.Length..].Split(", which is not replicated")[0];
        return [.. paths.Distinct(StringComparer.Ordinal)];
    }

    private static string? Naming(string state, IEnumerable<ClusterFacts.Report> members) =>
        members.ToList() is [_, ..] all ? $"{MemberText.Names(all)} {(all.Count == 1 ? "is" : "are")} {state}" : null;

    private static string? Using(UpgradeEvidence seen, params string[] prefixes) =>
        Array.FindAll(prefixes, prefix => seen.Routes.Any(route => route.StartsWith(prefix, StringComparison.Ordinal)))
            is [_, ..] used
            ? $"clients or the console have used {string.Join(", ", used.Select(static each => each.TrimEnd('.')))}"
            : null;

    /// <summary>A step or a section of the checklist.</summary>
    /// <param name="Heading">Its heading there.</param>
    /// <param name="Advice">What changes, and what to do.</param>
    /// <param name="FindReason">Returns why the step applies, or null if nothing shows that it does.</param>
    internal sealed record Step(string Heading, string Advice, Func<UpgradeEvidence, string?> FindReason);
}
