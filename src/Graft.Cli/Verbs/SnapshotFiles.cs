using System.CommandLine;
using System.Globalization;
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
            new GraftVerb("list", "List and check the snapshots in a node's data directory")
            {
                Arguments = { directory },
                Examples = ["graft snapshot list graft-data/127.0.0.1-8080"],
            },
            async (run, _) =>
            {
                SnapshotVerdict[] all = Read(run.Typed.GetValue(directory)!);
                await run.Terminal.Out.WriteAsync(
                    run.IsJson ? JsonText.OfKind("SnapshotList", json =>
                        {
                            json.WriteStartArray("snapshots");
                            foreach (SnapshotVerdict one in all)
                            {
                                json.WriteStartObject();
                                Write(json, one);
                                json.WriteEndObject();
                            }

                            json.WriteEndArray();
                        })
                    : all.Length == 0 ? "there is no snapshot yet: the log has all entries\n"
                    : run.Shape.Of(
                        [">index", ">term", ">size", "state"],
                        all.Select(static one =>
                            (IReadOnlyList<string>)
                                [
                                    Words.Number(IndexOf(one)),
                                    one.Description?.Snapshot.Last.Term.Value.ToString(CultureInfo.InvariantCulture)
                                        ?? "?",
                                    one.Description is { } said ? Words.Bytes(said.Snapshot.Bytes) : "?",
                                    StateOf(one),
                                ]
                        )
                    )
                );
                return all.All(static one => one.Validity == SnapshotValidity.Valid) ? 0 : (int)FailureCode.Findings;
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
        return verbs.With(
            new GraftVerb("show", "Show one snapshot: its node, its last entry, and the members")
            {
                Arguments = { directory, index },
                Examples = ["graft snapshot show graft-data/127.0.0.1-8080"],
            },
            async (run, _) =>
            {
                SnapshotVerdict[] all = Read(run.Typed.GetValue(directory)!);
                string? typed = run.Typed.GetValue(index)?.Replace(",", "", StringComparison.Ordinal);
                SnapshotVerdict one = (
                    typed is null
                        ? all.LastOrDefault()
                        : Array.Find(all, each => IndexOf(each).ToString(CultureInfo.InvariantCulture) == typed)
                )
                    ?? throw new FailureException(
                        new Failure(
                            FailureCode.Usage,
                            typed is null ? "there is no snapshot" : $"there is no snapshot at index {typed}"
                        )
                        {
                            Facts =
                                all.Length > 0
                                    ?
                                    [
                                        $"there are: {string.Join(", ", all.Select(static each => Words.Number(IndexOf(each))))}",
                                    ]
                                    : [],
                        }
                    );
                await run.Terminal.Out.WriteAsync(
                    run.IsJson ? JsonText.OfKind("Snapshot", json => Write(json, one)) : Describe(one)
                );
                return one.Validity == SnapshotValidity.Valid ? 0 : (int)FailureCode.Findings;
            }
        );
    }

    private static Argument<string> DirectoryArgument() =>
        new("directory") { Description = "The node's data directory" };

    // A graft node has only one group, and its snapshot file names sort in log order.
    private static SnapshotVerdict[] Read(string directory) => DataDirectory.Read(directory, disk =>
        {
            string folder = Path.Join(directory, Folder);
            return Directory.Exists(folder)
                ? Directory
                    .EnumerateFiles(folder, "*.snap", SearchOption.AllDirectories)
                    .Order(StringComparer.Ordinal)
                    .Select(path =>
                        SnapshotTools.Verify(disk, Path.GetRelativePath(directory, path).Replace('\\', '/'))
                    )
                    .ToArray()
                : [];
        });

    private static ulong IndexOf(SnapshotVerdict one) =>
        one.Description?.Snapshot.Last.Index.Value
        ?? ulong.Parse(
            Path.GetFileName(one.File).Split('-')[0],
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture
        );

    private static string StateOf(SnapshotVerdict one) =>
        one.Validity switch
        {
            SnapshotValidity.Valid => "ok",
            SnapshotValidity.Damaged => "DAMAGED",
            SnapshotValidity.OtherCluster => "of another cluster",
            _ => "of a format that isn't known",
        };

    private static string Describe(SnapshotVerdict one) =>
        one.Description is { } said
            ? $"index     {Words.Number(said.Snapshot.Last.Index.Value)}, of term {said.Snapshot.Last.Term.Value}\n"
                + $"cluster   {said.Cluster}\n"
                + $"members   {said.Snapshot.Membership}\n"
                + $"size      {Words.Bytes(said.Snapshot.Bytes)}, of which {Words.Bytes(said.ContentBytes)} are the state machine's\n"
                + $"file      {one.File}\n"
                + "state     ok: every byte is what was written\n"
            : $"{one}\n";

    private static void Write(System.Text.Json.Utf8JsonWriter json, SnapshotVerdict one)
    {
        json.WriteNumber("index", IndexOf(one));
        json.WriteString("file", one.File);
        json.WriteString("state", one.Validity.ToString());
        if (one.Description is { } said)
        {
            json.WriteNumber("term", said.Snapshot.Last.Term.Value);
            json.WriteNumber("bytes", said.Snapshot.Bytes);
            json.WriteNumber("contentBytes", said.ContentBytes);
            json.WriteString("members", said.Snapshot.Membership.ToString());
        }
        else
        {
            json.WriteString("why", one.ToString());
        }
    }
}
