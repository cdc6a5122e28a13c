using System.Net.Http.Headers;
using System.Security.Cryptography;
using Graft.Network;
using Graft.Pages;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Cli;

/// <summary>A downloaded and checked backup of a cluster's database.</summary>
/// <param name="Database">The backup file.</param>
/// <param name="Node">The node that served the backup.</param>
/// <param name="Index">
/// A log index of the default group, up to which a backup of that group contains every write. Zero for a stale backup
/// from a node that reports no index.
/// </param>
/// <param name="Hash">The SHA-256 of the file.</param>
internal sealed record Backup(LocalDatabase Database, NodeAddress Node, ulong Index, string Hash)
{
    // A node copies the whole database, at disk speed, before sending the first byte.
    private static readonly TimeSpan CopyMax = TimeSpan.FromHours(1);
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Whether the node reported an index for the copy. Nodes of <c>graft run</c> don't, because the application's
    /// writes are in another log.
    /// </summary>
    internal bool IsIndexConfirmed { get; private init; }

    /// <summary>Whether the database belongs to an application that also has files or other databases.</summary>
    internal bool IsPartial { get; private init; }

    /// <summary>Whether the database was copied during an unfinished restore, and may lack data.</summary>
    internal bool IsRestoring { get; private init; }

    /// <summary>False if the check couldn't decide whether the file is intact. It then isn't the last backup.</summary>
    internal bool IsVerified => Database.WhyUnverified.Count == 0;

    /// <summary>The stored file, if it is encrypted.</summary>
    internal EncryptedFile? Encrypted { get; private init; }

    /// <summary>The database that was copied.</summary>
    internal required SavedDatabase Origin { get; init; }

    /// <summary>Makes the file count as the last backup, if it doesn't yet.</summary>
    internal required BackupConfirmation Confirmation { get; init; }

