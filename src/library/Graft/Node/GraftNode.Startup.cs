using System.Buffers.Binary;
using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using Graft.Consensus;
using Graft.Network;
using Graft.Storage;

namespace Graft;

/// <content>Starts a node.</content>
public sealed partial class GraftNode
{
    /// <summary>Whether the node was started with a secret or another guard.</summary>
    internal bool HasGuard => _network.Guard is not null;

    /// <summary>
    /// Starts a node that uses the real disk, clock and network. Completes once the node is listening and, if
    /// configured to, has joined the cluster, which with <see cref="NodeOptions.Peers"/> includes waiting for the other
    /// nodes. Restoring the state may still be in progress at that point. A new node may not be a voter yet if it has
    /// halted, if a voter is down, or if it is still copying a group that isn't in <see cref="NodeOptions.Groups"/>.
    /// </summary>
    /// <remarks>
    /// If the start fails, all components that were already started are stopped. The data directory may have been
    /// initialized by then, in which case the next start continues from there.
    /// </remarks>
    /// <param name="options">The node's options.</param>
    /// <param name="machine">
    /// A factory that is called for the state machine of <see cref="DefaultGroup"/>, and once for each of
    /// <see cref="NodeOptions.Groups"/>.
    /// </param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <exception cref="ArgumentException">
    /// An option is out of range (the message says which); an address other than loopback lacks a secret or TLS, and
    /// the options don't allow that; or the directory is empty and the options specify neither bootstrapping nor
    /// joining.
    /// </exception>
    /// <exception cref="StorageRefusedException">
    /// The directory belongs to another node, was written by a newer version, or is in use.
    /// </exception>
    /// <exception cref="OutdatedDirectoryException">
    /// The directory is stale, or is a copy of a running member's directory.
    /// </exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    /// <exception cref="DiskException">A file could not be opened.</exception>
    /// <exception cref="SnapshotException">
    /// A group's newest snapshot belongs to another cluster or was written by a newer version.
    /// </exception>
    /// <exception cref="FoundingRefusedException">
    /// An existing cluster has a member at this address. Nothing was written.
    /// </exception>
    /// <exception cref="IOException">
    /// The port is in use; a restore into the directory was interrupted; no node of the cluster to join responded; the
    /// node did not join in time (<see cref="NodeOptions.JoinTimeout"/>) or was stopped while joining; or the disk is
    /// too full for the end of the log to be made durable, which freeing space fixes.
    /// </exception>
    /// <exception cref="GraftException">
    /// A bootstrapping node could not write its own address to the log in time.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// One of the <see cref="NodeOptions.Groups"/> to join has no state machine.
    /// </exception>
    /// <exception cref="OperationCanceledException">The start was canceled.</exception>
    public static Task<GraftNode> StartAsync(
        NodeOptions options,
        Func<IStateMachine> machine,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(machine);
        return StartAsync(
            options,
            group => group == DefaultGroup || options.Groups.Contains(group) ? machine() : null,
            cancellation
        );
    }

