using System.Collections.Immutable;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>
/// The entry point to a cluster's locks, dictionaries and schedules, for both nodes and external applications.
/// </summary>
/// <remarks>
/// In a host, it is available through dependency injection, and each primitive has its own registration method, such as
/// <c>AddGraftLocks</c>. Thread-safe.
/// </remarks>
public sealed class GraftCoordination : IAsyncDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly GraftClient? _client;

#pragma warning disable CA2213 // Has no timer or wait handle, and a second dispose cancels it again.
    private readonly CancellationTokenSource _ended = new();
#pragma warning restore CA2213

    private readonly Func<Task> _startUpkeep = static () => Task.CompletedTask;
    private Task? _upkeep;

    /// <param name="caller">Sends commands and queries to the group.</param>
    /// <param name="time">The clock for timeouts and leases.</param>
    internal GraftCoordination(ICoordinationCaller caller, TimeProvider time) => (Caller, Time) = (caller, time);

    private GraftCoordination(GraftClient client, TimeProvider time, Func<CancellationToken, Task> check)
        : this(new ClientCaller(client), time)
    {
        _client = client;
        _startUpkeep = () => check(_ended.Token);
    }

    /// <summary>Creates an instance for a node.</summary>
    /// <param name="started">Completes once the node has started.</param>
    /// <param name="untilUp">Waits for the node on behalf of one call.</param>
    /// <param name="time">The clock for timeouts and leases.</param>
    internal GraftCoordination(
        Func<CancellationToken, Task<GraftNode>> started,
        Func<CancellationToken, ValueTask<GraftNode>> untilUp,
        TimeProvider time
    )
    {
        Time = time;
        Member = new MemberCaller(untilUp);
        Caller = Member;
        Work = new WorkRegistry(Member, time);
        _startUpkeep = () => RunUpkeepAsync(Member, started);
    }

    /// <summary>Sends commands and queries to the group.</summary>
    internal ICoordinationCaller Caller { get; }

    /// <summary>The same caller on a node; null in an application outside the cluster.</summary>
    internal MemberCaller? Member { get; }

    /// <summary>
    /// The leader services and scheduled jobs that this node's application registers; null in an application outside
    /// the cluster.
    /// </summary>
    internal WorkRegistry? Work { get; }

    /// <summary>The clock for timeouts and leases, which keeps running while the machine is suspended.</summary>
    internal TimeProvider Time { get; }

    /// <summary>
    /// Creates an instance for an application that is not a node. The connection is opened on the first call.
    /// </summary>
    /// <param name="options">
    /// The node addresses, and the credential if required. <see cref="ClientOptions.Group"/> is ignored.
    /// </param>
    /// <param name="seams">The client's environment, such as TLS, or null for the defaults.</param>
    /// <exception cref="ArgumentException">An option is out of range. The message names the option.</exception>
    public static GraftCoordination Connect(ClientOptions options, ClientSeams? seams = null) =>
        Connect(options, seams, logger: null);

    /// <summary>
    /// Creates an instance for an application that is not a node. The connection is opened on the first call.
    /// </summary>
    /// <param name="addresses">
    /// At least one node address, as <c>host:port</c>. The other nodes are discovered automatically.
    /// </param>
    /// <param name="credential">The credential, if the nodes require authentication.</param>
    /// <exception cref="ArgumentException">No address was given, or one is invalid.</exception>
    public static GraftCoordination Connect(IEnumerable<string> addresses, Credential? credential = null) =>
        Connect(OptionsOf(addresses, credential));

    /// <summary>
    /// Creates the coordination state machine, for an application that starts its node with
    /// <c>GraftNode.StartAsync</c>.
    /// </summary>
    /// <param name="group">The group for which the node needs a state machine.</param>
    /// <returns>The state machine, or null if the group is not the coordination group.</returns>
    public static IStateMachine? MachineOf(GroupId group) =>
        group == CoordinationGroup.Id ? CoordinationGroup.NewMachine() : null;

    /// <summary>
    /// Creates an instance for an application that starts its node with <c>GraftNode.StartAsync</c>. One instance per
    /// node is enough.
    /// </summary>
    /// <param name="node">The node, whose coordination state machine must come from <see cref="MachineOf"/>.</param>
    /// <param name="time">The clock for timeouts and leases, or null for the system clock.</param>
    public static GraftCoordination Of(GraftNode node, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(node);
        var coordination = new GraftCoordination(
            _ => Task.FromResult(node),
            _ => ValueTask.FromResult(node),
            time ?? SuspendAwareTime.Instance
        );
        coordination.Begin();
        return coordination;
    }

    /// <summary>
    /// In an external application, closes the connections; pending calls fail as if the connections had been lost. On a
    /// node, stops the background work for the coordination group; the node keeps running.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        CallerContext.Leave();
        Cancel(_ended);
        await (_upkeep ?? Task.CompletedTask);
        await (_client?.DisposeAsync() ?? default);
    }

    /// <summary>
    /// Connects on behalf of a host, and logs a warning if the cluster doesn't host the coordination primitives.
    /// </summary>
    internal static GraftCoordination Connect(
        ClientOptions options,
        ClientSeams? seams,
        ILogger<GraftCoordination>? logger
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        TimeProvider time = seams?.Time ?? SuspendAwareTime.Instance;
        var client = new GraftClient(options with { Group = CoordinationGroup.Id }, seams);
        Func<CancellationToken, Task> check = logger is null
            ? static _ => Task.CompletedTask
            : new CoordinationCheck(client, options, seams, logger).RunAsync;
        return new GraftCoordination(client, time, check);
    }

    /// <exception cref="ArgumentException">An address is invalid.</exception>
    internal static ClientOptions OptionsOf(IEnumerable<string> addresses, Credential? credential)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        ImmutableArray<NodeAddress> seeds = [.. addresses.Select(ParseAddress)];
        return new ClientOptions { Seeds = seeds, Credential = credential };
    }

    /// <summary>Starts the background work. Called once.</summary>
    internal void Begin() => _upkeep = _startUpkeep();

    // A separate method, because in an async one the analyzers demand CancelAsync, which leaves the scheduling context.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private static NodeAddress ParseAddress(string text) =>
        NodeAddress.TryParse(text, out NodeAddress address, out string error)
            ? address
            : throw new ArgumentException(error, nameof(text));

    private async Task RunUpkeepAsync(MemberCaller member, Func<CancellationToken, Task<GraftNode>> started)
    {
        CallerContext.Leave();
        if (await TryGetNodeAsync(started) is not { } node)
        {
            return;
        }

        while (!_ended.IsCancellationRequested)
        {
            try
            {
                var upkeep = new ExpiryService(await member.FindAsync(_ended.Token), Time);
                using var workCancellation = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token);
                Task work = Work!.RunAsync(node.Placement, workCancellation.Token);
                await upkeep.RunAsync(_ended.Token);
                Cancel(workCancellation);
                await work;
                return;
            }
            catch (OperationCanceledException) when (_ended.IsCancellationRequested)
            {
                return;
            }
            catch (RejectedException exception)
                when (exception.Reason is RejectReason.Stopping or RejectReason.NoSuchGroup)
            {
                return;
            }
            catch (GraftException)
            {
                // The cluster has no leader yet.
            }

            await Time.PauseAsync(RetryPause, _ended.Token);
        }
    }

    private async Task<GraftNode?> TryGetNodeAsync(Func<CancellationToken, Task<GraftNode>> started)
    {
        try
        {
            return await started(_ended.Token);
        }
#pragma warning disable CA1031 // The code that starts the node reports the failure.
        catch (Exception)
#pragma warning restore CA1031
        {
            return null;
        }
    }
}