    /// <summary>Downloads a backup. The file appears at the path only when complete, durable and checked.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="connection">The connection to the cluster.</param>
    /// <param name="path">The destination file.</param>
    /// <param name="replaces">Whether an existing file may be overwritten.</param>
    /// <param name="isStale">
    /// Whether to accept a node's local state, which may be out of date. This works without a quorum.
    /// </param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <param name="name">The database to back up, for a <c>graft run</c> application.</param>
    /// <param name="onCorrupt">If set, an application's corrupt database is kept, and its name is passed here.</param>
    /// <param name="countsAsBackup">Whether the file becomes the cluster's last backup.</param>
    /// <param name="allowsRestoring">Whether to accept a database whose restore is unfinished.</param>
    /// <param name="isDraft">Whether the path is in a scratch directory, and so is never encrypted.</param>
    /// <param name="extensions">The database's extensions, matched with the command's; null if unavailable.</param>
    internal static async Task<Backup> FetchAsync(
        Invocation run,
        Connection connection,
        string path,
        bool replaces,
        bool isStale,
        CancellationToken cancellation,
        string? name = null,
        Action<string>? onCorrupt = null,
        bool countsAsBackup = false,
        bool allowsRestoring = false,
        bool isDraft = false,
        ExtensionSet? extensions = null
    )
    {
        ThrowIfExists(path, replaces);
        using var output = new BackupOutput(run, path, replaces, isDraft);
        ulong index = await IndexAsync(run, connection, isStale, cancellation);
        using NodeHttp http = await ConnectAsync(run, connection, cancellation);
        string partial = output.NewDraft();
        var confirmation = new BackupConfirmation();
        try
        {
            (string hash, ulong? copied, HttpResponseHeaders headers) = await DownloadAsync(
                run,
                http,
                partial,
                AddressOf(isStale, allowsRestoring, name, confirmation),
                cancellation
            );
            string? application = headers.TryGetValues("X-Graft-Application", out IEnumerable<string>? values)
                ? values.First()
                : null;
            LocalDatabase database = application is null
                ? Check(run, partial, headers, extensions)
                : LocalDatabase.CheckExternal(partial, run.SqliteLibrary, name ?? path, onCorrupt);
            if (database.WhyUnverified.Count > 0 && File.Exists(path))
            {
                throw new FailureException(
                    new Failure(FailureCode.Refused, $"the backup can't be verified, so it doesn't replace '{path}'")
                    {
                        Facts = [.. database.WhyUnverified, "to keep an unverified backup, give it a new name"],
                    }
                );
            }

            var origin = new SavedDatabase(
                name ?? run.Selection.Text ?? (run.Selection.Id is null ? DatabaseNames.Default : ""),
                connection.Client.Cluster,
                connection.Client.Group
            );
            output.Record(origin);
            EncryptedFile? encrypted = await output.PlaceAsync(partial, BackupContent.File, cancellation);
            NodeAddress node = http.Node;
            if (countsAsBackup && database.WhyUnverified.Count == 0)
            {
                await confirmation.SendAsync(run, http);
            }

            // A stale read may have been served by a node that is ahead of the one that sent the copy.
            ulong contained = Math.Max(copied ?? 0, isStale ? 0 : index);
            return new Backup(database with { Path = path }, node, contained, encrypted?.Hash ?? hash)
            {
                Encrypted = encrypted,
                Origin = origin,
                Confirmation = confirmation,
                IsIndexConfirmed = copied is not null,
                IsPartial = application == "partial",
                IsRestoring = headers.Contains("X-Graft-Restoring"),
            };
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{path}'") { Facts = [output.Describe(failed, partial)] }
            );
        }
        finally
        {
            SqliteFiles.Delete(partial);
        }
    }

    /// <exception cref="FailureException">
    /// The path is a directory, or the file or one of SQLite's sidecar files exists and may not be overwritten.
    /// </exception>
    internal static void ThrowIfExists(
        string path,
        bool replaces,
        string advice = "use --force to overwrite it; the file is replaced only when the new one is complete"
    )
    {
        if (Directory.Exists(path))
        {
            throw Failure.Usage($"'{path}' is a directory; specify a file");
        }

        if (!replaces && File.Exists(path))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"the file '{path}' already exists") { Facts = [advice] }
            );
        }

        if (SqliteFiles.FindConflict(path, replaces) is { } conflict)
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"can't write '{path}'")
                {
                    Facts =
                    [
                        conflict,
                        "choose another path, or stop the programs that use the database and move its -wal, -shm and "
                            + "-journal files away; they may contain its latest writes",
                    ],
                }
            );
        }
    }

    /// <summary>Creates the HTTP client for a download, which prefers a node that has just responded.</summary>
    internal static async Task<NodeHttp> ConnectAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        IReadOnlyList<NodeAddress> nodes = await NodesAsync(run, connection, cancellation);
        return new NodeHttp(run, await BackupProbe.PreferResponsiveAsync(run, nodes, cancellation));
    }

    /// <summary>Returns the nodes to try over HTTP: the seeds first, then the members that they know of.</summary>
    internal static async Task<IReadOnlyList<NodeAddress>> NodesAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        GroupInfo? seen = await connection.TryDescribeAsync(cancellation);
        IEnumerable<NodeAddress> others = (seen?.Addresses ?? [])
            .Where(static row => NodeAddress.TryParse(row.Address, out _, out _))
            .Select(static row => NodeAddress.Parse(row.Address));
        return [.. run.Seeds.Addresses.Concat(others).Distinct()];
    }

    /// <summary>Returns the applied index that a read sees.</summary>
    internal static async Task<ulong> IndexAsync(
        Invocation run,
        Connection connection,
        bool isStale,
        CancellationToken cancellation
    )
    {
        ReadConsistency freshness = isStale ? ReadConsistency.Local : ReadConsistency.Linearizable;
        var query = new SqlQuery([new SqlStatement("SELECT 1")]) { TimeMax = run.Timeout };
        QueryResult read = await connection.CallAsync(
            CallKind.Read,
            async (client, cancel) => await client.QueryAsync(SqlWire.Encode(query), freshness, default, cancel),
            cancellation
        );
        return read.Applied.Value;
    }

    private static LocalDatabase Check(Invocation run, string path, HttpHeaders headers, ExtensionSet? extensions)
    {
        bool? lacksCollation =
            extensions is not null ? extensions.LacksCollation
            : !headers.TryGetValues("X-Graft-Replaced-Collation", out IEnumerable<string>? values) ? false
            : values.Contains("true", StringComparer.Ordinal) ? true
            : null;
        return LocalDatabase.Check(path, run.SqliteLibrary, false, extensions, lacksCollation);
    }

    private static string AddressOf(bool isStale, bool allowsRestoring, string? name, BackupConfirmation confirmation)
    {
        string[] parameters =
        [
            .. isStale ? (string[])["noleader"] : [],
            .. allowsRestoring ? (string[])["partial"] : [],
            .. name is null ? (string[])[] : [$"database={Uri.EscapeDataString(name)}"],
            confirmation.Parameter,
        ];
        return $"db/backup?{string.Join('&', parameters)}";
    }

    /// <summary>Downloads a resource into a new file.</summary>
    internal static Task<(string Hash, ulong? Index, HttpResponseHeaders Headers)> DownloadAsync(
        Invocation run,
        NodeHttp http,
        string path,
        string address,
        CancellationToken cancellation
    ) =>
        BackupProbe.WhileResponsiveAsync(
            run,
            () => http.Node,
            ended => ReceiveAsync(run, http, path, address, ended),
            cancellation
        );

    private static async Task<(string Hash, ulong? Index, HttpResponseHeaders Headers)> ReceiveAsync(
        Invocation run,
        NodeHttp http,
        string path,
        string address,
        CancellationToken cancellation
    )
    {
        using var stallTimeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        stallTimeout.CancelAfter(CopyMax);
        HttpResponseMessage response;
        await using (WaitNotice.Begin(run, "waiting for the node to copy its database"))
        {
            response = await http.SendAsync(HttpMethod.Get, address, null, stallTimeout.Token);
        }

        using (response)
        using (TransferBar bar = TransferBar.OfBytes(run, "receiving", response.Content.Headers.ContentLength))
        using (var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256))
        {
            // The file contains all of the cluster's data, so restrict access to the owner.
            await using FileStream file = NewFile.CreatePrivate(path);
            await using Stream body = await response.Content.ReadAsStreamAsync(stallTimeout.Token);
            byte[] buffer = new byte[1 << 20];
            long done = 0;
            while (true)
            {
                stallTimeout.CancelAfter(StallTimeout);
                int count = await ReadAsync(http, body, buffer, stallTimeout.Token, cancellation);
                if (count == 0)
                {
                    break;
                }

                hash.AppendData(buffer, 0, count);
                await file.WriteAsync(buffer.AsMemory(0, count), cancellation);
                done += count;
                bar.Report(done);
            }

            FileSync.Flush(file);
            return (Convert.ToHexStringLower(hash.GetHashAndReset()), NodeHttp.IndexOf(response), response.Headers);
        }
    }

    private static async Task<int> ReadAsync(
        NodeHttp http,
        Stream body,
        byte[] buffer,
        CancellationToken stallTimeout,
        CancellationToken cancellation
    )
    {
        try
        {
            return await body.ReadAsync(buffer, stallTimeout);
        }
        catch (Exception broken) when (broken is IOException or HttpRequestException)
        {
            throw new FailureException(http.Broken(broken, Outcome.None));
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new FailureException(
                new Failure(
                    FailureCode.Unreachable,
                    $"the download timed out: no data from {http.Node} for {Durations.Format(StallTimeout)}"
                )
                {
                    IsRetryable = true,
                }
            );
        }
    }
}
