using System.CommandLine;
using System.Globalization;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>
/// <c>graft snapshot list</c> and <c>show</c>: read-only inspection of the snapshots in a data directory.
/// </summary>
internal static class SnapshotFiles
{
    private const string Folder = "snapshots";

    internal static GraftVerb List(VerbBuilder verbs)
    {
        Argument<string> directory = DirectoryArgument();
        return verbs.With(
            new GraftVerb("list", "List and verify the snapshots in a node's data directory")
            {
                Arguments = { directory },
                Examples = ["graft snapshot list graft-data/127.0.0.1-8080"],
            },
            async (run, _) =>
            {
                run.Selection.ThrowIfNamed();
                SnapshotVerdict[] all = Read(run.Typed.GetValue(directory)!, static _ => true);
                bool hasNamed = all.Any(static verdict => GroupNames.IsAssigned(GroupOf(verdict.File)));
                await run.Terminal.PrintAsync(
                    run.IsJson ? JsonText.OfKind("SnapshotList", json =>
                        {
                            json.WriteStartArray("snapshots");
                            foreach (SnapshotVerdict verdict in all)
                            {
                                json.WriteStartObject();
                                Write(json, verdict);
                                json.WriteEndObject();
                            }

                            json.WriteEndArray();
                        })
                    : all.Length == 0 ? "no snapshots yet; the log contains all entries\n"
                    : run.Shape.Of(
                        [">index", ">term", ">size", "state", .. hasNamed ? ["group"] : Array.Empty<string>()],
                        all.Select(verdict =>
                            (IReadOnlyList<string>)
                                [
                                    Words.Number(IndexOf(verdict)),
                                    verdict.Description?.Snapshot.Last.Term.Value.ToString(CultureInfo.InvariantCulture)
                                        ?? "?",
                                    verdict.Description is { } description
                                        ? Words.Bytes(description.Snapshot.Bytes)
                                        : "?",
                                    StateOf(verdict),
                                    .. hasNamed ? [GroupOf(verdict.File).ToString()] : Array.Empty<string>(),
                                ]
                        )
                    )
                );
                return all.All(static verdict => verdict.Validity == SnapshotValidity.Valid)
                    ? 0
                    : (int)FailureCode.Findings;
            }
        );
    }

    internal static GraftVerb Show(VerbBuilder verbs)
    {
        Argument<string> directory = DirectoryArgument();
        var index = new Argument<string?>("index")
        {
            Description = "The snapshot's index (default: the newest)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var groupOption = new GroupOption("--group", "The snapshot's Raft group, such as the ID of a named database");
        return verbs.With(
            new GraftVerb("show", "Show the cluster ID, last log entry and members recorded in a snapshot")
            {
                Arguments = { directory, index },
                Options = { groupOption },
                Examples = ["graft snapshot show graft-data/127.0.0.1-8080"],
            },
            async (run, _) =>
            {
                GroupId? group = groupOption.Read(run);
                if (group is null)
                {
                    run.Selection.ThrowIfNamed();
                }

                SnapshotVerdict[] all = Read(run.Typed.GetValue(directory)!, each =>
                    group is null ? !GroupNames.IsAssigned(each) : each == group
                );
                string? typed = run.Typed.GetValue(index)?.Replace(",", "", StringComparison.Ordinal);
                SnapshotVerdict verdict = (
                    typed is null
                        ? all.LastOrDefault()
                        : Array.Find(all, each => IndexOf(each).ToString(CultureInfo.InvariantCulture) == typed)
                )
                    ?? throw new FailureException(
                        new Failure(
                            FailureCode.Usage,
                            typed is null ? "no snapshots found" : $"no snapshot found at index {typed}"
                        )
                        {
                            Facts =
                                all.Length > 0
                                    ?
                                    [
                                        "available snapshots: "
                                            + string.Join(", ", all.Select(static each => Words.Number(IndexOf(each)))),
                                    ]
                                    : [],
                        }
                    );
                await run.Terminal.PrintAsync(
                    run.IsJson ? JsonText.OfKind("Snapshot", json => Write(json, verdict)) : Describe(verdict)
                );
                return verdict.Validity == SnapshotValidity.Valid ? 0 : (int)FailureCode.Findings;
            }
        );
    }

    private static Argument<string> DirectoryArgument() =>
        new("directory") { Description = "The node's data directory" };

    // Sorting by path puts a group's snapshots in log order.
    private static SnapshotVerdict[] Read(string directory, Func<GroupId, bool> includes) =>
        DataDirectory.Read(directory, disk =>
        {
            string folder = Path.Join(directory, Folder);
            return Directory.Exists(folder)
                ? Directory
                    .EnumerateFiles(folder, "*.snap", SearchOption.AllDirectories)
                    .Where(path => includes(GroupOf(path)))
                    .Order(StringComparer.Ordinal)
                    .Select(path =>
                        SnapshotTools.Verify(disk, Path.GetRelativePath(directory, path).Replace('\\', '/'))
                    )
                    .ToArray()
                : [];
        });

    // A damaged snapshot has no description, so use the name of its directory.
    private static GroupId GroupOf(string file) =>
        SnapshotPaths.TryParseGroup(Path.GetFileName(Path.GetDirectoryName(file)) ?? "", out GroupId group)
            ? group
            : default;

    private static ulong IndexOf(SnapshotVerdict verdict) =>
        verdict.Description?.Snapshot.Last.Index.Value
        ?? ulong.Parse(
            Path.GetFileName(verdict.File).Split('-')[0],
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture
        );

    private static string StateOf(SnapshotVerdict verdict) =>
        verdict.Validity switch
        {
            SnapshotValidity.Valid => "ok",
            SnapshotValidity.Damaged => "CORRUPT",
            SnapshotValidity.OtherCluster => "from another cluster",
            _ => "unknown format",
        };

    private static string Describe(SnapshotVerdict verdict) =>
        verdict.Description is { } description
            ? $"index     {Words.Number(description.Snapshot.Last.Index.Value)}, term "
                + $"{description.Snapshot.Last.Term.Value}\n"
                + $"cluster   {description.Cluster}\n"
                + $"members   {description.Snapshot.Membership}\n"
                + $"size      {Words.Bytes(description.Snapshot.Bytes)}, including "
                + $"{Words.Bytes(description.ContentBytes)} of state machine data\n"
                + $"file      {verdict.File}\n"
                + "state     ok: checksums verified\n"
            : $"{verdict}\n";

    private static void Write(System.Text.Json.Utf8JsonWriter json, SnapshotVerdict verdict)
    {
        json.WriteNumber("index", IndexOf(verdict));
        json.WriteString("file", verdict.File);
        json.WriteString("state", verdict.Validity.ToString());
        if (verdict.Description is { } description)
        {
            json.WriteNumber("term", description.Snapshot.Last.Term.Value);
            json.WriteNumber("bytes", description.Snapshot.Bytes);
            json.WriteNumber("contentBytes", description.ContentBytes);
            json.WriteString("members", description.Snapshot.Membership.ToString());
        }
        else
        {
            json.WriteString("why", verdict.ToString());
        }
    }
}
