using System.CommandLine;
using System.Text.Json;

namespace Graft.Cli;

/// <summary><c>graft cancel</c>.</summary>
internal static class CancelVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var id = new Argument<string>("id") { Description = "The ID that graft status shows" };
        var verb = new GraftVerb("cancel", "Stop a running write, query or transaction", VerbGroup.Administration)
        {
            Arguments = { id },
            Examples = ["graft cancel 5e0c71a9d3f2"],
            Remarks =
            [
                "The canceled work has no effect, and its client gets an error. You can cancel",
                "your own work; an administrator can cancel anybody's.",
            ],
        };
        return verbs.With(verb, async (run, cancellation) =>
        {
            JsonElement entry = await ActivityCalls.CancelAsync(run, run.Typed.GetValue(id)!, cancellation);
            await run.Terminal.PrintAsync(run.IsJson ? JsonText.OfKind("Canceled", json =>
                    {
                        json.WriteStartObject("activity");
                        ActivityText.WriteFields(json, entry);
                        json.WriteEndObject();
                    }) : $"canceled the {ActivityText.Field(entry, "kind")} on {ActivityText.Field(entry, "node")}\n");
            return 0;
        });
    }
}
