using System.Text.Json;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Formats the leader's view of a cluster's members.</summary>
internal static class MembersText
{
    private static readonly string[] Header =
    [
        "node",
        "role",
        "?voter",
        "address",
        ">index",
        ">lag|trails by",
        "?>seen",
        "+id",
        "+phase",
    ];
    private static readonly string[] HeaderWithVitals = [.. Header[..7], "?>disk free", .. Header[7..], "+version"];

    internal static string Table(MembersView view, TableFormat shape) =>
        shape.Of(Header, NodeNames.InOrder(view.Members).Select(member => Row(view, member, shape.IsCsv)));

    /// <summary>Formats the member table, including each member's own health report.</summary>
    internal static string Table(MembersView view, MemberHealth vitals, TableFormat shape) =>
        TableWithVitals(WithProgress(view, vitals), vitals, shape);

    // Under graft run, the default group is nearly idle, so show the position in the page group.
    private static MembersView WithProgress(MembersView view, MemberHealth vitals)
    {
        view = vitals.WithHighestLag(view);
        return vitals.Pages is not { } pages ? view : view with { Members = [.. view.Members.Select(InPages)] };

        MemberView InPages(MemberView member) =>
            pages.FindProgress(member.Node) is { } replica
                ? member with
                {
                    Match = replica.Match,
                    Phase = replica.Phase,
                }
                : member with
                {
                    Match = LogIndex.Zero,
                    Phase = CatchUpPhase.Unheard,
                };
    }

    private static string TableWithVitals(MembersView view, MemberHealth vitals, TableFormat shape) =>
        vitals.All.Count == 0
            ? Table(view, shape)
            : shape.Of(
                HeaderWithVitals,
                NodeNames
                    .InOrder(view.Members)
                    .Select(member =>
                    {
                        IReadOnlyList<string> row = Row(view, member, shape.IsCsv);
                        NodeVitals? own = vitals.Find(member.Node);
                        return (IReadOnlyList<string>)
                            [
                                .. row.Take(7),
                                own?.DiskFree is { } free ? Words.Bytes(free) : "-",
                                .. row.Skip(7),
                                own?.Version ?? "-",
                            ];
                    })
            );

    internal static void WriteJson(Utf8JsonWriter json, MembersView view, MemberHealth? vitals = null)
    {
        json.WriteString("leader", view.Leader.ToString());
        json.WriteNumber("term", view.Term.Value);
        json.WriteNumber("membershipIndex", view.Index.Value);
        json.WriteNumber("lastIndex", view.Last.Value);
        json.WriteBoolean("changing", view.IsChanging);
        MembersView? highest =
            vitals?.Pages is not null || vitals?.Groups.Led.Count > 0 ? vitals.WithHighestLag(view) : null;
        json.WriteStartArray("members");
        foreach (MemberView member in NodeNames.InOrder(view.Members))
        {
            json.WriteStartObject();
            json.WriteString("id", member.Node.ToString());
            json.WriteString("name", member.Name);
            json.WriteString("address", member.Address);
            json.WriteString("role", NodeNames.RoleOf(member.Member, view.Leader));
            json.WriteBoolean("voter", member.Member.IsVoter);
            json.WriteBoolean("reachable", view.IsUp(member));
            json.WriteString("phase", member.Phase.ToString());
            json.WriteNumber("index", member.Match.Value);
            json.WriteNumber("trailsBy", member.Lag);
            if (highest?.Find(member.Node) is { } slowest)
            {
                json.WriteNumber("maxTrailsBy", slowest.Lag);
            }

            if (vitals?.Pages?.FindProgress(member.Node) is { } replica)
            {
                json.WriteNumber("applicationIndex", replica.Match.Value);
            }

            if (vitals?.IsLagging(member.Node) == true)
            {
                json.WriteBoolean("lagging", true);
            }

            json.WriteNumber("silentMs", (long)member.SilentFor.TotalMilliseconds);
            if (vitals?.Find(member.Node) is { } own)
            {
                HealthFormatter.WriteJson(json, own);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static IReadOnlyList<string> Row(MembersView view, MemberView member, bool isCsv)
    {
        // If this leader hasn't heard from a member, the member's log position is unknown, not 0. CSV keeps 0 for
        // compatibility with scripts.
        bool isKnown = isCsv || member.Node == view.Leader || member.Phase != CatchUpPhase.Unheard;
        string seen = NodeNames.Seen(member, view.Leader);
        return
        [
            NodeNames.Short(member),
            NodeNames.RoleOf(member.Member, view.Leader),
            member.Member.Role == MemberRole.Voter ? "yes" : "no",
            member.Address.Length > 0 ? member.Address : "-",
            isKnown ? Words.Number(member.Match.Value) : "-",
            isKnown && member.Node != view.Leader ? Words.Number(member.Lag) : "-",
            isCsv || member.Node == view.Leader || member.IsReachable ? seen
            : isKnown ? $"down {seen}"
            : "down",
            member.Node.ToString(),
            member.Phase.ToString().ToLowerInvariant(),
        ];
    }
}
