namespace Graft.Cli;

/// <summary><c>graft snapshot</c>.</summary>
internal static class SnapshotVerb
{
    internal static GraftVerb Build(VerbBuilder verbs)
    {
        var verb = new GraftVerb("snapshot", "Take and inspect snapshots, which allow log compaction", VerbGroup.Safety)
        {
            Remarks = ["Nodes take snapshots automatically. To back up your data, use graft backup."],
        };
        verb.Subcommands.Add(
            verbs.With(
                new GraftVerb("now", "Take a snapshot on the node given by -c, and wait for completion")
                {
                    Examples = ["graft snapshot now -c 127.0.0.1:8081"],
                },
                async (run, cancellation) =>
                {
                    using var http = new NodeHttp(run, run.Seeds.Addresses);
                    HttpResponseMessage response;
                    await using (WaitNotice.Begin(run, "waiting for the snapshot"))
                    {
                        response = await http.SendAsync(HttpMethod.Post, "snapshot", null, cancellation);
                    }

                    using (response)
                    {
                        ulong? index = NodeHttp.IndexOf(response);
                        await run.Terminal.PrintAsync(
                            run.IsJson ? JsonText.OfKind("Snapshot", json =>
                                {
                                    json.WriteString("node", http.Node.ToString());
                                    json.WriteBoolean("taken", index is not null);
                                    if (index is not null)
                                    {
                                        json.WriteNumber("index", index.Value);
                                    }
                                })
                            : index is null ? $"{http.Node} already has an up-to-date snapshot\n"
                            : $"{http.Node} has a snapshot at index {Words.Number(index.Value)}\n"
                        );
                        await GroupLabels.ReportOmittedAsync(run, http.Node, cancellation);
                        return 0;
                    }
                }
            )
        );
        verb.Subcommands.Add(SnapshotFiles.List(verbs));
        verb.Subcommands.Add(SnapshotFiles.Show(verbs));
        return verb;
    }
}
