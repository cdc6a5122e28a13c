using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

public sealed class UpgradeStepsTests
{
    // A server of the previous release that needs no step.
    private static readonly NodeVitals Server = AccessRules.Authentication.Set(
        new NodeVitals { Version = "0.6.0", CertificateExpires = DateTimeOffset.UnixEpoch },
        AccessRules.Required
    );

    private static readonly NodeVitals Embedded = Server with { Facts = FactSet.Empty };

    // For each heading, a cluster to which that step applies, and a part of the reason.
    private static readonly Dictionary<string, (UpgradeEvidence Seen, string Reason)> Cases = new(
        StringComparer.Ordinal
    )
    {
        ["Add TLS or opt out"] = (Of(Server, Server with { CertificateExpires = null }), "n2 is reachable"),
        ["Add a secret or opt out"] = (Of(Embedded, Embedded) with { IsAnonymous = true }, "n1, n2 are reachable"),
        ["Configure host names"] = (Of(Server, With("database-named-by-host", "shop")), "shop.DOMAIN"),
        ["Check size limits"] = (Of(With("default-max-size", "4KiB")), "only 4KiB"),
        ["Select what to back up"] = (Of(With("databases-bytes", "8192")), "named databases"),
        ["Check what reads your backups"] = (Of(With("archive-encryption", "on")), "archive key"),
        ["Give every node the archive key"] = (
            Of(With("archive-encryption", "on"), With("archive-encryption", "off")),
            "n2 is archiving"
        ),
        ["Name the S3 endpoint"] = (Of(Server with { Archive = "s3://acme/graft" }), "S3"),
        ["Name or exclude every database"] = (
            Of(
                Server with
                {
                    ProgramNotes =
                        "Not traced.\nThe application opened the SQLite database /srv/jobs.db, which is not "
                        + "replicated. To replicate it, add --database /srv/jobs.db on all machines.",
                }
            ),
            "uses /srv/jobs.db without"
        ),
        ["Decide how long deleted files are kept"] = (Of(Server with { ProgramRoots = "+media" }), "replicates files"),
        ["Unmodified applications"] = (Of(Server with { Program = "running" }), "runs an application"),
        ["HTTP and gRPC clients"] = (Of(Server) with { Routes = ["/db/query"] }, "used /db/query"),
        ["Choose optimistic transactions"] = (Of(Server) with { Routes = ["/api/v1/transactions"] }, "transactions"),
        ["Python driver"] = (Of(Server) with { Routes = ["/v3-graft/pipeline"] }, "/v3-graft"),
        ["Separate permissions with spaces"] = (Of(Server) with { Accounts = Granted("t,write:t") }, "user app"),
        [".NET libraries"] = (Of(Embedded), "embed"),
    };

    public static TheoryData<string> Headings => [.. UpgradeSteps.All.Select(static step => step.Heading)];

    [Theory]
    [MemberData(nameof(Headings))]
    public void A_step_is_listed_with_its_reason_and_has_a_heading_in_the_checklist(string heading)
    {
        (UpgradeEvidence seen, string reason) = Cases[heading];

        Check step = Assert.Single(UpgradeSteps.Find(seen), each =>
            each.Text.StartsWith($"upgrade step \"{heading}\": ", StringComparison.Ordinal)
        );

        Assert.Equal(CheckLevel.Warn, step.Level);
        Assert.Contains(reason, step.Text, StringComparison.Ordinal);
        string page = File.ReadAllText(Path.Join(SourceTree.Root, "docs", "releases", $"{UpgradeSteps.Topic}.md"));
        Assert.Contains($"## {heading}\n", page, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cluster_that_needs_no_step_only_gets_the_checklist()
    {
        UpgradeEvidence[] clusters =
        [
            Of(Server, With("default-max-size", "1GiB"), With("archive-encryption", "off")) with
            {
                Routes = ["/readyz", "/db/backup", "/v2/pipeline"],
                Accounts = Granted("t"),
            },
            Of(Server with { CertificateExpires = null }) with
            {
                Exposed = [],
                IsAnonymous = true,
            },
        ];

        Assert.All(clusters, seen => Assert.Equal(CheckLevel.Ok, Assert.Single(UpgradeSteps.Find(seen)).Level));
        Assert.NotNull(HelpTopics.Find(UpgradeSteps.Topic));
    }

    [Theory]
    [InlineData("+site.db", "", false)]
    [InlineData("+site.db/-queue.db", "", true)]
    [InlineData("+site.db", "+media", true)]
    public void An_application_must_select_its_backup_if_it_has_more_than_one_database(
        string databases,
        string directories,
        bool isListed
    ) =>
        Assert.Equal(
            isListed,
            UpgradeSteps
                .Find(Of(Server with { ProgramDatabases = databases, ProgramRoots = directories }))
                .Exists(static each => each.Text.Contains("Select what to back up", StringComparison.Ordinal))
        );

    [Fact]
    public void Evidence_that_could_not_be_read_is_a_warning()
    {
        Check note = Assert.Single(UpgradeSteps.Find(Of(Server) with { Unread = ["the accounts"] }));

        Assert.Equal(CheckLevel.Warn, note.Level);
        Assert.Contains("couldn't read the accounts", note.Advice, StringComparison.Ordinal);
    }

    private static NodeVitals With(string fact, string value) => new Fact(fact).Set(Server, value);

    private static AccountList Granted(string table) =>
        AccountList.Empty with
        {
            Accounts = AccountList.Empty.Accounts.Add(
                "app",
                new Account(
                    "app",
                    AccountRights.None with
                    {
                        Tables = AccountRights.None.Tables.Add(table, TableAccess.Read),
                    },
                    Password: null
                )
            ),
        };

    private static UpgradeEvidence Of(params NodeVitals[] nodes)
    {
        var members = Membership.Of([.. Enumerable.Range(1, nodes.Length).Select(static id => (ulong)id)]);
        var cluster = new ClusterFacts(
            members,
            [.. nodes.Select((vitals, at) => new MemberFacts(members.Members[at], $"n{at + 1}", IsUp: true, vitals))],
            new GroupFacts(GraftNode.DefaultGroup, View: null)
        );
        return new UpgradeEvidence(cluster, cluster.Reports) { Exposed = cluster.Reports };
    }
}
