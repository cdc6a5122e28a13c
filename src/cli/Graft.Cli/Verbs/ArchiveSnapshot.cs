using System.CommandLine;
using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary><c>graft archive snapshot</c>: makes the leader upload a base snapshot now.</summary>
internal static class ArchiveSnapshot
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var acceptLoss = new Option<bool>("--accept-loss")
        {
            Description = "Clear the health condition which reports that restore points were lost",
        };
        var noEncrypt = new Option<bool>("--no-encrypt")
        {
            Description = "Turn off the archive's encryption, once all nodes run without --archive-key",
        };
        return verbs.With(
            new GraftVerb("snapshot", "Upload a base snapshot to the cluster's archive now")
            {
                Options = { acceptLoss, noEncrypt },
                Examples = ["graft archive snapshot", "graft archive snapshot -c 10.0.0.1:8080"],
                Remarks =
                [
                    "The leader takes a snapshot that includes all committed writes, uploads the",
                    "snapshot, and downloads it again as a check. The command exits with code 0 only",
                    "after the snapshot is stored in the archive.",
                ],
            },
            async (run, cancellation) =>
            {
                MembersView view = await new Connection(run).CallAsync(
                    CallKind.Read,
                    (client, cancel) => client.Roster.ListAsync(default, cancel),
                    cancellation
                );
                using var http = new NodeHttp(
                    run,
                    view.Find(view.Leader) is { Address.Length: > 0 } leader
                        ? [NodeAddress.Parse(leader.Address), .. run.Seeds.Addresses]
                        : run.Seeds.Addresses
                );
                string query = (run.Typed.GetValue(acceptLoss), run.Typed.GetValue(noEncrypt)) switch
                {
                    (true, true) => "?accept_loss&no_encrypt",
                    (true, false) => "?accept_loss",
                    (false, true) => "?no_encrypt",
                    _ => "",
                };
                string body;
                await using (WaitNotice.Begin(run, "waiting for the upload"))
                {
                    using HttpResponseMessage response = await http.SendAsync(
                        HttpMethod.Post,
                        $"api/v1/archive/snapshots{query}",
                        null,
                        cancellation
                    );
                    body = await response.Content.ReadAsStringAsync(cancellation);
                }

                using var stored = JsonDocument.Parse(body);
                if (run.Typed.GetValue(noEncrypt) && !stored.RootElement.TryGetProperty("encrypted", out _))
                {
                    throw new FailureException(
                        new Failure(FailureCode.Incompatible, "the leader's release doesn't support --no-encrypt")
                        {
                            Hints = ["upgrade all nodes first"],
                        }
                    );
                }

                string place = stored.RootElement.GetProperty("place").GetString()!;
                ulong index = stored.RootElement.GetProperty("index").GetUInt64();
                long bytes = stored.RootElement.GetProperty("bytes").GetInt64();
                await run.Terminal.PrintAsync(
                    run.IsJson ? JsonText.OfKind("ArchiveSnapshot", json =>
                        {
                            json.WriteString("place", place);
                            json.WriteNumber("entry", index);
                            json.WriteNumber("bytes", bytes);
                        })
                    : run.IsQuiet ? ""
                    : $"stored a snapshot at entry {Words.Number(index)} in {PlainText.Of(place)} "
                        + $"({Words.Bytes(bytes)})\n"
                );
                await GroupLabels.ReportOmittedAsync(run, http.Node, cancellation);
                return 0;
            }
        );
    }
}
