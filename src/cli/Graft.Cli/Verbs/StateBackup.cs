using System.Security.Cryptography;
using System.Text.Json;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft.Cli;

/// <summary><c>graft backup</c> for a cluster that replicates an application's own state machines.</summary>
internal static class StateBackup
{
    // A node takes a group's snapshot, at the state machine's speed, before sending the group's first byte.
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromHours(1);

    /// <summary>Downloads a backup. The file appears at the path only when complete, durable and verified.</summary>
    internal static async Task<int> RunAsync(
        Invocation run,
        Connection connection,
        string path,
        bool replaces,
        (bool Stale, bool Partial) allows,
        CancellationToken cancellation
    )
    {
        Backup.ThrowIfExists(path, replaces);
        using var output = new BackupOutput(run, path, replaces);
        IReadOnlyList<NodeAddress> nodes = await Backup.NodesAsync(run, connection, cancellation);
        string partial = output.NewDraft();
        string best = output.NewDraft();
        try
        {
            (NodeAddress node, BackupInfo backup) = await DownloadAsync(
                run,
                nodes,
                connection.Client.Cluster,
                (partial, best),
                allows,
                cancellation
            );
            byte[] hash;
            await using (FileStream file = File.OpenRead(best))
            {
                hash = await SHA256.HashDataAsync(file, cancellation);
            }

            EncryptedFile? encrypted = await output.PlaceAsync(best, BackupContent.File, cancellation);
            if (backup.MissingGroups.Count == 0)
            {
                await ConfirmAsync(run, node, connection.Client.Cluster);
            }
            else
            {
                string slow =
                    run.EndsAfter == Timeout.InfiniteTimeSpan ? "" : ". A slow snapshot needs a longer --timeout";
                run.Warn($"{DescribeMissing(backup)}; to see why, run the command without --partial{slow}");
            }

            await run.Terminal.PrintAsync(
                Render(run, path, node, backup, encrypted?.Hash ?? Convert.ToHexStringLower(hash), encrypted)
            );
            return 0;
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{path}'")
                {
                    Facts = [output.Describe(failed, partial, best)],
                }
            );
        }
        finally
        {
            foreach (string left in new[] { partial, best }.Where(File.Exists))
            {
                File.Delete(left);
            }
        }
    }

    /// <summary>Returns a one-line description of a backup.</summary>
    internal static string Summarize(BackupInfo backup) =>
        $"{Words.Count(backup.Groups.Count, "group")} of cluster {backup.Cluster}, {Words.Bytes(backup.Bytes)}";

    /// <summary>Names the groups that a partial backup lacks.</summary>
    internal static string DescribeMissing(BackupInfo backup) =>
        $"the backup is partial: it lacks {string.Join(", ", backup.MissingGroups)}";

    /// <summary>Writes the JSON fields that describe a backup.</summary>
    internal static void Write(Utf8JsonWriter json, string path, BackupInfo backup)
    {
        json.WriteString("file", path);
        json.WriteNumber("bytes", backup.Bytes);
        json.WriteString("cluster", backup.Cluster.ToString());
        json.WriteString("createdAt", backup.CreatedAt);
        json.WriteStartArray("groups");
        foreach ((GroupId group, LogIndex index) in backup.Groups)
        {
            json.WriteStartObject();
            json.WriteString("group", group.ToString());
            json.WriteNumber("index", index.Value);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("missingGroups");
        foreach (GroupId group in backup.MissingGroups)
        {
            json.WriteStringValue(group.ToString());
        }

        json.WriteEndArray();
    }

    private static string Render(
        Invocation run,
        string path,
        NodeAddress node,
        BackupInfo backup,
        string hash,
        EncryptedFile? encrypted
    ) =>
        run.IsJson ? JsonText.OfKind("StateBackup", json =>
            {
                Write(json, path, backup);
                json.WriteString("sha256", hash);
                json.WriteString("node", node.ToString());
                encrypted?.Write(json);
            })
        : run.IsQuiet ? ""
        : $"{path}  {Summarize(backup)}\ncopied from {node}\n{encrypted?.Describe()}"
            + $"verified, no errors found; sha256:\n{hash}\n";

    // A node may be down, be a witness, have halted or lack a group, so try one after another until one has all groups.
    private static async Task<(NodeAddress Node, BackupInfo Backup)> DownloadAsync(
        Invocation run,
        IReadOnlyList<NodeAddress> nodes,
        ClusterId cluster,
        (string Current, string Best) paths,
        (bool Stale, bool Partial) allows,
        CancellationToken cancellation
    )
    {
        List<Failure> failures = [];
        (NodeAddress Node, BackupInfo Backup)? best = null;
        foreach (NodeAddress node in nodes.TakeWhile(_ => best is not { Backup.MissingGroups: [] }))
        {
            try
            {
                if (File.Exists(paths.Current))
                {
                    File.Delete(paths.Current);
                }

                await using (FileStream file = NewFile.CreatePrivate(paths.Current))
                {
                    await DownloadFromAsync(run, node, cluster, file, allows, cancellation);
                    FileSync.Flush(file);
                }

                BackupInfo backup = VerifyChecksum(paths.Current);
                if (backup.MissingGroups.Count < (best?.Backup.MissingGroups.Count ?? int.MaxValue))
                {
                    File.Move(paths.Current, paths.Best, overwrite: true);
                    best = (node, backup);
                }
            }
            catch (FailureException failed) when (failed.Failure.Code != FailureCode.Auth)
            {
                failures.Add(failed.Failure);
            }
            catch (Exception failed) when (best is not null && failed is IOException or InvalidDataException)
            {
                run.Warn($"can't save the backup of {node}, which may have more groups: {failed.Message}");
            }
        }

        return best ?? throw new FailureException(Combine(failures, allows.Partial));
    }

    // The snapshots aren't parsed, so that this command can back up the nodes of a newer release.
    private static BackupInfo VerifyChecksum(string path)
    {
        using FileStream file = File.OpenRead(path);
        return BackupReader.Read(file, onGroup: null);
    }

    private static Failure Combine(List<Failure> failures, bool allowsPartial)
    {
        string hint = allowsPartial
            ? "--partial can't omit the default group"
            : "if only some groups fail, add --partial to back up the others";
        Failure first = failures.Find(static each => each.Code != FailureCode.Unreachable) ?? failures[0];
        return first with
        {
            Facts = [.. failures.SelectMany(static each => each.Facts)],
            Hints = first.Code == FailureCode.Unreachable ? first.Hints : [.. first.Hints, hint],
        };
    }

    private static async Task DownloadFromAsync(
        Invocation run,
        NodeAddress node,
        ClusterId cluster,
        FileStream file,
        (bool Stale, bool Partial) allows,
        CancellationToken cancellation
    )
    {
        await using CallConnection connection = await CallAsync(node, () =>
            BackupProbe.OpenAsync(run, node, cluster, cancellation)
        );
        using var bar = TransferBar.OfBytes(run, "receiving", total: null);

        // The default timeout is too short for the snapshot of a large, healthy group.
        bool limitSnapshots = allows.Partial && run.EndsAfter != Timeout.InfiniteTimeSpan;
        byte[] start = BackupService.EncodeStart(
            allows.Stale,
            run.Timeout,
            willConfirm: true,
            allows.Partial,
            limitSnapshots
        );
        for (byte[] request = start; ; request = [])
        {
            CallReply reply = await CallAsync(node, () =>
                connection.CallAsync(CallMethod.Backup, GraftNode.DefaultGroup, request, ChunkTimeout, cancellation)
            );
            if (reply.Status != ReplyStatus.Done)
            {
                throw new FailureException(FailureOf(node, reply));
            }

            if (reply.Body.IsEmpty)
            {
                return;
            }

            await file.WriteAsync(reply.Body, cancellation);
            bar.Report(file.Position);
        }
    }

    private static async Task ConfirmAsync(Invocation run, NodeAddress node, ClusterId cluster)
    {
        using var timeout = new CancellationTokenSource(run.Timeout, run.Terminal.Time);
        try
        {
            await using CallConnection connection = await BackupProbe.OpenAsync(run, node, cluster, timeout.Token);
            CallReply reply = await connection.CallAsync(
                CallMethod.Backup,
                GraftNode.DefaultGroup,
                BackupService.EncodeConfirmation(),
                run.Timeout,
                timeout.Token
            );
            if (reply.Status != ReplyStatus.Done)
            {
                BackupConfirmation.Warn(run);
            }
        }
        catch (Exception failed) when (failed is IOException or OperationCanceledException)
        {
            BackupConfirmation.Warn(run);
        }
    }

    // Separates network errors from those of the local file, which are IOExceptions too.
    private static async Task<T> CallAsync<T>(NodeAddress node, Func<ValueTask<T>> call)
    {
        try
        {
            return await call();
        }
        catch (Exception failed) when (failed is IOException)
        {
            throw new FailureException(
                new Failure(FailureCode.Unreachable, "can't download the backup")
                {
                    Facts = [$"{node}: {failed.Message.TrimEnd('.')}"],
                    IsRetryable = true,
                }
            );
        }
    }

    private static Failure FailureOf(NodeAddress node, CallReply reply)
    {
        bool isRead = FailureReply.TryRead(reply.Body.Span, out FailureReply refusal);
        Failure failure = (isRead ? refusal.Reason : RejectReason.None) switch
        {
            RejectReason.Unauthorized => new Failure(FailureCode.Auth, "access denied")
            {
                Hints = ["graft help security"],
            },
            RejectReason.NoLeader or RejectReason.NoQuorum or RejectReason.NotLeader or RejectReason.TimedOut =>
                new Failure(FailureCode.NoQuorum, "no quorum confirmed that a node's state is current")
                {
                    IsRetryable = true,
                    Hints = ["add --stale-ok to back up a state that may lack recent writes"],
                },
            _ => new Failure(FailureCode.Error, "no node could create a backup"),
        };
        string text = isRead ? refusal.Text.TrimEnd('.') : $"the request failed with status {reply.Status:x}";
        return failure with { Facts = [$"{node}: {text}"] };
    }
}
