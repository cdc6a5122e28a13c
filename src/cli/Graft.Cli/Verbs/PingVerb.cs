using System.Globalization;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft ping</c>.</summary>
internal static class PingVerb
{
    internal static GraftVerb Build(VerbBuilder verbs) =>
        verbs.Calling(
            new GraftVerb("ping", "Measure round-trip time and clock offset for every member", VerbGroup.Safety)
            {
                Examples = ["graft ping", "graft ping --json"],
                Remarks = ["The exit code is 3 if a member does not respond."],
            },
            async (run, connection, cancellation) =>
            {
                GroupInfo seen = await connection.CallAsync(
                    CallKind.Read,
                    async (client, cancel) => await client.DescribeAsync(default, cancel),
                    cancellation
                );
                (string Node, string Address)[] members =
                [
                    .. seen
                        .Membership.Members.ToArray()
                        .Select(member => (member.Id.ToString(), NodeNames.Find(member.Id, seen.Addresses)))
                        .OrderBy(static member => member.Item2)
                        .Select(static member => (member.Item1, member.Item2.Address)),
                ];
                (NodeReport? Report, string Error)[] results = await Task.WhenAll(
                    members.Select(member => PingAsync(run, member.Address, cancellation))
                );
                if (run.IsJson)
                {
                    await run.Terminal.PrintAsync(JsonText.OfKind("Ping", json =>
                        {
                            json.WriteStartArray("members");
                            for (int i = 0; i < members.Length; i++)
                            {
                                json.WriteStartObject();
                                json.WriteString("id", members[i].Node);
                                json.WriteString("address", members[i].Address);
                                if (results[i].Report is { } report)
                                {
                                    json.WriteString("name", report.Vitals.Name);
                                    json.WriteNumber("roundTripMs", Math.Round(report.RoundTrip.TotalMilliseconds, 2));
                                    json.WriteNumber(
                                        "clockOffsetMs",
                                        Math.Round(report.ClockOffset.TotalMilliseconds, 1)
                                    );
                                }
                                else
                                {
                                    json.WriteString("error", results[i].Error);
                                }

                                json.WriteEndObject();
                            }

                            json.WriteEndArray();
                        }));
                }
                else
                {
                    await run.Terminal.PrintAsync(
                        run.Shape.Of(
                            ["name", "address", ">round trip", ">clock", "error"],
                            members.Zip(results, static (member, result) =>
                                (IReadOnlyList<string>)
                                    [
                                        result.Report?.Vitals.Name ?? member.Node,
                                        member.Address.Length > 0 ? member.Address : "-",
                                        result.Report is { } report
                                            ? string.Create(
                                                CultureInfo.InvariantCulture,
                                                $"{report.RoundTrip.TotalMilliseconds:0.0} ms"
                                            )
                                            : "-",
                                        result.Report is { } clock
                                            ? string.Create(
                                                CultureInfo.InvariantCulture,
                                                $"{clock.ClockOffset.TotalMilliseconds:+0;-0;0} ms"
                                            )
                                            : "-",
                                        result.Error,
                                    ]
                            )
                        )
                    );
                }

                return results.All(static result => result.Report is not null) ? 0 : (int)FailureCode.Unreachable;
            }
        );

    private static async Task<(NodeReport? Report, string Error)> PingAsync(
        Invocation run,
        string address,
        CancellationToken cancellation
    )
    {
        if (!NodeAddress.TryParse(address, out NodeAddress node, out _))
        {
            return (null, "address unknown");
        }

        try
        {
            return (await NodeReport.QueryAsync(run, node, run.Timeout, isMeasured: true, cancellation), "");
        }
        catch (FailureException failed) when (failed.Failure.Code is FailureCode.Unreachable or FailureCode.Error)
        {
            return (null, failed.Failure.Facts is [var reason, ..] ? reason : failed.Failure.Message);
        }
    }
}
