using Graft.Consensus;

namespace Graft.Network;

/// <summary>Opens a client's connections, and refuses nodes that are older than <see cref="OldestRelease"/>.</summary>
/// <remarks>
/// A node of 0.6.0 or earlier announces no features to a client, so only its health report shows its release. If the
/// report is late or isn't permitted, the node is used, because it may be a supported one.
/// </remarks>
internal static class ReleaseCheck
{
    private static readonly TimeSpan ReportTimeoutMax = TimeSpan.FromSeconds(1);
    private static readonly GroupId DefaultGroup = new(1);

    /// <inheritdoc cref="CallConnection.OpenAsync"/>
    /// <exception cref="OlderReleaseException">The node's release isn't supported.</exception>
    internal static async ValueTask<CallConnection> OpenAsync(
        CallConnectionOptions options,
        INetwork network,
        NodeAddress address,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        CallConnection connection = await CallConnection.OpenAsync(options, network, address, time, cancellation);
        if ((connection.Server.Features & WireFeatures.All) != 0)
        {
            return connection;
        }

        try
        {
            TimeSpan timeout = options.HelloTimeout < ReportTimeoutMax ? options.HelloTimeout : ReportTimeoutMax;
            return await QueryAsync(connection, timeout, cancellation) is { } report && IsOlder(connection, report)
                ? throw new OlderReleaseException(address, report)
                : connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    private static async Task<NodeVitals?> QueryAsync(
        CallConnection connection,
        TimeSpan timeout,
        CancellationToken cancellation
    )
    {
        try
        {
            GroupId group = connection.Server.Group ?? DefaultGroup;
            CallReply reply = await connection.CallAsync(CallMethod.Vitals, group, default, timeout, cancellation);
            return reply.Status == ReplyStatus.Done ? NodeVitals.TryRead(reply.Body.Span) : null;
        }
        catch (CallException)
        {
            return null;
        }
    }

    // The version is missing while a server starts, and in old embedded nodes. Only the latter send no start number.
    private static bool IsOlder(CallConnection connection, NodeVitals report) =>
        Version.TryParse(report.Version, out Version? runs)
            ? runs < Version.Parse(OldestRelease.Name)
            : connection.Server.Start == 0;
}
