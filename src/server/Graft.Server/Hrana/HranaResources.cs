using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The resources shared by a database's Hrana streams: the database and the per-client quotas.</summary>
/// <param name="open">Opens a connection, given a memory lease for the connection's results.</param>
/// <param name="database">Describes statements.</param>
/// <param name="bodies">The memory budget for requests.</param>
/// <param name="responses">The memory budget for large responses.</param>
/// <param name="options">The limits.</param>
/// <param name="root">The default database's resources, whose quotas apply to the whole node.</param>
internal sealed class HranaResources(
    Func<HranaClient, ResponseMemoryLease, ISqlConnection> open,
    ISqlDatabase database,
    MemoryBudget bodies,
    MemoryBudget responses,
    ServerOptions options,
    HranaResources? root = null
)
{
    // Clients store a few hundred SQL texts of a few kilobytes each.
    private const long TextsBytesMax = 64 << 20;

    /// <summary>The error message for a WebSocket rejected because of the limit.</summary>
    internal const string TooManySockets = "too many WebSocket connections are open; retry later";

    private readonly MemoryBudget _texts = root?._texts ?? new(TextsBytesMax);

    /// <summary>
    /// The quota of WebSockets. Each WebSocket occupies an HTTP connection slot and can't be evicted, even while idle.
    /// </summary>
    internal MemoryBudget Sockets { get; } = root?.Sockets ?? new(Math.Max(1, options.HttpConnectionsMax / 2));

    /// <summary>The quota of streams, each of which costs about as much as an HTTP connection.</summary>
    internal MemoryBudget StreamSlots { get; } = root?.StreamSlots ?? new(options.HttpConnectionsMax);

    internal long RequestBytesMax => options.RequestBytesMax;

    /// <summary>Opens a connection. The caller must call <see cref="CloseAsync"/>.</summary>
    /// <exception cref="HranaException">The client has too many open streams.</exception>
    internal ISqlConnection Open(HranaClient client, ResponseMemoryLease lease) =>
        StreamSlots.TryReserve(client.Share, 1) ? open(client, lease) : throw TooManyStreams();

    /// <summary>Checks that a client could open another stream.</summary>
    /// <exception cref="HranaException">The client has too many open streams.</exception>
    internal void DemandStreamSlot(string share)
    {
        if (!StreamSlots.HasAvailable(share, 1))
        {
            throw TooManyStreams();
        }
    }

    private static HranaException TooManyStreams() =>
        new("STREAM_TOO_MANY", "too many streams are open; close unused streams, or retry later") { Status = 503 };

    internal async ValueTask CloseAsync(ISqlConnection connection, HranaClient client)
    {
        try
        {
            await connection.DisposeAsync();
        }
        finally
        {
            StreamSlots.Release(client.Share, 1);
        }
    }

    /// <summary>Creates the memory lease for a WebSocket message.</summary>
    internal RequestMemoryLease RequestLeaseFor(string share) => new(bodies, share);

    /// <summary>Creates the memory lease for a stream's results.</summary>
    internal ResponseMemoryLease ResponseLeaseFor(HranaClient client) =>
        new(responses, client.Share, options.DefaultTimeout);

    /// <summary>Creates an empty set of stored SQL texts.</summary>
    internal HranaTexts TextsFor(HranaClient client) => new(_texts, client.Share, options.RequestBytesMax);

    internal ValueTask<SqlDescription> DescribeAsync(
        SqlStatement statement,
        HranaClient client,
        CancellationToken cancellation
    ) =>
        client.Caller.Lacks(RequiredPermission.Reading) is { } permission
            ? throw new RequestRefusedException(403, $"{client.Caller.Name} lacks the permission {permission}")
            : database.DescribeAsync(
                statement,
                client.Caller.UserOfReads,
                client.Asker,
                options.DefaultTimeout,
                cancellation
            );

    /// <summary>
    /// Sends a response, which stays in memory until the client has read it. A large response first waits for a memory
    /// reservation.
    /// </summary>
    internal async ValueTask SendAsync(long bytes, string share, Func<ValueTask> send, CancellationToken cancellation)
    {
        long counted = bytes > ResponseSizes.MaxUnreservedSendBytes ? Math.Min(bytes, responses.PerOwnerMax) : 0;
        if (counted > 0)
        {
            await responses.ReserveAsync(share, counted, cancellation);
        }

        try
        {
            await send();
        }
        finally
        {
            responses.Release(share, counted);
        }
    }
}
