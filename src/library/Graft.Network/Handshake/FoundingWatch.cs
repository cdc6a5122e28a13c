using System.Buffers;

namespace Graft.Network;

/// <summary>
/// A bootstrap guard: listens before a cluster is bootstrapped, to detect an existing cluster that expects a member at
/// this address.
/// </summary>
/// <remarks>
/// A node that lost its disk and restarts with the original bootstrap options would create a second cluster at the same
/// address. The former peers still dial that address, so the guard listens for longer than their reconnect delay.
/// </remarks>
internal static class FoundingWatch
{
    // Allowance for timer latency and the handshake.
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Returns how long to listen: the longest reconnect delay, plus the connect timeout, plus a margin. This is 5.5
    /// seconds by default.
    /// </summary>
    /// <param name="options">The timeouts of the dialing nodes.</param>
    public static TimeSpan WaitOf(EndpointOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return (options.BackOffMax * 1.5) + options.ConnectTimeout + Margin;
    }

    /// <summary>
    /// Returns whether the guard is useful for an address, which is when peers know the address in advance and can be
    /// on other machines.
    /// </summary>
    /// <remarks>
    /// Peers cannot look for a node at a port that the OS chooses at each start. A loopback address is reachable only
    /// from this machine, which is typical of test clusters. For such clusters, a delay of several seconds on every
    /// first start would cost more than an accidental second cluster. The two clusters could never mix, because every
    /// handshake includes the cluster ID.
    /// </remarks>
    /// <param name="listen">The listen address.</param>
    /// <param name="advertised">The advertised address, if different.</param>
    public static bool IsWorthWhile(NodeAddress listen, NodeAddress? advertised) =>
        listen.Port != 0 && !((advertised ?? listen).IsLoopback && listen.IsLoopback);

    /// <summary>
    /// Listens until a node of an existing cluster connects or the wait elapses. All connections are refused as not
    /// ready.
    /// </summary>
    /// <param name="network">The transport.</param>
    /// <param name="options">
    /// The timeouts of the dialing nodes, which are assumed to be configured like this one.
    /// </param>
    /// <param name="address">The address to listen on.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The handshake of a node whose cluster expects a member here, or null if none connected.</returns>
    /// <exception cref="IOException">Listening on the address failed.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public static async Task<Hello?> ListenAsync(
        INetwork network,
        EndpointOptions options,
        NodeAddress address,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(network);
        using var waitEnded = new CancellationTokenSource(WaitOf(options), time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(
            waitEnded.Token,
            cancellation
        );
        Hello? memberHello = null;
        Action<Hello> onHello = hello =>
        {
            // Clients, and members that are only probing, do not name an expected node.
            if (hello is { Node: not null, Expected: not null } && hello.Cluster.Value != 0 && memberHello is null)
            {
                memberHello = hello;
                waitEnded.Cancel();
            }
        };
        List<Task> served = [];
        await using (IListener listener = await network.ListenAsync(address, cancellation))
        {
            try
            {
                while (await listener.AcceptAsync(either.Token) is { } connection)
                {
                    served.Add(ServeAsync(connection, options, time, onHello));
                }
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // The wait has elapsed or a member has connected.
            }
        }

        foreach (Task each in served)
        {
            await each;
        }

        return memberHello;
    }

    private static async Task ServeAsync(
        IConnection connection,
        EndpointOptions options,
        TimeProvider time,
        Action<Hello> onHello
    )
    {
        try
        {
            using var watch = new ConnectionWatch(time, connection, options.HelloTimeout);
            await ConnectionFaults.OpenAsync(connection, CancellationToken.None);
            var reader = new FrameReader(connection.Input, WireLimits.HelloBytesMax);
            if (
                await reader.ReadPreambleAsync() is { } kind
                && await reader.MoveNextAsync()
                && reader.Header.Type == FrameType.Hello
                && HelloCodec.TryReadHello(kind, reader.Body.ToArray()) is { } hello
            )
            {
                byte[] body = new byte[WireLimits.HelloBytesMax];
                var refusal = new HelloRefusal(
                    RefusalCode.NotReady,
                    0,
                    0,
                    "This node is bootstrapping a cluster and is not ready yet."
                );
                await Dialer.WriteFrameAsync(
                    connection.Output,
                    FrameType.Refused,
                    0,
                    body.AsMemory(0, HelloCodec.Write(refusal, body))
                );
                onHello(hello);
                while (await reader.MoveNextAsync())
                {
                    // Wait for the other side to close or for the timeout. A reset could lose the refusal that we just
                    // wrote.
                }
            }
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception))
        {
            // An incomplete handshake does not show that a cluster exists, so it does not prevent bootstrapping.
        }
        finally
        {
            connection.Abort();
            await connection.DisposeAsync();
        }
    }
}
