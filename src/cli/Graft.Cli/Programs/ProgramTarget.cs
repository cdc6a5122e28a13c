using System.Text.Json;
using Graft.Network;

namespace Graft.Cli;

/// <summary>The replicated data of a <c>graft run</c> cluster, as reported by <c>/api/v1/program</c>.</summary>
/// <param name="Nodes">The nodes to contact, starting with the machine that runs the application.</param>
/// <param name="Databases">The size of each database, or null if the application hasn't created it yet.</param>
/// <param name="Directories">The names of the replicated directories.</param>
/// <param name="Index">The applied index of the page group.</param>
/// <param name="Bytes">The total size of all databases and files.</param>
/// <param name="IsRestoring">Whether a restore is in progress or was interrupted.</param>
internal sealed record ProgramTarget(
    IReadOnlyList<NodeAddress> Nodes,
    IReadOnlyDictionary<string, long?> Databases,
    IReadOnlyList<string> Directories,
    ulong Index,
    long Bytes,
    bool IsRestoring
)
{
    private const string Path = "api/v1/program?brief";

    /// <summary>Describes the cluster's application.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="connection">The connection to the cluster.</param>
    /// <param name="requiredBy">The flag that works only with an application, or null if none was specified.</param>
    /// <param name="cancellationToken">Canceled on Ctrl+C.</param>
    /// <returns>
    /// Null if the cluster has no application or can't be asked. The caller's next request then reports the reason.
    /// </returns>
    internal static async Task<ProgramTarget?> FindAsync(
        Invocation run,
        Connection connection,
        string? requiredBy,
        CancellationToken cancellationToken
    )
    {
        IReadOnlyList<NodeAddress> nodes = await Backup.NodesAsync(run, connection, cancellationToken);
        using var http = new NodeHttp(run, nodes);
        try
        {
            (await GetAsync(run, http, Path, cancellationToken)).Dispose();
        }
        catch (FailureException failed) when (requiredBy is null && failed.Failure.Code != FailureCode.Interrupted)
        {
            return null;
        }
        catch (FailureException failed) when (failed.Failure.Code == FailureCode.Incompatible)
        {
            throw NoApplication(requiredBy!);
        }

        using JsonDocument document = await GetAsync(run, http, $"{Path}&linearizable", cancellationToken);
        JsonElement program = document.RootElement;
        if (!program.TryGetProperty("databases", out JsonElement databases))
        {
            throw new FailureException(new Failure(FailureCode.Auth, "this command requires an administrator"));
        }

        return new ProgramTarget(
            program.GetProperty("leader_address").GetString() is { } leader
                ? [.. nodes.Prepend(NodeAddress.Parse(leader)).Distinct()]
                : nodes,
            databases
                .EnumerateArray()
                .ToDictionary(
                    static each => each.GetProperty("name").GetString()!,
                    static each =>
                        each.GetProperty("bytes") is { ValueKind: JsonValueKind.Number } bytes
                            ? bytes.GetInt64()
                            : (long?)null,
                    StringComparer.Ordinal
                ),
            [.. program.GetProperty("directories").EnumerateArray().Select(static each => each.GetString()!)],
            program.GetProperty("index").GetUInt64(),
            program.GetProperty("bytes").GetInt64(),
            program.GetProperty("restoring").GetBoolean()
        );
    }

    /// <summary>Returns whether the cluster runs an application. Needs no quorum.</summary>
    /// <exception cref="FailureException">No node could be asked.</exception>
    internal static async Task<bool> ExistsAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellationToken
    )
    {
        using NodeHttp http = await Backup.ConnectAsync(run, connection, cancellationToken);
        try
        {
            (await GetAsync(run, http, Path, cancellationToken)).Dispose();
            return true;
        }
        catch (FailureException failed) when (failed.Failure.Code == FailureCode.Incompatible)
        {
            return false;
        }
    }

    /// <summary>Creates the failure for a flag that needs a <c>graft run</c> cluster.</summary>
    internal static FailureException NoApplication(string flag) =>
        new(
            new Failure(FailureCode.Refused, $"{flag} requires a cluster of graft run")
            {
                Facts = ["a cluster of graft start replicates no files"],
            }
        );

    private static async Task<JsonDocument> GetAsync(
        Invocation run,
        NodeHttp http,
        string path,
        CancellationToken cancellationToken
    )
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(run.Timeout * 2);
        try
        {
            using HttpResponseMessage response = await http.SendAsync(HttpMethod.Get, path, null, timeout.Token);
            return NodeHttp.Parse(await response.Content.ReadAsStringAsync(timeout.Token), Outcome.None);
        }
        catch (Exception failed)
            when (failed is IOException or HttpRequestException
                || (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            )
        {
            throw new FailureException(
                new Failure(FailureCode.Unreachable, $"{http.Node} did not respond") { IsRetryable = true }
            );
        }
    }
}
