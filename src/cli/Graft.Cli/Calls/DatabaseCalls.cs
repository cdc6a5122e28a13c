using System.Globalization;
using System.Text.Json;
using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A client of <c>/api/v1/databases</c>. All requests are safe to repeat on another node.</summary>
internal static class DatabaseCalls
{
    private const string Path = "api/v1/databases";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    // The time that a node gets to explain why an operation has timed out.
    private static readonly TimeSpan ResponseMargin = TimeSpan.FromSeconds(2);

    // The node responds once a copy is complete, and applies the timeout to each of its steps.
    private static readonly TimeSpan CopyMax = TimeSpan.FromDays(1);

    /// <summary>Lists the databases, starting with the default one.</summary>
    internal static async Task<IReadOnlyList<DatabaseInfo>> ListAsync(
        Invocation run,
        CancellationToken cancellation,
        bool isStale = false
    )
    {
        JsonElement list = await CallAsync(run, HttpMethod.Get, isStale ? "&noleader" : "", null, cancellation);
        return
        [
            .. list.GetProperty("databases")
                .EnumerateArray()
                .Select(static each => new DatabaseInfo(
                    each.GetProperty("name").GetString() ?? "",
                    IdOf(each),
                    Enum.Parse<DatabasePhase>(each.GetProperty("state").GetString()!, ignoreCase: true),
                    BytesOf(each, "size"),
                    BytesOf(each, "disk_size"),
                    BytesOf(each, "max_size")
                )
                {
                    IsCopying = each.TryGetProperty("copying", out JsonElement copying) && copying.GetBoolean(),
                }),
        ];
    }

    internal static async Task<ClusterCapacity> QueryCapacityAsync(Invocation run, CancellationToken cancellation) =>
        ClusterCapacity.Of(await CallAsync(run, HttpMethod.Get, "&capacity", null, cancellation));

    /// <summary>Returns the database with a name or an ID, in whatever state it is.</summary>
    internal static async Task<DatabaseInfo> FindAsync(
        Invocation run,
        string? name,
        GroupId? id,
        CancellationToken cancellation
    ) =>
        (await ListAsync(run, cancellation)).FirstOrDefault(each =>
            each.Id == id || GroupNames.Comparer.Equals(each.Name, name)
        )
        ?? throw new FailureException(
            new Failure(FailureCode.Refused, $"database '{name ?? id.ToString()}' not found")
            {
                Hints = [$"graft database list{run.Seeds.CommandSuffix}"],
            }
        );

    /// <summary>Creates a database, and waits until it is open.</summary>
    /// <remarks>A restore passes its request ID, with which a repetition succeeds again.</remarks>
    internal static async Task<DatabaseInfo> CreateAsync(
        Invocation run,
        string name,
        long? maxBytes,
        CancellationToken cancellation,
        string? restore = null,
        string? source = null
    )
    {
        string body = JsonText.Of(json =>
        {
            json.WriteStartObject();
            json.WriteString("name", name);
            json.WriteString("request_id", restore ?? Guid.NewGuid().ToString());
            json.WriteBoolean("restoring", restore is not null);
            if (source is not null)
            {
                json.WriteString("from", source);
            }

            if (maxBytes is not null)
            {
                json.WriteNumber("max_size", maxBytes.Value);
            }

            json.WriteEndObject();
        });
        JsonElement created = await CallAsync(run, HttpMethod.Post, "", body, cancellation, isCopy: source is not null);
        return new DatabaseInfo(
            created.GetProperty("name").GetString()!,
            IdOf(created),
            created.TryGetProperty("restoring", out _) ? DatabasePhase.Restoring : DatabasePhase.Open,
            0,
            0,
            maxBytes ?? 0
        );
    }

    /// <summary>Posts a setting of the selected database.</summary>
    internal static async Task SetAsync(Invocation run, string body, CancellationToken cancellation)
    {
        using var http = new NodeHttp(run, run.Seeds.Addresses);
        var call = new JsonCall(run, run.WriteTimeout, "graft database list");
        await call.SendAsync(http, HttpMethod.Post, "api/v1/settings", body, cancellation);
    }