    /// <summary>
    /// Starts a node that uses the real disk, clock and network, for an application that has several kinds of groups or
    /// creates groups later.
    /// </summary>
    /// <param name="options">The node's options.</param>
    /// <param name="machines">
    /// A factory that returns a group's state machine, or null if this application has no such group. Called at
    /// startup, and later by whichever thread first encounters a group. Calls never overlap.
    /// </param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <inheritdoc cref="StartAsync(NodeOptions, Func{IStateMachine}, CancellationToken)"
    /// path="/*[not(self::param)]"/>
    public static Task<GraftNode> StartAsync(
        NodeOptions options,
        Func<GroupId, IStateMachine?> machines,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(machines);
        options.Validate(hasDisk: false);
        var sockets = new SocketNetwork(new SocketNetworkOptions { Tls = options.Tls });
        if (options.Tls is not null)
        {
            // Load the certificate now, so that an unreadable one fails the start rather than every handshake.
            _ = sockets.ReadServerAuthentication();
        }

        var seams = new NodeSeams
        {
            Disk = new FileDisk(options.DataDirectory!),
            Time = SuspendAwareTime.Instance,
            Seed = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))),
            Network = sockets,
            Guard = options.SecretFile is { } secret ? new SecretGuard(secret) : null,
        };
        return StartAsync(options, seams, machines, cancellation);
    }

    /// <summary>Starts a node with the given dependencies.</summary>
    /// <param name="options">The node's options.</param>
    /// <param name="seams">
    /// The node's disk, clocks, network and random seed. <see cref="NodeOptions.DataDirectory"/>,
    /// <see cref="NodeOptions.SecretFile"/> and <see cref="NodeOptions.Tls"/> are ignored. With a
    /// <see cref="SocketNetwork"/>, the guard and the network's certificate take the place of the last two.
    /// </param>
    /// <param name="machines">
    /// A factory that returns a group's state machine, or null if this application has no such group. Called at
    /// startup, and later by whichever thread first encounters a group. Calls never overlap.
    /// </param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <inheritdoc cref="StartAsync(NodeOptions, Func{IStateMachine}, CancellationToken)"
    /// path="/*[not(self::param)]"/>
    public static Task<GraftNode> StartAsync(
        NodeOptions options,
        NodeSeams seams,
        Func<GroupId, IStateMachine?> machines,
        CancellationToken cancellation = default
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(seams);
        ArgumentNullException.ThrowIfNull(machines);
        options.ValidateWith(
            hasDisk: true,
            seams.Network is SocketNetwork sockets
                ? PortProtection.Check(options, seams.Guard is not null, sockets.CertificateExpires is not null)
                : default
        );

        // Start on the node's scheduling context, because the node's loops continue on the context that they started
        // on. On the caller's context, they could end up waiting for a UI thread to become idle.
        Task<GraftNode>? starting = null;
        new NodeScheduler(seams.Context).Start(() => starting = EnterAsync(options, seams, machines, cancellation));
        return starting!;
    }

    private static async Task<GraftNode> EnterAsync(
        NodeOptions options,
        NodeSeams seams,
        Func<GroupId, IStateMachine?> machines,
        CancellationToken cancellation
    )
    {
        BackupRestorer.ThrowIfInterrupted(seams.Disk);
        var restored = new RestoredDirectory(seams.Disk);
        restored.Prepare();
        if (options.Peers.Count == 0 && (options.Join.Count == 0 || restored.UnusedBackup.Length == 0))
        {
            return await StartCoreAsync(options, seams, machines, cancellation);
        }

        var bootstrap = new PeerBootstrap(options, seams);
        GraftNode node;
        try
        {
            node = await StartCoreAsync(await bootstrap.DecideAsync(cancellation), seams, machines, cancellation);
        }
        catch (FoundingRefusedException refused)
        {
            bootstrap.RecordRefusal(refused);
            node = await StartCoreAsync(await bootstrap.DecideAsync(cancellation), seams, machines, cancellation);
        }

        try
        {
            bootstrap.End();
            return node;
        }
        catch (DiskException)
        {
            await node.DisposeAsync();
            throw;
        }
    }

    private static async Task<GraftNode> StartCoreAsync(
        NodeOptions options,
        NodeSeams seams,
        Func<GroupId, IStateMachine?> machines,
        CancellationToken cancellation
    )
    {
        // A restore may also have started during the wait for the peers, when the directory is empty and unlocked.
        BackupRestorer.ThrowIfInterrupted(seams.Disk);
        var restored = new RestoredDirectory(seams.Disk);
        bool isRestored = restored.UnusedBackup.Length > 0;
        var random = new SeededRandom(seams.Seed);
        NodeIdentity? existing = NodeRuntime.FindIdentity(seams.Disk);
        bool isNewNode = existing is null;
        if (existing is { } identity)
        {
            OutdatedMarker.ThrowIfPresent(seams.Disk, identity.Node);
        }

        NodeIdentity? newIdentity = isNewNode
            ? await NodeBootstrap.RunAsync(options, seams, random, cancellation)
            : null;
        if (isNewNode && options is { Found: false, HasSeeds: true })
        {
            NewPeerMarker.Create(seams.Disk);
        }

        NodeRuntime runtime = NodeRuntime.Open(
            seams,
            newIdentity,
            $"process {Environment.ProcessId}",
            options.SegmentBytes,
            options.LogCacheBytes,
            options.ElectionTimeout
        );
        GraftNode? node = null;
        try
        {
            if (isNewNode)
            {
                // The operator may have deleted only the identity and the data of a refused directory.
                OutdatedMarker.Delete(seams.Disk);
                DivergenceMarker.DeleteForLogs(seams.Disk);
            }

            var endpoint = new EndpointOptions
            {
                Node = runtime.Identity.Node,
                Incarnation = runtime.Incarnation,
                Listen = options.Listen,
                Advertised = options.Advertised,
                ClientConnectionsMax = options.ClientConnectionsMax,
                ReceivedBytesMax = options.ReceivedBytesMax,
                SendQueuesBytesMax = options.SendQueuesBytesMax,
                CallBytesMax = options.CallBytesMax,
                UnfinishedBytesMax = Math.Max(2L * WireLimits.BatchBytesMax, options.CallBytesMax / 2),
                ElectionTimeout = options.ElectionTimeout,
                CountWrites = () => runtime.LogFlushes,

                // Pings are the heartbeat of all quiesced groups. The interval tolerates one late ping; each ping costs
                // both nodes a wake-up or two.
                PingInterval = options.ElectionTimeout * QuiescedPeerMonitor.Beat,
                SilenceMax = options.ElectionTimeout * 1.5 > SilenceMin ? options.ElectionTimeout * 1.5 : SilenceMin,
            };
            runtime.Callbacks.Alarmed = options.OnAlarm;
            if (options.Logger is { } logger)
            {
                runtime.WriteTo(logger);
            }

            await runtime.OutwaitLongerTimeoutAsync(options.ElectionTimeout, cancellation);

            // A restore works without a node, and therefore without a log.
            if (isRestored)
            {
                AuditEvent
                    .InProcess($"start from the restored backup {LogText.Quote(restored.Backup)}")
                    .Write(runtime.Events, AuditEvent.Started);
            }

            NodeNetwork network = new(runtime, endpoint, seams.Network, random.Fork(), runtime.Fail, seams.Guard);
            string? defaultName = options.UsesDefaultName
                ? DefaultName.Resolve(seams.Disk, runtime.Identity.Node, assign: isNewNode && options.Name is null)
                : null;
            if (options is { ForceNew: true, HasSeeds: false })
            {
                FormationGate.Expect(seams.Disk, voters: 1);
            }

            node = new GraftNode(runtime, network, options, seams, defaultName, isNewNode);
            await network.ThrowIfCopyAsync(cancellation);
            await node.RunAsync(machines, isNewNode, restored.Backup, cancellation);
            if (options.Peers.Count > 0)
            {
                await node._maintenance.Startup.WaitForFormationAsync(cancellation);
            }

            return node;
        }
        catch
        {
            await (node is null ? runtime.StopAsync() : node.DisposeAsync());
            if (runtime.Failed is { IsCompletedSuccessfully: true } failed && await failed is { } failure)
            {
                ExceptionDispatchInfo.Throw(failure);
            }

            throw;
        }
    }
}
