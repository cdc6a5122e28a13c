namespace Graft.Server;

/// <summary>A Hrana client.</summary>
/// <param name="Caller">The authenticated user.</param>
/// <param name="Asker">The user and address, which are the key for sharing read connections fairly.</param>
/// <param name="Share">The key for sharing the node's memory fairly.</param>
internal sealed record HranaClient(Caller Caller, (string User, string Address) Asker, string Share)
{
    /// <summary>Set for a stream on a WebSocket.</summary>
    internal ILockWaiter? Waiter { get; init; }

    /// <summary>For a stream on a WebSocket, canceled once the node refuses new transactions.</summary>
    internal CancellationToken Stopping { get; init; }

    internal static HranaClient Of(RequestContext exchange) => new(exchange.Caller, exchange.Asker, exchange.Share);
}