    /// <summary>Marks the selected database as restored, so that <c>restore --all</c> doesn't replace it.</summary>
    internal static async Task EndRestoreAsync(Invocation run, bool isCreated, CancellationToken cancellation)
    {
        try
        {
            await SetAsync(run, """{"restoring":false}""", cancellation);
        }
        catch (FailureException denied) when (denied.Failure.Code == FailureCode.Auth && !isCreated)
        {
            // The database's own accounts may replace its data, but not change its state.
        }
        catch (FailureException failed)
        {
            throw new FailureException(
                failed.Failure with
                {
                    Message = "the data was restored, but the database may still be listed as restoring",
                    Facts = [failed.Failure.Message, .. failed.Failure.Facts],
                    Outcome = Outcome.None,
                }
            );
        }
    }

    /// <summary>Drops a database by ID, so that a retry can't drop a later one of the same name.</summary>
    internal static async Task DropAsync(Invocation run, GroupId id, bool force, CancellationToken cancellation)
    {
        try
        {
            string query = string.Create(CultureInfo.InvariantCulture, $"&id={id.Value}{(force ? "&force" : "")}");
            await CallAsync(run, HttpMethod.Delete, query, null, cancellation);
        }
        catch (FailureException failed) when (failed.Failure.Code is FailureCode.Refused or FailureCode.Incompatible)
        {
            // An earlier attempt may have succeeded.
            if ((await ListAsync(run, cancellation)).Any(each => each.Id == id))
            {
                throw;
            }
        }
    }

    private static GroupId IdOf(JsonElement database) =>
        new(ulong.Parse(database.GetProperty("id").GetString()!, CultureInfo.InvariantCulture));

    private static long BytesOf(JsonElement database, string name) =>
        database.GetProperty(name) is { ValueKind: JsonValueKind.Number } bytes ? bytes.GetInt64() : 0;

    private static async Task<JsonElement> CallAsync(
        Invocation run,
        HttpMethod method,
        string query,
        string? body,
        CancellationToken cancellation,
        bool isCopy = false
    )
    {
        TimeSpan timeout = method == HttpMethod.Get ? run.Timeout : run.WriteTimeout;
        var call = new JsonCall(run, isCopy ? CopyMax : timeout + ResponseMargin, "graft database list");
        string path = string.Create(
            CultureInfo.InvariantCulture,
            $"{Path}?timeout={timeout.TotalMilliseconds:0}ms{query}"
        );
        long began = run.Terminal.Time.GetTimestamp();
        NodeAddress[] nodes = [.. run.Seeds.Addresses];
        Failure? unknown = null;
        for (int attempt = 1; ; attempt++)
        {
            using var http = new NodeHttp(run.ForDatabase(null), nodes);
            try
            {
                return await call.SendAsync(http, method, path, body, cancellation);
            }
            catch (FailureException failed) when (failed.Failure.Code == FailureCode.Incompatible)
            {
                throw new FailureException(
                    failed.Failure with
                    {
                        Facts = ["named databases require a cluster of graft start"],
                    }
                );
            }
            catch (FailureException failed)
                when (failed.Failure is { IsRetryable: true } or { Code: FailureCode.UnknownOutcome })
            {
                // A later rejection doesn't prove that an earlier attempt had no effect.
                unknown = failed.Failure.Outcome == Outcome.Unknown ? failed.Failure : unknown;
                TimeSpan elapsed = run.Terminal.Time.GetElapsedTime(began);
                if (attempt >= Math.Min(2, nodes.Length) && elapsed >= run.OutageTimeout)
                {
                    throw new FailureException(unknown ?? failed.Failure);
                }
            }

            nodes = [.. nodes.OrderBy(node => node == http.Node)];
            await Task.Delay(RetryDelay, run.Terminal.Time, CancellationToken.None);
        }
    }
}
