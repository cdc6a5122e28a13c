using System.Collections.Immutable;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Microsoft.Extensions.Logging;

namespace Graft.Coordination;

/// <summary>
/// The way to locks, dictionaries and schedules: from a program that is a node of the cluster, or from one outside.
/// </summary>
/// <remarks>
/// In a host it's injected, and each block has a line of its own: <c>AddGraftLocks</c> and the others. Any thread.
/// </remarks>
public sealed class GraftCoordination : IAsyncDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly GraftClient? _client;

#pragma warning disable CA2213 // It has neither a timer nor a wait handle, and a second end cancels it again.
    private readonly CancellationTokenSource _ended = new();
#pragma warning restore CA2213

    private readonly Func<Task> _keep = static () => Task.CompletedTask;
    private Task? _upkeep;

    /// <param name="caller">The way to the group.</param>
    /// <param name="time">The clock of timeouts and leases.</param>
    internal GraftCoordination(ICoordinationCaller caller, TimeProvider time) => (Caller, Time) = (caller, time);

    private GraftCoordination(GraftClient client, TimeProvider time, Func<CancellationToken, Task> look)
        : this(new ClientCaller(client), time)
    {
        _client = client;
        _keep = () => look(_ended.Token);
    }

    /// <summary>From a node.</summary>
    /// <param name="started">Ends once the node is up.</param>
    /// <param name="untilUp">The node, for a call that begins now.</param>
    /// <param name="time">The clock of timeouts and leases.</param>
    internal GraftCoordination(
        Func<CancellationToken, Task<GraftNode>> started, Func<CancellationToken, ValueTask<GraftNode>> untilUp,
        TimeProvider time)
    {
        Time = time;
        Member = new MemberCaller(untilUp);
        Caller = Member;
        Work = new WorkPlaces(Member, time);
        _keep = () => KeepAsync(Member, started);
    }

    /// <summary>The way to the group.</summary>
    internal ICoordinationCaller Caller { get; }

    /// <summary>The same on a node; null in a program outside of the cluster.</summary>
    internal MemberCaller? Member { get; }

    /// <summary>What work this node's program has; null in a program outside of the cluster.</summary>
    internal WorkPlaces? Work { get; }

    /// <summary>The clock of timeouts and leases. It goes on while the machine is suspended.</summary>
    internal TimeProvider Time { get; }

    /// <summary>For a program that isn't a node. Nothing is connected before the first call.</summary>
    /// <param name="options">
    /// The addresses of nodes, and the login if they ask for one. <see cref="ClientOptions.Group"/> isn't looked at.
    /// </param>
    /// <param name="seams">What it's set upon, such as TLS; the machine's if left out.</param>
    /// <exception cref="ArgumentException">An option is out of range; the message says which.</exception>
    public static GraftCoordination Connect(ClientOptions options, ClientSeams? seams = null) =>
        Connect(options, seams, logger: null);

    /// <summary>For a program that isn't a node. Nothing is connected before the first call.</summary>
    /// <param name="addresses">Nodes as <c>host:port</c>, at least one. The others are learned from it.</param>
    /// <param name="credential">The login, if the nodes ask for one.</param>
    /// <exception cref="ArgumentException">There is none, or one is no address.</exception>
    public static GraftCoordination Connect(IEnumerable<string> addresses, Credential? credential = null) =>
        Connect(OptionsOf(addresses, credential));

    /// <summary>
    /// The state machine of the blocks, for a program that starts its node by <c>GraftNode.StartAsync</c>.
    /// </summary>
    /// <param name="group">A group that the node asks a state machine for.</param>
    /// <returns>Null if that is another group.</returns>
    public static IStateMachine? MachineOf(GroupId group) =>
        group == CoordinationGroup.Id ? CoordinationGroup.NewMachine() : null;

    /// <summary>
    /// For a program that starts its node by <c>GraftNode.StartAsync</c>. One for each node is enough.
    /// </summary>
    /// <param name="node">The node. Its state machine of the blocks came from <see cref="MachineOf"/>.</param>
    /// <param name="time">The clock of timeouts and leases; the machine's if left out.</param>
    public static GraftCoordination Of(GraftNode node, TimeProvider? time = null)
    {
        ArgumentNullException.ThrowIfNull(node);
        var coordination = new GraftCoordination(
            _ => Task.FromResult(node), _ => ValueTask.FromResult(node), time ?? SuspendAwareTime.Instance);
        coordination.Begin();
        return coordination;
    }

    /// <summary>
    /// Closes the connections of a program outside of the cluster: calls that wait end as they do when these are lost.
    /// On a node, ends what was done for the blocks in the background; the node goes on.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        Cancel(_ended);
        await (_upkeep ?? Task.CompletedTask);
        await (_client?.DisposeAsync() ?? default);
    }

    /// <summary>The same, for a host: it's told if the cluster has no blocks.</summary>
    internal static GraftCoordination Connect(
        ClientOptions options, ClientSeams? seams, ILogger<GraftCoordination>? logger)
    {
        ArgumentNullException.ThrowIfNull(options);
        TimeProvider time = seams?.Time ?? SuspendAwareTime.Instance;
        var client = new GraftClient(options with { Group = CoordinationGroup.Id }, seams);
        Func<CancellationToken, Task> look = logger is null
            ? static _ => Task.CompletedTask
            : new BlocksCheck(client, options, seams, logger).RunAsync;
        return new GraftCoordination(client, time, look);
    }

    /// <exception cref="ArgumentException">One is no address.</exception>
    internal static ClientOptions OptionsOf(IEnumerable<string> addresses, Credential? credential)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        ImmutableArray<NodeAddress> seeds = [.. addresses.Select(ParseAddress)];
        return new ClientOptions { Seeds = seeds, Credential = credential };
    }

    /// <summary>Begins with what a node does for the group by itself. Called once.</summary>
    internal void Begin() => _upkeep = _keep();

    // In a method of its own, because in an asynchronous one the analyzers ask for CancelAsync, which leaves the
    // context.
    private static void Cancel(CancellationTokenSource source) => source.Cancel();

    private static NodeAddress ParseAddress(string text) =>
        NodeAddress.TryParse(text, out NodeAddress address, out string error)
            ? address
            : throw new ArgumentException(error, nameof(text));

    private async Task KeepAsync(MemberCaller member, Func<CancellationToken, Task<GraftNode>> started)
    {
        if (!await StartsAsync(started))
        {
            return;
        }

        while (!_ended.IsCancellationRequested)
        {
            try
            {
                var upkeep = new CoordinationUpkeep(await member.FindAsync(_ended.Token), Time);
                using var over = CancellationTokenSource.CreateLinkedTokenSource(_ended.Token);
                Task work = Work!.RunAsync(over.Token);
                await upkeep.RunAsync(_ended.Token);
                Cancel(over);
                await work;
                return;
            }
            catch (OperationCanceledException) when (_ended.IsCancellationRequested)
            {
                return;
            }
            catch (RejectedException over) when (over.Reason is RejectReason.Stopping or RejectReason.NoSuchGroup)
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

    private async Task<bool> StartsAsync(Func<CancellationToken, Task<GraftNode>> started)
    {
        try
        {
            await started(_ended.Token);
            return true;
        }
#pragma warning disable CA1031 // Whoever starts the node tells why it can't start.
        catch (Exception)
#pragma warning restore CA1031
        {
            return false;
        }
    }
}
