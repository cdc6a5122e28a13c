using Graft.Consensus;

namespace Graft.Network;

/// <summary>Fetches snapshots from other nodes, using a separate connection for each fetch.</summary>
/// <remarks>
/// The total duration is not limited. A fetch continues as long as data arrives within the stall timeout.
/// </remarks>
internal sealed class SnapshotFetcher
{
    private readonly EndpointOptions _options;
    private readonly INetwork _network;
    private readonly TimeProvider _time;
    private readonly IHelloPolicy _policy;

    /// <summary>
    /// Creates a fetcher. No connection is kept between fetches, and any number of fetches may run concurrently.
    /// </summary>
    /// <param name="options">
    /// The fetching node's identity, the connection timeouts, and the stall timeout
    /// (<see cref="EndpointOptions.SnapshotPatience"/>).
    /// </param>
    /// <param name="network">The transport.</param>
    /// <param name="time">The clock.</param>
    /// <param name="policy">Provides the cluster, epoch and credential for the handshake.</param>
    public SnapshotFetcher(EndpointOptions options, INetwork network, TimeProvider time, IHelloPolicy policy) =>
        (_options, _network, _time, _policy) = (options, network, time, policy);

    /// <summary>Fetches a snapshot, starting at the sink's resume offset.</summary>
    /// <param name="address">The sender's address.</param>
    /// <param name="node">The node expected at that address.</param>
    /// <param name="group">The snapshot's group.</param>
    /// <param name="last">The last entry that the snapshot includes.</param>
    /// <param name="sink">Receives the bytes.</param>
    /// <param name="cancellation">Closes the connection. The sink keeps the bytes received so far.</param>
    /// <returns>
    /// The outcome and the number of bytes received. Network and sender failures are returned, not thrown.
    /// </returns>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async ValueTask<SnapshotFetch> FetchAsync(
        NodeAddress address,
        NodeId node,
        GroupId group,
        EntryId last,
        ISnapshotSink sink,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(sink);
        var hello = new Hello
        {
            Kind = ConnectionKind.Snapshot,
            Cluster = _policy.Cluster,
            Node = _options.Node,
            Incarnation = _options.Incarnation,
            Expected = node,
            Epoch = _policy.Epoch,
        };
        Dialed dialed;
        try
        {
            dialed = await Dialer.DialAsync(
                _network,
                address,
                hello,
                _policy.Credential,
                _options.ConnectTimeout,
                _options.HelloTimeout,
                _time,
                cancellation
            );
        }
        catch (IOException exception)
        {
            return new SnapshotFetch(SnapshotFetchOutcome.Unreachable, SnapshotRefusal.None, exception.Message, 0);
        }

        try
        {
            using CancellationTokenRegistration registration = cancellation.UnsafeRegister(
                static state => ((IConnection)state!).Abort(),
                dialed.Connection
            );
            SnapshotFetch fetch = await FetchAsync(dialed, group, last, sink);
            cancellation.ThrowIfCancellationRequested();
            return fetch;
        }
        finally
        {
            dialed.Connection.Abort();
            await dialed.Connection.DisposeAsync();
        }
    }

    private async Task<SnapshotFetch> FetchAsync(Dialed dialed, GroupId group, EntryId last, ISnapshotSink sink)
    {
        using var watch = new ConnectionWatch(_time, dialed.Connection, _options.SnapshotPatience);
        long offset = sink.ResumeOffset;
        byte[] fetch = new byte[SnapshotCodec.FetchBytes];
        SnapshotCodec.WriteFetch(fetch, group, last, offset);
        try
        {
            await Dialer.WriteFrameAsync(dialed.Connection.Output, FrameType.Fetch, 0, fetch);
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            return Ended(SnapshotFetchOutcome.Lost, exception.Message, 0);
        }

        var transfer = new SnapshotTransfer(sink, offset);
        dialed.Reader.OnBytes = watch.Touch;
        while (await dialed.Reader.MoveNextAsync())
        {
            if (transfer.HandleFrame(dialed.Reader.Header.Type, dialed.Reader.Body) is { } result)
            {
                return result;
            }
        }

        return watch.HasExpired
            ? Ended(
                SnapshotFetchOutcome.Stalled,
                "The snapshot transfer timed out: no data was received for "
                    + $"{_options.SnapshotPatience.TotalSeconds:0.###} s.",
                transfer.Received
            )
            : Ended(
                SnapshotFetchOutcome.Lost,
                dialed.Reader.Error ?? "The sender closed the connection.",
                transfer.Received
            );
    }

    private static SnapshotFetch Ended(SnapshotFetchOutcome outcome, string text, long received) =>
        new(outcome, SnapshotRefusal.None, text, received);
}
