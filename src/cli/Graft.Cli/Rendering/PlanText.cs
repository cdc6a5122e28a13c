using System.Text;
using System.Text.Json;
using Graft.Consensus;
using Graft.Network;

namespace Graft.Cli;

/// <summary>Formats the plan for a membership change.</summary>
internal static class PlanText
{
    /// <summary>
    /// Whether the change needs confirmation: true if the change would leave the cluster without fault tolerance, or
    /// might never complete.
    /// </summary>
    internal static bool NeedsConfirmation(MembersPlan plan) =>
        plan.Warnings.Any(warning =>
            warning.Kind
                is PlanWarningKind.QuorumUnreachable
                    or PlanWarningKind.NoVoterToSpare
                    or PlanWarningKind.VoterUnreachable
        )
        || plan.QuorumAfter.Tolerance < Math.Min(1, plan.QuorumNow.Tolerance);

    /// <param name="description">A description of the change.</param>
    /// <param name="plan">The predicted effect.</param>
    internal static string ForPeople(string description, MembersPlan plan)
    {
        var text = new StringBuilder($"plan: {description}\n");
        text.Append(
            TextTable.Of(
                ["  ", ">now", ">after"],
                [
                    Row("  voters", plan.QuorumNow.Voters, plan.QuorumAfter.Voters),
                    Row("  quorum", plan.QuorumNow.Size, plan.QuorumAfter.Size),
                    Row("  fault tolerance", plan.QuorumNow.Tolerance, plan.QuorumAfter.Tolerance),
                ]
            )
        );
        if (plan.Successor is { } successor)
        {
            MemberView? next = plan.Now.Find(successor);
            text.Append(
                $"  leadership is transferred to {(next is null ? successor.ToString() : NodeNames.Name(next))} first\n"
            );
        }

        foreach (PlanWarning warning in plan.Warnings)
        {
            text.Append($"  note: {warning.Text}\n");
        }

        return text.ToString();
    }

    internal static void WriteJson(Utf8JsonWriter json, string description, MembersPlan plan)
    {
        json.WriteString("change", description);
        json.WriteBoolean("refused", plan.IsRefused);
        if (plan.IsRefused)
        {
            json.WriteString("why", plan.Why);
        }

        Write("now", plan.QuorumNow);
        Write("after", plan.QuorumAfter);
        json.WriteBoolean("wantsConsent", NeedsConfirmation(plan));
        json.WriteStartArray("warnings");
        foreach (PlanWarning warning in plan.Warnings)
        {
            json.WriteStartObject();
            json.WriteString("kind", warning.Kind.ToString());
            json.WriteString("text", warning.Text);
            json.WriteEndObject();
        }

        json.WriteEndArray();

        void Write(string name, MajorityQuorum quorum)
        {
            json.WriteStartObject(name);
            json.WriteNumber("voters", quorum.Voters);
            json.WriteNumber("quorum", quorum.Size);
            json.WriteNumber("canLose", quorum.Tolerance);
            json.WriteEndObject();
        }
    }

    private static string[] Row(string name, int now, int after) =>
        [name, Words.Number((long)now), Words.Number((long)after)];
}
